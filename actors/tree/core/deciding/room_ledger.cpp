#include "actors/tree/core/deciding/room_ledger.hpp"

#include <algorithm>
#include <iterator>

#include <troupe/base/check.hpp>

namespace troupe::tree {
namespace {

static_assert(room_size::znode_overhead == state::node_bytes);

/// Positions in `room_ledger::questions_`.
constexpr std::size_t due_questions = 0, first_questions = 1, repeated_questions = 2;

void add_room_size(room_size& sum, const room_size& more, std::int64_t sign) {
  sum.znodes += sign * more.znodes;
  sum.data_bytes += sign * more.data_bytes;
  sum.stored_bytes += sign * more.stored_bytes;
  TROUPE_CHECK(sum.znodes >= 0, "a limit subtracts only what it has counted");
}

/// A negative `max` means no limit.
std::int64_t fill_excess(std::int64_t used, std::int64_t max, room_access::fill level) {
  if (max < 0) return 0;
  return used - max + (level == room_access::fill::nine_tenths ? max / 10 : 0);
}

std::int64_t max_or_none(std::uint64_t max) {
  return max == 0 || max > INT64_MAX ? -1 : static_cast<std::int64_t>(max);
}

bool lowers_excess(const quota_usage& excess, const quota_usage& cost) {
  return (excess.count > 0 && cost.count > 0) || (excess.bytes > 0 && cost.bytes > 0);
}

}  // namespace

quota_usage room_ledger::limit_entry::cost_before(stage end) const noexcept {
  quota_usage sum;
  for (std::size_t when = 0; when < end; ++when)
    sum += cost_of(offered[when]);
  return sum;
}

/// An object counts as watched until the members have answered.
room_size room_ledger::entry::size_in(stage when) const noexcept {
  if (!is_object()) {
    if (when == when_full) return *data.recent_messages;
    if (when != at_nine_tenths) return {};
    auto older = data.size;
    add_room_size(older, *data.recent_messages, -1);
    return older;
  }
  auto own = not_yet;
  if (data.age == idle_age::old) own = watches.is_unwatched() ? at_nine_tenths : last_of_all;
  if (data.age == idle_age::recent && watches.is_unwatched()) own = when_full;
  return when == own ? data.size : room_size{};
}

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
  if (limit.offers == 0) limits_.erase(limit_key{limit.key});
}

void room_ledger::publish(const limit_entry& limit) {
  const auto removable = limit.cost_before(not_yet);
  const auto too_young = limit.cost_of(limit.offered[not_yet]);
  if (limit.account) {
    limit.account->reclaimable = removable;
    limit.account->too_young = too_young;
  } else if (limit.key.first != limit_kind::bulk) {
    budget_.set_idle_bytes(limit.mount, {removable.bytes, too_young.bytes});
  }
}

void room_ledger::count_offer(const entry& counted, std::int64_t sign) {
  if (!counted.data.counted.empty() && counted.size_in(not_yet).znodes == 0)
    counted_[counted.data.counted].reclaimable += static_cast<std::uint64_t>(sign);
  for (auto* const limit : counted.limits) {
    for (const auto when : {at_nine_tenths, when_full, last_of_all, not_yet}) {
      const auto size = counted.size_in(when);
      add_room_size(limit->offered[when], size, sign);
      if (counted.is_object() && size.znodes > 0) limit->objects[when] += sign;
    }
    limit->offers += sign;
    if (counted.data.age == idle_age::young) limit->young_offers += sign;
    publish(*limit);
    drop_if_unused(*limit);
  }
}

void room_ledger::offer(const std::string& path, reclaimable data) {
  if (data.size.znodes <= 0) return withdraw(path);
  if (data.top.empty()) data.top = path;
  entry added{std::move(data), limits_of(path)};
  const bool is_young = added.data.age == idle_age::young;
  if (const auto known = offers_.find(path);
      known != offers_.end() && !is_young && known->second.data.top == added.data.top)
    added.watches = known->second.watches;
  count_offer(added, 1);
  withdraw(path);
  if (added.is_object() && !is_young)
    questions_[added.watches.is_known() ? repeated_questions : first_questions].insert(path);
  const auto stored = offers_.emplace(path, std::move(added)).first;
  if (!is_young) by_age_.insert(&*stored);
}

room_ledger::entries::iterator room_ledger::erase_offer(entries::iterator offer) {
  count_offer(offer->second, -1);
  by_age_.erase(&*offer);
  for (auto& paths : questions_)
    paths.erase(offer->first);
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

void room_ledger::set_min_idle(const std::string& counted, milliseconds min_idle) {
  counted_[counted].min_idle = min_idle;
}

void room_ledger::forget(const std::string& mount) {
  const auto prefix = mount + "/";
  for (auto at = offers_.lower_bound(prefix); at != offers_.end() && at->first.starts_with(prefix);)
    at = erase_offer(at);
  std::erase_if(counted_, [&](const auto& each) {
    return each.second.reclaimable == 0 && (each.first == mount || each.first.starts_with(prefix));
  });
}

void room_ledger::clear() {
  forget("");
  TROUPE_CHECK(limits_.empty() && counted_.empty() && by_age_.empty(),
               "an empty ledger counts nothing");
  budget_.clear_idle_bytes();
  held_until_ = {};
  removals_.end_term();
}

std::uint64_t room_ledger::offers_in(const std::string& mount) const {
  const auto found = limits_.find({limit_kind::mount, committed_.mounts().find(mount)});
  if (found == limits_.end()) return 0;
  return static_cast<std::uint64_t>(found->second.offers - found->second.young_offers);
}

room_access::counted_objects room_ledger::counted_at(const std::string& counted) const {
  const auto found = counted_.find(counted);
  return found == counted_.end() ? counted_objects{} : found->second;
}

void room_ledger::note_removal(const std::string& path, const std::string& limit,
                               wall_time elapsed) {
  removals_.add(path, {limit, is_watched(path)}, elapsed);
}

// ---------------------------------------------------------------- watches

bool room_ledger::is_watched(const std::string& path) const {
  const auto found = offers_.find(path);
  return found != offers_.end() && found->second.watches.is_known() &&
         !found->second.watches.is_unwatched();
}

std::vector<room_ledger::watch_question>
room_ledger::watch_questions(std::size_t max_objects, std::int64_t max_znodes) const {
  std::vector<watch_question> found;
  for (const auto& paths : questions_) {
    for (const auto& path : paths) {
      if (found.size() == max_objects || max_znodes <= 0) return found;
      const auto& data = offers_.at(path).data;
      max_znodes -= data.size.znodes;
      found.push_back({path, data.top});
    }
  }
  return found;
}

void room_ledger::note_watches(const std::string& path, bool has_watch, wall_time elapsed) {
  const auto found = offers_.find(path);
  if (found == offers_.end() || found->second.data.age == idle_age::young) return;
  for (auto& paths : questions_)
    paths.erase(path);
  // The limits must not lose their last offer in between.
  auto updated = found->second;
  updated.watches.note(has_watch, elapsed);
  count_offer(updated, 1);
  count_offer(found->second, -1);
  found->second.watches = updated.watches;
}

void room_ledger::hold_objects_until(wall_time elapsed) noexcept {
  held_until_.ms = std::max(held_until_.ms, elapsed.ms);
}

// ---------------------------------------------------------------- the rule

std::pair<quota_usage, quota_usage> room_ledger::usage_of(const limit_entry& limit) const {
  const auto& growth = pending_.growth();
  if (limit.key.first == limit_kind::quota) {
    const auto* const quota = committed_.quotas().find(limit.quota_subject);
    if (quota == nullptr || quota->shared != limit.account ||
        !quota->limits.is_enforced(options_.enforce_quota))
      return {{}, {-1, -1}};
    auto used = limit.account->usage;
    used += limit.account->in_flight;
    for (const auto& sum : growth.by_quota)
      if (sum.quota->shared == limit.account) used += sum.more;
    return {used, {quota->limits.count_hard, quota->limits.bytes_hard}};
  }
  if (limit.key.first == limit_kind::tree)
    return {{0, budget_.tree_bytes() + growth.total}, {-1, max_or_none(budget_.limit())}};
  const bool is_bulk = limit.key.first == limit_kind::bulk;
  auto used = is_bulk ? budget_.bulk().bytes : budget_.mount_bytes(*limit.mount);
  for (const auto& [mount, bytes] : growth.by_mount)
    if (is_bulk ? mount->limits.bulk : mount == limit.mount) used += bytes;
  const auto max =
      is_bulk ? static_cast<std::uint64_t>(budget_.bulk().limit) : limit.mount->limits.max_bytes;
  return {{0, used}, {-1, max_or_none(max)}};
}

quota_usage room_ledger::excess_of(const limit_entry& limit, fill level) const {
  auto [used, max] = usage_of(limit);
  if (level == fill::still_full) used += -limit.cost_before(when_full);
  return {fill_excess(used.count, max.count, level), fill_excess(used.bytes, max.bytes, level)};
}

std::string room_ledger::limit_above(const std::string& path, fill level) {
  const auto found = offers_.find(path);
  const bool is_offered = found != offers_.end();
  const auto size = is_offered ? found->second.data.size : room_size{1, 1, 1};
  std::string name;
  for (const auto* const limit : is_offered ? found->second.limits : limits_of(path)) {
    if (name.empty() && lowers_excess(excess_of(*limit, level), limit->cost_of(size)))
      name = limit->name;
    drop_if_unused(*limit);
  }
  return name;
}

struct room_ledger::due_request {
  const std::string& mount;
  object_count own;
  wall_time now;
  std::size_t remaining = 0;  ///< The number of the mount's objects that may still be planned.
  due_objects found = {};
};

std::size_t room_ledger::begin_stage(stage when) {
  std::size_t short_limits = 0;
  for (auto& [key, limit] : limits_) {
    limit.missing = {};
    if (limit.offered[when].znodes == 0) continue;
    limit.missing = excess_of(limit, when == at_nine_tenths ? fill::nine_tenths : fill::full);
    limit.missing += -limit.cost_before(when);
    if (lowers_excess(limit.missing, limit.cost_of(limit.offered[when]))) ++short_limits;
  }
  return short_limits;
}

std::int64_t room_ledger::surplus_in(stage when, const due_request& request) const {
  const auto found = limits_.find({limit_kind::mount, committed_.mounts().find(request.mount)});
  if (found == limits_.end()) return 0;
  const auto& objects = found->second.objects;
  auto count = static_cast<std::int64_t>(request.own.count);
  for (std::size_t earlier = 0; earlier < when; ++earlier)
    count -= objects[earlier];
  const auto level = when == at_nine_tenths ? fill::nine_tenths : fill::full;
  return std::clamp<std::int64_t>(fill_excess(count, max_or_none(request.own.max), level), 0,
                                  objects[when]);
}

/// Plans the removals of all mounts, and returns the part of one. So no recipe waits for another.
void room_ledger::plan_stage(stage when, due_request& request) {
  const auto is_short = [when](const limit_entry& limit) {
    return lowers_excess(limit.missing, limit.cost_of(limit.offered[when]));
  };
  auto short_limits = begin_stage(when);
  auto surplus = surplus_in(when, request);
  const auto prefix = request.mount + "/";
  for (const auto* const offer : by_age_) {
    if ((short_limits == 0 && surplus == 0) || request.remaining == 0) break;
    const auto& path = offer->first;
    const auto& planned = offer->second;
    const auto size = planned.size_in(when);
    if (size.znodes == 0) continue;
    const bool is_own = path.starts_with(prefix);
    const auto cause = std::ranges::find_if(planned.limits, [&size](const limit_entry* limit) {
      return lowers_excess(limit->missing, limit->cost_of(size));
    });
    if (cause == planned.limits.end() && (!is_own || surplus == 0)) continue;
    for (auto* const limit : planned.limits) {
      const bool was_short = is_short(*limit);
      limit->missing += -limit->cost_of(size);
      if (was_short && !is_short(*limit)) --short_limits;
    }
    if (!is_own) continue;
    if (surplus > 0) --surplus;
    --request.remaining;
    if (planned.is_object() && request.now.ms < held_until_.ms) continue;
    if (planned.is_object() && !planned.watches.is_fresh(request.now, held_until_)) {
      questions_[due_questions].insert(path);
      request.found.awaits_members = true;
      continue;
    }
    request.found.objects.push_back(
        {path,
         cause == planned.limits.end() ? "the number of objects in " + request.mount
                                       : (*cause)->name,
         when == when_full ? idle_age::recent : idle_age::old, planned.data.top});
  }
}

room_access::due_objects room_ledger::due(const std::string& mount, object_count own,
                                          wall_time elapsed, std::size_t max) {
  due_request request{mount, own, elapsed, max};
  for (const auto when : {at_nine_tenths, when_full, last_of_all}) {
    // An object that the members have not been asked about may yet free the room.
    if (when != at_nine_tenths && !questions_[first_questions].empty()) break;
    plan_stage(when, request);
    // The earlier stage may overestimate its data, or find that an object is watched.
    if (request.remaining < max) break;
  }
  return std::move(request.found);
}

}  // namespace troupe::tree
