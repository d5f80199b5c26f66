#include "core/calls/call_table.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>

namespace locks {

call_id call_table::find(const call_request& request) const {
  const auto [session, request_id] = std::visit(
      [](const auto& wanted) { return std::pair{wanted.who.session, wanted.request}; }, request);
  const auto last = by_request_.upper_bound({session, request_id, last_id_});
  for (auto entry = by_request_.lower_bound({session, request_id, 0}); entry != last; ++entry)
    if (const auto id = std::get<2>(*entry); at(id).is_repeated_by(request)) return id;
  return 0;
}

call_id call_table::open(call_request request) {
  const auto& call = calls_.try_emplace(++last_id_, std::move(request)).first->second;
  by_request_.emplace(call.caller().session, call.request_id(), last_id_);
  return last_id_;
}

void call_table::apply(call_id id, call_event event) {
  auto& call = at(id);
  if (has_decision_in_flight(call.state()))
    for (const auto& key : claim_keys(call))
      in_flight_.erase(in_flight_.find(key));
  call.apply(event);
  if (has_decision_in_flight(call.state()))
    for (auto& key : claim_keys(call))
      in_flight_.insert(std::move(key));
}

void call_table::close(call_id id) {
  const auto& call = at(id);
  TROUPE_CHECK(call.has_ended(), "a call is closed before its final state");
  by_request_.erase({call.caller().session, call.request_id(), id});
  calls_.erase(id);
}

call_id call_table::call_of(call_number attempt) const {
  const auto found = by_attempt_.find(attempt);
  return found == by_attempt_.end() ? 0 : found->second;
}

std::set<call_id> call_table::users_of(const std::string& node) const {
  const auto found = by_node_.find(node);
  return found == by_node_.end() ? std::set<call_id>{} : found->second;
}

void call_table::remove_user(const std::string& node, call_id id) {
  const auto found = by_node_.find(node);
  if (found == by_node_.end()) return;
  found->second.erase(id);
  if (found->second.empty()) by_node_.erase(found);
}

void call_table::remove_user(call_id id) {
  for (const auto& own : at(id).owned())
    remove_user(own.node, id);
}

bool call_table::is_deciding(const lock_call& call) const {
  return std::ranges::any_of(claim_keys(call),
                             [this](const claim_key& key) { return in_flight_.contains(key); });
}

std::vector<call_table::claim_key> call_table::claim_keys(const lock_call& call) {
  std::vector<claim_key> keys;
  for (auto& path : call.paths())
    keys.emplace_back(call.caller(), std::move(path), call.permits() ? call.request_id() : 0);
  return keys;
}

bool call_table::is_consistent() const {
  std::size_t attempts = 0, keys_in_flight = 0;
  for (const auto& [id, call] : calls_) {
    if (call.due_event() || call.has_ended()) return false;
    attempts += call.attempts().size();
    if (has_decision_in_flight(call.state())) keys_in_flight += call.paths().size();
  }
  for (const auto& [node, users] : by_node_)
    if (!std::ranges::all_of(users, [this](call_id id) { return contains(id); })) return false;
  return attempts == by_attempt_.size() && keys_in_flight == in_flight_.size() &&
         by_request_.size() == calls_.size();
}

}  // namespace locks
