/// Clients that contend for locks, and the check of what they believe.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "runtime/testing/safety/client.hpp"

namespace troupe::test::inline safety {

/// Each server has a client that takes a lock of its own, and keeps it. A rival tries to take all
/// the locks all the time. No two of them may believe at the same virtual time that they hold one.
///
/// The clients follow the libraries' rule, without any margin. A session lasts until one timeout
/// after the sending of its newest answered request. A client never revives a session after that.
class lock_contest {
public:
  /// `report` receives the violations. The clients' hosts are numbered from `first_number` on.
  lock_contest(testing::simulation& world, history& report, const std::vector<std::string>& servers,
               int first_number);
  lock_contest(const lock_contest&) = delete;
  lock_contest& operator=(const lock_contest&) = delete;
  ~lock_contest();

  /// The host of the client that starts at the server with this index.
  [[nodiscard]] std::string holder_host(std::size_t server) const;
  /// How often the rival has taken a lock whose holder had lost its session.
  [[nodiscard]] std::size_t takeovers() const noexcept { return takeovers_; }
  /// All clients vanish, and leave their sessions to expire.
  void abandon();

private:
  struct contender;

  void begin_session(contender& client);
  void take_turn();
  void hold(contender& holder);
  void challenge(contender& rival);

  testing::simulation& world_;
  history& report_;
  /// The clients' own facts. Their sessions overlap, which the checks of a history do not allow.
  history unchecked_;
  std::vector<std::unique_ptr<contender>> holders_;
  std::unique_ptr<contender> rival_;
  std::vector<std::unique_ptr<sim_client>> abandoned_;  ///< Their callbacks may still be pending.
  std::size_t takeovers_ = 0;
  sdk::timer timer_;
};

}  // namespace troupe::test::inline safety
