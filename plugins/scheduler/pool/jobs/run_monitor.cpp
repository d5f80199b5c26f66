#include "pool/jobs/run_monitor.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace troupe::tasks::detail {
namespace {

// Each request that finds a run still active delays the next round by its cost.
constexpr milliseconds describe_cost{20}, task_cost{1}, page_cost{500};
/// For more waiters of one job, a list of its active runs is cheaper.
constexpr std::size_t max_described = 25;
constexpr milliseconds max_run_backoff{1'000};
/// An earlier deadline still allows this long for the first check.
constexpr milliseconds first_check_time{1'000};

}  // namespace

struct run_monitor::waiter {
  describe_run run;
  clock::time_point since = clock::now();
  std::condition_variable changed;
  // Only the monitor's thread writes these, under the mutex.
  bool is_checked = false;
  std::optional<outcome> ended;
};

run_monitor::run_monitor(renewed_session& session)
    : session_(session), thread_([this] { poll(); }) {}

run_monitor::~run_monitor() {
  close();
  thread_.join();
}

void run_monitor::close() {
  {
    const std::lock_guard lock{mutex_};
    is_closed_ = true;
    changed_.notify_one();
    for (const auto& each : waiters_)
      each->changed.notify_one();
  }
  session_.close();
}

std::optional<run_monitor::outcome> run_monitor::wait(describe_run run,
                                                      clock::time_point deadline) {
  const auto own = std::make_shared<waiter>();
  own->run = std::move(run);
  std::unique_lock lock{mutex_};
  const auto position = waiters_.insert(waiters_.end(), own);
  has_arrival_ = true;
  changed_.notify_one();
  own->changed.wait_until(lock, deadline, [&] { return is_closed_ || own->ended.has_value(); });
  own->changed.wait_until(lock, own->since + first_check_time,
                          [&] { return is_closed_ || own->is_checked; });
  waiters_.erase(position);
  if (is_closed_) return outcome{closed_error()};
  return own->ended;
}

void run_monitor::poll() {
  auto last_round = clock::now();
  milliseconds last_cost{0};
  const auto is_woken = [this] { return is_closed_ || has_arrival_; };
  for (std::unique_lock lock{mutex_}; !is_closed_;) {
    has_arrival_ = false;
    if (waiters_.empty()) {
      changed_.wait(lock, is_woken);
      last_cost = {};
      continue;
    }
    const waiters all{waiters_.begin(), waiters_.end()};
    const auto backoff =
        std::min<clock::duration>((last_round - all.back()->since) / 4, max_run_backoff);
    const auto due = last_round + std::max<clock::duration>({last_cost, backoff, describe_cost});
    const bool is_round = clock::now() >= due;
    lock.unlock();
    const auto spent = is_round ? check_all(all) : check_new(all);
    lock.lock();
    if (!spent) {
      changed_.wait_for(lock, outage_pause, [this] { return is_closed_; });
    } else if (is_round) {
      last_round = clock::now();
      last_cost = *spent;
    } else {
      changed_.wait_until(lock, due, is_woken);
    }
  }
}

run_monitor::cost run_monitor::check_new(const waiters& all) {
  for (const auto& each : all)
    if (!each->is_checked && !check(*each)) return std::nullopt;
  return milliseconds{0};
}

run_monitor::cost run_monitor::check_all(const waiters& all) {
  std::map<std::string, waiters> by_job;
  for (const auto& each : all)
    if (!each->ended) by_job[each->run.job].push_back(each);
  milliseconds total{0};
  const auto add = [&total](cost spent) {
    total += spent.value_or(milliseconds{0});
    return spent.has_value();
  };
  for (const auto& [job_name, group] : by_job) {
    std::set<std::string> active;
    if (group.size() > max_described && !add(list_active(job_name, active))) return std::nullopt;
    for (const auto& each : group) {
      if (active.contains(each->run.run))
        notify(*each, std::nullopt);
      else if (!add(check(*each)))
        return std::nullopt;
    }
  }
  return total;
}

run_monitor::cost run_monitor::list_active(const std::string& job_name,
                                           std::set<std::string>& active) {
  list_runs request{.job = job_name, .state = state::active, .limit = 1'000};
  for (auto total = page_cost;; total += page_cost) {
    const auto page = session_.call(request);
    // After any other error, each waiter gets the error of its own check.
    if (!page) return session_.is_outage(page.error()) ? cost{} : cost{total};
    for (const auto& listed : page->runs)
      active.insert(listed.run);
    // From "/h/" on, the pages are the history.
    if (page->next.empty() || page->next.find("/h/") != std::string::npos) return total;
    request.after = page->next;
  }
}

run_monitor::cost run_monitor::check(waiter& target) {
  auto found = session_.call(target.run);
  if (!found && session_.is_outage(found.error())) return std::nullopt;
  // Without a summary, the text says why the run was dropped.
  if (found && !found->summary) found = error_of(client::fault::no_node, found->text);
  if (!found || found->summary->state != state::active) {
    notify(target, std::move(found));
    return milliseconds{0};
  }
  notify(target, std::nullopt);
  return describe_cost + task_cost * std::ssize(found->tasks);
}

void run_monitor::notify(waiter& target, std::optional<outcome> ended) {
  if (target.is_checked && !ended) return;
  const std::lock_guard lock{mutex_};
  target.is_checked = true;
  target.ended = std::move(ended);
  target.changed.notify_one();
}

}  // namespace troupe::tasks::detail
