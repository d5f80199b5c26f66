/// What the leader does by itself, many steps in one transaction.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <troupe/sdk/outages.hpp>

#include "decisions/nodes/book.hpp"
#include "decisions/nodes/timers.hpp"
#include "decisions/runs/history.hpp"
#include "decisions/workers/assigning.hpp"
#include "decisions/workers/preempting.hpp"
#include "decisions/workers/rebalancing.hpp"

namespace scheduler {

/// What is to be done now. Everything may be asked for again: it is done once.
struct work {
  std::vector<std::string> came;  ///< workers that are there
  /// And that are not, with the last entries of their inboxes that were seen to.
  std::vector<std::pair<std::string, std::string>> gone;
  /// Assignments about which a plain client says something, with their workers.
  std::vector<std::pair<std::string, std::string>> reports;
  std::vector<std::string> fire;  ///< jobs that have events
  bool time = false;              ///< timers may be due
  std::size_t timers = 64;        ///< handled at most
  bool assign = false;            ///< tasks may be given out
  /// A run whose bulk operation continues; alone, because a batch is large.
  std::optional<run_name> bulk;
  /// Each of these three alone, because it looks at much.
  bool preempt = false;        ///< tasks may give way to others
  bool balance = false;        ///< they may move from busy workers to others
  std::string compact;         ///< a job whose runs become history; empty: none
  compact_place compact_from;  ///< of them those after this place
  duration keep = 0;           ///< runs that ended so long ago
  batch_limits limits;
  batch_request batch;
  rebalance_limits balancing;
  std::string balance_after;  ///< a worker
};

struct work_done {
  /// What was too much for one decision, as in `work`.
  std::vector<std::pair<std::string, std::string>> gone_again, reports_again;
  bool time_again = false;       ///< more timers are due
  bool assign_again = false;     ///< so much was done that nothing was given out
  bool compact_again = false;    ///< the job has more to compact
  compact_place compact_next;    ///< where that goes on
  std::optional<duration> wait;  ///< until the next timer; nothing: there is none
  duration clock_offset = 0;     ///< calendar time minus elapsed time
  /// Runs that have an unfinished bulk operation.
  std::vector<run_name> bulk_runs;
  std::optional<batch_reply> assigned;
  std::string balanced;               ///< the last worker that was looked at to move tasks
  std::vector<std::string> problems;  ///< sentences for the log
  tally seen;
  std::vector<std::string> over_budget = {};  ///< Jobs that need a compaction now.
};

work_done do_work(book& with, const work& what, const troupe::sdk::outages& outages = {});
/// Runs only the batch of `what`, after a call's own changes. Returns nothing if those changes are
/// enough for one decision. It does not commit, so that the call writes each task once.
std::optional<batch_reply> assign_in_call(book& with, const work& what);
/// Whether that batch has left nothing to do, and the cache knows all that the call has changed
/// since. The loop then needs no batch for this transaction. Ask at the end of the decision.
bool is_final_batch(book& with, const work& what, const batch_reply& batch);

/// What a new leader begins with: the folders are made, and it learns of workers. Jobs, and whoever
/// has an inbox, are listed by decisions of their own, because all of these may be many.
std::vector<std::string> begin_to_lead(book& with);

/// The zones of the schedules of at most `most_jobs_at_once` jobs.
inline constexpr std::size_t most_jobs_at_once = 500;
struct schedule_zones {
  std::vector<std::string> zones;
  std::vector<std::string> to_fire;   ///< jobs with events or a line, or off their schedule
  std::vector<std::string> problems;  ///< jobs whose nodes cannot be read
  std::size_t jobs_read = 0;          ///< Set by `zones_of_all_revisions`.
};
schedule_zones zones_of(book& with, std::span<const std::string> jobs);
/// Includes the zones of older revisions, which runs may still use. It may cover fewer jobs.
schedule_zones zones_of_all_revisions(book& with, std::span<const std::string> jobs);

/// How far somebody has got who looks into all inboxes: the next one, and the last entry of it
/// that was seen.
struct inbox_place {
  std::size_t next = 0;
  std::string after = {};
};
struct held {
  inbox_place place;
  std::vector<std::string> gone;  ///< workers that are not there
  /// What plain clients have said and nobody has read.
  std::vector<std::pair<std::string, std::string>> reports;
};
/// Looks at about `most` entries of the inboxes from `from` on, and lists one inbox at least;
/// `place.next` is the number of inboxes when all were seen.
held look_into_inboxes(book& with, std::span<const std::string> inboxes, inbox_place from,
                       std::size_t most);

}  // namespace scheduler
