#include "actors/tree/core/state/retry_store.hpp"

#include <algorithm>
#include <bit>
#include <iterator>

#include <troupe/base/check.hpp>

namespace troupe::tree {
namespace {

// The memory of entries, with their indexes.
constexpr std::size_t retry_account_bytes = 1536, retry_range_bytes = 48, retry_request_bytes = 160;
constexpr std::size_t retry_id_bytes = 32;
/// A request evicts results of its own size and at most about so many more, which bounds its work.
constexpr std::size_t max_extra_eviction_bytes = 4096;
/// The results that a session keeps: normally, and when all sessions together hold too much.
constexpr std::size_t roomy_account_bytes = std::size_t{4} << 20U;
constexpr std::size_t tight_account_bytes = std::size_t{128} << 10U;
/// While there is room, a session keeps so many results beyond their lifetime.
constexpr std::size_t lasting_requests = 64;
/// A longer step of the clock may be a correction, which must not end all lifetimes.
constexpr milliseconds max_clock_step{60'000};

std::size_t stored_bytes(const completed_request& request) {
  auto bytes = retry_request_bytes + request.record.reply.size();
  for (const auto& result : request.results)
    bytes += sizeof result + result.path.size();
  return bytes;
}

}  // namespace

/// An owner keeps a quarter of its memory for results. At a steady rate, those are the results of
/// the last seconds, which the retries after a failover need.
std::size_t retry_store::usage::spare_bytes() const noexcept {
  return result_bytes - std::min(result_bytes, bytes / 4);
}

bool retry_store::account::covers(std::uint64_t id) const {
  const auto behind = last_ids.upper_bound(id);
  return behind != last_ids.begin() && std::prev(behind)->second >= id;
}

auto retry_store::accounts_of(const retry_key& key) const {
  return std::pair{accounts_.lower_bound({key.scope, key.account, 0}),
                   accounts_.upper_bound({key.scope, key.account, ~0U})};
}

const completed_request* retry_store::find(const retry_key& key) const {
  const auto found = index_.find(request_of(key));
  return found == index_.end() ? nullptr : found->second;
}

bool retry_store::was_evicted(const retry_key& key) const {
  if (evicted_bytes_ == 0) return false;
  if (key.scope == retry_scope::caller && callers_ids_.contains(key.id)) return true;
  const auto [first, last] = accounts_of(key);
  return std::any_of(first, last, [&](const auto& entry) {
    return entry.second.single_ids.contains(key.id) || entry.second.covers(key.id);
  });
}

// ---------------------------------------------------------------- room

retry_store::usage retry_store::usage_of(const retry_key& key) const {
  const auto found = usages_.find(owner_id{key.scope, key.account});
  return found == usages_.end() ? usage{} : found->second;
}

void retry_store::charge(const account_id& id, const usage& added) {
  auto& used = usages_[owner_id{id.scope, id.owner}];
  if (used.bytes != 0) owner_bytes_.erase(owner_bytes_.find(used.bytes));
  used.bytes += added.bytes;
  used.result_bytes += added.result_bytes;
  owner_bytes_.insert(used.bytes);
  bytes_ += added.bytes;
  if (id.scope != retry_scope::caller) evictable_bytes_ += added.result_bytes;
}

void retry_store::refund(const account_id& id, const usage& removed) {
  const auto found = usages_.find(owner_id{id.scope, id.owner});
  TROUPE_CHECK(found != usages_.end() && found->second.bytes >= removed.bytes,
               "the retry store refunds only what it has charged");
  auto& used = found->second;
  owner_bytes_.erase(owner_bytes_.find(used.bytes));
  used.bytes -= removed.bytes;
  used.result_bytes -= removed.result_bytes;
  if (used.bytes != 0)
    owner_bytes_.insert(used.bytes);
  else
    usages_.erase(found);
  bytes_ -= removed.bytes;
  if (id.scope != retry_scope::caller) evictable_bytes_ -= removed.result_bytes;
}

bool retry_store::throttles(retry_scope scope, const usage& owner, std::size_t limit,
                            std::size_t freed) const {
  if (owner_bytes_.empty() || bytes_ - freed < limit) return false;
  // A caller can invent any number of accounts, but no session without the server's consent.
  if (bytes_ - freed >= 2 * max_bytes_ && scope != retry_scope::session) return true;
  return owner.bytes - freed >= std::max(*owner_bytes_.rbegin() / 2, tight_account_bytes / 4);
}

bool retry_store::admits(const retry_key& key, urgency need) const {
  const auto limit = need == urgency::new_work ? max_bytes_ : max_bytes_ + max_bytes_ / 4;
  if (need == urgency::finishing || bytes_ < limit) return true;
  const auto owner = usage_of(key);
  return !throttles(key.scope, owner, limit, owner.spare_bytes());
}

/// Whether an account outside `retry_scope::caller` must evict a result.
bool retry_store::exceeds_share(const account& owner) const {
  if (owner.requests.size() <= 1 || owner.request_bytes <= tight_account_bytes) return false;
  return owner.request_bytes > roomy_account_bytes || evictable_bytes_ > max_bytes_ / 2;
}

bool retry_store::must_make_room(const retry_key& key, feature_level level) const {
  if (bytes_ < max_bytes_) return false;
  const auto owner = usage_of(key);
  if (level >= feature_level::v0_7)
    return owner.spare_bytes() > 0 && throttles(key.scope, owner, max_bytes_, 0);
  // The writer of this log throttled a caller, which got so far only by finishing work.
  return key.scope == retry_scope::caller && bytes_ > max_bytes_ + max_bytes_ / 2 &&
         owner.result_bytes > tight_account_bytes && owner.bytes >= bytes_ / usages_.size();
}

retry_store::account_entry* retry_store::find_oldest_result(const retry_key& key) {
  const auto at = [](const account_entry& entry) {
    return entry.second.requests.front().request.at;
  };
  account_entry* oldest = nullptr;
  std::size_t results = 0;
  const auto last = accounts_.upper_bound({key.scope, key.account, ~0U});
  for (auto entry = accounts_.lower_bound({key.scope, key.account, 0}); entry != last; ++entry) {
    if (entry->second.requests.empty()) continue;
    results += entry->second.requests.size();
    if (oldest == nullptr || at(*entry) < at(*oldest)) oldest = &*entry;
  }
  return results > 1 ? oldest : nullptr;
}

// ---------------------------------------------------------------- adding

retry_store::account_entry& retry_store::account_of(const retry_key& key, milliseconds expires) {
  const auto seconds = static_cast<std::uint64_t>((expires - age_) / std::chrono::seconds{1});
  const auto [entry, is_new] = accounts_.try_emplace(
      {key.scope, key.account, static_cast<unsigned>(std::bit_width(seconds))});
  if (is_new) {
    charge(entry->first, {retry_account_bytes, 0});
    entry->second.due = expires;
    due_.emplace(expires, entry->first);
  }
  return *entry;
}

void retry_store::apply(completed_request request, feature_level level) {
  const auto key = request.record.key;
  const auto bytes_before = bytes_;
  add(std::move(request));
  while (bytes_ + max_extra_eviction_bytes > bytes_before && must_make_room(key, level)) {
    auto* const oldest = find_oldest_result(key);
    if (oldest == nullptr) return;
    evict_oldest_request(*oldest);
  }
}

void retry_store::add(completed_request request) {
  const auto key = request.record.key;
  const auto expires = age_ + request.record.lifetime;
  const auto size = stored_bytes(request);
  auto& entry = account_of(key, expires);
  auto& owner = entry.second;
  owner.requests.push_back({std::move(request), expires});
  index_[request_of(key)] = &owner.requests.back().request;
  owner.request_bytes += size;
  charge(entry.first, {size, size});
  while (key.scope != retry_scope::caller && exceeds_share(owner))
    evict_oldest_request(entry);
}

void retry_store::add(const evicted_requests& range) {
  const auto expires = age_ + range.lifetime;
  add_range(account_of(range.first, expires), range.first.id, range.last_id, expires);
}

retry_store::id_set& retry_store::single_ids_of(account_entry& entry) {
  return entry.first.scope == retry_scope::caller ? callers_ids_ : entry.second.single_ids;
}

bool retry_store::extend_newest_range(account_entry& entry, std::uint64_t first_id,
                                      std::uint64_t last_id, milliseconds expires) {
  auto& [id, owner] = entry;
  if (id.scope == retry_scope::caller || owner.ranges.empty()) return false;
  auto& newest = owner.ranges.back();
  const auto end = newest.is_single ? newest.first_id : owner.last_ids.at(newest.first_id);
  if (first_id <= newest.first_id || first_id - 1 > end) return false;
  if (newest.is_single) {
    if (owner.covers(newest.first_id)) return false;
    owner.single_ids.erase(owner.single_ids.find(newest.first_id));
    newest.is_single = false;
    evicted_bytes_ += retry_range_bytes - retry_id_bytes;
    charge(id, {retry_range_bytes - retry_id_bytes, 0});
  }
  owner.last_ids[newest.first_id] = last_id;
  newest.expires_ms = std::max(newest.expires(), expires).count();
  return true;
}

void retry_store::add_range(account_entry& entry, std::uint64_t first_id, std::uint64_t last_id,
                            milliseconds expires) {
  auto& [id, owner] = entry;
  if (last_id < first_id || (owner.covers(first_id) && owner.covers(last_id))) return;
  if (extend_newest_range(entry, first_id, last_id, expires)) return;
  const bool is_single = first_id == last_id;
  if (is_single)
    single_ids_of(entry).insert(first_id);
  else if (!owner.last_ids.insert_or_assign(first_id, last_id).second)
    return;
  owner.ranges.push_back({first_id, expires.count(), is_single});
  const auto size = is_single ? retry_id_bytes : retry_range_bytes;
  evicted_bytes_ += size;
  charge(id, {size, 0});
}

// ---------------------------------------------------------------- removing

void retry_store::evict_oldest_request(account_entry& entry) {
  const auto& oldest = entry.second.requests.front();
  const auto& record = oldest.request.record;
  const auto id = record.has_effect ? record.key.id : ~record.key.id;
  add_range(entry, id, id, oldest.expires);
  remove_oldest_request(entry);
}

void retry_store::remove_oldest_request(account_entry& entry) {
  auto& [id, owner] = entry;
  const auto& oldest = owner.requests.front().request;
  // The leader may have expired the key before this member did, and used it again.
  const auto indexed = index_.find(request_of(oldest.record.key));
  if (indexed != index_.end() && indexed->second == &oldest) index_.erase(indexed);
  const auto size = stored_bytes(oldest);
  owner.request_bytes -= size;
  refund(id, {size, size});
  owner.requests.pop_front();
  ++owner.removed_requests;
}

void retry_store::remove_oldest_range(account_entry& entry) {
  auto& [id, owner] = entry;
  const auto& oldest = owner.ranges.front();
  if (oldest.is_single) {
    auto& ids = single_ids_of(entry);
    const auto found = ids.find(oldest.first_id);
    TROUPE_CHECK(found != ids.end(), "each evicted id is in an index");
    ids.erase(found);
  } else {
    owner.last_ids.erase(oldest.first_id);
  }
  const auto size = oldest.is_single ? retry_id_bytes : retry_range_bytes;
  evicted_bytes_ -= size;
  refund(id, {size, 0});
  owner.ranges.pop_front();
  ++owner.removed_ranges;
}

void retry_store::remove_account(account_id id) {
  const auto found = accounts_.find(id);
  if (found == accounts_.end()) return;
  auto& owner = found->second;
  while (!owner.requests.empty())
    remove_oldest_request(*found);
  TROUPE_CHECK(owner.ranges.size() == owner.last_ids.size() + owner.single_ids.size(),
               "the evicted requests of a caller go only by expiry");
  const auto range_bytes =
      owner.last_ids.size() * retry_range_bytes + owner.single_ids.size() * retry_id_bytes;
  evicted_bytes_ -= range_bytes;
  refund(id, {retry_account_bytes + range_bytes, 0});
  due_.erase({owner.due, id});
  accounts_.erase(found);
  TROUPE_CHECK(due_.size() == accounts_.size(),
               "each account of the retry store has exactly one expiry time");
  TROUPE_CHECK(!accounts_.empty() || (bytes_ == 0 && evictable_bytes_ == 0 && evicted_bytes_ == 0 &&
                                      index_.empty() && callers_ids_.empty() && usages_.empty()),
               "an empty retry store holds nothing");
}

void retry_store::end_session(session_id session) {
  for (auto [next, last] = accounts_of({retry_scope::session, session.value, 0}); next != last;)
    remove_account((next++)->first);
}

void retry_store::expire(account_id id, std::size_t& steps) {
  auto& entry = *accounts_.find(id);
  auto& owner = entry.second;
  const bool lasts = id.scope == retry_scope::session && evictable_bytes_ < max_bytes_ / 4;
  const auto kept = lasts ? lasting_requests : 0;
  for (; steps > 0 && owner.requests.size() > kept && owner.requests.front().expires <= age_;
       --steps)
    remove_oldest_request(entry);
  for (; steps > 0 && !owner.ranges.empty() && owner.ranges.front().expires() <= age_; --steps)
    remove_oldest_range(entry);
  if (owner.requests.empty() && owner.ranges.empty()) return remove_account(id);
  due_.erase({owner.due, id});
  owner.due = age_ + max_clock_step;
  if (owner.requests.size() > kept) owner.due = std::min(owner.due, owner.requests.front().expires);
  if (!owner.ranges.empty()) owner.due = std::min(owner.due, owner.ranges.front().expires());
  due_.emplace(owner.due, id);
}

void retry_store::advance(std::uint32_t epoch, wall_time now) {
  const bool continues = std::exchange(epoch_, epoch) == epoch;
  const milliseconds step{static_cast<std::int64_t>(static_cast<std::uint64_t>(now.ms) -
                                                    static_cast<std::uint64_t>(time_.ms))};
  if (continues && step.count() > 0) age_ += std::min(step, max_clock_step);
  // A leader passes both the present time and the slightly earlier times of its transactions.
  if (!continues || step.count() > 0 || step < -max_clock_step) time_ = now;
  for (std::size_t steps = 1024; steps > 1 && !due_.empty() && due_.begin()->first <= age_;)
    expire(due_.begin()->second, --steps);
}

void retry_store::clear() {
  const auto limit = max_bytes_;
  *this = {};
  max_bytes_ = limit;
}

/// An account's ranges come last, so that they include the requests that are evicted meanwhile.
std::optional<std::variant<completed_request, evicted_requests>>
retry_store::next(cursor& position, zxid through) const {
  const auto left = [this](milliseconds expires) {
    return std::max(expires - age_, milliseconds{0});
  };
  for (auto entry = accounts_.lower_bound(position.account); entry != accounts_.end(); ++entry) {
    const auto& [id, owner] = *entry;
    if (id != position.account) position = {id};
    position.request = std::max(position.request, owner.removed_requests);
    const auto at = position.request - owner.removed_requests;
    if (at < owner.requests.size() && owner.requests[at].request.at <= through) {
      ++position.request;
      auto copy = owner.requests[at].request;
      copy.record.lifetime = left(owner.requests[at].expires);
      return copy;
    }
    const auto end = owner.removed_ranges + owner.ranges.size();
    position.ranges_end = std::min(position.ranges_end.value_or(end), end);
    position.range = std::max(position.range, owner.removed_ranges);
    if (position.range >= *position.ranges_end) continue;
    const auto& range = owner.ranges[position.range++ - owner.removed_ranges];
    return evicted_requests{{id.scope, id.owner, range.first_id},
                            range.is_single ? range.first_id : owner.last_ids.at(range.first_id),
                            left(range.expires())};
  }
  return std::nullopt;
}

}  // namespace troupe::tree
