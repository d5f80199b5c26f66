/// What happens when nobody says anything: time passes, and workers go.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/sdk/outages.hpp>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// After an outage, workers have this long to report, before a timer takes their tasks.
inline constexpr duration worker_return_time = 10'000;

struct tick_reply {
  std::size_t handled = 0;
  std::optional<instant> next;  ///< when it has to run again; nothing: when something changes
};

/// Handles at most `most` timers that are due. If that many were handled, there may be more.
/// One that cannot be handled fails the decision, with an error about its path.
/// If `most` is 1, so does one whose records cannot be written.
/// Attempts from before an outage get `worker_return_time` first.
tick_reply tick(book& with, std::size_t most, const troupe::sdk::outages& outages = {});

struct sweep_reply {
  std::size_t handled = 0;
  bool more = false;
  std::string last;       ///< the last entry of its inbox that was seen to
  std::size_t spent = 0;  ///< accesses, about
};

/// A worker's session has ended: at most `most` of its tasks become LOST, and may be reclaimed
/// until the grace of their jobs is over. Looks at some entries of its inbox after `after`. If the
/// worker has registered again, it loses only the RUNNING tasks that it has not reported since.
sweep_reply sweep(book& with, const std::string& worker, std::size_t most,
                  std::string_view after = {});

/// Ends the registration that another session made with the same `takeover_hash`, as that session's
/// expiry would. The caller registers the worker in the same decision, and the worker then reclaims
/// the tasks that it still runs. Does nothing if there is no such registration.
void end_earlier_registration(book& with, const std::string& worker, std::string_view takeover_hash,
                              troupe::session_id session);

/// Makes the first RUNNING tasks of a worker's earlier registration LOST, in the transaction of the
/// new one. The `sweep` that follows the end of every registration handles the rest.
void lose_running_tasks(book& with, const std::string& worker);

/// A worker is there, perhaps again: what it is given counts from now. Does nothing if it is not
/// there, or nothing is to be done. What is wrong with its node, so that it is given nothing, as a
/// sentence for the log.
std::optional<std::string> greet(book& with, const std::string& worker);

}  // namespace scheduler
