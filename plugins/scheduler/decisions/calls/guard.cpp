#include "decisions/calls/guard.hpp"

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "codec/job_codec.hpp"
#include "codec/record_codec.hpp"
#include "codec/run_codec.hpp"
#include "core/runs/job.hpp"
#include "core/znodes/text.hpp"

namespace scheduler {

namespace {

using kind = troupe::mount_guard::write::kind;

/// The first name of a path, which is cut off it with its slash.
std::string_view take_name(std::string_view& path) {
  const auto slash = std::min(path.find('/'), path.size());
  const auto name = path.substr(0, slash);
  path.remove_prefix(std::min(slash + 1, path.size()));
  return name;
}

template <class Record>
bool decodes(std::string_view bytes) {
  Record record;
  return decode(bytes, record);
}

/// Whether a session has the node of a worker.
bool is_worker(troupe::tree_view& tree, const std::string& path, troupe::session_id session) {
  const auto facts = tree.node(path);
  return facts && facts->stat.ephemeral_owner && facts->stat.ephemeral_owner == session;
}

/// A worker that gets a task again has the same path for it. Only the fence tells the attempts
/// apart, and a multi with the earlier attempt's report must not commit its other writes.
std::optional<std::string> about_stale_report(troupe::tree_view& tree, const layout& paths,
                                              const troupe::mount_guard::write& what) {
  if (what.data.empty() || troupe::base_name(what.path) != "report") return std::nullopt;
  const auto entry = troupe::parent_path(what.path);
  if (!entry.starts_with(paths.folder("inbox") + "/")) return std::nullopt;
  const auto node = tree.node(entry);
  if (!node) return std::nullopt;
  const auto assigned = read_assignment(node->data.view());
  const auto report = read_report(what.data);
  if (!assigned || !report) return std::nullopt;
  if (report->attempt == assigned->attempt && report->fence == assigned->fence) return std::nullopt;
  return troupe::formatted(
      "{} has attempt {} and fence {}, but the assignment has attempt {} and fence {}; discard the "
      "earlier attempt's work, and read the assignment again",
      what.path, report->attempt, report->fence, assigned->attempt, assigned->fence);
}

/// A ZooKeeper client inherits the assignments of its name, and reads them at once. It would take a
/// missing `~params` for a run without parameters.
void refuse_inherited_tasks(troupe::tree_view& tree, const layout& paths,
                            const troupe::mount_guard::write& what) {
  if (what.what != kind::create || tree.node(what.path) || worker_parser{}.uses_calls(what.data))
    return;
  constexpr std::size_t max_tasks = 512;
  const auto worker = troupe::base_name(what.path);
  auto entries = tree.children(paths.inbox(worker));
  entries.resize(std::min(entries.size(), max_tasks));
  for (const auto& entry : entries) {
    const auto task = task_of(entry);
    const auto node = task ? tree.node(paths.run(task->job, task->run)) : std::nullopt;
    run_znode run;
    if (!node || !decode(node->data.view(), run) || run.parameters.empty()) continue;
    refuse(troupe::error_code::no_auth,
           troupe::formatted("the name \"{}\" still has tasks of a worker that used calls; retry "
                             "after their job's cancel_grace, or choose another name",
                             worker));
  }
}

/// Refuses a direct write of the scheduler's own records, unless its writer could do the same with
/// calls. Such a write can change any job, so it needs the grant on the whole mount.
void require_operator(troupe::tree_view& tree, const layout& paths,
                      const troupe::mount_guard::write& what) {
  tree.require(paths.root(), {}, troupe::grant_admin, what.writer);
  const auto& policy = tree.policy();
  // Definitions hold the commands, and assignments their variables.
  const auto grandparent = troupe::parent_path(troupe::parent_path(what.path));
  const bool changes_command = what.what != kind::remove && (grandparent == paths.folder("jobs") ||
                                                             grandparent == paths.folder("inbox"));
  if (!changes_command || policy.would_grant(what.writer, troupe::grant_admin, paths.root()))
    return;
  throw troupe::decision_refused{
      troupe::error_code::no_auth,
      troupe::formatted(
          "{} may not write {} directly, because workers take their commands from it; use `troupe "
          "tasks define`, or log in as a super user or as a user with the grant admin on {}",
          policy.describe(what.writer), what.path, paths.root())};
}

}  // namespace

std::optional<std::string> no_more_workers(troupe::tree_view& tree, const layout& paths) {
  const auto all = tree.node(paths.folder("workers"));
  if (!all || static_cast<std::size_t>(all->stat.num_children) < most_workers) return std::nullopt;
  return troupe::formatted("there are {} workers, the limit of a mount: run fewer workers with "
                           "more slots, or mount another scheduler",
                           most_workers);
}

std::optional<std::string> about_missing_jobs(troupe::tree_view& tree, const std::string& path,
                                              std::string_view record) {
  if (!lacks_jobs(record) || !tree.has_level(troupe::feature_level::v0_9)) return std::nullopt;
  // A worker from before that level can still drain, or change its slots.
  if (const auto stored = tree.node(path); stored && lacks_jobs(stored->data.view()))
    return std::nullopt;
  return troupe::formatted("the worker \"{}\" names no jobs; give it the `jobs` that it is written "
                           "for, or `*` to take the tasks of all jobs",
                           troupe::utf8_prefix(troupe::base_name(path), 80));
}

nodes_guard::nodes_guard(layout paths, bool strict, std::shared_ptr<worker_logins> logins,
                         duration keep_runs)
    : paths_(std::move(paths)), strict_(strict), name_("recipe.scheduler at " + paths_.root()),
      logins_(std::move(logins)),
      for_messages_{.paths = paths_, .zones = {}, .growth = {}, .keep_runs = keep_runs} {}

std::optional<std::string> nodes_guard::about_worker(troupe::tree_view& tree, const write& what,
                                                     std::string_view worker) const {
  if (!is_name(worker)) {
    return troupe::formatted(
        "\"{}\" is not a valid worker name; use 1 to 64 of the characters a-z A-Z 0-9 _ -",
        worker.substr(0, 80));
  }
  if (what.what == kind::create) {
    if (what.node == troupe::node_kind::ephemeral) return no_more_workers(tree, paths_);
    return troupe::formatted("{} must be ephemeral, because a worker ends with its session",
                             what.path);
  }
  if (is_worker(tree, paths_.worker(worker), what.session)) return std::nullopt;
  return troupe::formatted("{} can be changed or deleted only by the session that created it",
                           what.path);
}

std::optional<std::string> nodes_guard::about_report(troupe::tree_view& tree, const write& what,
                                                     std::string_view worker) const {
  if (is_worker(tree, paths_.worker(worker), what.session)) return std::nullopt;
  return troupe::formatted("{} can be written only by the session that owns {}; use that session, "
                           "or create that znode if it is missing",
                           what.path, paths_.worker(worker));
}

std::optional<std::string> nodes_guard::about_event(troupe::tree_view& tree, const write& what,
                                                    std::string_view job) const {
  if (what.what != kind::create) return std::nullopt;
  if (what.node != troupe::node_kind::persistent) {
    return troupe::formatted("{} must be persistent, because its run outlives the session",
                             what.path);
  }
  return too_many_events(tree, paths_, job);
}

/// A job's ACL also protects those of its other znodes that still have the open ACL.
std::optional<std::string> nodes_guard::about_closed_job(troupe::tree_view& tree,
                                                         const write& what) const {
  auto rest = what.path.substr(std::min(what.path.size(), paths_.root().size() + 1));
  const auto folder = take_name(rest);
  const auto job = take_name(rest);
  if (job.empty() || (folder != "jobs" && folder != "events" && folder != "runs" &&
                      folder != "triggers" && folder != "history"))
    return std::nullopt;
  const auto path = paths_.job(job);
  const auto wanted =
      what.what == kind::set_acl ? troupe::permission_admin : troupe::permission_write;
  const auto part = what.what == kind::create ? troupe::parent_path(what.path) : what.path;
  if (tree.allows_object({}, path, wanted, what.writer) || !tree.node(path) ||
      !tree.allows_object({}, part, troupe::permission_admin, nullptr))
    return std::nullopt;
  return troupe::formatted("{} belongs to a job with restricted access: authenticate as a user "
                           "with {} permission in the ACL of {}",
                           what.path, what.what == kind::set_acl ? "admin" : "write", path);
}

/// Whether a record is none.
bool nodes_guard::is_broken(troupe::tree_view& tree, std::string_view path) const {
  const auto facts = tree.node(path);
  if (!facts) return false;
  const auto bytes = facts->data.view();
  auto rest = path.substr(paths_.root().size() + 1);
  const auto folder = take_name(rest);
  take_name(rest);
  const bool first = rest.empty();
  const auto second_name = take_name(rest);
  const bool second = !first && rest.empty();
  if (folder == "jobs") return first ? !decodes<job_record>(bytes) : !decode_job(bytes);
  if (folder == "triggers") {
    if (first) return !decodes<trigger_record>(bytes);
    if (second_name == job_lists_znode && !second)
      return !decodes<index_entries>(bytes);
    return second && path.ends_with("/dropped") && !decodes<dropped_record>(bytes);
  }
  if (folder == "runs" && troupe::base_name(path) == bulk_znode)
    return !decodes<bulk_record>(bytes);
  if (folder == "runs" && !first)
    return second ? !decodes<run_record>(bytes)
                  : troupe::base_name(path) != "~params" && !decodes<task_record>(bytes);
  if (folder == "inbox") return first && !decodes<holding_record>(bytes);
  if (folder == "pools") return first && !decodes<pool_record>(bytes);
  return folder == "ready" && first && !decode_class(bytes);
}

std::optional<std::string> nodes_guard::objection(troupe::tree_view& tree,
                                                  const write& what) const {
  if (!what.session) return std::nullopt;
  if (troupe::parent_path(what.path) == paths_.folder("workers"))
    logins_->note(tree, what.session, what.writer);
  if (auto closed = about_closed_job(tree, what)) return closed;
  if (auto stale = about_stale_report(tree, paths_, what)) return stale;
  if (what.what == kind::set_acl) return std::nullopt;
  auto reason = about_layout(tree, what);
  if (!reason && what.what != kind::remove &&
      troupe::parent_path(what.path) == paths_.folder("workers")) {
    // A thrown refusal also gives the client the reason.
    if (const auto missing = about_missing_jobs(tree, std::string{what.path}, what.data))
      refuse(troupe::error_code::no_auth, *missing);
    refuse_inherited_tasks(tree, paths_, what);
  }
  if (!reason || (strict_ && !is_repair(tree, what))) return reason;
  require_operator(tree, paths_, what);
  return std::nullopt;
}

bool nodes_guard::is_repair(troupe::tree_view& tree, const write& what) const {
  return what.what != kind::create && what.path != paths_.root() &&
         troupe::parent_path(what.path) != paths_.root() && is_broken(tree, what.path);
}

/// Objects to every write that the manual does not give to clients.
std::optional<std::string> nodes_guard::about_layout(troupe::tree_view& tree,
                                                     const write& what) const {
  if (what.path.size() <= paths_.root().size() + 1) {
    if (what.what == kind::create) return std::nullopt;  // the mount, before there is a leader
    return troupe::formatted(
        "{} is the scheduler's mount, which clients cannot change; use `troupe tasks`", what.path);
  }
  auto rest = what.path.substr(paths_.root().size() + 1);
  const auto folder = take_name(rest);
  const auto first = take_name(rest);
  if (folder == "workers" && !first.empty() && rest.empty()) {
    return about_worker(tree, what, first);
  }
  auto second = rest;
  if (folder == "inbox" && task_of(take_name(rest)) && rest == "report") {
    return about_report(tree, what, first);
  }
  if (folder == "events" && is_name(take_name(second)) && second.empty()) {
    return about_event(tree, what, first);
  }
  if (folder == "events" && is_stored_message(troupe::base_name(what.path)) &&
      what.what == kind::remove)
    return std::nullopt;
  if (folder == "once" && !first.empty() && rest.empty() && what.what == kind::remove) {
    return std::nullopt;
  }
  return troupe::formatted("{} belongs to the scheduler: clients may create only workers/ID, "
                           "inbox/ID/ASSIGNMENT/report and events/JOB/KEY, where KEY is 1 to 64 of "
                           "the characters a-z A-Z 0-9 _ -; use `troupe tasks` for other changes",
                           what.path);
}

std::optional<bool> nodes_guard::is_holder(troupe::tree_view& tree, std::string_view path,
                                           troupe::zxid token) const {
  if (!path.starts_with(paths_.folder("inbox") + "/") || !task_of(troupe::base_name(path))) {
    return std::nullopt;
  }
  const auto facts = tree.node(path);  // goes with the right to the task
  if (!facts) return false;
  const auto told = read_assignment(facts->data.view());
  if (!told || told->fence != token.value) return false;
  // An attempt that has timed out keeps its assignment only until it has stopped.
  const auto stored = told->cancelled ? stored_task(tree, paths_, told->task) : std::nullopt;
  task_record task;
  return !stored || !decode(stored->view(), task) || !is_timeout(task.why);
}

bool nodes_guard::receive(troupe::decision_tree& tree,
                          const troupe::recipe_message& message) const {
  book with{tree, for_messages_, 0};
  receive_message(with, message);
  return true;
}

}  // namespace scheduler
