#include "decisions/nodes/aside.hpp"

#include <vector>

#include <troupe/base/decision.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

namespace scheduler {

namespace {

std::string blaming(const std::string& path, const std::exception& error) {
  return troupe::formatted("{}: processing this znode failed: {}", path, error.what());
}

std::vector<std::string_view> parts_of(std::string_view path) {
  std::vector<std::string_view> parts;
  for (std::size_t begin = 0; begin < path.size();) {
    const auto end = std::min(path.find('/', begin), path.size());
    parts.push_back(path.substr(begin, end - begin));
    begin = end + 1;
  }
  return parts;
}

}  // namespace

void refuse_unreadable(const std::string& path) {
  throw troupe::decision_refused(
      troupe::error_code::marshalling_error,
      path + ": this znode is corrupt or missing; restore it from a backup (you may have to set "
             "the scheduler's option `protect` to false), or delete its run if it is part of one",
      {path});
}

void on_behalf_of(const std::string& path, const std::function<void()>& what) {
  // The innermost path counts.
  try {
    what();
  } catch (const troupe::decision_refused& why) {
    if (!why.about().path.empty()) throw;
    throw troupe::decision_refused(why.error(), blaming(path, why), {path});
  } catch (const troupe::decision_over_budget& why) {
    if (!why.about().path.empty()) throw;
    throw troupe::decision_over_budget(blaming(path, why), {path});
  }
}

std::optional<std::string> scope_of(const layout& paths, std::string_view path) {
  const auto& root = paths.root();
  if (!path.starts_with(root) || path.size() <= root.size() + 1) return std::nullopt;
  const auto parts = parts_of(path.substr(root.size() + 1));
  if (parts.size() < 2) return std::nullopt;
  if (parts[0] == "jobs" || parts[0] == "triggers") return paths.job(parts[1]);
  if (parts[0] == "runs") {
    return parts.size() == 2 ? paths.job(parts[1]) : paths.run(parts[1], parts[2]);
  }
  if (parts[0] == "timers" && parts.size() == 4) {
    const auto owner = owner_of(parts[3]);
    if (owner.task) return paths.run(owner.task->job, owner.task->run);
    if (owner.run) return paths.run(owner.run->job, owner.run->run);
    return owner.job ? std::optional{paths.job(*owner.job)} : std::nullopt;
  }
  if (parts.size() > 3 && parts[0] == troupe::private_znodes::root_name &&
      path.starts_with(paths.backlog(parts[3])))
    return paths.job(parts[3]);
  if (parts[0] == "inbox") return paths.inbox(parts[1]);
  if (parts[0] == "pools") return paths.pool(parts[1]);
  if (parts[0] == "ready") return paths.folder("ready") + "/" + std::string{parts[1]};
  return std::nullopt;
}

}  // namespace scheduler
