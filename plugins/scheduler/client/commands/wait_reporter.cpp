#include "client/commands/wait_reporter.hpp"

#include <chrono>
#include <utility>

#include <troupe/base/text.hpp>

#include "client/codec/task_records.hpp"
#include "client/commands/missing_workers.hpp"

namespace troupe::cli {
namespace {

constexpr std::chrono::milliseconds reason_poll_interval{500};
constexpr int polls_until_stalled = 2;

/// Returns why the pool admits no task, or "". An empty name means the pool of all tasks.
std::string pool_reason(const std::string& name, const blob& data) {
  const auto pool = pool_state_in(data.view());
  if (!pool || (!pool->paused && pool->used < pool->limit)) return {};
  if (pool->paused && name.empty())
    return "all jobs are paused; `troupe tasks resume --all` resumes them";
  const auto subject = name.empty() ? "the pool of all tasks" : "the pool " + name;
  if (pool->paused)
    return formatted("{} is paused; `troupe tasks pool {} --resume` resumes it", subject, name);
  const auto command = formatted("`troupe tasks pool {}--limit N`", name.empty() ? "" : name + " ");
  return formatted("{} is full (limit {}); {} changes the limit", subject, pool->limit, command);
}

}  // namespace

wait_reporter::wait_reporter(client::blocking_session& session, scheduler::layout paths,
                             std::string job, std::function<void(const std::string&)> report)
    : session_(session), paths_(std::move(paths)), job_(std::move(job)), report_(std::move(report)),
      thread_([this] { poll(); }) {}

wait_reporter::~wait_reporter() {
  {
    const std::lock_guard lock{mutex_};
    stopping_ = true;
  }
  stop_requested_.notify_one();
  thread_.join();
}

void wait_reporter::update(const std::string& task, const scheduler::task_record& record) {
  const std::lock_guard lock{mutex_};
  polls_since_update_ = 0;
  if (record.state == scheduler::task_state::ready)
    ready_[task] = ready_class_of(record);
  else
    ready_.erase(task);
}

void wait_reporter::poll() {
  std::set<std::string> reported;
  std::string advice = "; --max-wait DURATION limits the wait";  // Only the first line has it.
  std::unique_lock lock{mutex_};
  while (!stop_requested_.wait_for(lock, reason_poll_interval, [this] { return stopping_; })) {
    std::set<std::string> queues;
    for (const auto& entry : ready_)
      queues.insert(entry.second);
    const bool is_stalled = !ready_.empty() && ++polls_since_update_ > polls_until_stalled;
    lock.unlock();
    auto reasons = find_reasons(queues);
    if (reasons.empty() && is_stalled && !advice.empty())
      reasons.insert("no worker is free for the ready tasks; `troupe tasks waiting` says why");
    for (const auto& reason : reasons)
      if (!reported.contains(reason)) report_(reason + std::exchange(advice, {}));
    reported = std::move(reasons);
    lock.lock();
  }
}

std::set<std::string> wait_reporter::find_reasons(const std::set<std::string>& queues) const {
  if (queues.empty()) return {};
  std::set<std::string> reasons{pool_reason("", read(paths_.pool(scheduler::all_tasks)))};
  if (job_state_in(read(paths_.job(job_)).view()).value_or(job_state{}).paused)
    reasons.insert(formatted("the job is paused; `troupe tasks resume {}` resumes it", job_));
  for (const auto& queue : queues) {
    reasons.insert(read_missing_worker(session_, paths_.root(), queue));
    const auto kind = queue.empty() ? std::nullopt : waiting_kind_in(read(queue).view());
    if (kind && !kind->pool.empty())
      reasons.insert(pool_reason(kind->pool, read(paths_.pool(kind->pool))));
  }
  reasons.erase("");
  return reasons;
}

blob wait_reporter::read(const std::string& path) const {
  const auto answer = session_.run(read_op{get_data_op{path}});
  return answer.ok() ? answer.read.data : blob{};
}

}  // namespace troupe::cli
