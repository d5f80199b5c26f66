/// A client that abandons an attempt at a chosen step, and retries while that attempt still runs.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "runtime/testing/contract/port_client.hpp"

namespace troupe::testing {

enum class client_port : std::uint8_t { http, native };

/// How far the first attempt has come when the client retries.
enum class attempt_step : std::uint8_t {
  decided,    ///< The leader has decided it, but cannot commit.
  forwarded,  ///< It is on its way from a follower, and reaches the leader after the retry.
  answered,   ///< Its reply is on the way to the client.
  unsent,     ///< It reaches its member only after the retry has been answered.
  any,        ///< A random step, while the disks are slow.
};

/// How the first attempt ends. The late ones happen after the retry has been sent.
enum class attempt_end : std::uint8_t { closed, left_open, closed_late, cancelled, cancelled_late };

struct abandon_plan {
  attempt_step step = attempt_step::any;
  attempt_end end = attempt_end::closed;

  /// Each five rounds have all steps, and 25 rounds have all plans.
  static abandon_plan for_round(client_port port, std::uint64_t round);
  [[nodiscard]] std::string describe() const;
};

/// Every function throws std::runtime_error if an attempt that must be answered is not.
class abandoning_client {
public:
  using attempt = std::unique_ptr<port_connection>;
  struct replies {
    std::optional<contract_reply> first;  ///< Nothing if the attempt has ended without a reply.
    contract_reply retry;
  };

  abandoning_client(contract_world& world, client_port port);

  [[nodiscard]] session_id session() const { return port_->session(); }

  /// Starts an attempt through a random member.
  [[nodiscard]] attempt start(const contract_call& call);
  contract_reply send(const contract_call& call) { return await(*start(call)); }
  replies abandon_and_retry(const contract_call& call, abandon_plan plan);
  /// Closes the connection, cancels the call, or does nothing. A closed attempt becomes null.
  static void abandon(attempt& first, attempt_end end);

private:
  [[nodiscard]] std::uint32_t any_member();
  [[nodiscard]] std::uint32_t member_other_than(std::uint32_t excluded);
  [[nodiscard]] attempt open(std::uint32_t member);
  contract_reply await(const port_connection& connection);
  void run_for_up_to(nanoseconds max);
  /// Keeps an attempt through `member` from passing `step`, or lets it go on.
  void hold(attempt_step step, std::uint32_t member, std::uint32_t leader, bool held);

  sim_ensemble& ensemble_;
  const std::unique_ptr<port_client> port_;
};

}  // namespace troupe::testing
