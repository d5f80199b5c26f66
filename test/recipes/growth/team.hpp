/// A team that runs the steps of mix.txt.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include <nlohmann/json.hpp>

#include "test/recipes/growth/shared_site.hpp"

namespace troupe::test::growth {

class team {
public:
  struct outcome {
    error_code error = error_code::ok;
    std::string text = {};  ///< The step, and the reason for its refusal.
  };

  /// The team's sessions are at `member`.
  team(shared_site& site, std::string name, std::uint32_t member)
      : site_(site), name_(std::move(name)), client_(site.ensemble().client(member)),
        requests_(site.reserve_request_ids()) {}

  [[nodiscard]] testing::sim_client& client() noexcept { return client_; }
  [[nodiscard]] std::string new_name() { return name_ + "-" + std::to_string(++names_); }
  [[nodiscard]] nlohmann::json results_of(const std::string& method) const {
    return results_.at(method);
  }

  void rotate_token(milliseconds lifetime);
  /// The leader changes during the call that follows so many others.
  void lose_leader_after(std::uint64_t calls) noexcept { fault_at_ = requests_ + calls + 1; }
  outcome run(const std::string& step, const std::string& name = {});
  outcome run_as_administrator(const std::string& step);

private:
  [[nodiscard]] std::string value_of(const std::string& placeholder, const std::string& name) const;
  outcome call(const std::string& component, const std::string& method, const std::string& params);
  outcome write_tree(const std::string& method, const nlohmann::json& params);

  shared_site& site_;
  const std::string name_;
  testing::sim_client& client_;
  identities caller_;
  std::uint64_t names_ = 0, requests_, fault_at_ = 0;
  std::map<std::string, nlohmann::json> results_;  ///< The latest of each method.
};

}  // namespace troupe::test::growth
