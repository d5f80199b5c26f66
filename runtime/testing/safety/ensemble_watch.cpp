#include "runtime/testing/safety/ensemble_watch.hpp"

#include <algorithm>
#include <string_view>
#include <utility>

#include <troupe/base/text.hpp>

#include "actors/broadcast/codec/txn_origin.hpp"

namespace troupe::test::inline safety {
namespace {

std::string name(server_id who) { return troupe::formatted("server {}", who.value); }

}  // namespace

void ensemble_watch::begins(server_id who, tree_handle tree) {
  auto& one = members_[who];
  const auto lagged = one.lagged;
  one = {};
  one.lagged = lagged;
  one.tree = std::move(tree);
}

void ensemble_watch::ends(server_id who) {
  auto& one = members_[who];
  one.tree.reset();
  one.leads = false;
}

void ensemble_watch::applied(server_id who, const encoded_txn& txn) {
  auto& mine = members_[who];
  const link made{std::hash<std::string_view>{}(txn.body.view()), mine.last};
  if (txn.zxid <= mine.last) {
    facts_.violation(troupe::formatted("{} applies {} after {}", name(who),
                                       troupe::to_string(txn.zxid), troupe::to_string(mine.last)));
  }
  mine.last = txn.zxid;
  if (history_.empty() || txn.zxid > history_.rbegin()->first) {
    known_.emplace_back(now_(), txn.zxid);
  }
  const auto [found, fresh] = history_.emplace(txn.zxid, made);
  const auto& other = found->second;
  if (fresh) {
    if (const auto text = broadcast::codec::members_in(txn.body); text && members_changed_)
      members_changed_(txn.zxid, parse_members(*text).value());
    const auto next = std::next(found);
    if (next != history_.end()) {
      facts_.violation(troupe::formatted("{} applies {}, which others have left out", name(who),
                                         troupe::to_string(txn.zxid)));
    }
  } else if (other.hash != made.hash) {
    facts_.violation(troupe::formatted("two histories: {} has another {}", name(who),
                                       troupe::to_string(txn.zxid)));
  } else if (other.before != made.before) {
    facts_.violation(troupe::formatted("two histories: {} follows {} on {} and {} on others",
                                       troupe::to_string(txn.zxid), troupe::to_string(made.before),
                                       name(who), troupe::to_string(other.before)));
  }
}

void ensemble_watch::leads(server_id who, std::uint32_t epoch) {
  const auto [found, fresh] = leaders_.emplace(epoch, who);
  if (!fresh) {
    facts_.violation(troupe::formatted("epoch {} is led by {} and again by {}", epoch,
                                       name(found->second), name(who)));
  }
  if (promised_ && !promised_(epoch, members_[who].last)) {
    facts_.violation(
        troupe::formatted("{} leads epoch {}, which no quorum has promised", name(who), epoch));
  }
  auto& mine = members_[who];
  mine.leads = true;
  mine.leads_since = now_();
  last_leader_ = who;
}

std::optional<server_id> ensemble_watch::leader() const {
  if (!last_leader_) return std::nullopt;
  const auto found = members_.find(*last_leader_);
  return found != members_.end() && found->second.leads ? last_leader_ : std::nullopt;
}

void ensemble_watch::check_age(server_id who, zxid shown, monotonic_time sent) {
  const auto limit = monotonic_time{sent.since_start - oldest_state};
  while (known_.size() > 1 && known_[1].first <= monotonic_time{limit.since_start - lag_limit})
    known_.pop_front();
  if (now_() - members_[who].lagged < lag_limit) return;
  zxid least;
  for (const auto& [when, at] : known_) {
    if (when > limit) break;
    least = at;
  }
  if (shown >= least) return;
  facts_.violation(troupe::formatted(
      "{} answers a read with {}, which is older than what was known {} ms before, {}", name(who),
      troupe::to_string(shown), oldest_state.count(), troupe::to_string(least)));
}

// ------------------------------------------------------------------ sessions

void ensemble_watch::paused(server_id who) {
  members_[who].paused_since = now_();
  lags_now(who);
}

void ensemble_watch::resumed(server_id who) {
  lags_now(who);
  auto& one = members_[who];
  if (one.paused_since) one.pauses.emplace_back(*one.paused_since, now_());
  one.paused_since.reset();
}

nanoseconds ensemble_watch::paused_within(const member& who, monotonic_time from,
                                          monotonic_time to) {
  nanoseconds sum{0};
  for (const auto& [begin, end] : who.pauses) {
    const auto first = std::max(begin, from), last = std::min(end, to);
    if (last > first) sum += last - first;
  }
  return sum;
}

void ensemble_watch::expires(session_id session, server_id who) {
  expiries_[session] = {who, now_(), members_[who].leads_since};
}

bool ensemble_watch::is_given_up(session_id session) const {
  const auto found = expiries_.find(session);
  if (found == expiries_.end()) return false;
  const auto by = members_.find(found->second.leader);
  return by != members_.end() && by->second.leads &&
         by->second.leads_since == found->second.leads_since;
}

void ensemble_watch::check_expired(session_id session, monotonic_time heard, milliseconds timeout) {
  const auto found = expiries_.find(session);
  if (found == expiries_.end()) {
    facts_.violation("a session expired and no leader has decided so");
    return;
  }
  const auto& what = found->second;
  const auto from = std::max(heard, what.leads_since);
  const auto listened = what.at - from - paused_within(members_[what.leader], from, what.at);
  if (listened >= timeout - expiry_slack) return;
  facts_.violation(
      troupe::formatted("session expired early: {} had listened for {} ms, timeout {} ms",
                        name(what.leader), listened.count() / 1'000'000, timeout.count()));
}

// -------------------------------------------------------------------- digests

void ensemble_watch::inspect_all() {
  ++token_;
  for (auto& [id, one] : members_) {
    one.inspection.reset();
    one.tree.send(role::tree::inspect{lane, token_});
  }
}

void ensemble_watch::inspected(server_id who, const role::tree::inspection& all) {
  if (all.token == token_) members_[who].inspection = all;
}

std::optional<bool> ensemble_watch::all_equal() {
  const role::tree::inspection* first = nullptr;
  server_id first_id;
  bool equal = true;
  for (const auto& [id, one] : members_) {
    if (!one.inspection) return std::nullopt;
    const auto& mine = *one.inspection;
    if (!first) {
      first = &mine;
      first_id = id;
    }
    if (mine.applied != first->applied) {
      equal = false;
    } else if (mine.digest != first->digest || mine.node_count != first->node_count) {
      facts_.violation(troupe::formatted("the trees of {} and {} are different at {}",
                                         name(first_id), name(id),
                                         troupe::to_string(mine.applied)));
    }
  }
  return equal;
}

}  // namespace troupe::test::inline safety
