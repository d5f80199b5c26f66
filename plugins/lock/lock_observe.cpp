// Calls that wait for news of an election.
#include <algorithm>

#include "core/access.hpp"
#include "lock_actor.hpp"

namespace locks {

using troupe::sdk::decided;
using troupe::sdk::recipe_call;

void lock_actor::observe(const recipe_call& call) {
  auto read = read_observe(call);
  if (!require_grants(call.number, {{read.ask.path, troupe::grant_read}})) return;
  auto& [rights, limit] = observing_[call.number];
  rights = call.who;
  if (read.timeout_ms > 0) {
    const auto length = troupe::milliseconds{std::min(read.timeout_ms, longest_wait_ms)};
    limit = after(length, [this, number = call.number] {
      observers_.time_out(number);
      tell_observers();
    });
  }
  observers_.observe(call.number, std::move(read.ask));
  tell_observers();
}

void lock_actor::tell_observers() {
  // The absence of a newer term is information about the election too.
  const auto report_no_news = [this](const observers::answer& what, troupe::identities rights) {
    transact(
        "may_observe",
        [path = what.path, rights](troupe::decision_tree& tree) {
          demand(tree, path, troupe::permission_read, rights);
          return true;
        },
        [this, what](const decided<bool>& reply) {
          if (reply.value == nullptr) return refuse(what.call, reply.error, reply.why);
          answer(what.call, write_refused(method::observe, std::get<refusal>(what.result)));
        });
  };
  const auto effects = observers_.take_effects();
  for (const auto& one : effects.answers) {
    const auto call = observing_.extract(one.call);  // its limit lasts until this has run
    const auto* why = std::get_if<refusal>(&one.result);
    if (why == nullptr)
      tell_term(one, call.empty() ? nullptr : call.mapped().rights);
    else if (why->kind == refusal_kind::not_leader)
      refuse(one.call, troupe::error_code::not_leader, why->why);
    else if (why->kind == refusal_kind::timed_out && !call.empty())
      report_no_news(one, call.mapped().rights);
    else
      answer(one.call, write_refused(method::observe, *why));
  }
  for (const auto& one : effects.decisions)
    look_at(one);
}

/// All observers share the looks at an election. So what not everybody may read takes a decision
/// for each of them; what a node contained that is gone by now, nobody is told then.
void lock_actor::tell_term(const observers::answer& what, const troupe::identities& rights) {
  const auto& news = std::get<election::news>(what.result);
  if (news.what.is_public) return answer(what.call, write_term(what.path, news));
  transact(
      "may_observe",
      [path = what.path, name = news.what.node, rights](troupe::decision_tree& tree) {
        demand(tree, path, troupe::permission_read, rights);
        return tree.allows(below(path, name), troupe::permission_read, rights);
      },
      [this, what](const decided<bool>& reply) {
        if (reply.value == nullptr) return refuse(what.call, reply.error, reply.why);
        auto shown = std::get<election::news>(what.result);
        if (!*reply.value) shown.what.data.clear();
        answer(what.call, write_term(what.path, shown));
      });
}

void lock_actor::look_at(const observers::decision& what) {
  using outcome = answer_or_refusal<election_look>;
  transact(
      "observe",
      [rules = rules_, what](troupe::decision_tree& tree) {
        return look_at_election(tree, rules, what.path, what.with_claims);
      },
      [this, what](const decided<outcome>& reply) {
        if (reply.value != nullptr) {
          observers_.looked(what.path, *reply.value, reply.as_of);
        } else if (passes(reply.error)) {
          look_again_[what.path] = after(retry_delay, [this, what] {
            const auto timer = look_again_.extract(what.path);  // it lasts until this has run
            look_at(what);
          });
        } else {
          observers_.failed(what.path, refusal_of(reply.error, reply.why));
        }
        tell_observers();
      });
}

}  // namespace locks
