#include "actors/broadcast/core/zab/leading/learner_table.hpp"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include <troupe/base/text.hpp>

namespace troupe::broadcast::zab {

learner_table::learner_table(const common& shared, std::function<void(server_id)> on_removal)
    : shared_(shared), on_removal_(std::move(on_removal)) {}

learner* learner_table::admit(server_id server, std::uint64_t conversation, const join& request) {
  if (auto* earlier = find(server)) remove(*earlier);
  auto& added = learners_[server];
  added.id = server;
  added.conversation = conversation;
  if (const auto objection = objection_to(server, request); !objection.empty()) {
    drop(added, objection);
    return nullptr;
  }
  added.votes = shared_.members.voters().is_voter(server);
  added.joined = request;
  added.heard_at = added.transfer.advanced_at = shared_.now;
  return &added;
}

std::string learner_table::objection_to(server_id server, const join& request) const {
  if (!shared_.members.admits(server)) return "the server is not a member; add it, or stop it";
  if (const auto level = request.offer.program; level < shared_.required_level) {
    return formatted("this ensemble has feature level {}, and this member has {}. Upgrade this "
                     "member to the leader's release",
                     to_string(shared_.required_level), to_string(level));
  }
  return {};
}

learner* learner_table::find(server_id server) {
  const auto found = learners_.find(server);
  return found == learners_.end() ? nullptr : &found->second;
}

learner* learner_table::sender_of(server_id server, std::uint64_t conversation) {
  auto* const sender = find(server);
  if (sender == nullptr || sender->conversation != conversation) return nullptr;
  sender->heard_at = shared_.now;
  return sender;
}

std::vector<entries> learner_table::in_messages(std::vector<encoded_txn> txns) const {
  constexpr std::size_t framing_bytes = 24;  // Per transaction.
  // A ping waits for the message that is being sent: an eighth of a second at 4 Mbit/s.
  const auto max_bytes = std::min(shared_.fixed.message_bytes, std::size_t{64} * 1024);
  std::vector<entries> messages;
  std::size_t bytes = 0;
  for (auto& txn : txns) {
    const auto size = framing_bytes + txn.body.size();
    if (messages.empty() || bytes + size > max_bytes) {
      messages.emplace_back();
      bytes = 0;
    }
    bytes += size;
    messages.back().txns.push_back(std::move(txn));
  }
  return messages;
}

void learner_table::drop(learner& target, const std::string& reason) {
  shared_.note("learner_dropped", formatted("server {}: {}", target.id.value, reason));
  send(target, leave{reason, {}});
  remove(target);
}

void learner_table::remove(learner& target) {
  const auto id = target.id;
  on_removal_(id);
  release_snapshot(target);
  learners_.erase(id);
}

void learner_table::release_snapshot(learner& target) const {
  if (const auto token = std::exchange(target.transfer.snapshot_token, 0); token != 0)
    shared_.out.emplace_back(effect::release_snapshot{token});
}

void learner_table::drop_silent() {
  for_each([this](learner& each) {
    if (shared_.now - each.heard_at > shared_.fixed.sync_limit)
      drop(each, "the learner was silent for sync_limit; check that server and the network");
  });
}

void learner_table::apply_members(std::uint32_t epoch) {
  for_each([&](learner& each) {
    const bool votes = shared_.members.voters().is_voter(each.id);
    auto objection = objection_to(each.id, each.joined);
    // As an observer it could ignore a later promise, or become a member without being vouched for.
    if (objection.empty() && votes && !each.votes &&
        (each.joined.accepted_epoch > epoch || !each.accepted()))
      objection = "the observer becomes a voter, and joins again as one";
    each.votes = votes;
    if (!objection.empty()) drop(each, objection);
  });
}

void learner_table::dismiss(const std::string& reason, server_id successor, bool stays) {
  for (auto& each : all()) {
    send(each, leave{reason, successor, stays});
    release_snapshot(each);
  }
  learners_.clear();
}

learner_overview learner_table::describe(const learner& subject, bool responsive) const {
  static constexpr std::array<std::string_view, 7> stage_names{
      "joined", "promised", "differing", "installing", "catching_up", "streaming", "synced"};
  // Until the histories are compared, only the learner's own report is known.
  const auto has = subject.stage < learner_stage::differing ? subject.joined.last : subject.durable;
  return {subject.id,
          subject.votes,
          subject.accepted(),
          stage_names.at(static_cast<std::size_t>(subject.stage)),
          has,
          transactions_between(shared_.log.ends(), has, shared_.log.last()),
          shared_.now - subject.heard_at,
          shared_.now - subject.first_touch_at.value_or(shared_.now),
          responsive,
          subject.pings.may_lead,
          shared_.now - subject.pings.asked_at};
}

level_status learner_table::lowest_offer() const {
  auto lowest = shared_.fixed.offer.status_of(shared_.fixed.self);
  for (const auto& each : all()) {
    if (const auto offer = each.joined.offer.status_of(each.id); offer.level < lowest.level)
      lowest = offer;
  }
  for (const auto& [id, entry] : shared_.members.everyone().members)
    if (!lowest.absent && id != shared_.fixed.self && !learners_.contains(id)) lowest.absent = id;
  return lowest;
}

}  // namespace troupe::broadcast::zab
