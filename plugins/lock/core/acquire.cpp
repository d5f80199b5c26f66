#include "core/acquire.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/restore_info.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "core/folders.hpp"
#include "core/request_records.hpp"
#include "core/semaphore.hpp"
#include "core/sharing.hpp"
#include "core/token_floor.hpp"
#include "core/unused_containers.hpp"
#include "core/znode_creation.hpp"

namespace locks {

namespace {

/// What the party has of one lock already, and what is to be made.
struct plan {
  taken now;
  bool make = false;
  std::optional<claims> passed;  ///< the line that a writer passes to read as well
  std::optional<claims> stood;   ///< the line of an election with priorities
  std::int32_t place = 0;        ///< of its write claim
  bool free = true;              ///< what is to be made would hold at once
  std::string replaces = {};     ///< The party's claim from before a restore, which must go.
  bool renews_waiters = false;   ///< The request has waited since before a restore.
};

refusal cannot_change(const wanted_lock& want, claim_kind has) {
  return {refusal_kind::wrong_kind,
          troupe::formatted("the caller already holds or waits for {} as kind {}: release it or "
                            "cancel the wait before asking for kind {}",
                            want.path, to_string(has), to_string(want.kind))};
}

/// The claim of the party on this lock, if it is really of its session.
const claim* own_claim(troupe::decision_tree& tree, const std::string& path, const claims& queue,
                       const party& who, claim_kind kind) {
  const auto digits = party_digits(who);
  const claim* own = nullptr;
  for (const auto& one : queue.all()) {
    if (!made_by(one.parsed.id, digits)) continue;
    const auto node = tree.node(below(path, one.name));
    if (!node || node->stat.ephemeral_owner != who.session) continue;
    if (one.parsed.kind == kind) return &one;
    own = &one;
  }
  return own;
}

/// In an election with priorities nobody gets a turn by itself.
answer_or_refusal<plan> plan_to_stand(troupe::decision_tree& tree, const wanted_lock& want,
                                      claims queue, const claim* own, plan next) {
  // Where a dialect writes both kinds alike, who has a claim may have had it before.
  if (own == nullptr && want.kind != claim_kind::leader)
    return refusal{refusal_kind::wrong_kind,
                   want.path +
                       " is an election with priorities: ask for kind leader, or use another path"};
  if (auto wrong = cannot_rank(tree, want.path, queue)) return *std::move(wrong);
  next.now.holders = who_holds(tree, want.path, queue).holders;
  next.make = own == nullptr;
  next.free = next.make && queue.all().empty() && is_eligible(tree, want.as);
  next.now.stale = !next.free && next.now.holders.empty();
  for (const auto& one : next.now.holders) {
    if (own == nullptr || one.name != own->name) continue;
    next.now.held = true;
    next.now.token = one.token;
  }
  if (own != nullptr) next.now.name = own->name;
  next.stood = std::move(queue);
  return next;
}

answer_or_refusal<plan> plan_for(troupe::decision_tree& tree, const mount_rules& rules,
                                 const wanted_lock& want, const party& who) {
  auto queue = claims::read(tree, rules.how, want.path, want.kind);
  if (!queue) return queue.error();
  const auto kind = spoken(rules.how, want.kind);
  const auto crowd = queue->all().size();
  const auto stale = first_stale(tree, want.path, *queue);
  plan next;
  next.now.path = want.path;
  const auto* const own = own_claim(tree, want.path, *queue, who, kind);
  const bool has_claim = own != nullptr && own->parsed.kind == kind;
  if (!has_claim && crowd >= rules.max_claims)
    return refusal{
        refusal_kind::over_limit,
        troupe::formatted(
            "{} has reached max_claims with {} holders and waiters: retry when some have left",
            want.path, crowd)};
  if (want.as.is_special() || is_ranked(tree, want.path)) {
    if (own != nullptr && !has_claim) return cannot_change(want, own->parsed.kind);
    return plan_to_stand(tree, want, *std::move(queue), own, std::move(next));
  }
  const bool is_stale = own != nullptr && stale && own->parsed.sequence >= *stale;
  if (has_claim) {
    next.now.name = own->name;
    next.now.stale = is_stale;
    next.now.held = own->holds && !next.now.stale;
    if (next.now.held)
      next.now.token = tree.node(below(want.path, own->name))->stat.czxid;
    else
      next.now.holders = queue->holders(tree);
    return next;
  }
  next.make = true;
  if (own != nullptr) {
    const bool downgrade = own->parsed.kind == claim_kind::write && own->holds && !is_stale;
    if (!downgrade) return cannot_change(want, own->parsed.kind);
    if (auto wrong = cannot_pass(tree, want.path, *queue)) return *std::move(wrong);
    next.place = own->parsed.sequence;
    next.passed = *std::move(queue);
  } else {
    next.free = queue->free_for(kind) && !stale;
    next.now.stale = stale.has_value();
    if (!next.free) next.now.holders = queue->holders(tree);
  }
  return next;
}

/// A restore may have lost the release of the party's claim, and later grants with higher tokens.
/// A new request therefore replaces the claim. A holder keeps its place, because it may still be
/// at work.
std::optional<refusal> plan_replacement(troupe::decision_tree& tree, dialect how, plan& next) {
  const auto& path = next.now.path;
  if (next.now.held) {
    next.passed = claims::among_others(tree, how, path);
    next.place = parse_claim(how, next.now.name)->sequence;
    next.stood.reset();
    if (auto wrong = cannot_pass(tree, path, *next.passed)) {
      wrong->why = troupe::formatted("the caller holds {} with the token {} from before a restore, "
                                     "and needs a new token, but {}",
                                     path, next.now.token.value, wrong->why);
      return wrong;
    }
  }
  next.make = true;
  next.free = std::exchange(next.now.held, false);
  next.replaces = std::exchange(next.now.name, {});
  return std::nullopt;
}

/// For a request that has had its claim since before a restore, which may have lost a transfer past
/// that claim. Only the renewal of a lease, which does not wait, knows the old token and keeps it.
std::optional<refusal> plan_retry(troupe::decision_tree& tree, dialect how, const acquire_ask& ask,
                                  plan& next) {
  const auto& path = next.now.path;
  if (!cannot_pass(tree, path, claims::among_others(tree, how, path))) {
    next.renews_waiters = !next.now.held;
    if (!next.now.held || !(ask.wait || ask.detached)) return std::nullopt;
    return plan_replacement(tree, how, next);
  }
  // The other waiters cannot get new tokens, so this one goes behind them.
  if (!ask.wait || parse_claim(how, next.now.name)->id != claim_id(ask.who, ask.request) ||
      is_shared(*tree.node(below(path, next.now.name))))
    return std::nullopt;
  next.now.held = false;
  next.now.token = {};
  return plan_replacement(tree, how, next);
}

/// Changes the plans that would grant a token from before the newest restore.
/// @param used the id of the claim that earlier attempts of the request have used, for each lock.
std::optional<refusal> plan_new_tokens(troupe::decision_tree& tree, dialect how,
                                       const acquire_ask& ask, const std::vector<std::string>& used,
                                       std::vector<plan>& plans) {
  const auto listed = tree.node(troupe::restores_path);
  const auto restores = troupe::decode_restores(listed ? listed->data.view() : "");
  for (std::size_t i = 0; i < plans.size() && !restores.empty(); ++i) {
    auto& next = plans[i];
    // A stale claim gets a new token before its turn, and so does a candidate with a priority.
    if (next.make || next.now.stale || (!next.now.held && is_ranked(tree, next.now.path))) continue;
    const auto created = tree.node(below(next.now.path, next.now.name))->stat.czxid;
    if (created.value > restores.back().token_floor()) continue;
    const bool is_retry = parse_claim(how, next.now.name)->id == used[i];
    if (auto wrong =
            is_retry ? plan_retry(tree, how, ask, next) : plan_replacement(tree, how, next))
      return wrong;
  }
  return std::nullopt;
}

/// Names the first lock that is not free, and its holder. At least one plan must be blocked.
refusal busy(const mount_rules& rules, const std::vector<plan>& plans) {
  const auto blocked = std::find_if(plans.begin(), plans.end(), [](const plan& one) {
    return one.make ? !one.free : !one.now.held;
  });
  const auto& lock = blocked->now;
  std::string state = "has no holder, but cannot be granted yet";
  if (!lock.holders.empty()) {
    const auto& first = lock.holders.front();
    state = is_ghost_claim(rules.how, first.name)
                ? "is unavailable for lock_delay, because its holder's session has expired"
                : "is held by session " + to_string(first.session);
  }
  return {refusal_kind::busy,
          troupe::formatted("the lock {} {}; retry, or let the call wait", lock.path, state)};
}

void carry_out(troupe::decision_tree& tree, const mount_rules& rules, const acquire_ask& ask,
               const wanted_lock& want, plan& next) {
  tree.respect_quotas();
  const auto other_claims = ensure_path(tree, want.path, troupe::node_kind::container);
  if (next.replaces.empty()) {
    TROUPE_CHECK(!next.free || want.kind == claim_kind::read || other_claims == 0,
                 "an exclusive lock is granted beside another claim");
  } else {
    remove(tree, below(want.path, next.replaces));
    record_release(tree, ask.who.session, parse_claim(rules.how, next.replaces)->id, want.path);
  }
  auto prefix = claim_prefix(rules.how, want.kind, claim_id(ask.who, ask.request));
  if (next.passed) prefix += troupe::sequence_suffix(next.place);
  const auto made = next.stood ? stand(tree, rules.how, want.path, *next.stood,
                                       {prefix, ask.who.session, ask.data, want.as}, next.free)
                               : make_claim(tree, below(want.path, prefix), !next.passed,
                                            ask.who.session, ask.data);
  next.now.name = troupe::base_name(made);
  next.now.made = true;
  next.now.held = next.free;
  if (next.free) next.now.token = tree.next_zxid();
  if (next.passed) next.now.stale = raise_floor(tree, want.path, *next.passed);
}

/// The id of the party's claim on each lock; empty where it has none.
std::vector<std::string> present_ids(const mount_rules& rules, const std::vector<plan>& plans) {
  std::vector<std::string> ids;
  for (const auto& planned : plans) {
    const auto name = parse_claim(rules.how, planned.now.name);
    ids.push_back(name ? std::string{name->id} : std::string{});
  }
  return ids;
}

/// Whether a claim that an earlier attempt of the request used has been released.
bool has_released_claim(troupe::decision_tree& tree, const acquire_ask& ask, const std::string& own,
                        const std::vector<std::string>& present,
                        const std::vector<std::string>& shared) {
  for (std::size_t i = 0; i < present.size(); ++i) {
    const auto& used = shared.size() == present.size() ? shared[i] : own;
    if (present[i] != used && was_released(tree, ask.who.session, used, ask.locks[i].path))
      return true;
  }
  return false;
}

/// A client that cannot renew a lease regards all its locks as lost, and takes it back to remove
/// the remaining claims. A detached caller releases each lock by itself, and a delayed attempt
/// must leave them to the client.
answer_or_refusal<std::vector<taken>> remaining_claims(const acquire_ask& ask,
                                                       const std::string& own,
                                                       const std::vector<std::string>& present,
                                                       const std::vector<plan>& plans) {
  if (!may_end_lease(ask) || std::ranges::find(present, own) == present.end())
    return released_request();
  std::vector<taken> remaining(plans.size());
  for (std::size_t i = 0; i < plans.size(); ++i) {
    if (present[i] == own) remaining[i] = plans[i].now;
    remaining[i].path = ask.locks[i].path;
  }
  return remaining;
}

/// For a claim that exists already, and that another request of the party may have made.
void note_sharing(troupe::decision_tree& tree, const acquire_ask& ask, bool is_of_other_request,
                  taken& lock) {
  const auto node = below(lock.path, lock.name);
  if (ask.detached && is_of_other_request) mark_shared(tree, node);
  lock.shared = lock.held && ask.locks.size() > 1 && is_shared(*tree.node(node));
}

std::optional<refusal> check_size(std::string_view path) {
  if (path.size() <= most_path_bytes &&
      static_cast<std::size_t>(std::count(path.begin(), path.end(), '/')) <= most_path_components)
    return std::nullopt;
  constexpr std::size_t shown = 60;
  return refusal{refusal_kind::bad_path,
                 troupe::formatted("a path in this call may have at most {} bytes and {} "
                                   "components; a path below \"{}\" has more: use a shorter path",
                                   most_path_bytes, most_path_components,
                                   path.substr(0, path.rfind('/', shown) + 1))};
}

}  // namespace

bool all_held(const std::vector<taken>& locks) noexcept {
  return std::all_of(locks.begin(), locks.end(), [](const taken& one) { return one.held; });
}

bool is_below(const mount_rules& rules, std::string_view path) {
  return troupe::is_valid_path(path) && path.size() > rules.path.size() + 1 &&
         path.starts_with(rules.path) && path[rules.path.size()] == '/';
}

std::optional<refusal> check_below(const mount_rules& rules, std::string_view path) {
  if (is_below(rules, path)) return std::nullopt;
  return refusal{
      refusal_kind::bad_path,
      troupe::formatted("\"{}\" is not a valid path below the mount {}: use one such as {}/orders",
                        path, rules.path, rules.path)};
}

std::optional<refusal> check_path(const mount_rules& rules, std::string_view path) {
  if (auto wrong = check_size(path)) return wrong;
  if (auto wrong = check_below(rules, path)) return wrong;
  return check_not_reserved(rules, path);
}

std::optional<refusal> check_claimant(const party& who, std::string_view data) {
  if (who.owner.size() <= most_owner_bytes && data.size() <= most_data_bytes) return std::nullopt;
  return refusal{
      refusal_kind::over_limit,
      troupe::formatted(
          "an owner's name may have at most {} bytes, and its data at most {}: send less",
          most_owner_bytes, most_data_bytes)};
}

namespace {

/// @param locks sorted by path.
std::optional<refusal> check_apart(const std::vector<wanted_lock>& locks) {
  for (auto one = locks.begin(); std::next(one) != locks.end(); ++one) {
    const auto folder = one->path + '/';
    const auto inner = std::partition_point(
        one, locks.end(), [&](const wanted_lock& other) { return other.path < folder; });
    if (inner != locks.end() && inner->path.starts_with(folder))
      return refusal{
          refusal_kind::bad_request,
          troupe::formatted("{} is below the lock {}: locks cannot be nested, so use another path",
                            inner->path, one->path)};
  }
  return std::nullopt;
}

std::optional<refusal> check(const wanted_lock& one) {
  if (auto wrong = check_size(one.as.eligible_if)) return wrong;
  if (one.as.is_special() && one.kind != claim_kind::leader)
    return refusal{
        refusal_kind::bad_request,
        troupe::formatted("only election candidates can set priority, preempt or eligible_if, but "
                          "{} is requested as kind {}: ask for kind leader, or omit these fields",
                          one.path, to_string(one.kind))};
  if (one.as.eligible_if.empty() || troupe::is_valid_path(one.as.eligible_if)) return std::nullopt;
  return refusal{refusal_kind::bad_path,
                 troupe::formatted(
                     "eligible_if \"{}\" is not a valid znode path: write one such as /ready/db-1",
                     one.as.eligible_if)};
}

}  // namespace

answer_or_refusal<acquire_ask> canonical(const mount_rules& rules, acquire_ask ask) {
  if (ask.request == 0)
    return refusal{refusal_kind::bad_request,
                   "a call that takes locks needs a request id: set call.requestId"};
  if (ask.locks.empty())
    return refusal{refusal_kind::bad_request,
                   "the call names no lock: pass at least one path in locks"};
  if (auto wrong = check_claimant(ask.who, ask.data)) return *std::move(wrong);
  for (const auto& one : ask.locks) {
    if (auto wrong = check_path(rules, one.path)) return *std::move(wrong);
    if (auto wrong = check(one)) return *std::move(wrong);
  }
  std::sort(ask.locks.begin(), ask.locks.end());
  const auto twice =
      std::adjacent_find(ask.locks.begin(), ask.locks.end(),
                         [](const auto& a, const auto& b) { return a.path == b.path; });
  if (twice != ask.locks.end())
    return refusal{refusal_kind::bad_request, twice->path + " is named twice: name it once"};
  if (auto wrong = check_apart(ask.locks)) return *std::move(wrong);
  return ask;
}

answer_or_refusal<std::vector<taken>> acquire(troupe::decision_tree& tree, const mount_rules& rules,
                                              const acquire_ask& ask) {
  if (!tree.is_open(ask.who.session))
    return refusal{refusal_kind::session_lost, "the caller's session has ended: open a new one"};
  const auto id = claim_id(ask.who, ask.request);
  if (auto earlier = recorded_refusal(tree, ask.who.session, id)) return *std::move(earlier);
  std::vector<plan> plans;
  bool free = true;
  site_check sites{tree, rules, ask.rights};
  for (const auto& want : ask.locks) {
    auto next = plan_for(tree, rules, want, ask.who);
    if (!next || next->make)  // who may not is not told of others' claims either
      if (auto wrong = sites.cannot_use(want.path)) return *std::move(wrong);
    if (!next && next.error().kind == refusal_kind::foreign_node &&
        remove_unused_containers(tree, rules.how, want.path))
      next = plan_for(tree, rules, want, ask.who);
    if (!next) return next.error();
    free = free && (next->make ? next->free : next->now.held);
    plans.push_back(std::move(*next));
  }
  auto ids = present_ids(rules, plans);
  const auto shared = shared_claims(tree, ask.who.session, id);
  if (has_released_claim(tree, ask, id, ids, shared)) return remaining_claims(ask, id, ids, plans);
  if (!ask.takes_back && !std::ranges::all_of(plans, &plan::make)) {
    const auto used = shared.size() == ids.size() ? shared : std::vector(ids.size(), id);
    if (auto wrong = plan_new_tokens(tree, rules.how, ask, used, plans)) return *std::move(wrong);
    ids = present_ids(rules, plans);
  }
  std::vector<taken> all;
  const bool lacks_claim = std::ranges::any_of(plans, &plan::make);
  if (ask.takes_back ? lacks_claim : !free && !ask.wait) {
    if (std::ranges::find(ids, id) == ids.end())
      return ask.takes_back ? nothing_to_take_back() : busy(rules, plans);
    for (auto& one : plans)
      all.push_back(std::move(one.now));
    return all;
  }
  std::ranges::replace(ids, std::string{}, id);
  if (ids != (shared.empty() ? std::vector(ids.size(), id) : shared))
    record_shared_claims(tree, ask.who.session, id, ids);
  for (std::size_t i = 0; i < plans.size(); ++i) {
    if (plans[i].make) carry_out(tree, rules, ask, ask.locks[i], plans[i]);
    if (!plans[i].make) note_sharing(tree, ask, ids[i] != id, plans[i].now);
    if (const auto& path = ask.locks[i].path; plans[i].renews_waiters)
      plans[i].now.stale = raise_floor(tree, path, claims::among_others(tree, rules.how, path));
    if (!plans[i].now.held && !ask.takes_back)
      preempt(tree, rules.how, ask.locks[i].path, ask.locks[i].as);
    all.push_back(std::move(plans[i].now));
  }
  // Who waits for others is answered by what they do, and that is another transaction.
  if (std::any_of(all.begin(), all.end(), [](const taken& one) { return !one.held && !one.stale; }))
    tree.let_linger();
  return all;
}

std::optional<std::vector<taken>> held_already(troupe::decision_tree& tree,
                                               const mount_rules& rules, const acquire_ask& ask) {
  std::vector<taken> all;
  for (const auto& want : ask.locks) {
    auto next = plan_for(tree, rules, want, ask.who);
    if (!next || next->make || !next->now.held) return std::nullopt;
    all.push_back(std::move(next->now));
  }
  return all;
}

}  // namespace locks
