/// The waiting polls, as the decisions that assign tasks see them.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <troupe/base/acl.hpp>
#include <troupe/base/ids.hpp>

namespace scheduler {

struct waiting_poll {
  std::uint64_t number = 0;  ///< The number of the call.
  troupe::session_id session;
  troupe::identities caller;
};

/// A decision reserves a poll before it prepares the answer, so that the actor does not also read
/// the inbox for the decision's changes. Decisions may run on another thread than the actor.
class poll_directory {
public:
  /// Identifies a decision, from before its submission to its outcome.
  using ticket = std::uint64_t;

  /// Decisions see only the newest poll of a worker.
  void add(const std::string& worker, waiting_poll poll);
  void remove(const std::string& worker, std::uint64_t number);
  [[nodiscard]] bool is_reserved(std::uint64_t number) const;

  [[nodiscard]] ticket open_ticket();
  /// Returns the polls that the ticket has reserved, and releases them.
  std::vector<std::uint64_t> close_ticket(ticket closed);
  /// Returns nothing if the worker has no poll, if another decision has reserved it, or if the
  /// ticket is closed. The last case happens when a decision runs after its timeout.
  [[nodiscard]] std::optional<waiting_poll> reserve(ticket holder, const std::string& worker);

private:
  mutable std::mutex mutex_;
  std::map<std::string, waiting_poll> by_worker_;
  std::map<std::uint64_t, ticket> reserved_;  ///< By the number of the poll.
  std::set<ticket> open_tickets_;
  ticket last_ticket_ = 0;
};

}  // namespace scheduler
