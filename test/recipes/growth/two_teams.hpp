/// A fixture: the teams `a` and `b` on a shared site.
#pragma once

#include <catch2/catch.hpp>

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include <troupe/sdk/log.hpp>

#include "test/recipes/growth/team.hpp"

namespace troupe::test::growth {

struct quiet_log {
  quiet_log() { sdk::log::set_level(sdk::log::level::none); }
  ~quiet_log() { sdk::log::set_level(sdk::log::level::info); }
};

struct two_teams : quiet_log {
  explicit two_teams(const std::map<std::string, std::string>& options = {},
                     std::size_t quota_bytes = 1'000'000, std::uint64_t seed = 1)
      : site(seed, options) {
    site.add_team("a", quota_bytes);
    site.add_team("b", quota_bytes);
    first.rotate_token(std::chrono::days{100});
    second.rotate_token(std::chrono::days{100});
    first.client().open();
  }

  void run(const std::string& step, const std::vector<std::string>& names) {
    for (const auto& name : names) {
      const auto result = first.run(step, name);
      INFO(result.text);
      REQUIRE(result.error == error_code::ok);
    }
  }

  /// Returns how often the step succeeds.
  static int fill(team& caller, const std::string& step) {
    int count = 0;
    while (count < 200 && caller.run(step, caller.new_name()).error == error_code::ok)
      ++count;
    return count;
  }

  void set_acl(const std::string& path) {
    REQUIRE(admin.write(set_acl_op{path, {{permission_all, {"user", "a"}}}})->at(0).error ==
            error_code::ok);
  }

  std::string children(const std::string& component) {
    std::string text;
    for (const auto& name : admin.children("/troupe/" + component))
      if (!name.starts_with('.')) text += (text.empty() ? "" : " ") + name;
    return text;
  }

  shared_site site;
  team first{site, "a", 1}, second{site, "b", 2};
  testing::sim_client& admin = site.ensemble().client(3);
};

}  // namespace troupe::test::growth
