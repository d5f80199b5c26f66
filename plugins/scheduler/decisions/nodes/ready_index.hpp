/// The index of tasks that may be given to workers.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "decisions/nodes/backlog_lanes.hpp"
#include "decisions/nodes/book.hpp"

namespace scheduler {

/// ready/<class>/<priority>/<chunk>/<since>-<sequence>.<task>: tasks of a job that ask for the same
/// are a class. Whether one of them fits anywhere is found out once for all of them; and within
/// class and priority the one that waits longest matters most. So a decision looks at the heads
/// only, however many wait.
///
/// ready/<class>/~<placement> is an *offer*: a backlog has runs that could start, and whose first
/// task would be of this class. A leader of 0.8.0 reads it as a list without entries.

/// Classes with waiting tasks: each batch lists them.
inline constexpr std::size_t most_classes = 4096;

/// Puts a task in, which is READY since `task.ready`. Returns the entry's path; empty if its class
/// would be one too many. That refuses nothing, for only tasks that end make room. The path is also
/// empty while a restore holds the task's run.
std::string add_ready(book& with, const task_name& name, const task_record& task);
void remove_ready(book& with, task_record& task);

/// Returns the class of a task that has lost no worker.
/// @param is_patient whether the patience of the task's run still lasts
class_record class_of_task(const known_job& known, std::uint32_t task,
                           const run_placement& placement, bool is_patient);
/// Creates the class if it is missing. Returns its path; empty if there is no room for it.
std::string class_for(book& with, const class_record& what);

/// Moves a READY task to another class if its run's patience is over. It keeps its age.
void end_patience(book& with, const task_name& name, task_record& task);

/// The content of an offer.
struct lane_offer {
  lane_group lanes;
  instant since = 0;  ///< The elapsed time at which the offer was made.
};
/// Returns the path of the offer of these lanes in a class.
std::string offer_path(const std::string& kind, const lane_group& lanes);
/// Returns nothing if the znode is missing.
std::optional<lane_offer> read_offer(book& with, const std::string& path);
void add_offer(book& with, const std::string& path, const lane_offer& offer);
/// Also removes the class if nothing else waits in it.
void remove_offer(book& with, const std::string& path);

/// Whether a task is READY, but has no entry. Its timer tries again.
bool is_outside(const task_record& task) noexcept;
/// When that is: the longer it has waited the later, because they may be very many.
instant next_try(const task_record& task, instant now) noexcept;

/// A class with its first tasks.
struct waiting_class {
  std::string path;
  class_record what;
  /// A READY task, or a placeholder for a run of the backlog. Each of both comes by priority,
  /// highest first, and within it in the order of their starts.
  struct one {
    task_name name;  ///< A placeholder has only the job.
    std::int32_t priority = 0;
    instant since = 0;
    std::string entry;  ///< its path in the index
    wait_rank waits = {};
    std::optional<lane_group> lanes = {};  ///< Set in a placeholder: the lanes that have its run.
    std::string tenant = {};  ///< Only of a placeholder.
  };
  std::vector<one> first;
  std::size_t listed = 0;  ///< names of the tree that `list_first` has looked at, about
  std::vector<std::string> offers = {};  ///< Their paths; set by `list_first`.
  std::size_t places = 0;  ///< With placeholders: how many runs may leave the backlog.
  /// It exists only in a batch, and `path` is that of the late runs; see `runs_behind_late_ones`.
  bool is_behind_late_runs = false;
};

/// Classes in the order of their names, from the one after `after` on and around, at most `most`.
std::vector<std::string> classes_after(book& with, std::string_view after, std::size_t most);
/// Without its tasks. The class exists.
waiting_class look_into(book& with, const std::string& path);
/// Lists at most `most` of its tasks per priority.
void list_first(book& with, waiting_class& which, std::size_t most);
/// Follows `list_first`. Adds up to `most` placeholders for each of its offers and priorities.
void list_placeholders(book& with, waiting_class& which, backlog_lanes& lanes, std::size_t most);
/// Lists the first task and the first placeholder of each priority, for a report.
void list_all_heads(book& with, waiting_class& which);

/// Whether no task of the job's newest revision has the demand of the existing class at `path`.
/// That is never so for the class of a run with a placement.
bool is_outdated_class(book& with, const std::string& job, const std::string& path);

/// Counts the job's ready tasks, but stops at `enough` or more. It leaves out the outdated classes,
/// because those do not show that workers are short for new runs.
std::size_t count_ready(book& with, const std::string& job, std::size_t enough);

/// The work of a job that no worker can take, although one may take its other work: a batch has
/// found that a label, a feature or the kind of worker is missing. Outdated classes do not count.
struct unfit_work {
  std::vector<demand> demands;  ///< Also those of classes that have only offers.
  std::size_t tasks = 0;        ///< The READY ones. The number is exact unless `is_at_limit`.
  /// The tasks are as many as half of the job's places. The other half stays for work that fits.
  bool is_at_limit = false;
  /// They may be, with those of the classes that this decision has created and no batch has judged.
  bool needs_verdict = false;
};
unfit_work unfit_work_of(book& with, const std::string& job);

/// How long tasks have waited, of all classes after `after`, or of as many as one decision can look
/// at.
struct queue_age {
  duration oldest = 0;  ///< since this one was READY
  std::string after;    ///< the last class that was looked at; empty: there are no more
  std::vector<std::string> slow_classes = {};  ///< Paths of those with a wait of a minute or more.
  /// By the path of a class, the entry of its next task, if that has waited for five minutes.
  std::map<std::string, std::string> old_heads = {};
};
queue_age queue_age_after(book& with, std::string_view after);

}  // namespace scheduler
