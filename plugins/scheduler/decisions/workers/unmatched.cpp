#include "decisions/workers/unmatched.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/ready_index.hpp"
#include "decisions/workers/roster.hpp"

namespace scheduler {
namespace {

/// The recorded obstacle does not say whether a resource is in use, or too small on every worker.
class capacity_check {
public:
  explicit capacity_check(book& with) : with_(with) {}

  /// Returns false if there are too many workers or classes to tell.
  bool exceeds_every_worker(const class_record& kind) {
    constexpr std::size_t max_workers = 256, max_checks = 100;
    if (++checks_ > max_checks) return false;
    if (!workers_) {
      const auto parent = with_.tree().node(with_.paths().folder("workers"));
      if (!parent || std::cmp_greater(parent->stat.num_children, max_workers)) return false;
      workers_ = workers_after(with_, {}, max_workers).workers;
      for (auto& worker : *workers_)
        worker = as_if_idle(std::move(worker));
    }
    const open_task task{.needs = &kind.needs, .job = kind.job};
    return std::ranges::none_of(*workers_, [&](const open_worker& worker) {
      return obstacle_to(task, worker) == obstacle::none;
    });
  }

private:
  book& with_;
  std::optional<std::vector<open_worker>> workers_;  ///< As if they had no tasks.
  std::size_t checks_ = 0;
};

/// Returns an empty text if the class only waits for its turn.
std::string mismatch_of_class(const std::string& path, const class_record& kind,
                              capacity_check& capacity) {
  if (auto missing = missing_worker(path, kind.obstacle); !missing.empty()) return missing;
  if (kind.obstacle == to_string(obstacle::resource) && capacity.exceeds_every_worker(kind))
    return "no worker has enough of a resource";
  return {};
}

}  // namespace

unmatched_jobs find_unmatched_jobs(book& with, const std::vector<std::string>& classes) {
  unmatched_jobs found;
  capacity_check capacity{with};
  for (const auto& path : classes) {
    try {
      const auto kind = look_into(with, path).what;
      const auto reason = mismatch_of_class(path, kind, capacity);
      const auto* const job = reason.empty() ? nullptr : with.job(kind.job);
      if (job == nullptr || job->paused) continue;
      if (is_outdated_class(with, kind.job, path))
        found.emplace(kind.job, reason + "; these runs have an earlier definition, so cancel them");
      else
        found.insert_or_assign(kind.job, reason);
    } catch (const troupe::decision_refused&) {
      continue;  // A corrupt record is quarantined, which is a finding of its own.
    }
  }
  return found;
}

std::vector<blocked_head> find_blocked_heads(book& with,
                                             const std::map<std::string, std::string>& old_heads) {
  std::vector<blocked_head> found;
  for (const auto& [path, entry] : old_heads) {
    try {
      const auto kind = look_into(with, path).what;
      const auto* const job = with.job(kind.job);
      if (job != nullptr && !job->paused && !all_are_paused(with))
        found.push_back({entry, kind.job, kind.obstacle});
    } catch (const troupe::decision_refused&) {
      continue;  // The quarantine is a finding of its own.
    }
  }
  return found;
}

}  // namespace scheduler
