// Calls about holders that are to give up.
#include <algorithm>

#include <troupe/sdk/log.hpp>

#include "lock_actor.hpp"
#include "repeated_calls.hpp"

namespace locks {

using troupe::decision_tree;
using troupe::sdk::decided;
using troupe::sdk::recipe_call;

void lock_actor::revoke(const recipe_call& call) {
  const auto ask = read_revoke(call);
  audit_as(call.number, ask.path, ask.force);
  if (!ask.force) return request_release(call, ask);
  if (ask.grace_ms <= 0) return take_away(call.number, ask, call.session);
  begin_grace(call, ask);
  using outcome = answer_or_refusal<holder>;
  transact(
      "revoke",
      [rules = rules_, ask](decision_tree& tree) {
        return locks::revoke(tree, rules, ask.path, ask.token, ask.force, ask.rights);
      },
      [this, ask, number = call.number, by = call.session](const decided<outcome>& reply) {
        if (!revoking_.contains(number)) return;  // given up, or over
        if (reply.value != nullptr && reply.value->ok()) {
          if (is_ghost_claim(rules_.how, reply.value->value().name)) {
            revoking_.erase(number);  // nobody is there who could use the time
            return take_away(number, ask, by);
          }
          const auto until = context().ports.clock.now() + troupe::milliseconds{ask.grace_ms};
          return revocations_.add(number, below(ask.path, reply.value->value().name), {by, until});
        }
        revoking_.erase(number);
        if (reply.value == nullptr) return refuse(number, reply.error, reply.why);
        answer(number, write_refused(method::revoke, reply.value->error()));
      });
}

void lock_actor::request_release(const recipe_call& call, const revoke_call& ask) {
  const auto mark_holder = [rules = rules_, ask](decision_tree& tree) {
    return error_of(locks::revoke(tree, rules, ask.path, ask.token, false, ask.rights));
  };
  transact("revoke", unless_repeated(call, mount(), method::revoke, mark_holder),
           [this, number = call.number](const decided<std::optional<refusal>>& reply) {
             if (reply.value == nullptr) return refuse(number, reply.error, reply.why);
             answer(number, *reply.value ? write_refused(method::revoke, **reply.value)
                                         : write_released(method::revoke, true));
           });
}

/// The holder may still give the lock back by itself. The next leader hears the call again, with
/// what is left of the time.
void lock_actor::begin_grace(const recipe_call& call, const revoke_call& ask) {
  const auto length = troupe::milliseconds{std::min(ask.grace_ms, longest_wait_ms)};
  revoking_[call.number] = after(length, [this, number = call.number, ask, by = call.session] {
    const auto timer = revoking_.extract(number);  // it lasts until this has run
    revocations_.drop(number);
    take_away(number, ask, by);
  });
}

void lock_actor::take_away(std::uint64_t call, const revoke_call& ask, troupe::session_id by) {
  using outcome = answer_or_refusal<release_done>;
  tracker_.expect(ask.path);
  transact(
      "take_away",
      [rules = rules_, ask](decision_tree& tree) {
        return locks::take_away(tree, rules, ask.path, ask.token, ask.rights);
      },
      [this, call, path = ask.path, token = ask.token, by](const decided<outcome>& reply) {
        if (reply.value == nullptr)
          refuse(call, reply.error, reply.why);
        else
          answer(call, reply.value->ok() ? write_released(method::revoke, true)
                                         : write_refused(method::revoke, reply.value->error()));
        if (reply.value != nullptr && reply.value->ok()) {
          // Its holder may ask who that was.
          troupe::sdk::log::warning(
              "lock_taken_away",
              {{"mount", mount()}, {"lock", path}, {"token", token.value}, {"by", to_string(by)},
               {"reason", "a client revoked the lock by force"},
               {"do", "check that the former holder has stopped its work"}});
          tracker_.learned(reply.value->value().after, reply.as_of);
        } else {
          tracker_.not_learned(path);
        }
        carry_out();
      });
}

void lock_actor::await_revoke(const recipe_call& call) {
  const auto read = read_await_revoke(call);
  if (!require_grants(call.number, {{read.ask.path, troupe::grant_write}})) return;
  auto& limit = revoking_[call.number];
  if (read.timeout_ms > 0)
    limit =
        after(troupe::milliseconds{std::min(read.timeout_ms, longest_wait_ms)},
              [this, number = call.number] {
                end_listening(number, {refusal_kind::timed_out,
                                       "no revocation was requested before the wait timed out; "
                                       "call again to keep waiting"});
              });
  look_for_revoke(call.number, read.ask, read.timeout_ms != 0);
}

void lock_actor::look_for_revoke(std::uint64_t call, const release_ask& ask, bool waits) {
  using outcome = answer_or_refusal<revoke_look>;
  transact(
      "await_revoke",
      [rules = rules_, ask](decision_tree& tree) {
        return locks::look_for_revoke(tree, rules, ask);
      },
      [this, call, ask, waits](const decided<outcome>& reply) {
        if (!revoking_.contains(call)) return;
        if (reply.value == nullptr) return end_listening(call, refusal_of(reply.error, reply.why));
        if (!reply.value->ok()) return end_listening(call, reply.value->error());
        const auto& seen = reply.value->value();
        if (seen.asked) return tell_revoke(call, seen.node);
        if (!waits)
          return end_listening(call, {refusal_kind::timed_out,
                                      "no revocation has been requested; to wait for one, set a "
                                      "timeout (`wait_ms` in JSON)"});
        revocations_.listen(call, seen.node, ask);
      });
}

void lock_actor::tell_revoke(std::uint64_t call, const std::string& node) {
  const auto limit = revoking_.extract(call);  // it lasts until this has run
  revocations_.drop(call);
  const auto demand = revocations_.first(node);
  if (!demand) return answer(call, write_revoke_request({}, -1));
  const auto left =
      std::chrono::duration_cast<troupe::milliseconds>(demand->until - context().ports.clock.now());
  answer(call, write_revoke_request(demand->by, std::max<std::int64_t>(left.count(), 0)));
}

void lock_actor::end_listening(std::uint64_t call, const refusal& why) {
  const auto limit = revoking_.extract(call);  // it lasts until this has run
  revocations_.drop(call);
  if (why.kind == refusal_kind::not_leader)
    refuse(call, troupe::error_code::not_leader, why.why);
  else
    answer(call, write_refused(method::await_revoke, why));
}

/// Of a holder's node, maybe.
void lock_actor::tell_revocations(const troupe::sdk::recipe_change& change) {
  if (change.kind == troupe::event_kind::node_data_changed)
    for (const auto& [call, ask] : revocations_.listeners(change.path))
      look_for_revoke(call, ask, true);
  if (change.kind != troupe::event_kind::node_deleted) return;
  const auto over = revocations_.lost(change.path);
  for (const auto call : over.demands) {
    revoking_.erase(call);
    answer(call, write_released(method::revoke, true));
  }
  for (const auto call : over.listeners)
    end_listening(call, {refusal_kind::not_held, change.path + " was deleted"});
}

/// The caller does not wait any longer, and what it demanded does not happen.
void lock_actor::cancel_revocation(std::uint64_t call) {
  if (revoking_.erase(call) == 0) return;
  revocations_.drop(call);
  losses_.drop(call);
  refuse(call, troupe::error_code::operation_timeout, "the call was cancelled");
}

}  // namespace locks
