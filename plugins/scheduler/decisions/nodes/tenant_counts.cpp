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

/// Returns the parked lanes of one tenant, or of all, to their rings.
void unpark_lanes(backlog_keys::typed_index& index, const auto&... tenant) {
  for (const auto& [key, turn] :
       index.scan<backlog_keys::parked_lane>(all_tenant_entries, tenant...)) {
    index.set(backlog_keys::ring{key.rank, turn}, backlog_keys::lane{key.rank, key.tenant.value});
    index.erase(key);
  }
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
  unpark_lanes(index, backlog_keys::terminated{*tenant});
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
  unpark_lanes(index);
  if (tenant_limit_of(with, job) > 0) return;
  for (const auto& entry : index.scan<backlog_keys::tenant_of_run>(all_tenant_entries))
    index.erase(entry.key);
  for (const auto& entry : index.scan<backlog_keys::active_of_tenant>(all_tenant_entries))
    index.erase(entry.key);
}

}  // namespace scheduler
