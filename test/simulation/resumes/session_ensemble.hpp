/// Three simulated voters and an observer, with the requests of HTTP sessions.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <set>
#include <string>

#include <troupe/testing/sim_ensemble.hpp>

#include "test/simulation/neighbours/api_client.hpp"

namespace troupe::test::resumes {

using neighbours::api_request;
using neighbours::api_response;

inline constexpr std::uint32_t member_count = 4;
inline constexpr std::uint32_t observer = 4;

/// The scheduler's `start_run` is the call, because its recipe does not check the session.
enum class action : std::uint8_t { write, keyed_write, call, read };

struct ensemble_options {
  bool is_restored = false;  ///< The ensemble begins with a restore, which loses `lost_zxid`.
  std::function<void(sdk::catalog&)> plant = {};
};

class session_ensemble {
public:
  /// @throws std::runtime_error, as do all functions that wait, if the wait lasts a minute.
  session_ensemble(std::uint64_t seed, const ensemble_options& options);

  [[nodiscard]] testing::sim_ensemble& members() { return members_; }
  [[nodiscard]] const std::string& host(std::uint32_t member);
  [[nodiscard]] const std::string& lost_zxid() const { return lost_zxid_; }

  /// Makes one attempt. The promise must not outlive this object.
  kj::Promise<api_response> send(std::uint32_t member, const api_request& request);
  api_response await(kj::Promise<api_response> response);
  api_response call(std::uint32_t member, const api_request& request) {
    return await(send(member, request));
  }
  /// Returns the names of the `request_for` that have taken effect.
  std::set<std::string> effects();

private:
  nlohmann::json require(const api_request& request);

  testing::sim_ensemble members_;
  std::deque<neighbours::api_client> clients_;  ///< One for each member.
  std::string lost_zxid_;
};

api_request open_request(milliseconds timeout);
api_request close_request(const std::string& token);
/// Unless it is a read, the request leaves an effect with this name.
api_request request_for(action kind, const std::string& name, const std::string& token);
std::string with_wrong_password(std::string token);

}  // namespace troupe::test::resumes
