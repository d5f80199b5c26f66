#include "client/commands/log_views.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <ostream>
#include <span>
#include <thread>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/commands/reconnector.hpp>

#include "client/commands/json_output.hpp"
#include "client/commands/run_description.hpp"
#include "client/commands/task_names.hpp"
#include "core/znodes/task_log.hpp"

namespace troupe::cli {
namespace {

/// A worker holds output back for a second, so a line appears within 1.25 s.
constexpr std::chrono::milliseconds log_poll_interval{250};
constexpr std::chrono::seconds run_poll_interval{1};
constexpr std::size_t log_end_lines = 20, log_end_bytes = 4 << 10;

/// Attempt 0 is the newest one.
scheduler::log_page read_log_page(task_door& door, const std::string& mount,
                                  const task_target& task, std::uint32_t attempt,
                                  std::uint64_t offset) {
  auto page = door.call(tasks::read_log{task.job, task.run, task.task, attempt, offset, mount});
  return {page.attempt, page.offset, std::move(page.text), page.complete};
}

/// Escapes all control characters except line feeds and tabs.
std::string printable_log(std::string_view text) {
  std::string shown;
  for (;;) {
    const auto end = text.find_first_of("\n\t");
    shown += harmless(text.substr(0, end));
    if (end == std::string_view::npos) return shown;
    shown += text[end];
    text.remove_prefix(end + 1);
  }
}

void print_log_page(const task_target& task, const scheduler::log_page& page, workplace& at) {
  const json_value object{{"job", task.job},         {"run", task.run},       {"task", task.task},
                          {"attempt", page.attempt}, {"offset", page.offset}, {"text", page.text}};
  at.show.record(json_line(object), printable_log(page.text));
}

void explain_empty_log(const task_target& task, const scheduler::log_page& page, workplace& at) {
  at.err << "troupe: ";
  if (page.attempt == 0)
    at.err << "the task " << task.task << " has had no attempt; `troupe tasks explain " << task.job
           << ' ' << task.run << "` shows why, and names the tasks of a fan-out\n";
  else if (!page.complete)
    at.err << "no output of attempt " << page.attempt << " is stored yet; --follow waits for it\n";
  else
    at.err << "no output of attempt " << page.attempt
           << " is stored: it printed nothing, its worker sent nothing, or the scheduler dropped "
              "it (see its option max_log_bytes)\n";
}

/// Sets `without_result` only when it must, because a leader of 0.8.0 refuses that parameter.
tasks::describe_task_result describe_with_any_result(tasks::describe_task request, workplace& at) {
  task_door door{at.with.native()};
  try {
    return door.call(request);
  } catch (const call_refused& error) {
    if (error.kind != client::fault::incomplete_result) throw;
  }
  request.without_result = true;
  return door.call(request);
}

/// Without this message, the end of an attempt's log would look like the end of the task.
void report_retry(const task_wish& options, const scheduler::log_page& page, workplace& at) {
  const auto& task = options.on;
  tasks::describe_task_result details;
  try {
    details = describe_with_any_result({task.job, task.run, task.task, options.mount}, at);
  } catch (const call_refused&) {
    return;  // A run in the history has no further attempt.
  }
  const auto state = task_state_named(details.state);
  const bool is_newest = details.attempt == page.attempt;
  if (details.attempt == 0 ||
      (is_newest && (scheduler::is_over(state) || scheduler::is_held(state))))
    return;
  at.err << "troupe: attempt " << page.attempt << " is not the task's last; `troupe tasks explain "
         << task.job << ' ' << task.run << "` shows why, and --attempt chooses another\n";
}

/// `first_page` replaces the first read.
void print_task_log(const task_wish& options, reconnector& sessions, task_door& door, workplace& at,
                    std::optional<scheduler::log_page> first_page = {}) {
  scheduler::log_page page{.attempt = options.attempt};
  bool has_announced_wait = false;
  do {
    const auto offset = page.next_offset();
    const auto read = [&](task_door& source) {
      page = read_log_page(source, options.mount, options.on, page.attempt, offset);
    };
    if (first_page)
      page = *std::exchange(first_page, std::nullopt);
    else if (options.follow)
      sessions.persist([&](workplace& here) {
        task_door current{here.with.native()};
        read(current);
      });
    else
      read(door);
    if (options.follow && page.attempt == 0 && !page.complete &&
        !std::exchange(has_announced_wait, true))
      at.err << "troupe: waiting for the first attempt of " << options.on.task
             << "; `troupe tasks explain " << options.on.job << ' ' << options.on.run
             << "` shows why it has not started\n";
    if (page.offset > offset)
      at.err << "troupe: " << page.offset - offset
             << (page.offset - offset == 1 ? " byte of this log is" : " bytes of this log are")
             << " not stored; `troupe worker --log-dir` keeps complete logs on the worker\n";
    if (!page.text.empty())
      print_log_page(options.on, page, at);
    else if (!options.follow)
      break;
    else if (!page.complete)
      std::this_thread::sleep_for(log_poll_interval);
  } while (!page.complete);
  if (page.next_offset() == 0) explain_empty_log(options.on, page, at);
  if (options.follow && options.attempt == 0)
    sessions.persist([&](workplace& here) { report_retry(options, page, here); });
}

/// The newest attempt of a task.
struct logged_attempt {
  std::string task;
  std::uint32_t number = 0;
  bool has_failed = false;
  std::string reason;  ///< How it ended.
  std::string error;
};

/// A worker that enforces the timeout itself reports it as an error.
std::string failure_heading(const std::string& reason, const std::string& error) {
  if (reason.ends_with("_timeout")) return formatted(", failed: timed out ({})", harmless(reason));
  constexpr std::size_t max_error_bytes = 200;
  const auto text = utf8_prefix(error.empty() ? reason : error, max_error_bytes);
  return ", failed: " + harmless(text.substr(0, text.find('\n')));
}

struct run_attempts {
  std::vector<logged_attempt> attempts;
  tasks::state state = tasks::state::active;
  bool is_complete = true;
};

run_attempts read_run_attempts(const task_wish& options, workplace& at) {
  task_door door{at.with.native()};
  const tasks::describe_run request{options.on.job, options.on.run, options.mount};
  auto run = door.call(request);
  if (!run.text.starts_with("run ") || !run.summary)
    throw call_refused(harmless(run.text.substr(0, run.text.find('\n'))));
  run_attempts found{{}, run.summary->state, add_undescribed_tasks(run, request, door)};
  std::ranges::stable_sort(run.tasks, {},
                           [](const tasks::task_facts& task) { return epoch_ms(task.ready); });
  for (const auto& task : run.tasks)
    if (!task.attempts.empty())
      found.attempts.push_back({task.task, task.attempts.back().attempt,
                                task.state == "dead" || task.state == "retry_wait",
                                task.attempts.back().reason, task.attempts.back().error});
  return found;
}

/// Reads the first pages of many logs in one call.
class log_prefetcher {
public:
  /// Returns the first page of the log of `attempts.front()`, or nothing if the caller must read
  /// it.
  std::optional<scheduler::log_page> first_page(std::span<const logged_attempt> attempts,
                                                const task_wish& options, task_door& door) {
    const auto& wanted = attempts.front();
    if (!pages_.contains(wanted.task) && attempts.size() > 1 && !is_refused_)
      fetch(attempts, options, door);
    auto found = pages_.extract(wanted.task);
    if (found.empty() || found.mapped().attempt != wanted.number) return std::nullopt;
    return std::move(found.mapped());
  }

private:
  void fetch(std::span<const logged_attempt> attempts, const task_wish& options,
             task_door& door) try {
    constexpr std::size_t max_tasks = 100;
    tasks::read_log request{
        options.on.job, options.on.run, attempts.front().task, attempts.front().number, 0,
        options.mount};
    for (const auto& other : attempts.subspan(1, std::min(attempts.size() - 1, max_tasks)))
      request.more_tasks.push_back(other.task);
    auto reply = door.call(request);
    pages_[request.task] = {reply.attempt, reply.offset, std::move(reply.text), reply.complete};
    for (std::size_t i = 0; i < reply.more_pages.size(); ++i) {
      auto& page = reply.more_pages[i];
      pages_[request.more_tasks.at(i)] = {page.attempt, page.offset, std::move(page.text),
                                          page.complete};
    }
  } catch (const call_refused&) {
    is_refused_ = true;  // One log is closed to the caller, or the leader runs 0.8.0.
  }

  std::map<std::string, scheduler::log_page> pages_;  ///< By task.
  bool is_refused_ = false;
};

/// Prints one log after another, each under a heading.
void print_run_logs(task_wish options, reconnector& sessions, task_door& door, workplace& at) {
  auto run = read_run_attempts(options, at);
  const auto goes_on = [&] { return options.follow && run.state == tasks::state::active; };
  if (!goes_on() && std::ranges::any_of(run.attempts, &logged_attempt::has_failed))
    std::erase_if(run.attempts, [](const logged_attempt& attempt) { return !attempt.has_failed; });
  if (run.attempts.empty())
    at.err << "troupe: no task of the run has started; `troupe tasks explain " << options.on.job
           << ' ' << options.on.run << "` shows why\n";
  std::map<std::string, std::uint32_t> printed;
  std::string gap;
  log_prefetcher prefetcher;
  for (;;) {
    for (std::size_t i = 0; i < run.attempts.size(); ++i) {
      const auto& [task, number, has_failed, reason, error] = run.attempts[i];
      if (at.show.failed()) return;
      if (std::exchange(printed[task], number) == number) continue;
      at.show.record("", formatted("{}==> {}, attempt {}{} <==\n", std::exchange(gap, "\n"),
                                   harmless(formatted("{} {}", options.on.run, task)), number,
                                   has_failed ? failure_heading(reason, error) : ""));
      options.on.task = task;
      options.attempt = number;
      // With --follow, each read must be able to change to a new session.
      print_task_log(options, sessions, door, at,
                     options.follow ? std::nullopt
                                    : prefetcher.first_page(std::span{run.attempts}.subspan(i),
                                                            options, door));
    }
    if (!goes_on()) break;
    std::this_thread::sleep_for(run_poll_interval);
    sessions.persist([&](workplace& here) { run = read_run_attempts(options, here); });
  }
  if (!run.is_complete)
    at.err << "troupe: the history lists only some tasks of this large run; name any other TASK\n";
}

}  // namespace

int show_log(const task_wish& options, task_door& door, workplace& at) {
  reconnector sessions{at, options.max_outage_s};
  auto chosen = options;
  if (chosen.on.run.empty())
    chosen.on.run = newest_run_of(chosen.on.job, chosen.mount, door, run_preference::not_waiting);
  if (chosen.on.task.empty())
    print_run_logs(std::move(chosen), sessions, door, at);
  else
    print_task_log(chosen, sessions, door, at);
  return exit_ok;
}

void print_log_end(const std::string& mount, const task_target& task, task_door& door,
                   workplace& at) {
  scheduler::log_page page;
  std::string text;
  try {
    do {
      const auto offset = page.next_offset();
      page = read_log_page(door, mount, task, page.attempt, offset);
      if (page.offset > offset) text.clear();
      text += page.text;
    } while (!page.complete && !page.text.empty());
  } catch (const call_refused& error) {
    at.err << "troupe: cannot read the log of " << harmless(task.task) << ": " << error.what()
           << '\n';
    return;
  }
  if (text.empty() && page.offset > 0)
    at.err << "the end of the log of " << harmless(task.task)
           << " is not stored; `troupe quota` shows whether the job's quota is full\n";
  if (text.empty()) return;
  if (text.ends_with('\n')) text.pop_back();
  if (text.size() > log_end_bytes)
    text.erase(0, utf8_prefix(text, text.size() - log_end_bytes).size());
  const auto lines = split(text, "\n");
  at.err << "end of the log of " << task.task << ", attempt " << page.attempt
         << " (`troupe tasks logs " << task.job << ' ' << task.run << ' ' << task.task << "`):\n";
  for (auto i = lines.size() - std::min(lines.size(), log_end_lines); i < lines.size(); ++i)
    at.err << "  | " << printable_log(lines[i]) << '\n';
}

}  // namespace troupe::cli
