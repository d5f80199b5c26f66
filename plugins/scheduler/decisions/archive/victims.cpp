#include "decisions/archive/victims.hpp"

#include <algorithm>
#include <utility>

#include "decisions/archive/surplus.hpp"

namespace scheduler {
namespace {

constexpr std::size_t past_per_free_byte = 4;

bool mount_has_room(book& with, std::size_t bytes) {
  return with.tree().has_room(with.paths().folder("runs"), bytes);
}

bool can_give_way(book& with, const retention_hints::job_hints& hints) {
  return hints.bytes > 0 && hints.idle_until <= with.elapsed();
}

eviction_candidates candidates_where(book& with, auto is_included) {
  eviction_candidates found;
  std::pair<bool, std::size_t> max_rank;
  for (const auto& [job, hints] : with.common().retention->jobs()) {
    if (!can_give_way(with, hints) || !is_included(job)) continue;
    found.bytes += hints.bytes;
    const std::pair rank{has_surplus(with, hints), hints.bytes};
    if (rank > max_rank) found.largest = job;
    max_rank = std::max(max_rank, rank);
  }
  return found;
}

}  // namespace

/// Some quotas count paths. With paths of one length, jobs that share a limit have the same room.
bool job_has_room(book& with, const std::string& job, std::size_t bytes) {
  auto path = with.paths().job(job) + "/_";
  path.append(64 - std::min<std::size_t>(job.size(), 64), '_');
  return with.tree().has_room(path, bytes);
}

std::size_t room_of_job(book& with, const std::string& job, std::size_t limit) {
  std::size_t low = 0;
  while (low < limit) {
    const auto middle = low + (limit - low) / 2;
    if (job_has_room(with, job, middle)) {
      low = middle + 1;
    } else {
      limit = middle;
    }
  }
  return low;
}

eviction_candidates candidates_at_limit(book& with, const std::string& job, std::size_t bytes) {
  const auto room = room_of_job(with, job, bytes);
  const bool is_mount_full = !mount_has_room(with, room);
  return candidates_where(with, [&](const std::string& other) {
    return is_mount_full ||
           (!job_has_room(with, other, room) && (room == 0 || job_has_room(with, other, room - 1)));
  });
}

std::string victim_in_mount(book& with, std::size_t bytes) {
  if (mount_has_room(with, bytes + with.common().retention->total_bytes() / past_per_free_byte))
    return {};
  const auto all = candidates_where(with, [](const std::string&) { return true; });
  return mount_has_room(with, bytes + all.bytes / past_per_free_byte) ? "" : all.largest;
}

std::string victim_for_job(book& with, const std::string& job, std::size_t bytes) {
  if (!job_has_room(with, job, bytes)) return candidates_at_limit(with, job, bytes).largest;
  if (auto victim = victim_in_mount(with, bytes); !victim.empty()) return victim;
  return exceeds_own_budget(with, job, with.common().retention->of(job), bytes) ? job : "";
}

bool exceeds_own_budget(book& with, const std::string& job, const retention_hints::job_hints& own,
                        std::size_t bytes) {
  return can_give_way(with, own) &&
         !job_has_room(with, job, bytes + own.bytes / past_per_free_byte);
}

}  // namespace scheduler
