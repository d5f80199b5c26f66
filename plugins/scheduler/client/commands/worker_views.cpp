/// `troupe tasks workers`.
#include <unistd.h>

#include <algorithm>
#include <string>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/commands/recipe_commands.hpp>

#include "client/commands/task_verbs.hpp"
#include "core/znodes/text.hpp"

namespace troupe::cli {
namespace {

/// Returns "cpu=2/8": the used amount and the capacity of each resource that is in use.
std::string used_resources_cell(const tasks::worker_facts& worker) {
  std::vector<std::string> words;
  for (const auto& used : worker.used) {
    const auto capacity = std::ranges::find_if(
        worker.resources, [&](const auto& offered) { return offered.name == used.name; });
    words.push_back(formatted("{}={}/{}", used.name, used.amount,
                              capacity == worker.resources.end() ? 0 : capacity->amount));
  }
  return joined(words, " ");
}

const char* draining_cell(const tasks::worker_facts& worker) {
  if (worker.drained && worker.tasks == 0) return "drained";
  return worker.drained || worker.draining ? "yes" : "no";
}

std::string worker_jobs_cell(const tasks::worker_facts& worker) {
  return worker.jobs.empty() && worker.error.empty() ? "*" : joined(worker.jobs, ",");
}

/// Explains why the scheduler does not use a worker or a part of its record. Empty if it does.
std::string worker_problem(const tasks::worker_facts& worker) {
  if (!worker.error.empty()) return "gets no tasks: " + worker.error;
  scheduler::worker_record record;
  record.hung_slots = worker.hung_slots;
  record.hung = worker.hung;
  if (auto hang = scheduler::hang_problem(record, worker.stalled); !hang.empty()) return hang;
  return worker.ignored_keys.empty() ? "" : "ignored keys: " + joined(worker.ignored_keys, ",");
}

std::vector<tasks::worker_facts> all_workers(const std::string& mount, task_door& door) {
  std::vector<tasks::worker_facts> workers;
  door.for_each_page(tasks::list_workers{.mount = mount}, [&](const auto& page) {
    workers.append_range(page.workers);
    workers.append_range(page.invalid_workers);
  });
  std::ranges::sort(workers, {}, &tasks::worker_facts::worker);
  return workers;
}

}  // namespace

int show_workers(const task_wish& wish, task_door& door, workplace& at) {
  const table_line columns{"worker", "session", "slots",    "tasks", "load",
                           "used",   "labels",  "draining", "jobs",  "problem"};
  std::vector<table_line> lines;
  std::vector<std::int64_t> total_loads;
  for (const auto& worker : all_workers(wish.mount, door)) {
    lines.push_back({worker.worker, to_string(session_id{worker.session}),
                     std::to_string(worker.slots), std::to_string(worker.tasks),
                     std::to_string(worker.task_load), used_resources_cell(worker),
                     joined(worker.labels, ","), draining_cell(worker), worker_jobs_cell(worker),
                     worker_problem(worker)});
    total_loads.push_back(worker.task_load + worker.load);
  }
  if (::isatty(STDOUT_FILENO) == 0 || lines.empty()) {
    at.show.lines("workers", columns, lines);
    return exit_ok;
  }
  // A terminal shows the load that the scheduler compares. Scripts rely on that of the tasks alone.
  const auto rows = objects_of_table(columns, lines);
  auto shown = rows;
  for (std::size_t i = 0; i < shown.size(); ++i)
    shown[i]["load"] = std::to_string(total_loads[i]);
  at.show.record(json_line({{"workers", rows}}), table_text(shown, columns));
  return exit_ok;
}

}  // namespace troupe::cli
