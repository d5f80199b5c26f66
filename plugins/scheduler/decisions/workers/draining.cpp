#include "decisions/workers/draining.hpp"

#include <algorithm>
#include <cstddef>

#include <troupe/base/text.hpp>

#include "decisions/tasks/life.hpp"
#include "decisions/workers/roster.hpp"
#include "decisions/workers/watching.hpp"
#include "decisions/workers/worker_access.hpp"

namespace scheduler {
namespace {

/// Removes some inboxes that only a drain has kept. Only drains add such inboxes, so it is enough
/// to do this at each drain.
void forget_old_drains(book& with) {
  constexpr std::int32_t max_absent_workers = 1'000;
  constexpr std::size_t max_examined = 64;
  const auto count_in = [&](const char* folder) {
    return with.tree().node(with.paths().folder(folder)).value().stat.num_children;
  };
  const auto absent = count_in("inbox") - count_in("workers");
  if (absent <= 0) return;
  auto names = with.tree().children(with.paths().folder("inbox"));
  begin_anywhere(with, names);
  names.resize(std::min(names.size(), max_examined));
  for (const auto& name : names) {
    if (!is_name(name) || with.aside().has(with.paths().inbox(name)) || is_there(with, name))
      continue;
    auto* const holding = with.holding(name);
    if (holding == nullptr) continue;
    if (absent > max_absent_workers) holding->drain = {};
    clear_away(with, name);
  }
}

void requeue_unstarted_tasks(book& with, const std::string& worker) {
  for (const auto& task : inbox_reader{with}.tasks_of(worker)) {
    if (!with.budget.may_write()) return;  // The worker executes the others.
    if (task.record->state != task_state::assigned) continue;
    on_behalf_of(with.paths().run(task.name.job, task.name.run),
                 [&] { requeue_unstarted(with, task.name, *task.record); });
    ++with.seen.moved;
  }
}

}  // namespace

std::uint32_t drain_worker(book& with, const std::string& worker, bool draining) {
  with.tree().require_level(troupe::feature_level::v0_9, "draining a worker");
  greet(with, worker);  // A ZooKeeper client may have registered a moment ago.
  auto* const holding = with.holding(worker);
  if (holding == nullptr) {
    refuse(troupe::error_code::no_node,
           troupe::formatted("there is no worker \"{}\"; `troupe tasks workers` lists the workers",
                             worker));
  }
  with.common().touched->workers.insert(worker);
  const bool is_online = is_there(with, worker);
  holding->drain = {draining ? worker_drain::forever : 0};
  if (!is_online) holding->drain.on_departure(with.elapsed());
  // Any other worker may be executing a task without a report.
  if (draining && is_online && holding->begins) requeue_unstarted_tasks(with, worker);
  const auto tasks = holding->tasks;
  if (draining)
    forget_old_drains(with);
  else
    clear_away(with, worker);
  return tasks;
}

}  // namespace scheduler
