#include "decisions/calls/results.hpp"

#include <iterator>
#include <optional>
#include <set>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "decisions/archive/outcome.hpp"
#include "decisions/calls/explaining.hpp"
#include "decisions/calls/task_details.hpp"
#include "decisions/nodes/backlog_cutoffs.hpp"

namespace scheduler {
namespace {

constexpr std::size_t max_page_outcomes = 250, max_page_result_bytes = std::size_t{512} << 10U;
/// Bounds the search for a failed run's dead task, and the sum of such searches in one page.
constexpr std::size_t max_searched_tasks = 2'000;

bool has_failed_itself(task_state state, reason why) {
  return state == task_state::dead && why != reason::upstream_rule;
}

/// Returns the error of a dead task's last attempt, or else the reason for its end.
std::string error_of_dead_task(const task_outcome& dead) {
  if (dead.attempts.empty()) return std::string{to_string(dead.why)};
  const auto& last = dead.attempts.back();
  if (!last.error.empty()) return last.error;
  // Only the loss of its worker ends an attempt with this reason.
  if (last.why == reason::attempts_exhausted) {
    return troupe::formatted("the worker {} was lost during the last attempt, and max_losses "
                             "allows no more; check whether the task crashes or blocks the "
                             "worker's process",
                             last.worker);
  }
  const std::string ending{to_string(last.why)};
  return troupe::formatted("{}; the last attempt {} ({})", to_string(dead.why),
                           ending.ends_with("_timeout") ? "timed out" : "ended", ending);
}

/// Refuses if the run does not exist.
run_facts summary_for_results(book& with, const std::string& job, const std::string& run) {
  if (const auto* const record = with.run(job, run);
      record != nullptr && !is_cut_off(with, job, *record))
    return summary_of(with, job, run, *record);
  auto found = load_outcome(with, job, run);
  // The text says why the run was dropped.
  if (!found.summary)
    refuse(troupe::error_code::no_node, found.text.substr(0, found.text.find('\n')));
  found.summary->archived = !found.summary->in_backlog;
  return *std::move(found.summary);
}

/// Reads the results of one run.
class result_reader {
public:
  result_reader(book& with, const result_query& query, run_facts summary)
      : with_(with), query_(query), summary_(std::move(summary)),
        // The history's record was decoded with its tasks.
        searched_tasks_(summary_.archived ? summary_.tasks : 0) {}

  /// Returns the outcome of the query's task. For a fan-out whose items the query wants, it returns
  /// nothing, and `read_item` has the outcomes.
  std::optional<result_outcome> read_task() {
    task_ = query_.task;
    if (!query_.upstream) {
      if (auto obstacle = check_run()) return obstacle;
      if (auto obstacle = choose_task()) return obstacle;
    }
    const auto details = details_of(with_, name_of(task_), query_.caller);
    const auto& record = details.record;
    if (!query_.upstream && record.state != task_state::succeeded && !is_partly_skipped(record))
      return explain_state(task_, record.state);
    if (!details.fanned_out) return whole_result(task_, record);
    item_count_ = record.items;
    if (query_.items) return std::nullopt;
    return no_result(task_, troupe::formatted(
                                "task {} of {} is fanned out; call `{}`, or name an item "
                                "such as {}~0",
                                task_, title(), query_.upstream ? "results_of" : "results", task_));
  }

  /// An item can fail after its fan-out was marked as succeeded or skipped.
  result_outcome read_item(std::size_t index) {
    const auto name = name_of(troupe::formatted("{}~{}", task_, index));
    const auto* const item = with_.task(name);
    if (item == nullptr) {
      refuse(troupe::error_code::no_node,
             troupe::formatted("there is no task {} in {}; the run is being repaired or deleted",
                               name.task, title()));
    }
    with_.tree().require(with_.paths().job(name.job), with_.task_znode(name),
                         troupe::permission_read, query_.caller);
    const bool has_result = query_.upstream || item->state == task_state::succeeded ||
                            item->state == task_state::skipped;
    return has_result ? whole_result(name.task, *item) : explain_state(name.task, item->state);
  }

  [[nodiscard]] std::size_t item_count() const { return item_count_; }
  [[nodiscard]] std::size_t searched_tasks() const { return searched_tasks_; }

private:
  [[nodiscard]] task_name name_of(const std::string& task) const {
    return {query_.job, summary_.run, task};
  }

  [[nodiscard]] std::string title() const {
    const auto key = summary_.run.starts_with("h-") && !summary_.key.empty()
                         ? troupe::formatted(" (key '{}')", summary_.key)
                         : std::string{};
    return troupe::formatted("run {}{} of job {}", summary_.run, key, query_.job);
  }

  static result_outcome no_result(const std::string& task, std::string message) {
    return {.code = result_code::no_result, .task = task, .message = std::move(message)};
  }

  /// A named task can have a result although its run has not succeeded.
  std::optional<result_outcome> check_run() {
    if (summary_.state == run_state::active)
      return result_outcome{.code = result_code::active, .message = title() + " has not ended"};
    if (summary_.state != run_state::succeeded && (task_.empty() || summary_.archived))
      return explain_failure(task_);
    if (!summary_.archived) return std::nullopt;
    const std::string cause =
        summary_.is_evicted()
            ? " early, because the scheduler was short of room; read results sooner, or raise the "
              "job's quota, max_mount_bytes or tree.max_bytes"
            : ", which keeps no results; read them sooner, or raise the option keep_runs";
    return no_result(task_, title() + " has succeeded, but has moved to the history" + cause);
  }

  std::optional<result_outcome> choose_task() {
    if (!task_.empty()) return std::nullopt;
    const auto& known = with_.definition(query_.job, summary_.revision);
    std::set<std::string> names;
    for (std::size_t i = 0; i < known.downstream.size(); ++i)
      if (known.downstream[i].empty()) names.insert(known.job.tasks.at(i).name);
    if (names.empty()) return no_result({}, title() + " has no tasks");
    if (names.size() > 1) {
      return no_result({}, troupe::formatted("{} has {} final tasks; name one, such as {} or {}",
                                             title(), names.size(), *names.begin(),
                                             *std::next(names.begin())));
    }
    task_ = *names.begin();
    return std::nullopt;
  }

  /// One skipped item makes a fan-out skipped. If it never began, its rule has skipped all items.
  bool is_partly_skipped(const task_record& task) {
    if (task.state != task_state::skipped || task.items == 0) return false;
    const auto* const first = with_.task(name_of(task_ + "~0"));
    return first != nullptr && first->why != reason::upstream_rule;
  }

  [[nodiscard]] result_outcome whole_result(const std::string& task,
                                            const task_record& record) const {
    auto message = incomplete_result_text(name_of(task), record);
    if (message.empty()) return {.task = task, .result = record.result};
    return {.code = result_code::incomplete_result, .task = task, .message = std::move(message)};
  }

  result_outcome explain_state(const std::string& task, task_state state) {
    if (summary_.state != run_state::succeeded) return explain_failure(task);
    std::string word{to_string(state)};
    for (auto& letter : word)
      if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
    return no_result(
        task, troupe::formatted("task {} of {} is {}, so it has no result", task, title(), word));
  }

  /// Among the run's dead tasks, it prefers `wanted`.
  result_outcome explain_failure(const std::string& wanted) {
    if (summary_.state == run_state::cancelled)
      return {.code = result_code::run_cancelled, .message = title() + " was cancelled"};
    const auto dead = summary_.archived ? archived_dead_task(wanted) : stored_dead_task(wanted);
    if (!dead) {
      return {.code = result_code::run_failed,
              .message = troupe::formatted("{} has failed; see `troupe tasks logs {} {}`", title(),
                                           query_.job, summary_.run)};
    }
    const auto error = error_of_dead_task(*dead);
    return {.code = result_code::run_failed,
            .task = dead->name,
            .message =
                troupe::formatted("task {} of {} has failed: {}", dead->name, title(), error),
            .error = error};
  }

  /// The history has only the start of an error, and only some tasks of a large run.
  std::optional<task_outcome> archived_dead_task(const std::string& wanted) {
    const auto tasks = load_outcome(with_, query_.job, summary_.run).tasks;
    searched_tasks_ += tasks.size();
    std::optional<task_outcome> dead;
    for (const auto& task : tasks)
      if (has_failed_itself(task.state, task.why) && (!dead || task.name == wanted)) dead = task;
    return dead;
  }

  std::optional<task_outcome> stored_dead_task(const std::string& wanted) {
    if (!wanted.empty()) {
      if (auto dead = if_dead(wanted)) return dead;
    }
    const auto names = with_.task_names(query_.job, summary_.run, "", max_searched_tasks);
    searched_tasks_ += names.size();
    for (const auto& task : names)
      if (auto dead = if_dead(task)) return dead;
    return std::nullopt;
  }

  std::optional<task_outcome> if_dead(const std::string& task) {
    const auto name = name_of(task);
    const auto* const record = with_.task(name);
    if (record == nullptr || !has_failed_itself(record->state, record->why)) return std::nullopt;
    // The whole error needs the permissions of `describe_task`.
    return outcome_of_task(with_, name, details_of(with_, name, query_.caller).record);
  }

  book& with_;
  const result_query& query_;
  const run_facts summary_;
  std::string task_;  ///< The query's task, or the final one once it is chosen.
  std::size_t item_count_ = 0, searched_tasks_ = 0;
};

/// Adds `read(index)` from `offset` on, until the page is full. `searched` counts the tasks that
/// `read` has searched.
void fill_result_page(result_page& page, std::size_t offset, const std::size_t& searched,
                      const auto& read) {
  std::size_t bytes = 0;
  for (auto index = offset; index < page.total && page.outcomes.size() < max_page_outcomes &&
                            bytes < max_page_result_bytes && searched < max_searched_tasks;
       ++index) {
    try {
      page.outcomes.push_back(read(index));
    } catch (const troupe::decision_refused&) {
      if (page.outcomes.empty()) throw;
      return;  // The next call begins here, and gets the error.
    }
    bytes += page.outcomes.back().bytes();
  }
}

result_page read_item_results(book& with, const result_query& query) {
  TROUPE_CHECK(query.runs.size() == 1, "a query for items has one run");
  // After a corrupt record, a book must not be used again.
  book own{with.tree(), with.common(), 0};
  result_reader reader{own, query, summary_for_results(own, query.job, query.runs.front())};
  if (auto only = reader.read_task()) return {{*std::move(only)}, 1};
  result_page page{.total = reader.item_count()};
  std::size_t searched = 0;
  fill_result_page(page, query.offset, searched, [&](std::size_t index) {
    auto item = reader.read_item(index);
    searched = reader.searched_tasks();
    return item;
  });
  return page;
}

}  // namespace

result_outcome final_outcome(book& with, const std::string& job, const run_facts& summary,
                             const troupe::identities& caller) {
  const result_query query{.job = job, .caller = caller};
  return result_reader{with, query, summary}.read_task().value();
}

result_page read_results(book& with, const result_query& query) {
  if (query.items) return read_item_results(with, query);
  result_page page{.total = query.runs.size()};
  std::size_t searched = 0;
  fill_result_page(page, query.offset, searched, [&](std::size_t index) {
    book own{with.tree(), with.common(), 0};
    result_reader reader{own, query, summary_for_results(own, query.job, query.runs[index])};
    auto found = reader.read_task().value();
    searched += reader.searched_tasks();
    return found;
  });
  return page;
}

}  // namespace scheduler
