#include "decisions/nodes/tenant_counts.hpp"

#include <algorithm>
#include <cstdint>
#include <limits>

#include "decisions/nodes/backlog_orders.hpp"
#include "decisions/nodes/job_state.hpp"

namespace scheduler {
namespace {

/// The active runs bound the entries of each kind.
constexpr auto all_tenant_entries = std::numeric_limits<std::size_t>::max();

/// A deleted job's index may be corrupt, and is deleted without being read.
std::uint32_t tenant_limit_of(book& with, const std::string& job) {
  const auto* record = with.job(job);
  if (record == nullptr || record->deleted) return 0;
  const auto* known = readable_definition(with, job, record->revision);
  return known == nullptr ? 0 : known->job.overlap.tenant_limit;
}

void unpark_lane(backlog_keys::typed_index& index, const backlog_keys::parked_lane& key,
                 std::uint64_t turn) {
  index.set(backlog_keys::ring{key.rank, turn}, backlog_keys::lane{key.rank, key.tenant.value});
  index.erase(key);
}

/// Examines the parked lanes from `first` on, and stores where the budget has ended.
void unpark_from(book& with, const std::string& job, const backlog_keys::parked_lane& first) {
  auto index = index_of_backlog(with, job);
  const backlog_keys::unparking_cursor cursor;
  const auto beyond_budget = work_budget::share(work_kind::backlog_move) + 1;
  for (const auto& [key, turn] : index.scan_from(first, beyond_budget)) {
    if (!with.budget.allows(work_kind::backlog_move) || !with.budget.may_write())
      return index.set(cursor, backlog_keys::lane{key.rank, key.tenant.value});
    with.budget.spend(work_kind::backlog_move);
    if (room_of_tenant(with, job, key.tenant.value) > 0) unpark_lane(index, key, turn);
  }
  if (index.find(cursor)) index.erase(cursor);
}

}  // namespace

void count_for_tenant(book& with, const std::string& job, const std::string& run,
                      const std::string& tenant) {
  if (tenant.empty() || tenant_limit_of(with, job) == 0) return;
  auto index = index_of_backlog(with, job);
  if (!with.tree().node(index.path())) create_backlog(with, job);
  if (index.find(backlog_keys::tenant_of_run{run})) return;
  index.set(backlog_keys::tenant_of_run{run}, tenant);
  const backlog_keys::active_of_tenant key{tenant};
  index.set(key, index.find(key).value_or(0) + 1);
}

void uncount_for_tenant(book& with, const std::string& job, const std::string& run) {
  const auto limit = tenant_limit_of(with, job);
  if (limit == 0) return;
  auto index = index_of_backlog(with, job);
  const auto tenant = index.find(backlog_keys::tenant_of_run{run});
  if (!tenant) return;
  index.erase(backlog_keys::tenant_of_run{run});
  const backlog_keys::active_of_tenant key{*tenant};
  const auto runs = index.find(key).value_or(0);
  if (runs > 1)
    index.set(key, runs - 1);
  else
    index.erase(key);
  if (runs != limit) return;
  for (const auto& parked :
       index.scan<backlog_keys::parked_lane>(all_tenant_entries, backlog_keys::terminated{*tenant}))
    unpark_lane(index, parked.key, parked.value);
  with.events.backlog_jobs.insert(job);
}

std::size_t room_of_tenant(book& with, const std::string& job, const std::string& tenant) {
  const std::size_t limit = tenant.empty() ? 0 : tenant_limit_of(with, job);
  if (limit == 0) return std::numeric_limits<std::size_t>::max();
  const auto runs = index_of_backlog(with, job).find(backlog_keys::active_of_tenant{tenant});
  return limit - std::min<std::size_t>(limit, runs.value_or(0));
}

void park_lane(book& with, const std::string& job, const backlog_keys::lane& owner) {
  auto index = index_of_backlog(with, job);
  const auto turn = index.find(backlog_keys::turn_of_lane{owner});
  if (!turn || !index.find(backlog_keys::ring{owner.rank, *turn})) return;
  index.set(backlog_keys::parked_lane{{owner.tenant}, owner.rank}, *turn);
  index.erase(backlog_keys::ring{owner.rank, *turn});
}

void reset_tenant_limit(book& with, const std::string& job) {
  auto index = index_of_backlog(with, job);
  if (const auto first = index.first<backlog_keys::parked_lane>()) {
    unpark_from(with, job, first->key);
    with.events.backlog_jobs.insert(job);
  }
  if (tenant_limit_of(with, job) > 0) return;
  for (const auto& entry : index.scan<backlog_keys::tenant_of_run>(all_tenant_entries))
    index.erase(entry.key);
  for (const auto& entry : index.scan<backlog_keys::active_of_tenant>(all_tenant_entries))
    index.erase(entry.key);
}

bool has_lanes_to_unpark(book& with, const std::string& job) {
  return trigger_of(with, job).backlog.has_line() && !with.job(job)->paused &&
         index_of_backlog(with, job).find(backlog_keys::unparking_cursor{}).has_value();
}

void continue_unparking(book& with, const std::string& job) {
  if (!has_lanes_to_unpark(with, job)) return;
  const auto next = index_of_backlog(with, job).find(backlog_keys::unparking_cursor{}).value();
  unpark_from(with, job, {{next.tenant}, next.rank});
}

}  // namespace scheduler
