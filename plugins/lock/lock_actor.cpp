#include "lock_actor.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include <troupe/sdk/idle_objects.hpp>

#include "core/guard.hpp"
#include "core/request_records.hpp"
#include "core/znode_creation.hpp"
#include "token_key.hpp"

namespace locks {

using troupe::error_code;
using troupe::sdk::recipe_call;

namespace {

dialect dialect_of(const std::string& text) {
  if (text == "kazoo") return dialect::kazoo;
  return text == "native" ? dialect::native : dialect::curator;
}

mount_rules rules_of(const troupe::sdk::option_values& options) {
  return {options.text("mount"), dialect_of(options.text("dialect")),
          static_cast<std::size_t>(options.integer("max_claims")),
          static_cast<std::int32_t>(options.integer("max_permits")),
          options.milliseconds("lock_delay")};
}

/// The component's type has checked them.
std::vector<guarded_subtree> subtrees_of(const troupe::sdk::option_values& options) {
  std::vector<guarded_subtree> all;
  for (const auto& one : options.list("guards"))
    all.push_back(parse_subtree(options.text("mount"), one).value());
  return all;
}

troupe::sdk::counter outcomes(troupe::sdk::component_context& context, const char* outcome) {
  return context.metrics->counter("lock_calls_total", "Calls for locks and permits, by outcome.",
                                  {{"outcome", outcome}});
}

/// A full mount refuses new claims, but they may use the reserve of a full tree.
void limit_new_claims(troupe::decision_tree& tree, const mount_rules& rules,
                      const call_decision& ask) {
  const bool claims =
      std::holds_alternative<acquire_ask>(ask) || std::holds_alternative<permits_ask>(ask);
  if (claims && !tree.has_room(rules.path, 1) && tree.has_room("/", 1)) tree.spare_reserve();
}

/// Unlike a full disk, a full tree or mount lasts until an operator acts.
bool is_tree_full(const troupe::sdk::decided<decision_outcome>& reply) {
  return reply.error == error_code::not_read_only && reply.about.limit != 0;
}

}  // namespace

bool passes(error_code error) noexcept {
  return error == error_code::throttled || error == error_code::not_read_only;
}

refusal refusal_of(error_code error, const std::string& why) {
  const auto kind = error == error_code::not_leader ? refusal_kind::not_leader
                    : error == error_code::no_auth  ? refusal_kind::no_auth
                                                    : refusal_kind::failed;
  return {kind, why.empty() ? std::string{to_string(error)} : why};
}

lock_actor::lock_actor(caf::actor_config& config, troupe::sdk::reactor_unit& home,
                       troupe::sdk::component_context& context, std::string token_key)
    : recipe_actor(config, home, context), rules_(rules_of(context.options)),
      token_key_(std::move(token_key)), tracker_(rules_), observers_(rules_),
      granted_(outcomes(context, "granted")), refused_(outcomes(context, "refused")),
      deadlocks_(outcomes(context, "deadlock")),
      orphans_(context.metrics->counter("lock_orphans_total",
                                        "Locks that stayed held until their client reconnected, "
                                        "although the client had cancelled the request.")),
      waits_(context.metrics->gauge("lock_calls_waiting",
                                    "Calls that wait for a lock or for permits.")) {
  sweeper_ = make_semaphore_sweeper(context.options, rules_);
  serve_all();
  never_quarantine({"release", "release_permits", "withdraw"});
  repeat_stalled_calls();
  check_permissions_in_handlers();
  support_quotas({});
  guard(std::make_shared<const dialect_guard>(rules_, subtrees_of(context.options)));
}

void lock_actor::on_reconfigure(const troupe::sdk::option_values& options) {
  token_key_ = options.has("token_key_file") ? read_token_key(options.text("token_key_file")) : "";
  rules_ = rules_of(options);
  tracker_.use(rules_);
  guard(std::make_shared<const dialect_guard>(rules_, subtrees_of(options)));
}

void lock_actor::on_exit() {
  waiting_.clear();
  retries_.clear();
  pauses_.clear();
  plain_waits_ = nullptr;
  observing_.clear();
  look_again_.clear();
  revoking_.clear();
  session_ends_ = nullptr;
  sweep_ = nullptr;
  recipe_actor::on_exit();
  tracker_ = call_tracker{rules_};  // Unfinished releases now report `not_leader`.
}

void lock_actor::on_leader(bool leading) {
  // The base answers the open calls. A late drop of an earlier term's lease must match no new one.
  if (leading) ++lead_;
  tracker_ = call_tracker{rules_, lead_ << 40U};
  waits_.set(0.0);
  waiting_.clear();
  retries_.clear();
  pauses_.clear();
  plain_waits_ = nullptr;
  observers_.clear();
  observing_.clear();
  look_again_.clear();
  revocations_.clear();
  losses_.clear();
  session_ends_ = nullptr;
  revoking_.clear();
  releasing_now_.clear();
  sweep_ = nullptr;
  if (leading && sweeper_) sweep_later(troupe::sdk::idle_sweeper::poll_pause);
  if (!leading) return;
  // An operator can set the mount's ACL before the first lock. If this decision fails, the first
  // lock or the next leader creates the mount.
  transact(
      "create_mount",
      [path = rules_.path](troupe::decision_tree& tree) {
        ensure_path(tree, path, troupe::node_kind::persistent);
        return true;
      },
      [](const troupe::sdk::decided<bool>&) {});
}

void lock_actor::sweep_later(troupe::milliseconds pause) {
  const auto step = [mount = rules_.path, sweeper = sweeper_](troupe::decision_tree& tree) {
    troupe::sdk::txn in{tree, mount};
    return sweeper->step(in);
  };
  sweep_ = after(pause, [this, step] {
    transact("sweep", step, [this](const troupe::sdk::decided<troupe::milliseconds>& next) {
      if (sweep_) sweep_later(next.value ? *next.value : troupe::sdk::idle_sweeper::poll_pause);
    });
  });
}

void lock_actor::on_change(const troupe::sdk::recipe_change& change) {
  const bool deleted = change.kind == troupe::event_kind::node_deleted;
  if (const auto lost = tracker_.changed(change.path, deleted, change.zxid))
    tell_loss(*lost, change.zxid);
  carry_out();
  using kind = election::change_kind;
  const bool made = change.kind == troupe::event_kind::node_created;
  observers_.changed(change.path,
                     deleted ? kind::deleted
                     : made  ? kind::made
                             : kind::data,
                     change.zxid);
  tell_observers();
  tell_revocations(change);
}

void lock_actor::on_cancel(std::uint64_t call) {
  tracker_.cancel(call);
  carry_out();
  observers_.cancel(call);
  tell_observers();
  cancel_revocation(call);
}

void lock_actor::on_forget(std::uint64_t call) {
  waiting_.erase(call);
  tracker_.forget(call);
  carry_out();
  observing_.erase(call);
  observers_.forget(call);
  revoking_.erase(call);
  revocations_.drop(call);
  losses_.drop(call);
}

template <class Request>
void lock_actor::begin_wait(std::uint64_t call, waiting_call what, timed<Request> read) {
  if (read.timeout_ms > 0) {
    const troupe::milliseconds limit{std::min(read.timeout_ms, longest_wait_ms)};
    what.limit = after(limit, [this, call] {
      tracker_.time_out(call);
      carry_out();
    });
  }
  what.takes_back = read.ask.takes_back;
  if (read.takes_back)
    what.retried = request_name{read.ask.who.session, claim_id(read.ask.who, read.ask.request)};
  waiting_[call] = std::move(what);
  tracker_.acquire(call, std::move(read.ask));
  carry_out();
}

void lock_actor::acquire(const recipe_call& call) {
  auto read = read_acquire(call);
  read.takes_back = read.takes_back || (call.is_repeated && read.ask.request != 0);
  std::vector<troupe::required_grant> grants;
  for (const auto& lock : read.ask.locks)
    grants.push_back({lock.path, troupe::grant_write});
  if (!require_grants(call.number, std::move(grants))) return;
  begin_wait(call.number, {method::acquire, {}, nullptr}, std::move(read));
}

void lock_actor::acquire_permits(const recipe_call& call) {
  auto read = read_acquire_permits(call);
  read.takes_back = read.takes_back || (call.is_repeated && read.ask.request != 0);
  if (!require_grants(call.number, {{read.ask.path, troupe::grant_write}})) return;
  waiting_call what{method::acquire_permits, read.ask.path, nullptr};
  begin_wait(call.number, std::move(what), std::move(read));
}

void lock_actor::carry_out() {
  auto effects = tracker_.take_effects();
  for (const auto& one : effects.answers)
    answer_call(one);
  for (auto& one : effects.decisions)
    submit_decision(std::move(one));
  for (const auto& one : effects.pauses)
    pauses_[one.path] = after(one.length, [this, path = one.path] {
      const auto timer = pauses_.extract(path);  // it lasts until this has run
      tracker_.wake(path);
      carry_out();
    });
  waits_.set(static_cast<double>(tracker_.waiting()));
  if (!plain_waits_ && tracker_.needs_plain_waits())
    plain_waits_ = after(std::chrono::seconds{1}, [this] { look_for_plain_waits(); });
}

/// Nobody tells of them. As long as somebody needs to know, the next look follows.
void lock_actor::look_for_plain_waits() {
  const auto timer = std::move(plain_waits_);  // it lasts until this has run
  if (!tracker_.needs_plain_waits()) return;
  using outcome = std::vector<plain_line>;
  transact(
      "plain_waits",
      [rules = rules_](troupe::decision_tree& tree) { return find_plain_waits(tree, rules); },
      [this](const troupe::sdk::decided<outcome>& reply) {
        tracker_.plain_waits(reply.value == nullptr ? outcome{} : *reply.value);
        carry_out();
      });
}

/// A throttled decision is retried, because no claim may stay behind. No client repeats the release
/// of a dropped lease, so that is also retried after an unknown outcome.
void lock_actor::submit_decision(call_tracker::decision decision) {
  const auto* const label = name_of(decision.ask);
  const bool releases = std::holds_alternative<lease_release>(decision.ask);
  transact(
      label,
      [rules = rules_, ask = std::move(decision.ask)](troupe::decision_tree& tree) {
        limit_new_claims(tree, rules, ask);
        return decide(tree, rules, ask);
      },
      [this, ticket = decision.ticket,
       releases](const troupe::sdk::decided<decision_outcome>& reply) {
        const bool unknown = reply.error == error_code::operation_timeout;
        if (reply.value != nullptr) {
          tracker_.decided(ticket, *reply.value, reply.as_of);
        } else if (releases ? unknown || passes(reply.error)
                            : passes(reply.error) && !is_tree_full(reply)) {
          retries_[ticket] = after(retry_delay, [this, ticket] {
            const auto timer = retries_.extract(ticket);  // it lasts until this has run
            tracker_.retry(ticket);
            carry_out();
          });
        } else {
          auto reason = refusal_of(reply.error, reply.why);
          if (is_tree_full(reply) || reply.error == error_code::quota_exceeded) {
            reason.no_room = reply.error;
            reason.limit = reply.about;
          }
          reason.quarantined = reply.error == error_code::quarantined;
          reason.outcome_unknown = unknown;
          tracker_.failed(ticket, std::move(reason));
        }
        carry_out();
      });
}

void lock_actor::answer_call(const call_tracker::answer& one) {
  auto found = waiting_.extract(one.call);
  if (found.empty()) return;
  const auto& call = found.mapped();
  if (const auto* why = std::get_if<refusal>(&one.result)) {
    (why->kind == refusal_kind::deadlock ? deadlocks_ : refused_).add();
    if (why->quarantined) return refuse(one.call, error_code::quarantined, why->why);
    if (why->outcome_unknown) return refuse(one.call, error_code::operation_timeout, why->why);
    if (why->kind == refusal_kind::not_leader)
      return refuse(one.call, error_code::not_leader, why->why);
    if (why->kind == refusal_kind::no_auth) return refuse(one.call, error_code::no_auth, why->why);
    if (why->no_room != error_code::ok) return refuse(one.call, why->no_room, why->why, why->limit);
    if (call.retried && may_pass(*why))
      return refuse_finally(one.call, call.of, *call.retried, *why);
    return answer(one.call, write_refused(call.of, *why));
  }
  granted_.add();
  if (const auto* permits = std::get_if<permits_taken>(&one.result)) {
    auto encoded = write_granted(call.path, *permits, one.lease);
    return answer(one.call, std::move(encoded.bytes), std::move(encoded.capabilities));
  }
  const auto& locks = std::get<std::vector<taken>>(one.result);
  if (call.takes_back)  // those that this very call has made were nobody's before
    orphans_.add(static_cast<std::uint64_t>(
        std::count_if(locks.begin(), locks.end(), [](const taken& lock) { return !lock.made; })));
  auto encoded = write_granted(call.of, locks, one.lease);
  answer(one.call, std::move(encoded.bytes), std::move(encoded.capabilities));
}

/// The record's decision precedes that of any attempt which arrives from now on. If it fails, the
/// caller gets an error that leaves the outcome of its earlier attempts open.
void lock_actor::refuse_finally(std::uint64_t call, method called, const request_name& request,
                                const refusal& error) {
  transact(
      "withdraw",
      [request, error](troupe::decision_tree& tree) {
        record_refusal(tree, request.session, request.claim_id, error);
        return true;
      },
      [this, call, called, error](const troupe::sdk::decided<bool>& reply) {
        if (reply.value == nullptr) return refuse(call, reply.error, reply.why);
        answer(call, write_refused(called, error));
      });
}

void lock_actor::add_facts(std::vector<std::pair<std::string, std::string>>& facts) {
  facts.emplace_back("dialect", to_string(rules_.how));
  facts.emplace_back("calls_waiting", std::to_string(tracker_.waiting()));
  facts.emplace_back("observers_waiting", std::to_string(observers_.waiting()));
  facts.emplace_back("elections_observed", std::to_string(observers_.elections()));
  facts.emplace_back("leases", std::to_string(tracker_.grants().leases().size()));
  facts.emplace_back("sessions_with_losses", std::to_string(losses_.losers().size()));
}

}  // namespace locks
