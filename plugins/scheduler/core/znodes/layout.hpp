/// Where everything is in the tree.
///
///     <root>/jobs/<job>                      which definition counts
///           /jobs/<job>/<revision>           a definition; never changes
///           /triggers                        the fence with which new jobs begin; lost fire times
///           /triggers/<job>                  when it is due, which runs are active
///           /triggers/<job>/dropped          instants that became no runs
///           /triggers/<job>/order/<chunk>    the lists of its runs (job_lists.hpp)
///           /triggers/<job>/<list>/<entry>   the same, as written at level 8
///           /triggers/<job>/followed/<run>   runs to follow, beyond the 1,000 in the record
///           /triggers/<job>/followed_order/<entry>   the same, in the order of their ends
///           /triggers/<job>/undecided/<follower>/<entry>   ends that a follower has yet to judge
///           /triggers/<job>/held/<run>       the started runs that a restore holds
///           /triggers/<job>/rerun            the progress of `rerun_failed`
///           /runs/<job>/<run>                a run, which may hold the next two (run_store.hpp)
///           /runs/<job>/<run>/<task>         a task
///           /runs/<job>/<run>/~params        what the run was given
///           /runs/<job>/<run>/~bulk          progress of a cancellation, rerun or deletion
///           /workers/<worker>                ephemeral, written by the worker
///           /inbox/<worker>                  what it has
///           /inbox/<worker>/<assignment>     a task that it has; text
///           /inbox/<worker>/<assignment>/report  what it says about it; text
///           /ready/<class>/<priority>/<chunk>/<task>   an index
///           /ready/<class>/~<placement>                a backlog offers runs of this class
///           /timers/<bucket>/<chunk>/<who>             an index
///           /events/<job>/<key>              written by plain clients: begins a run
///           /once/<name>                     who did what once
///           /pools/<pool>                    limits
///           /history/<job>                   up to where runs were evicted
///           /history/<job>/<yyyymmdd>/<run>  what became of it; also <yyyymmdd>-0001, ...
///           /asked/<session>                 ephemeral; answers to calls that may be made again
///                                            (persistent for calls without a session)
///           /.sdk/logs, /.sdk/logs-by-age    the output of attempts; closed to clients
///           /.sdk/data/backlog/<job>/runs/<run>     a run in the backlog; closed to clients
///           /.sdk/data/backlog/<job>/index/<chunk>  the orders of these runs
///           /.sdk/data/backlog/<job>/placements/<id>  a placement that some of them have
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/cron/schedule.hpp"
#include "core/runs/names.hpp"

namespace scheduler {

/// The name of a run's `bulk_record`.
inline constexpr std::string_view bulk_znode = "~bulk";

/// The name of the parent of all backlogs, among the mount's private data.
inline constexpr std::string_view backlogs_znode = "backlog";

/// The paths below a root, which is the mount of the recipe.
class layout {
public:
  explicit layout(std::string root);

  [[nodiscard]] const std::string& root() const noexcept { return root_; }
  [[nodiscard]] std::string folder(std::string_view name) const;
  [[nodiscard]] std::string job(std::string_view job) const;
  [[nodiscard]] std::string definition(std::string_view job, std::uint32_t revision) const;
  [[nodiscard]] std::string trigger(std::string_view job) const;
  [[nodiscard]] std::string dropped(std::string_view job) const;
  [[nodiscard]] std::string runs(std::string_view job) const;
  [[nodiscard]] std::string run(std::string_view job, std::string_view run) const;
  [[nodiscard]] std::string bulk(std::string_view job, std::string_view run) const;
  [[nodiscard]] std::string task(const task_name& task) const;
  [[nodiscard]] std::string worker(std::string_view worker) const;
  [[nodiscard]] std::string inbox(std::string_view worker) const;
  [[nodiscard]] std::string assignment(std::string_view worker, const task_name& task) const;
  [[nodiscard]] std::string pool(std::string_view pool) const;
  [[nodiscard]] std::string events(std::string_view job) const;
  [[nodiscard]] std::string once(std::string_view name) const;
  [[nodiscard]] std::string history(std::string_view job) const;
  [[nodiscard]] std::string backlog(std::string_view job) const;
  [[nodiscard]] std::string backlog_run(std::string_view job, std::string_view run) const;

private:
  std::string root_, backlogs_;
};

/// Whose entry it is: exactly one of them.
struct timer_owner {
  std::optional<task_name> task;
  std::optional<run_name> run;
  std::optional<std::string> job;
  std::string followed_job;  ///< With `job`, if the entry is for that job's undecided ends.
};

/// Nobody's, for other texts.
timer_owner owner_of(std::string_view entry);

}  // namespace scheduler
