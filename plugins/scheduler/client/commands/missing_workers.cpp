#include "client/commands/missing_workers.hpp"

#include <unistd.h>

#include <algorithm>
#include <map>
#include <ostream>

#include <troupe/base/text.hpp>

#include "core/assignment/placement.hpp"

namespace troupe::cli {
namespace {

struct active_workers {
  std::vector<tasks::worker_facts> listed;
  bool is_complete = true;  ///< False if the caller may list only some of the workers.
};

/// Returns the workers that take tasks, or nothing if the caller may list no worker.
std::optional<active_workers> list_active_workers(const std::string& mount, task_door& door) try {
  active_workers found;
  door.for_each_page(tasks::list_workers{.mount = mount}, [&](const auto& page) {
    found.is_complete = found.is_complete && page.complete;
    for (const auto& worker : page.workers)
      if (!worker.draining && !worker.drained) found.listed.push_back(worker);
  });
  return found;
} catch (const call_refused&) {
  return std::nullopt;
}

/// Labels and resources do not count, because `tasks waiting` reports those.
bool has_worker_of_kind(const std::vector<tasks::worker_facts>& workers, const std::string& job,
                        scheduler::worker_kind needed) {
  return std::ranges::any_of(workers, [&](const tasks::worker_facts& worker) {
    return can_execute(scheduler::announced_kind(worker.features), needed) &&
           (worker.jobs.empty() || scheduler::matches_any(worker.jobs, job));
  });
}

}  // namespace

std::optional<label_offer> offered_labels(const std::string& mount, task_door& door) {
  const auto workers = list_active_workers(mount, door);
  if (!workers) return std::nullopt;
  label_offer offer{.is_complete = workers->is_complete};
  for (const auto& worker : workers->listed)
    offer.labels.insert_range(worker.labels);
  return offer;
}

void warn_of_missing_workers(const std::vector<scheduler::job_definition>& jobs,
                             const std::string& mount, task_door& door, workplace& at) {
  const auto workers = jobs.empty() ? std::nullopt : list_active_workers(mount, door);
  if (!workers || !workers->is_complete) return;
  if (workers->listed.empty() && ::isatty(STDERR_FILENO) == 0) return;
  std::map<scheduler::worker_kind, std::vector<std::string>> unserved;
  for (const auto& job : jobs) {
    for (const auto& task : job.tasks) {
      const auto needed = scheduler::needed_kind(task.command);
      if (!has_worker_of_kind(workers->listed, job.name, needed))
        unserved[needed].push_back(formatted("the task {} of job {}", task.name, job.name));
    }
  }
  for (const auto& [needed, names] : unserved) {
    const auto more = names.size() > 1 ? formatted(", and {} more,", names.size() - 1) : "";
    at.err << "troupe: " << names.front() << more
           << " will wait for a worker: " << scheduler::to_string(scheduler::kind_obstacle(needed))
           << '\n';
  }
}

}  // namespace troupe::cli
