#include "decisions/calls/overview.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>

#include "core/znodes/text.hpp"
#include "decisions/calls/backlog_report.hpp"
#include "decisions/nodes/held_runs.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/ready_index.hpp"
#include "decisions/nodes/rights.hpp"

namespace scheduler {

namespace {

constexpr std::size_t page_size = 100;
constexpr std::size_t runs_in_list = 10, runs_in_details = 100, max_assignments = 20;
/// A page of jobs ends after this many accesses, so that one more job still fits the decision.
constexpr std::size_t page_accesses = 3'000;
constexpr std::size_t max_skipped_names = 2'000;

void require_read(book& with, const std::string& path, const troupe::identities& caller) {
  with.tree().require(path, path, troupe::permission_read, caller);
}

bool contains_in_any_case(const std::string& name, const std::string& part) {
  const auto lower = troupe::ascii::to_lower;
  return part.empty() || !std::ranges::search(name, part, {}, lower, lower).empty();
}

struct name_scan {
  std::vector<std::string> names;  ///< Those of a page and one more, if there are so many.
  std::size_t skipped = 0;         ///< The names that do not match the search.
  std::string resume_after;        ///< Set if the scan has stopped because it has skipped too many.
  bool has_hidden = false;         ///< The caller may not read some of the scanned names.
};

/// Every possible cursor is a readable name, so a cursor reveals no hidden one.
name_scan scan_readable(book& with, const char* folder, std::string after,
                        const troupe::identities& caller, const std::string& search = {}) {
  const auto parent = with.paths().folder(folder);
  const auto prefix = parent + "/";
  name_scan scan;
  while (scan.names.size() <= page_size) {
    if (scan.skipped >= max_skipped_names && may_read(with.tree(), prefix + after, caller)) {
      scan.resume_after = after;
      break;
    }
    const auto next = with.tree().children_after(parent, after, page_size + 1);
    if (next.empty()) break;
    after = next.back();
    for (const auto& name : next) {
      if (!contains_in_any_case(name, search))
        ++scan.skipped;
      else if (scan.names.size() > page_size)
        break;
      else if (may_read(with.tree(), prefix + name, caller))
        scan.names.push_back(name);
      else
        scan.has_hidden = true;
    }
  }
  return scan;
}

/// Removes the name beyond a page, and returns the cursor of the next page.
std::string end_page(std::vector<std::string>& names) {
  if (names.size() <= page_size) return {};
  names.pop_back();
  return names.back();
}

const job_record* live_job(book& with, const std::string& job) {
  const auto* const record = with.job(job);
  return record == nullptr || record->deleted || record->revision == 0 ? nullptr : record;
}

job_status status_of(book& with, const std::string& job, const job_record& record,
                     const troupe::identities& caller) {
  const auto& definition = with.definition(job, record.revision).job;
  job_status status{
      job, false, record.paused, record.revision, definition.schedule, definition.zone};
  status.tasks = static_cast<std::uint32_t>(definition.tasks.size());
  if (const auto* const trigger = with.trigger(job)) {
    status.active_runs = static_cast<std::uint32_t>(trigger->active_count());
    status.next = trigger->next;
    status.failing = trigger->failing;
    status.last_success = trigger->last_success;
    status.queued = static_cast<std::uint32_t>(trigger->queued.size());
    status.last = trigger->last;
    status.held_without_run = static_cast<std::uint32_t>(trigger->held.size());
    status.held_fire_times = status.held_without_run + count_held_runs(with, job);
    status.backlog = status_of_backlog(with, job);
    status.repairable_runs = static_cast<std::uint32_t>(with.order_of(job).size(run_list::failed));
  }
  status.job_set = definition.job_set;
  status.recent = with.common().ends->of(job, with.elapsed());
  status.by_program = record.by_program;
  for (const auto& follower : record.followers)
    if (!may_read(with.tree(), with.paths().job(follower), caller)) ++status.hidden_followers;
  return status;
}

std::string worker_znode_error(const std::string& name, troupe::session_id owner,
                               const troupe::result<worker_record>& settings) {
  if (!is_name(name)) return "its name must have 1 to 64 of the characters a-z A-Z 0-9 _ -";
  if (!owner) return "the znode is not ephemeral; recreate it as an ephemeral znode";
  return settings ? "" : settings.error().message;
}

/// Returns the inbox's record of a drained worker that has no znode, and otherwise null.
const holding_record* offline_drained(book& with, const std::string& worker) {
  if (!is_name(worker) || with.tree().node(with.paths().worker(worker)) ||
      with.aside().has(with.paths().inbox(worker)))
    return nullptr;
  const auto* const holding = with.holding(worker);
  return holding != nullptr && holding->drain.holds(with.elapsed()) ? holding : nullptr;
}

/// Merges the readable ones of those workers into the `names` of a scan that began after `after`.
/// They have no ACL, so only the grants decide.
void add_offline_drained(book& with, std::string after, const troupe::identities& caller,
                         std::vector<std::string>& names) {
  const auto parent = with.paths().folder("inbox");
  const auto is_beyond_page = [&](const std::string& name) {
    return names.size() > page_size && name > names.back();
  };
  while (!is_beyond_page(after)) {
    const auto next = with.tree().children_after(parent, after, page_size + 1);
    if (next.empty()) return;
    after = next.back();
    for (const auto& name : next) {
      if (is_beyond_page(name)) return;
      if (std::ranges::binary_search(names, name) ||
          !with.tree().policy().grants(caller, troupe::permission_read,
                                       with.paths().worker(name)) ||
          offline_drained(with, name) == nullptr)
        continue;
      names.insert(std::ranges::lower_bound(names, name), name);
      if (names.size() > page_size + 1) names.pop_back();
    }
  }
}

worker_status status_of_offline(const std::string& name, const holding_record& holding) {
  worker_status worker{name, worker_record{0, 0, {}, {}}, {}};
  worker.tasks = holding.tasks;
  worker.is_drained = true;
  worker.error = "it is offline";
  return worker;
}

}  // namespace

job_page list_jobs(book& with, const std::string& after, const troupe::identities& caller,
                   const std::string& search, bool only_failing) {
  job_page page;
  page.all_paused = !with.aside().has(with.paths().pool(all_tasks)) && all_are_paused(with);
  const auto scan = scan_readable(with, "jobs", after, caller, search);
  const auto& names = scan.names;
  page.next = scan.resume_after;
  auto accesses = std::min(scan.skipped, page_accesses);
  for (std::size_t i = 0; i < names.size(); ++i) {
    if (i == page_size || accesses > page_accesses) {
      page.next = names[i - 1];
      break;
    }
    const auto& job = names[i];
    if (with.aside().has_job(with.paths(), job)) {
      if (!only_failing) page.jobs.push_back({job, true});
      continue;
    }
    if (const auto* const stored = with.job(job);
        !only_failing && stored != nullptr && stored->deleted)
      page.deleted_jobs.push_back({.job = job, .revision = stored->revision, .is_deleted = true});
    const auto* const record = live_job(with, job);
    if (record == nullptr ||
        !may_read(with.tree(), with.paths().definition(job, record->revision), caller))
      continue;
    auto status = status_of(with, job, *record, caller);
    if (only_failing && !status.failing) continue;
    page.jobs.push_back(std::move(status));
    page.jobs.back().runs = newest_runs(with, job, runs_in_list, accesses);
  }
  return page;
}

job_details describe_job(book& with, const std::string& job, std::uint32_t revision,
                         const troupe::identities& caller) {
  const auto* const record = live_job(with, job);
  if (record == nullptr) refuse_missing_job(job);
  require_read(with, with.paths().definition(job, record->revision), caller);
  if (revision == 0) revision = record->revision;
  const auto path = with.paths().definition(job, revision);
  if (!with.tree().node(path)) {
    refuse(troupe::error_code::no_node,
           troupe::formatted("job {} has no revision {}; the newest is {}", job, revision,
                             record->revision));
  }
  require_read(with, path, caller);
  job_details details{status_of(with, job, *record, caller), with.definition(job, revision).job};
  std::size_t accesses = 0;
  details.status.runs = newest_runs(with, job, runs_in_details, accesses);
  return details;
}

worker_page list_workers(book& with, const std::string& after, const troupe::identities& caller) {
  const auto parent = with.paths().folder("workers");
  if (!with.tree().allows_object({}, parent, troupe::permission_read, caller))
    require_read(with, parent, caller);
  worker_page page;
  auto scan = scan_readable(with, "workers", after, caller);
  add_offline_drained(with, after, caller, scan.names);
  page.next = end_page(scan.names);
  page.is_complete = !scan.has_hidden && may_read(with.tree(), parent, caller);
  for (const auto& name : scan.names) {
    const auto path = with.paths().worker(name);
    const auto node = with.tree().node(path);
    if (!node) {
      if (const auto* const holding = offline_drained(with, name))
        page.workers.push_back(status_of_offline(name, *holding));
      continue;
    }
    const auto settings = read_worker(node->data.view());
    auto& listed = settings && is_name(name) ? page.workers : page.invalid_workers;
    auto& worker =
        listed.emplace_back(worker_status{name, settings ? *settings : worker_record{0, 0, {}, {}},
                                          node->stat.ephemeral_owner, node->stat.ctime_ms});
    worker.error = worker_znode_error(name, worker.session, settings);
    if (!is_name(name)) continue;
    if (settings) worker.ignored_keys = unknown_worker_keys(node->data.view());
    const auto inbox = with.paths().inbox(name);
    if (with.aside().has(inbox)) continue;
    if (const auto* const holding = with.holding(name)) {
      worker.tasks = holding->tasks;
      worker.is_stalled = holding->stalled_at != 0;
      worker.is_drained = holding->drain.holds(with.elapsed());
      worker.task_load = holding->load;
      worker.used = holding->used;
      // The scheduler's own resources begin with a tilde.
      std::erase_if(worker.used, [](const auto& used) { return used.first.starts_with('~'); });
    }
    if (may_read(with.tree(), inbox, caller))
      worker.assignments = with.tree().children_after(inbox, {}, max_assignments);
  }
  return page;
}

pool_page list_pools(book& with, const std::string& after, const troupe::identities& caller) {
  pool_page page;
  auto names = scan_readable(with, "pools", after, caller).names;
  page.next = end_page(names);
  for (const auto& name : names) {
    if (with.aside().has(with.paths().pool(name)))
      page.pools.push_back({name});
    else if (const auto* const record = with.pool(name))
      page.pools.push_back({name, *record});
  }
  return page;
}

waiting_page list_waiting(book& with, const std::string& after, const troupe::identities& caller) {
  const auto parent = with.paths().folder("ready");
  waiting_page page;
  std::size_t accesses = 0;
  for (const auto& name : with.tree().children_after(parent, after, most_classes)) {
    if (page.kinds.size() == page_size || accesses > page_accesses) {
      page.next = page.kinds.back().kind;
      break;
    }
    const auto job = name.substr(0, name.find('.'));
    const auto path = std::string{parent}.append("/").append(name);
    if (!is_name(job) || !may_read(with.tree(), with.paths().job(job), caller) ||
        with.aside().has(path))
      continue;
    auto found = look_into(with, path);
    list_all_heads(with, found);
    accesses += found.listed;
    auto since = with.elapsed();
    for (const auto& task : found.first)
      since = std::min(since, task.since);
    found.what.obstacle = explain_obstacle(with, found.what);
    page.kinds.push_back({name, std::move(found.what), since + with.clock_offset()});
  }
  return page;
}

}  // namespace scheduler
