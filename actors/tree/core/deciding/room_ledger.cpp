#include "actors/tree/core/deciding/room_ledger.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>

#include <troupe/base/check.hpp>

namespace troupe::tree {
namespace {

static_assert(room_size::znode_overhead == state::node_bytes);

constexpr milliseconds removal_report_time = std::chrono::hours{1};

void add_room_size(room_size& sum, const room_size& more, std::int64_t sign) {
  sum.znodes += sign * more.znodes;
  sum.data_bytes += sign * more.data_bytes;
  sum.stored_bytes += sign * more.stored_bytes;
  TROUPE_CHECK(sum.znodes >= 0, "a limit subtracts only what it has counted");
}

/// History does not fill a limit. But it is evicted once the free room is below a quarter of its
/// size, so reclaimable data goes below a third. A negative `max` means no limit.
std::int64_t fill_excess(std::int64_t max, std::int64_t used, std::int64_t history,
                         room_access::fill level) {
  if (max < 0) return 0;
  const std::int64_t divisor = level == room_access::fill::half ? 2 : 4;
  history = std::min(history, used);
  return used - max + std::max(max / divisor - history, 2 * history / (3 * divisor));
}

std::int64_t max_or_none(std::uint64_t bytes) {
  return bytes == 0 ? -1 : static_cast<std::int64_t>(bytes);
}

bool lowers_excess(const quota_usage& excess, const quota_usage& cost) {
  return (excess.count > 0 && cost.count > 0) || (excess.bytes > 0 && cost.bytes > 0);
}

}  // namespace

// ---------------------------------------------------------------- the lists

std::vector<room_ledger::limit_entry*> room_ledger::limits_of(const std::string& path) {
  std::vector<limit_entry*> found;
  const auto add = [&](limit_key key, const auto& name) -> limit_entry& {
    auto& limit = limits_[key];
    if (limit.name.empty()) limit = {key, name()};
    if (std::ranges::count(found, &limit) == 0) found.push_back(&limit);
    return limit;
  };
  pending_.for_each_quota(path, {}, [&](const quota_table::entry& quota, bool) {
    if (!quota.limits.is_hard()) return;
    auto& limit = add({limit_kind::quota, quota.shared.get()}, [&] { return quota.description(); });
    limit.account = quota.shared;
    limit.quota_subject = quota.subject;
    limit.counts_only_data = quota.limits.is_plain();
  });
  if (const auto* const mount = committed_.mounts().find(path)) {
    auto& limit =
        add({limit_kind::mount, mount}, [&] { return "max_mount_bytes of " + mount->path; });
    limit.mount = mount;
    if (mount->limits.bulk)
      add({limit_kind::bulk, nullptr}, [] { return "the messages' share of tree.max_bytes"; });
  }
  add({limit_kind::tree, nullptr}, [] { return "tree.max_bytes"; });
  return found;
}

void room_ledger::drop_if_unused(const limit_entry& limit) {
  if (limit.offered.znodes == 0 && limit.history.znodes == 0) limits_.erase(limit_key{limit.key});
}

void room_ledger::count_offer(const entry& counted, std::int64_t sign) {
  if ((counted_[counted.data.counted] += sign) == 0) counted_.erase(counted.data.counted);
  for (auto* const limit : counted.limits) {
    add_room_size(limit->offered, counted.data.size, sign);
    limit->offers += static_cast<std::uint64_t>(sign);
    if (limit->account)
      limit->account->reclaimable = limit->cost_of(limit->offered);
    else if (limit->key.first != limit_kind::bulk)
      budget_.set_reclaimable(limit->mount, limit->offered.stored_bytes);
    drop_if_unused(*limit);
  }
}

void room_ledger::count_history(const entry& counted, std::int64_t sign) {
  for (auto* const limit : counted.limits) {
    add_room_size(limit->history, counted.data.size, sign);
    drop_if_unused(*limit);
  }
}

void room_ledger::offer(const std::string& path, reclaimable data) {
  if (data.size.znodes <= 0) return withdraw(path);
  entry added{std::move(data), limits_of(path)};
  count_offer(added, 1);
  withdraw(path);
  by_age_.insert(&*offers_.emplace(path, std::move(added)).first);
  TROUPE_CHECK(by_age_.size() == offers_.size(), "each offer has one place in the order");
}

room_ledger::entries::iterator room_ledger::erase_offer(entries::iterator offer) {
  count_offer(offer->second, -1);
  by_age_.erase(&*offer);
  return offers_.erase(offer);
}

void room_ledger::withdraw(const std::string& path) {
  if (const auto found = offers_.find(path); found != offers_.end()) erase_offer(found);
}

void room_ledger::end_pass(const std::string& mount) {
  const auto prefix = mount + "/";
  for (auto at = offers_.lower_bound(prefix); at != offers_.end() && at->first.starts_with(prefix);)
    at = std::exchange(at->second.is_renewed, false) ? std::next(at) : erase_offer(at);
}

void room_ledger::set_history(const std::string& path, room_size size) {
  entry added;
  if (size.znodes > 0) added = {{size}, limits_of(path)};
  count_history(added, 1);
  count_history(std::exchange(histories_[path], std::move(added)), -1);
  if (size.znodes <= 0) histories_.erase(path);
}

void room_ledger::forget(const std::string& mount) {
  const auto prefix = mount + "/";
  for (auto at = offers_.lower_bound(prefix); at != offers_.end() && at->first.starts_with(prefix);)
    at = erase_offer(at);
  for (auto at = histories_.lower_bound(prefix);
       at != histories_.end() && at->first.starts_with(prefix); at = histories_.erase(at))
    count_history(at->second, -1);
}

void room_ledger::clear() {
  forget("");
  TROUPE_CHECK(limits_.empty() && counted_.empty(), "an empty ledger counts nothing");
  removals_.clear();
}

std::uint64_t room_ledger::offers_in(const std::string& mount) const {
  const auto found = limits_.find({limit_kind::mount, committed_.mounts().find(mount)});
  return found == limits_.end() ? 0 : found->second.offers;
}

std::uint64_t room_ledger::offers_counted_at(const std::string& counted) const {
  const auto found = counted_.find(counted);
  return found == counted_.end() ? 0 : static_cast<std::uint64_t>(found->second);
}

// ---------------------------------------------------------------- the rule

quota_usage room_ledger::quota_excess_of(const limit_entry& limit, fill level) const {
  const auto* const quota = committed_.quotas().find(limit.quota_subject);
  if (!options_.enforce_quota || quota == nullptr || quota->shared != limit.account) return {};
  auto used = limit.account->usage;
  used += limit.account->in_flight;
  for (const auto& sum : pending_.growth().by_quota)
    if (sum.quota->shared == limit.account) used += sum.more;
  const auto history = limit.cost_of(limit.history);
  return {fill_excess(quota->limits.count_hard, used.count, history.count, level),
          fill_excess(quota->limits.bytes_hard, used.bytes, history.bytes, level)};
}

/// History is no bulk data, but it narrows the share.
std::int64_t room_ledger::bulk_excess(fill level) const {
  auto [used, max] = budget_.bulk();
  if (max == 0) return 0;
  for (const auto& [mount, bytes] : pending_.growth().by_mount)
    if (mount->limits.bulk) used += bytes;
  const auto history = limits_.at({limit_kind::tree, nullptr}).history.stored_bytes;
  return std::max(used - max, fill_excess(max + history / 4 * 3, used, 0, level));
}

quota_usage room_ledger::excess_of(const limit_entry& limit, fill level) const {
  if (limit.key.first == limit_kind::quota) return quota_excess_of(limit, level);
  if (limit.key.first == limit_kind::bulk) return {0, bulk_excess(level)};
  const auto history = limit.history.stored_bytes;
  if (limit.key.first == limit_kind::tree) {
    const auto used = budget_.tree_bytes() + pending_.growth().total;
    return {0, fill_excess(max_or_none(budget_.limit()), used, history, level)};
  }
  auto used = budget_.mount_bytes(*limit.mount);
  for (const auto& [mount, bytes] : pending_.growth().by_mount)
    if (mount == limit.mount) used += bytes;
  return {0, fill_excess(max_or_none(limit.mount->limits.max_bytes), used, history, level)};
}

std::string room_ledger::limit_above(const std::string& path, fill level) const {
  const auto found = offers_.find(path);
  if (found == offers_.end()) return {};
  for (const auto* const limit : found->second.limits)
    if (lowers_excess(excess_of(*limit, level), limit->cost_of(found->second.data.size)))
      return limit->name;
  return {};
}

/// Plans the removals of all mounts, and returns the part of one. So no recipe waits for another.
std::vector<room_access::due_object> room_ledger::due(const std::string& mount,
                                                      std::uint64_t surplus, std::size_t max) {
  const auto is_short = [](const limit_entry& limit) {
    return lowers_excess(limit.missing, limit.cost_of(limit.offered));
  };
  std::size_t short_limits = 0;
  for (auto& [key, limit] : limits_) {
    limit.missing = excess_of(limit, fill::half);
    if (is_short(limit)) ++short_limits;
  }
  const auto prefix = mount + "/";
  std::vector<due_object> found;
  for (const auto* const offer : by_age_) {
    if ((short_limits == 0 && surplus == 0) || found.size() == max) break;
    const auto& [data, limits, is_renewed] = offer->second;
    const bool is_own = offer->first.starts_with(prefix);
    const auto cause = std::ranges::find_if(limits, [&size = data.size](const limit_entry* limit) {
      return lowers_excess(limit->missing, limit->cost_of(size));
    });
    if (cause == limits.end() && (!is_own || surplus == 0)) continue;
    for (auto* const limit : limits) {
      const bool was_short = is_short(*limit);
      limit->missing += -limit->cost_of(data.size);
      if (was_short && !is_short(*limit)) --short_limits;
    }
    if (!is_own) continue;
    if (surplus > 0) --surplus;
    found.push_back({offer->first,
                     cause == limits.end() ? "the number of objects in " + mount : (*cause)->name});
  }
  return found;
}

// ---------------------------------------------------------------- the finding

void room_ledger::note_removal(const std::string& limit, wall_time elapsed) {
  if (!removals_.insert_or_assign(limit, elapsed).second) return;
  std::erase_if(removals_, [&](const auto& removal) {
    return elapsed - removal.second >= removal_report_time;
  });
}

std::vector<std::string> room_ledger::recent_limits(wall_time now) const {
  const auto elapsed = now - pending_.steps().offset(committed_.applied());
  std::vector<std::string> names;
  for (const auto& [limit, at] : removals_)
    if (elapsed - at < removal_report_time) names.push_back(limit);
  return names;
}

}  // namespace troupe::tree
