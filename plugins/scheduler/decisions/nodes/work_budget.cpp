#include "decisions/nodes/work_budget.hpp"

#include <algorithm>

namespace scheduler {
namespace {

struct work_rate {
  std::size_t price;  ///< The accesses of one unit, at most.
  std::size_t share;  ///< In units.
};

constexpr work_rate work_rate_of(work_kind kind) {
  switch (kind) {
  case work_kind::run_task:
  case work_kind::batch_task:
    return {10, 1'000};
  case work_kind::search:
  case work_kind::eviction:
    return {1, 3'000};
  case work_kind::listed_start:
    return {8, work_budget::max_listed_starts};
  case work_kind::backlog_start:
  case work_kind::backlog_move:
    return {20, 64};
  case work_kind::backlog_deletion:
    return {20, 256};
  case work_kind::announcement:
    break;
  }
  return {1, 0};  // Announcements use only the reserve.
}

}  // namespace

std::size_t work_budget::share(work_kind kind) { return work_rate_of(kind).share; }

std::size_t work_budget::total_accesses(const unit_counts& units) {
  std::size_t tasks = 0, others = 0;
  for (std::size_t i = 0; i < units.size(); ++i) {
    const auto kind = static_cast<work_kind>(i);
    const auto rate = work_rate_of(kind);
    if (kind == work_kind::run_task || kind == work_kind::batch_task)
      tasks = std::max(tasks, std::min(units[i], rate.share) * rate.price);
    else
      others += units[i] * rate.price;
  }
  return tasks + others;
}

bool work_budget::allows(work_kind kind, std::size_t units) const {
  if (spent(kind) > 0 && spent(kind) + units > share(kind)) return false;
  auto after = units_;
  after.at(static_cast<std::size_t>(kind)) += std::min(units, share(kind));
  // A step that adds nothing to the total continues work that is counted already.
  return total_accesses(after) <= std::max(max_accesses, total_accesses(units_));
}

bool work_budget::allows_from_reserve(work_kind kind) const {
  const auto rate = work_rate_of(kind);
  return spent(kind) < rate.share + reserved_accesses / rate.price &&
         total_accesses(units_) < max_accesses + reserved_accesses;
}

void work_budget::spend(work_kind kind, std::size_t units) {
  units_.at(static_cast<std::size_t>(kind)) += units;
}

std::size_t work_budget::spent(work_kind kind) const {
  return units_.at(static_cast<std::size_t>(kind));
}

std::size_t work_budget::spent_tasks() const {
  return spent(work_kind::run_task) + spent(work_kind::batch_task);
}

void work_budget::stop_writing() noexcept { bytes_ = std::max(bytes_, max_bytes); }

}  // namespace scheduler
