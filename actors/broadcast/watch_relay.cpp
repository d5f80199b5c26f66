#include "actors/broadcast/watch_relay.hpp"

#include <algorithm>
#include <variant>

namespace troupe::broadcast {

void watch_relay::ask(const zab::member& core, const role::watches::query& query) {
  if (!core.leads()) return;
  round_ = query.round;
  awaited_.clear();
  watched_.clear();
  for (const auto& learner : core.look_around().learners) {
    if (!learner.synced) continue;
    awaited_.insert(learner.server);
    send_(learner.server, {0, zab::watch_query{query.round, query.subtrees, query.reclaimable}});
  }
  finish_if_complete();
}

void watch_relay::answer(const zab::member& core, role::watches::answer answer) {
  if (const auto leader = core.leader_id(); leader && !core.leads())
    send_(*leader, {0, zab::watch_answer{answer.round, std::move(answer.watched)}});
}

bool watch_relay::receive(const zab::member& core, server_id from, zab::body& body) {
  if (auto* const query = std::get_if<zab::watch_query>(&body)) {
    if (core.leader_id() == from) {
      tree_.send(role::watches::query{query->round, std::move(query->subtrees),
                                      std::move(query->reclaimable)});
    }
    return true;
  }
  const auto* const answer = std::get_if<zab::watch_answer>(&body);
  if (answer != nullptr && answer->round == round_ && awaited_.erase(from) > 0) {
    watched_.insert(answer->watched.begin(), answer->watched.end());
    finish_if_complete();
  }
  return answer != nullptr;
}

void watch_relay::finish_if_complete() {
  if (awaited_.empty())
    tree_.send(role::watches::answer{round_, {watched_.begin(), watched_.end()}});
}

void watch_relay::tick(const zab::member& core) {
  const auto before = std::exchange(synced_for_, {});
  if (!core.leads()) return;
  for (const auto& learner : core.look_around().learners)
    if (learner.synced) synced_for_.emplace(learner.server, learner.synced_for);
  const bool has_lost = std::ranges::any_of(before, [this](const auto& earlier) {
    const auto now = synced_for_.find(earlier.first);
    return now == synced_for_.end() || now->second < earlier.second;
  });
  if (has_lost) tree_.send(role::watches::member_lost{});
}

}  // namespace troupe::broadcast
