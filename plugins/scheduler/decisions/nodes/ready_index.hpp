/// The index of tasks that may be given to workers.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "decisions/nodes/book.hpp"

namespace scheduler {

/// ready/<class>/<priority>/<chunk>/<since>.<task>: tasks of a job that ask for the same are a
/// class. Whether one of them fits anywhere is found out once for all of them; and within class and
/// priority the one that waits longest matters most. So a decision looks at the heads only,
/// however many wait.

/// Classes with waiting tasks: each batch lists them.
inline constexpr std::size_t most_classes = 4096;

/// Puts a task in, which is READY since `task.ready`. Returns the entry's path; empty if its class
/// would be one too many. That refuses nothing, for only tasks that end make room. The path is also
/// empty while a restore holds the task's run.
std::string add_ready(book& with, const task_name& name, const task_record& task);
void remove_ready(book& with, task_record& task);

/// Whether a task is READY, but has no entry. Its timer tries again.
bool is_outside(const task_record& task) noexcept;
/// When that is: the longer it has waited the later, because they may be very many.
instant next_try(const task_record& task, instant now) noexcept;

/// A class with its first tasks.
struct waiting_class {
  std::string path;
  class_record what;
  /// By priority, highest first; within it oldest first.
  struct one {
    task_name name;
    std::int32_t priority = 0;
    instant since = 0;
    std::string entry;  ///< its path in the index
  };
  std::vector<one> first;
  std::size_t listed = 0;  ///< names of the tree that `list_first` has looked at, about
};

/// Classes in the order of their names, from the one after `after` on and around, at most `most`.
std::vector<std::string> classes_after(book& with, std::string_view after, std::size_t most);
/// Without its tasks. The class exists.
waiting_class look_into(book& with, const std::string& path);
/// Lists at most `most` of its tasks per priority.
void list_first(book& with, waiting_class& which, std::size_t most);

/// Whether no task of the job's newest revision has the demand of the existing class at `path`.
bool is_outdated_class(book& with, const std::string& job, const std::string& path);

/// Counts the job's ready tasks, but stops at `enough` or more. It leaves out the outdated classes,
/// because those do not show that workers are short for new runs.
std::size_t count_ready(book& with, const std::string& job, std::size_t enough);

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
