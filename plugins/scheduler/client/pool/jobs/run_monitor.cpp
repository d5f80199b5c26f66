#include "client/pool/jobs/run_monitor.hpp"

#include <algorithm>
#include <map>
#include <utility>

namespace troupe::tasks::detail {
namespace {

/// After a refusal of `await_runs`, the leader may have room for the waits again by then.
constexpr milliseconds polling_time{30'000};
// Each request that finds a run still active delays the next round by its cost.
constexpr milliseconds describe_cost{20}, task_cost{1}, page_cost{500};
/// For more waits of one job, a list of its active runs is cheaper.
constexpr std::size_t max_described = 25;
constexpr milliseconds max_run_backoff{1'000};

}  // namespace

run_monitor::run_monitor(renewed_session& session, std::string waiter)
    : session_(session), set_(std::move(waiter)), waiting_thread_([this] { send_waiting_calls(); }),
      changing_thread_([this] { send_changes(); }) {}

run_monitor::~run_monitor() {
  close();
  waiting_thread_.join();
  changing_thread_.join();
}

void run_monitor::close() {
  {
    const std::lock_guard lock{mutex_};
    is_closed_ = true;
    changed_.notify_all();
    for (const auto& each : set_.waits())
      set_.finish(each, closed_error());
  }
  session_.close();
}

std::optional<call_result<run_end>>
run_monitor::wait(awaited_run run, wait_clock::time_point deadline, const std::stop_token& stop) {
  const auto own = std::make_shared<run_wait>();
  own->run = std::move(run);
  locked lock{mutex_};
  if (is_closed_) return closed_error();
  set_.add(own);
  has_arrival_ = true;
  changed_.notify_all();
  own->ended.wait_until(lock, stop, deadline, [&] { return own->outcome.has_value(); });
  set_.remove(own);
  return own->outcome;
}

void run_monitor::send_waiting_calls() {
  for (locked lock{mutex_}; !is_closed_;) {
    if (const auto request = set_.next_waiting_call())
      send(*request, lock);
    else
      changed_.wait(lock);
  }
}

void run_monitor::send_changes() {
  for (locked lock{mutex_}; !is_closed_;) {
    const auto now = wait_clock::now();
    if (now < pause_end_)
      changed_.wait_until(lock, wait_clock::time_point{pause_end_});
    else if (now < polling_end_ && !set_.empty())
      poll(lock);
    else if (const auto request = set_.next_change())
      send(*request, lock);
    else
      changed_.wait(lock);
  }
}

void run_monitor::send(const await_runs& request, locked& lock) {
  changed_.notify_all();  // A full call leaves changes for the other thread.
  lock.unlock();
  const auto reply = session_.call(request);
  lock.lock();
  changed_.notify_all();
  if (set_.on_reply(request, reply)) return;
  if (session_.is_outage(reply.error()))
    pause_end_ = wait_clock::now() + outage_pause;
  else
    polling_end_ = wait_clock::now() + polling_time;
}

// ---------------------------------------------------------------- polling

void run_monitor::poll(locked& lock) {
  has_arrival_ = false;
  const auto all = set_.waits();
  const auto newest = std::ranges::max(all, {}, &run_wait::since)->since;
  if (std::ranges::none_of(all, &run_wait::is_polled)) last_cost_ = {};
  const auto backoff = std::min<wait_clock::duration>((last_round_ - newest) / 4, max_run_backoff);
  const auto due =
      last_round_ + std::max<wait_clock::duration>({last_cost_, backoff, describe_cost});
  const bool is_round = wait_clock::now() >= due;
  lock.unlock();
  const auto spent = is_round ? check_all(all) : check_new(all);
  lock.lock();
  if (!spent) {
    pause_end_ = wait_clock::now() + outage_pause;
  } else if (is_round) {
    last_round_ = wait_clock::now();
    last_cost_ = *spent;
  } else {
    changed_.wait_until(lock, due, [this] { return is_closed_ || has_arrival_; });
  }
}

run_monitor::cost run_monitor::check_new(const wait_list& all) {
  for (const auto& each : all)
    if (!each->is_polled && !check(each)) return std::nullopt;
  return milliseconds{0};
}

run_monitor::cost run_monitor::check_all(const wait_list& all) {
  std::map<std::string, wait_list> by_job;
  for (const auto& each : all)
    by_job[each->run.job].push_back(each);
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
        each->is_polled = true;
      else if (!add(check(each)))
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
    // After any other error, each wait gets the error of its own check.
    if (!page) return session_.is_outage(page.error()) ? cost{} : cost{total};
    for (const auto& listed : page->runs)
      active.insert(listed.run);
    if (page->next.empty()) return total;
    request.after = page->next;
  }
}

run_monitor::cost run_monitor::check(const await_set::wait_pointer& target) {
  auto found = session_.call(describe_run{.job = target->run.job, .run = target->run.run});
  if (!found && session_.is_outage(found.error())) return std::nullopt;
  target->is_polled = true;
  if (found && found->summary && found->summary->state == state::active)
    return describe_cost + task_cost * std::ssize(found->tasks);
  const std::lock_guard lock{mutex_};
  if (found)
    set_.finish(target, run_end{{.summary = found->summary}});
  else
    set_.finish(target, found.error());
  return milliseconds{0};
}

}  // namespace troupe::tasks::detail
