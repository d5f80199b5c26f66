#include "client/commands/missing_workers.hpp"

#include <unistd.h>

#include <algorithm>
#include <map>
#include <ostream>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "client/codec/task_records.hpp"
#include "client/commands/task_verbs.hpp"

namespace troupe::cli {
namespace {

/// Under access control, a team may list its own classes, but not read their znodes.
std::string listed_obstacle(client::blocking_session& session, const std::string& mount,
                            std::string_view name) {
  const tasks::list_waiting request{std::string{name.substr(0, name.size() - 1)}, mount};
  const auto page = session.call([&](client::session& own) { return send_request(own, request); });
  const bool is_listed = page && !page->kinds.empty() && page->kinds.front().kind == name;
  return is_listed ? page->kinds.front().reason : "";
}

/// Labels and resources do not count, because `tasks waiting` reports those.
bool has_worker_of_kind(const std::vector<scheduler::worker_record>& workers,
                        const std::string& job, scheduler::worker_kind needed) {
  return std::ranges::any_of(workers, [&](const scheduler::worker_record& worker) {
    return can_execute(scheduler::announced_kind(worker.features), needed) &&
           (worker.jobs.empty() || scheduler::matches_any(worker.jobs, job));
  });
}

}  // namespace

std::string ready_class_of(const scheduler::task_record& task) {
  if (task.place.empty()) return {};
  // The place is CLASS/PRIORITY/CHUNK/ENTRY.
  return std::string{parent_path(parent_path(parent_path(task.place)))};
}

std::string read_missing_worker(client::blocking_session& session, const std::string& mount,
                                const std::string& ready_class) {
  if (ready_class.empty()) return {};
  const auto node = session.run(read_op{get_data_op{ready_class}});
  std::string obstacle;
  if (node.why.what == client::fault::no_auth)
    obstacle = listed_obstacle(session, mount, base_name(ready_class));
  else if (const auto record = waiting_kind_in(node.read.data.view()))
    obstacle = record->obstacle;
  return scheduler::missing_worker(ready_class, obstacle);
}

std::optional<label_offer> offered_labels(const std::string& mount, workplace& at) {
  label_offer offer;
  if (const auto workers = active_workers(mount, at)) {
    for (const auto& worker : *workers)
      offer.labels.insert(worker.labels.begin(), worker.labels.end());
    return offer;
  }
  offer.is_complete = false;
  tasks::list_workers request{.mount = mount};
  do {
    const auto page =
        at.with.native().call([&](client::session& own) { return send_request(own, request); });
    if (!page) return std::nullopt;
    for (const auto& worker : page->workers)
      if (!worker.draining) offer.labels.insert(worker.labels.begin(), worker.labels.end());
    request.after = page->next;
  } while (!request.after.empty());
  return offer;
}

void warn_of_missing_workers(const std::vector<scheduler::job_definition>& jobs,
                             const std::string& mount, workplace& at) {
  const auto workers = jobs.empty() ? std::nullopt : active_workers(mount, at);
  if (!workers || (workers->empty() && ::isatty(STDERR_FILENO) == 0)) return;
  std::map<scheduler::worker_kind, std::vector<std::string>> unserved;
  for (const auto& job : jobs) {
    for (const auto& task : job.tasks) {
      const auto needed = scheduler::needed_kind(task.command);
      if (!has_worker_of_kind(*workers, job.name, needed))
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
