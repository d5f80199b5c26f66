#include "actors/tree/core/state/retry_store.hpp"

#include <algorithm>
#include <bit>
#include <iterator>

#include <troupe/base/check.hpp>

namespace troupe::tree {
namespace {

// The memory of entries, with their indexes.
constexpr std::size_t retry_account_bytes = 1536, retry_range_bytes = 48, retry_request_bytes = 160;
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

std::size_t retry_store::account::bytes() const noexcept {
  return retry_account_bytes + request_bytes + ranges.size() * retry_range_bytes;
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
  const auto [first, last] = accounts_of(key);
  return std::any_of(first, last, [&](const auto& entry) { return entry.second.covers(key.id); });
}

bool retry_store::admits(const retry_key& key, urgency need) const {
  const auto limit = need == urgency::new_work ? max_bytes_ : max_bytes_ + max_bytes_ / 4;
  if (need == urgency::finishing || bytes_ < limit) return true;
  // A caller can invent any number of accounts, but no session without the server's consent.
  if (bytes_ >= 2 * max_bytes_ && key.scope != retry_scope::session) return false;
  if (age_ >= largest_until_) {
    largest_bytes_ = 0;
    for (const auto& [id, other] : accounts_)
      largest_bytes_ = std::max(largest_bytes_, other.bytes());
    largest_until_ = age_ + std::chrono::seconds{1};
  }
  const auto [first, last] = accounts_of(key);
  return std::all_of(first, last, [&](const auto& entry) {
    return entry.second.bytes() < std::max(largest_bytes_ / 2, tight_account_bytes / 4);
  });
}

// ---------------------------------------------------------------- adding

retry_store::account& retry_store::account_of(const retry_key& key, milliseconds expires) {
  last_expiry_ = std::max(last_expiry_, expires);
  const auto seconds = static_cast<std::uint64_t>((expires - age_) / std::chrono::seconds{1});
  const auto [entry, is_new] = accounts_.try_emplace(
      {key.scope, key.account, static_cast<unsigned>(std::bit_width(seconds))});
  if (is_new) {
    bytes_ += retry_account_bytes;
    entry->second.due = expires;
    due_.emplace(expires, entry->first);
  }
  return entry->second;
}

/// A caller without a session is throttled instead, and gets here only by finishing work.
bool retry_store::must_evict(retry_scope scope, const account& owner) const {
  if (owner.requests.size() <= 1 || owner.request_bytes <= tight_account_bytes) return false;
  if (scope == retry_scope::caller)
    return bytes_ > max_bytes_ + max_bytes_ / 2 && owner.bytes() >= bytes_ / accounts_.size();
  return owner.request_bytes > roomy_account_bytes || evictable_bytes_ > max_bytes_ / 2;
}

void retry_store::add(completed_request request) {
  const auto key = request.record.key;
  const auto expires = age_ + request.record.lifetime;
  const auto size = stored_bytes(request);
  auto& owner = account_of(key, expires);
  owner.requests.push_back({std::move(request), expires});
  index_[request_of(key)] = &owner.requests.back().request;
  owner.request_bytes += size;
  bytes_ += size;
  if (key.scope != retry_scope::caller) evictable_bytes_ += size;
  while (must_evict(key.scope, owner)) {
    const auto& oldest = owner.requests.front();
    const auto id = oldest.request.record.key.id;
    add_range(owner, id, id, oldest.expires);
    remove_oldest_request(owner);
  }
}

void retry_store::add(const evicted_requests& range) {
  const auto expires = age_ + range.lifetime;
  add_range(account_of(range.first, expires), range.first.id, range.last_id, expires);
}

void retry_store::add_range(account& owner, std::uint64_t first_id, std::uint64_t last_id,
                            milliseconds expires) {
  if (last_id < first_id || (owner.covers(first_id) && owner.covers(last_id))) return;
  if (!owner.ranges.empty()) {
    auto& newest = owner.ranges.back();
    auto& end = owner.last_ids.at(newest.first_id);
    if (first_id > newest.first_id && first_id - 1 <= end) {
      end = last_id;
      newest.expires = std::max(newest.expires, expires);
      return;
    }
  }
  if (!owner.last_ids.insert_or_assign(first_id, last_id).second) return;
  owner.ranges.push_back({first_id, expires});
  bytes_ += retry_range_bytes;
}

// ---------------------------------------------------------------- removing

void retry_store::remove_oldest_request(account& owner) {
  const auto& oldest = owner.requests.front().request;
  // The leader may have expired the key before this member did, and used it again.
  const auto indexed = index_.find(request_of(oldest.record.key));
  if (indexed != index_.end() && indexed->second == &oldest) index_.erase(indexed);
  const auto size = stored_bytes(oldest);
  owner.request_bytes -= size;
  bytes_ -= size;
  if (oldest.record.key.scope != retry_scope::caller) evictable_bytes_ -= size;
  owner.requests.pop_front();
  ++owner.removed_requests;
}

void retry_store::remove_account(account_id id) {
  const auto found = accounts_.find(id);
  if (found == accounts_.end()) return;
  auto& owner = found->second;
  while (!owner.requests.empty())
    remove_oldest_request(owner);
  bytes_ -= owner.bytes();
  due_.erase({owner.due, id});
  accounts_.erase(found);
  TROUPE_CHECK(due_.size() == accounts_.size(),
               "each account of the retry store has exactly one expiry time");
  TROUPE_CHECK(!accounts_.empty() || (bytes_ == 0 && evictable_bytes_ == 0 && index_.empty()),
               "an empty retry store holds nothing");
}

void retry_store::end_session(session_id session) {
  for (auto [next, last] = accounts_of({retry_scope::session, session.value, 0}); next != last;)
    remove_account((next++)->first);
}

void retry_store::expire(account_id id, std::size_t& steps) {
  auto& owner = accounts_.at(id);
  const bool lasts = id.scope == retry_scope::session && evictable_bytes_ < max_bytes_ / 4;
  const auto kept = lasts ? lasting_requests : 0;
  for (; steps > 0 && owner.requests.size() > kept && owner.requests.front().expires <= age_;
       --steps)
    remove_oldest_request(owner);
  for (; steps > 0 && !owner.ranges.empty() && owner.ranges.front().expires <= age_; --steps) {
    owner.last_ids.erase(owner.ranges.front().first_id);
    owner.ranges.pop_front();
    ++owner.removed_ranges;
    bytes_ -= retry_range_bytes;
  }
  if (owner.requests.empty() && owner.ranges.empty()) return remove_account(id);
  due_.erase({owner.due, id});
  owner.due = age_ + max_clock_step;
  if (owner.requests.size() > kept) owner.due = std::min(owner.due, owner.requests.front().expires);
  if (!owner.ranges.empty()) owner.due = std::min(owner.due, owner.ranges.front().expires);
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
                            owner.last_ids.at(range.first_id),
                            left(range.expires)};
  }
  return std::nullopt;
}

}  // namespace troupe::tree
