#include "decisions/nodes/unconfirmed_stops.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/base/text_hash.hpp>

#include "decisions/nodes/job_state.hpp"

namespace scheduler {
namespace {

/// Further attempts share one entry for each job, and so use their whole `cancel_grace`.
constexpr std::size_t max_single_stops = 256;

std::string attempt_hash(const task_name& name, std::string_view worker, std::uint64_t fence) {
  return troupe::text_hash(troupe::formatted("{} {} {}", entry_of(name), worker, fence));
}

bool erase_stops(book& with, auto is_selected) {
  if (std::ranges::none_of(with.mount_trigger().stops, is_selected)) return false;
  auto mount = with.mount_trigger();
  std::erase_if(mount.stops, is_selected);
  with.set_mount_trigger(std::move(mount));
  return true;
}

}  // namespace

void remember_stop(book& with, const task_name& name, const task_record& task) {
  forget_expired_stops(with);
  unconfirmed_stop stop{troupe::text_hash(name.job), {}, task.until};
  const auto is_shared = [&](const unconfirmed_stop& other) {
    return other.job == stop.job && other.attempt.empty();
  };
  const auto& stops = with.mount_trigger().stops;
  if (stops.size() < max_single_stops) {
    stop.attempt = attempt_hash(name, task.attempts.back().worker, task.fence);
  } else if (const auto shared = std::ranges::find_if(stops, is_shared); shared != stops.end()) {
    if (shared->until >= stop.until) return;
    erase_stops(with, is_shared);
  }
  auto mount = with.mount_trigger();
  mount.stops.push_back(stop);
  with.set_mount_trigger(std::move(mount));
}

void confirm_stop(book& with, const task_name& name, const claim& by) {
  if (with.mount_trigger().stops.empty()) return;
  const auto attempt = attempt_hash(name, by.worker, by.fence);
  if (erase_stops(with, [&](const unconfirmed_stop& stop) { return stop.attempt == attempt; }))
    with.events.freed_jobs.push_back(name.job);
}

void forget_expired_stops(book& with) {
  erase_stops(with,
              [now = with.elapsed()](const unconfirmed_stop& stop) { return stop.until <= now; });
}

instant stopping_until(book& with, const std::string& job) {
  auto until = trigger_of(with, job).stopping_until;
  const auto hash = troupe::text_hash(job);
  for (const auto& stop : with.mount_trigger().stops)
    if (stop.job == hash) until = std::max(until, stop.until);
  return until;
}

bool waits_after_restore(book& with, const std::string& job) {
  return trigger_of(with, job).stopping_until > with.elapsed() &&
         with.mount_trigger().lost_until != 0;
}

}  // namespace scheduler
