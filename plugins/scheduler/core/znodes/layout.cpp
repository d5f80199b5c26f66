#include "core/znodes/layout.hpp"

#include <troupe/base/access_policy.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "core/runs/job.hpp"

namespace scheduler {

namespace {

/// Allocates once, unlike `troupe::joined`: the life of a task builds many paths.
std::string znode_at(std::initializer_list<std::string_view> parts) {
  std::size_t size = parts.size();
  for (const auto part : parts)
    size += part.size();
  std::string path(size, '/');
  std::size_t end = 0;
  for (const auto part : parts) {
    if (end > 0) ++end;
    end += part.copy(path.data() + end, part.size());
  }
  path.resize(end);
  return path;
}

}  // namespace

layout::layout(std::string root)
    : root_(std::move(root)), backlogs_(troupe::private_znodes::data_child(root_, backlogs_znode)) {
}

std::string layout::folder(std::string_view name) const { return znode_at({root_, name}); }

std::string layout::job(std::string_view job) const { return znode_at({root_, "jobs", job}); }

std::string layout::definition(std::string_view job, std::uint32_t revision) const {
  return znode_at({root_, "jobs", job, std::to_string(revision)});
}

std::string layout::trigger(std::string_view job) const {
  return znode_at({root_, "triggers", job});
}

std::string layout::dropped(std::string_view job) const {
  return znode_at({root_, "triggers", job, "dropped"});
}

std::string layout::runs(std::string_view job) const { return znode_at({root_, "runs", job}); }

std::string layout::run(std::string_view job, std::string_view run) const {
  return znode_at({root_, "runs", job, run});
}

std::string layout::bulk(std::string_view job, std::string_view run) const {
  return znode_at({root_, "runs", job, run, bulk_znode});
}

std::string layout::task(const task_name& task) const {
  return znode_at({root_, "runs", task.job, task.run, task.task});
}

std::string layout::worker(std::string_view worker) const {
  return znode_at({root_, "workers", worker});
}

std::string layout::inbox(std::string_view worker) const {
  return znode_at({root_, "inbox", worker});
}

std::string layout::assignment(std::string_view worker, const task_name& task) const {
  return znode_at({root_, "inbox", worker, entry_of(task)});
}

std::string layout::pool(std::string_view pool) const { return znode_at({root_, "pools", pool}); }

std::string layout::events(std::string_view job) const { return znode_at({root_, "events", job}); }

std::string layout::once(std::string_view name) const { return znode_at({root_, "once", name}); }

std::string layout::history(std::string_view job) const {
  return znode_at({root_, "history", job});
}

std::string layout::backlog(std::string_view job) const { return znode_at({backlogs_, job}); }

std::string layout::backlog_run(std::string_view job, std::string_view run) const {
  return znode_at({backlogs_, job, "runs", run});
}

timer_owner owner_of(std::string_view entry) {
  timer_owner owner;
  if (entry.starts_with("t.")) owner.task = task_of(entry.substr(2));
  if (entry.starts_with("r.")) {
    const auto dot = entry.find('.', 2);
    const auto run = dot == entry.npos ? std::string_view{} : entry.substr(dot + 1);
    if (is_run(run)) owner.run = {std::string{entry.substr(2, dot - 2)}, std::string{run}};
  }
  if (entry.starts_with("j.") && is_name(entry.substr(2))) owner.job = entry.substr(2);
  if (const auto dot = entry.find('.', 2); entry.starts_with("f.") && dot != entry.npos) {
    owner.job = entry.substr(2, dot - 2);
    owner.followed_job = entry.substr(dot + 1);
  }
  return owner;
}

}  // namespace scheduler
