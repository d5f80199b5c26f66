#include "core/release.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "core/access.hpp"
#include "core/folders.hpp"
#include "core/request_records.hpp"
#include "core/sharing.hpp"
#include "core/znode_creation.hpp"

namespace locks {

namespace {

refusal not_held(const std::string& path, troupe::zxid token) {
  return {refusal_kind::not_held,
          troupe::formatted("{} is not held with the token {}, or another session holds it: list "
                            "the lock's holders to check the token",
                            path, token.value)};
}

/// A holder, and the line in which it stands.
struct place_in_line {
  holder who;
  claims line;
};

/// Who is first in the line may hold nothing yet.
std::optional<holder> holder_with(troupe::decision_tree& tree, const std::string& path,
                                  const claims& line, troupe::zxid token) {
  for (auto& one : who_holds(tree, path, line).holders)
    if (one.token == token) return std::move(one);
  return std::nullopt;
}

/// The holder with this token, or why there is none.
answer_or_refusal<place_in_line> find_holder(troupe::decision_tree& tree, const mount_rules& rules,
                                             const std::string& path, troupe::zxid token) {
  if (auto wrong = check_below(rules, path)) return *std::move(wrong);
  auto line = claims::among_others(tree, rules.how, path);
  auto who = holder_with(tree, path, line, token);
  if (!who) return not_held(path, token);
  return place_in_line{*std::move(who), std::move(line)};
}
/// The same, of a lock without foreign nodes.
answer_or_refusal<holder> current(troupe::decision_tree& tree, const mount_rules& rules,
                                  const std::string& path, troupe::zxid token) {
  auto found = find_holder(tree, rules, path, token);
  if (!found) return found.error();
  if (auto wrong = found->line.foreign()) return *std::move(wrong);
  return std::move(found->who);
}

/// Whether claims are made anew one by one there, before they get their turn.
bool is_mended(troupe::decision_tree& tree, std::string_view path) {
  const auto floor = floor_of(tree, std::string{path});
  return floor && !floor->is_above_all();
}

/// Calls `f` with the path of each lock, with the claim that was noted, if it is there, and with
/// the first stale place. A transfer may have given the claim another place, so it is known by its
/// id.
template <class F>
void for_each_noted(troupe::decision_tree& tree, const mount_rules& rules,
                    const std::vector<std::string>& nodes, F f) {
  for (const auto& node : nodes) {
    const std::string path{troupe::parent_path(node)};
    const auto name = parse_claim(rules.how, troupe::base_name(node));
    const auto queue = claims::read(tree, rules.how, path);
    const auto* const own = queue && name ? queue.value().find(name->id) : nullptr;
    const bool mended = own != nullptr && is_mended(tree, path);
    f(path, own, mended ? first_stale(tree, path, queue.value()) : std::nullopt);
  }
}

/// Whether the turn has come for all that is waited for, and something of it is stale.
bool is_due(troupe::decision_tree& tree, const mount_rules& rules, const withdraw_ask& ask) {
  if (std::none_of(ask.nodes.begin(), ask.nodes.end(), [&](const std::string& node) {
        return is_mended(tree, troupe::parent_path(node));
      }))
    return false;
  bool all_turns = true, stale = false;
  for_each_noted(tree, rules, ask.nodes,
                 [&](const std::string&, const claim* own, std::optional<std::int32_t> from) {
                   all_turns = all_turns && own != nullptr && own->holds;
                   stale = stale || (from && own->parsed.sequence >= *from);
                 });
  return all_turns && stale;
}

/// Reads the line only where it has to: one of 5,000 claims fits three times into the budget of a
/// decision, and a wait whose end exceeds it needs more of them.
void take_back(troupe::decision_tree& tree, const mount_rules& rules, const std::string& node) {
  if (tree.node(node)) return remove(tree, node);
  for_each_noted(tree, rules, {node}, [&](const std::string& path, const claim* own, auto) {
    if (own != nullptr) remove(tree, below(path, own->name));
  });
}

void append_state(troupe::decision_tree& tree, const mount_rules& rules, const std::string& path,
                  std::vector<lock_state>& states) {
  if (auto state = look(tree, rules, path)) states.push_back(*std::move(state));
}

/// Whether somebody has or gets the lock, or is to be elected.
bool concerns_others(const lock_state& after) {
  return !after.holders.empty() || after.more || after.vacant;
}

lock_state look_at(troupe::decision_tree& tree, const mount_rules& rules, const std::string& path,
                   const claims& line, const candidates& from) {
  if (line.foreign()) return {path, {}, {}, false};  // its client may believe to be first
  if (is_ranked(tree, path)) return elect(tree, rules.how, path, line, from);
  return renew_first(tree, path, line);
}

void remove_holder(troupe::decision_tree& tree, const mount_rules& rules, const std::string& path,
                   const holder& former) {
  remove(tree, below(path, former.name));
  record_release(tree, former.session, parse_claim(rules.how, former.name)->id, path);
}

/// Does not read the line again: others wait while this is decided.
release_done give_back(troupe::decision_tree& tree, const mount_rules& rules,
                       const std::string& path, place_in_line from) {
  remove_holder(tree, rules, path, from.who);
  from.line.remove(from.who.name);
  return {true, look_at(tree, rules, path, from.line, {})};
}

}  // namespace

answer_or_refusal<lock_state> look(troupe::decision_tree& tree, const mount_rules& rules,
                                   const std::string& path, const candidates& from) {
  const auto queue = claims::read(tree, rules.how, path);
  if (!queue) return queue.error();
  return look_at(tree, rules, path, queue.value(), from);
}

answer_or_refusal<release_done> release(troupe::decision_tree& tree, const mount_rules& rules,
                                        const release_ask& ask) {
  if (auto wrong = check_below(rules, ask.path)) return *std::move(wrong);
  auto line = claims::among_others(tree, rules.how, ask.path);
  if (auto who = holder_with(tree, ask.path, line, ask.token)) {
    if (who->session != ask.session) return not_held(ask.path, ask.token);
    auto done = give_back(tree, rules, ask.path, {*std::move(who), std::move(line)});
    if (ask.dropped && !concerns_others(done.after)) tree.let_linger();
    return done;
  }
  // A token that was ever given is the zxid of a change of the lock's list of claims. A lock that
  // is not there any more has forgotten to whom it was given.
  const auto lock = tree.node(ask.path);
  if (ask.token.value == 0 || (lock && ask.token > lock->stat.pzxid))
    return not_held(ask.path, ask.token);
  return release_done{false, look_at(tree, rules, ask.path, line, {})};
}

answer_or_refusal<release_done> take_away(troupe::decision_tree& tree, const mount_rules& rules,
                                          const std::string& path, troupe::zxid token,
                                          const troupe::identities& rights) {
  if (is_below(rules, path)) {
    require_admin(tree, path, rights);
    demand(tree, path, troupe::permission_delete, rights);
  }
  auto now = find_holder(tree, rules, path, token);
  if (!now) return now.error();
  return give_back(tree, rules, path, std::move(now).value());
}

answer_or_refusal<withdraw_done> withdraw(troupe::decision_tree& tree, const mount_rules& rules,
                                          const withdraw_ask& ask) {
  withdraw_done done;
  if (!ask.even_if_held) {
    for (const auto& one : ask.ask.locks)
      append_state(tree, rules, one.path, done.after);
    if (auto held = held_already(tree, rules, ask.ask)) {
      done.held = true;
      done.locks = *std::move(held);
      return done;
    }
    if (is_due(tree, rules, ask)) return done;
    std::erase_if(done.after, [](const lock_state& state) { return state.renewed.empty(); });
  }
  done.withdrawn = all_so(tree, rules, ask.only_if);
  if (done.withdrawn)
    for (const auto& node : ask.nodes)
      take_back(tree, rules, node);
  for (const auto& one : ask.ask.locks) {
    const auto queue = claims::read(tree, rules.how, one.path);
    if (queue) done.after.push_back(who_holds(tree, one.path, queue.value()));
  }
  return done;
}

namespace {

/// A writer that reads as well has two claims. With one of them another party would hold beside it.
std::optional<refusal> cannot_part(const std::string& path, const claims& queue) {
  const auto& all = queue.all();
  if (all.size() < 2 || all[0].parsed.kind == claim_kind::read || !all[1].holds)
    return std::nullopt;
  return refusal{refusal_kind::wrong_kind,
                 troupe::formatted("the caller holds {} as a writer and as a reader: release one "
                                   "of the two before transferring the other",
                                   path)};
}

/// A transfer that is asked for again finds that the other party has it.
std::optional<transfer_done> handed_already(troupe::decision_tree& tree, const mount_rules& rules,
                                            const transfer_ask& ask) {
  const auto queue = claims::read(tree, rules.how, ask.from.path);
  if (!queue) return std::nullopt;
  const auto digits = party_digits(ask.to);
  const auto is_heir = [&](const holder& one) {
    const auto name = parse_claim(rules.how, one.name);
    return one.session == ask.to.session && one.token > ask.from.token && name &&
           made_by(name->id, digits);
  };
  const auto holders = queue.value().holders(tree);
  if (std::none_of(holders.begin(), holders.end(), is_heir)) return std::nullopt;
  transfer_done done;
  done.after = renew_first(tree, ask.from.path, queue.value());
  const auto heir = std::find_if(done.after.holders.begin(), done.after.holders.end(), is_heir);
  if (heir == done.after.holders.end() && !done.after.more) return std::nullopt;  // not elected
  if (heir == done.after.holders.end())  // stale, and so not given to it yet
    throw troupe::decision_refused(troupe::error_code::throttled,
                                   "the waiters' tokens are being renewed: retry");
  done.given = {ask.from.path, heir->name, heir->token, true, false, false, {}};
  return done;
}

}  // namespace

answer_or_refusal<transfer_done> transfer(troupe::decision_tree& tree, const mount_rules& rules,
                                          const transfer_ask& ask) {
  const auto& path = ask.from.path;
  const auto now = current(tree, rules, path, ask.from.token);
  if (!now && now.error().kind == refusal_kind::not_held)
    if (auto done = handed_already(tree, rules, ask)) return *std::move(done);
  if (!now) return now.error();
  if (now.value().session != ask.from.session) return not_held(path, ask.from.token);
  if (!tree.is_open(ask.to.session))
    return refusal{
        refusal_kind::session_lost,
        troupe::formatted("the session that should receive {} is not open: choose another", path)};
  const auto queue = claims::read(tree, rules.how, path);
  const auto digits = party_digits(ask.to);
  transfer_done done;
  claim_name place;
  std::optional<claim_kind> waits_for;
  auto id = claim_id(ask.to, ask.request, 1);
  for (const auto& one : queue.value().all()) {
    if (one.name == now.value().name) place = one.parsed;
    if (!made_by(one.parsed.id, digits)) continue;
    if (one.holds)
      return refusal{
          refusal_kind::bad_request,
          troupe::formatted("the receiver already holds {}: choose another receiver", path)};
    waits_for = one.parsed.kind;
    done.replaced = one.name;
    id = one.parsed.id;  // by which a retry of its own request looks for it
  }
  if (waits_for && *waits_for != place.kind)
    return refusal{refusal_kind::wrong_kind,
                   troupe::formatted("the receiver waits for {} as kind {}, not {}: cancel that "
                                     "wait first, or choose another receiver",
                                     path, to_string(*waits_for), to_string(place.kind))};
  if (auto wrong = cannot_part(path, queue.value())) return *std::move(wrong);
  if (auto wrong = cannot_pass(tree, path, queue.value())) return *std::move(wrong);
  remove_holder(tree, rules, path, now.value());
  const bool was_shared =
      !done.replaced.empty() && is_shared(*tree.node(below(path, done.replaced)));
  if (!done.replaced.empty()) remove(tree, below(path, done.replaced));
  auto wanted = claim_prefix(rules.how, place.kind, id) + troupe::sequence_suffix(place.sequence);
  tree.respect_quotas();
  make_claim(tree, below(path, wanted), false, ask.to.session, ask.data);
  if (was_shared) mark_shared(tree, below(path, wanted));
  done.given = {path, std::move(wanted), tree.next_zxid(), true, true, false, {}};
  TROUPE_AUDIT(done.given.token > ask.from.token, "a transfer does not raise the fencing token");
  const auto after = claims::read(tree, rules.how, path);
  if (!after) return after.error();
  raise_floor(tree, path, after.value());
  done.after = who_holds(tree, path, after.value());
  return done;
}

answer_or_refusal<holder> revoke(troupe::decision_tree& tree, const mount_rules& rules,
                                 const std::string& path, troupe::zxid token, bool force,
                                 const troupe::identities& rights) {
  if (force && is_below(rules, path)) require_admin(tree, path, rights);
  if (is_below(rules, path))
    demand(tree, path, force ? troupe::permission_delete : troupe::permission_read, rights);
  const auto found = find_holder(tree, rules, path, token);
  if (!found) return found.error();
  const auto& now = found.value().who;
  const bool is_ghost = is_ghost_claim(rules.how, now.name);
  if (is_ghost && force) return now;
  if (is_ghost)
    return refusal{refusal_kind::bad_request,
                   troupe::formatted("the session that held {} has expired, and lock_delay keeps "
                                     "the lock unavailable: wait, or revoke it with --force (in a "
                                     "call, `force`)",
                                     path)};
  demand(tree, below(path, now.name), troupe::permission_write, rights);
  // Only a ZooKeeper client can miss an earlier request. A second write would look like sharing.
  const auto node = below(path, now.name);
  if (!is_native(parse_claim(rules.how, now.name)->id) ||
      tree.node(node)->data.view() != revoke_request)
    set_content(tree, node, revoke_request);
  return now;
}

answer_or_refusal<revoke_look> look_for_revoke(troupe::decision_tree& tree,
                                               const mount_rules& rules, const release_ask& by) {
  const auto now = find_holder(tree, rules, by.path, by.token);
  if (!now) return now.error();
  if (now.value().who.session != by.session) return not_held(by.path, by.token);
  auto node = below(by.path, now.value().who.name);
  const bool asked = tree.node(node)->data.view() == revoke_request;
  return revoke_look{std::move(node), asked};
}

answer_or_refusal<holder> proclaim(troupe::decision_tree& tree, const mount_rules& rules,
                                   const release_ask& by, std::string_view value) {
  auto now = current(tree, rules, by.path, by.token);
  if (!now) return now;
  if (now->session != by.session) return not_held(by.path, by.token);
  tree.respect_quotas();
  const auto error =
      tree.set_data(below(by.path, now->name), troupe::blob{value}, troupe::any_version);
  if (error != troupe::error_code::ok)
    throw troupe::decision_refused(
        error,
        troupe::formatted(
            "{} cannot be written: {}; send a smaller value, or check the quotas on this path",
            below(by.path, now->name), to_string(error)));
  return now;
}

}  // namespace locks
