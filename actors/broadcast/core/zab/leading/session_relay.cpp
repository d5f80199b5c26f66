#include "actors/broadcast/core/zab/leading/session_relay.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>

namespace troupe::broadcast::zab {

session_relay::session_relay(const common& shared, learner_table& learners, ping_rounds& pings)
    : shared_(shared), learners_(learners), pings_(pings) {}

void session_relay::answer(server_id to, std::vector<claim_answer> answers) {
  const auto first_ended = std::stable_partition(
      answers.begin(), answers.end(), [](const claim_answer& each) { return each.alive; });
  std::vector<claim_answer> ended{first_ended, answers.end()};
  answers.erase(first_ended, answers.end());
  send(to, std::move(answers));
  if (ended.empty()) return;
  if (const auto round = pings_.request_confirmation(); round > pings_.confirmed())
    held_.push_back({round, to, std::move(ended)});
  else
    send(to, std::move(ended));
}

void session_relay::confirmed(std::uint64_t round) {
  TROUPE_CHECK(round <= pings_.confirmed(), "ZAB 10: only a quorum releases held answers");
  auto next = held_.begin();
  for (; next != held_.end() && next->round <= round; ++next)
    send(next->to, std::move(next->answers));
  held_.erase(held_.begin(), next);
}

void session_relay::forget(server_id server) {
  std::erase_if(held_, [server](const held_answers& each) { return each.to == server; });
}

void session_relay::send(server_id to, std::vector<claim_answer> answers) {
  if (answers.empty()) return;
  // Any other answer must follow the commits and the notices of moves that have preceded it.
  const bool is_urgent = std::ranges::all_of(answers, [](const claim_answer& each) {
    return each.alive && each.timeout == session_claim::only_asks;
  });
  if (to == shared_.fixed.self)
    shared_.out.emplace_back(effect::session_answers{std::move(answers)});
  else if (const auto* receiver = learners_.find(to); receiver != nullptr && receiver->accepted())
    learners_.send(*receiver, session_answers{std::move(answers)}, is_urgent);
}

void session_relay::moved(session_id session, server_id from, server_id to) {
  for (const auto& each : learners_.all()) {
    const bool concerned = each.id != to && (from == server_id{} || from == each.id);
    if (concerned && each.accepted()) learners_.send(each, sessions_moved{{session}});
  }
}

}  // namespace troupe::broadcast::zab
