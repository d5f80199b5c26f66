#include "decisions/nodes/definition_cache.hpp"

#include "codec/job_codec.hpp"
#include "core/runs/dag.hpp"
#include "core/runs/job_inputs.hpp"

namespace scheduler {

namespace {

/// More are forgotten, all at once.
constexpr std::size_t max_cached = 256;

std::optional<std::uint32_t> first_task_of(const job_definition& job) {
  std::optional<std::uint32_t> first;
  for (std::uint32_t i = 0; job.overlap.backlog > 0 && i < job.tasks.size(); ++i) {
    const auto& task = job.tasks[i];
    if (!task.upstream.empty() || task.delay > 0) continue;
    if (!first || task.priority > job.tasks[*first].priority) first = i;
  }
  return first;
}

}  // namespace

std::shared_ptr<const known_job> definition_cache::read(const std::string& path,
                                                        const troupe::blob& bytes) {
  if (const auto found = entries_.find(path); found != entries_.end()) {
    if (found->second.bytes == bytes) return found->second.what;
  }
  auto job = decode_job(bytes.view());
  if (!job || !check_job(*job)) return nullptr;
  auto known = std::make_shared<known_job>();
  known->downstream = downstream_of(job->tasks);
  known->graph = graph_of(job->tasks);
  for (const auto& task : job->tasks) {
    known->demands.push_back(demand_with_features(*job, task));
    known->uses_near = known->uses_near || !task.near.empty();
  }
  known->first_task = first_task_of(*job);
  known->job = std::move(*job);
  if (entries_.size() >= max_cached) entries_.clear();
  entries_[path] = {bytes, known};
  return known;
}

void definition_cache::forget_below(const std::string& job_path) {
  const auto prefix = job_path + "/";
  auto entry = entries_.lower_bound(prefix);
  while (entry != entries_.end() && entry->first.starts_with(prefix))
    entry = entries_.erase(entry);
}

}  // namespace scheduler
