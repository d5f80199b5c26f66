#include "client/commands/run_follower.hpp"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <map>
#include <mutex>
#include <ostream>
#include <set>
#include <thread>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/commands/ending_signals.hpp>
#include <troupe/commands/recipe_commands.hpp>
#include <troupe/commands/times.hpp>

#include "client/commands/run_description.hpp"
#include "client/commands/task_names.hpp"

namespace troupe::cli {
namespace {

/// Returns JOB.RUN.TASK if this process is part of a task's command, or else an empty text.
std::string own_assignment() {
  std::vector<std::string> parts;
  for (const char* variable : {"TROUPE_JOB", "TROUPE_RUN", "TROUPE_TASK"}) {
    const char* const value = std::getenv(variable);
    if (value == nullptr) return "";
    parts.emplace_back(value);
  }
  return joined(parts, ".");
}

/// The scheduler announces the run's end at once. The states of its tasks are polled.
class run_follower {
public:
  run_follower(const task_wish& wish, task_door& door, workplace& at)
      : request_{wish.on.job, wish.on.run, wish.mount}, door_(door), at_(at),
        waiter_(formatted("tasks-{}", at.with.native().id().value)),
        on_signal_([this, &wish] { end_by_signal(wish); }) {
    if (wish.max_wait_s >= 0)
      deadline_ = clock::now() + milliseconds{to_milliseconds(wish.max_wait_s)};
  }

  std::optional<tasks::describe_run_result> follow() {
    for (;;) {
      try {
        if (!is_registered_) register_waiter();
        const auto asked_at = clock::now();
        auto run = describe_and_print();
        if (!run || !run->summary || run->summary->state != tasks::state::active || is_late())
          return run;
        await_end(next_interval(run->summary->in_backlog, clock::now() - asked_at));
      } catch (const not_connected&) {
        const auto state = at_.with.native().state();
        if (state == client::session_state::lost || state == client::session_state::closed ||
            is_late())
          throw;
        std::this_thread::sleep_for(min_interval);  // The session may outlast an election.
      }
    }
  }

private:
  using clock = std::chrono::steady_clock;
  static constexpr milliseconds min_interval{250}, max_interval{1'000}, max_backlog_interval{5'000};
  static constexpr milliseconds stall_time{1'500};

  [[nodiscard]] bool is_late() const { return deadline_ && clock::now() >= *deadline_; }

  /// The interval grows while nothing changes. A large run takes at most a fifth of the time.
  [[nodiscard]] milliseconds next_interval(bool is_in_backlog, clock::duration reading) const {
    auto interval =
        std::clamp<clock::duration>(clock::now() - changed_at_, min_interval,
                                    is_in_backlog ? max_backlog_interval : max_interval);
    interval = std::max<clock::duration>(
        interval, std::min<clock::duration>(4 * reading, max_backlog_interval));
    if (deadline_) interval = std::min(interval, *deadline_ - clock::now());
    return std::max(milliseconds{1}, std::chrono::ceil<milliseconds>(interval));
  }

  void register_waiter() try {
    is_registered_ =
        door_
            .call(tasks::await_runs{.waiter = waiter_,
                                    .reset = true,
                                    .add = {{request_.job, request_.run, own_assignment()}},
                                    .mount = request_.mount})
            .ended.empty();
  } catch (const call_refused&) {
    return;  // The room for waits is full, so the polls have to find the end.
  }

  /// Returns after `time`, or earlier if the run ends.
  void await_end(milliseconds time) {
    try {
      if (std::exchange(is_registered_, false)) {
        const auto news =
            door_.call(tasks::await_runs{.waiter = waiter_, .wait = time, .mount = request_.mount});
        is_registered_ = !news.unknown_waiter && news.ended.empty();
        return;
      }
    } catch (const call_refused&) {
      is_registered_ = false;
    }
    std::this_thread::sleep_for(time);
  }

  std::optional<tasks::describe_run_result> describe_and_print() try {
    auto run = door_.call(request_);
    add_whole_errors(run, request_, door_);
    add_undescribed_tasks(run, request_, door_);
    print_tasks(run.tasks);
    print_obstacles(run);
    return run;
  } catch (const call_refused& refusal) {
    if (refusal.kind != client::fault::no_node) throw;
    return std::nullopt;
  }

  void print_tasks(std::vector<tasks::task_facts> all) {
    std::ranges::stable_sort(all, {},
                             [](const tasks::task_facts& task) { return epoch_ms(task.ready); });
    for (const auto& task : all) {
      if (task.state == "blocked" || task.state == "assigned") continue;
      const auto status = task_status(task);
      if (std::exchange(printed_[task.task], status) == status) continue;
      changed_at_ = clock::now();
      print_line(formatted("{} {}", task.task, status));
    }
  }

  /// Prints each reason once when it appears.
  void print_obstacles(const tasks::describe_run_result& run) {
    std::set<std::string> reasons{run.obstacles.begin(), run.obstacles.end()};
    const bool is_stalled =
        clock::now() - changed_at_ >= stall_time &&
        std::ranges::count(run.tasks, std::string{"ready"}, &tasks::task_facts::state) > 0;
    if (reasons.empty() && is_stalled && !advice_.empty())
      reasons.insert("no worker is free for the ready tasks; `troupe tasks waiting` says why");
    for (const auto& reason : reasons)
      if (!obstacles_.contains(reason))
        print_line(formatted("waiting: {}{}", reason, std::exchange(advice_, {})));
    obstacles_ = std::move(reasons);
  }

  /// Says that the run continues, and lets the pending signal take effect on the calling thread.
  void end_by_signal(const task_wish& wish) {
    const auto run = formatted("{} {}", wish.on.job, wish.on.run);
    const auto next = wish.key.empty()
                          ? "check it with `troupe tasks explain " + run
                          : formatted("wait again with `troupe tasks run {} --key {} --wait",
                                      wish.on.job, typed_word(wish.key));
    {
      const std::lock_guard lock{printing_};
      at_.err << "troupe: the run continues; " << harmless(next)
              << "`, or stop it with `troupe tasks cancel " << harmless(run) << '`' << std::endl;
    }
    sigset_t signals;
    ::sigemptyset(&signals);
    for (const int number : {SIGHUP, SIGINT, SIGQUIT, SIGTERM})
      ::sigaddset(&signals, number);
    ::pthread_sigmask(SIG_UNBLOCK, &signals, nullptr);
  }

  void print_line(const std::string& line) {
    const std::lock_guard lock{printing_};
    at_.err << utc_text(wall_clock_ms()) << ' ' << harmless(line) << std::endl;
  }

  const tasks::describe_run request_;
  task_door& door_;
  workplace& at_;
  const std::string waiter_;
  bool is_registered_ = false;                  ///< The leader's set for `waiter_` has the run.
  std::map<std::string, std::string> printed_;  ///< The last printed status of each task.
  std::set<std::string> obstacles_;
  std::string advice_ = "; --max-wait DURATION limits the wait";  ///< For the first obstacle.
  clock::time_point changed_at_ = clock::now();
  std::optional<clock::time_point> deadline_;
  std::mutex printing_;
  before_ending on_signal_;  ///< Last, because its thread uses the other members.
};

}  // namespace

std::optional<tasks::describe_run_result> follow_run(const task_wish& wish, task_door& door,
                                                     workplace& at) {
  return run_follower{wish, door, at}.follow();
}

}  // namespace troupe::cli
