#include "actors/gateway/rpc/router/call_table.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>

namespace troupe::rpc {
namespace {

/// The low bits of an attempt's id count the attempts. Each retry follows the answer to the attempt
/// before it or a change of the link, so no answer is still under way when the count wraps around.
constexpr unsigned attempt_bits = 16;

bool is_named_by_caller(const call_origin& origin) {
  return origin.kind != caller_kind::native && origin.kind != caller_kind::page;
}

bool has_http_session(const call_record& call) {
  return call.origin.kind == caller_kind::http && call.request.session;
}

void check_record(const call_record& call) {
  const auto state = call.state();
  TROUPE_CHECK((state == call_state::held) == (call.answer != nullptr),
               "exactly the held calls keep an answer");
  TROUPE_CHECK(!call.audit || call.sink, "the audit line is written when the caller leaves");
  TROUPE_CHECK(!call.progress.is_cancelled() || !call.sink, "a cancelled call has no caller");
  TROUPE_CHECK(!call.is_release || (!call.sink && !call.progress.is_in_doubt()),
               "a release is sent once, because a later leader numbers its capabilities again");
  TROUPE_CHECK(state == call_state::ended ||
                   (state == call_state::hosted) == (call.origin.kind == caller_kind::member),
               "a forwarded call is not forwarded again or retried by the leader");
}

}  // namespace

std::uint64_t call_record::attempt_id() const noexcept {
  return number() << attempt_bits | progress.attempt();
}

std::unique_ptr<recipe_sink> call_record::detach_caller() {
  audit.reset();
  return std::move(sink);
}

call_record& call_table::add(call_record&& call) {
  TROUPE_CHECK(call.state() == call_state::unsent, "a new call has no attempt");
  const auto number = next_number_++;
  call.request.number = number;
  if (is_named_by_caller(call.origin)) {
    // An application's actor can reuse a number. It can then cancel only its newer call.
    const bool is_new = by_origin_.insert_or_assign(call.origin, number).second;
    TROUPE_CHECK(is_new || call.origin.kind == caller_kind::embedded,
                 "a client never reuses the number of a request");
  }
  if (has_http_session(call)) by_session_.emplace(call.request.session, number);
  if (call.origin.kind == caller_kind::member) ++hosted_;
  return records_.emplace_hint(records_.end(), number, std::move(call))->second;
}

void call_table::apply(call_record& call, call_event event) {
  call.progress.apply(event);
  if (call.answer && call.state() != call_state::held) {
    by_answer_.erase({call.answer->what.zxid, call.number()});
    call.answer.reset();
  }
  check_record(call);
}

void call_table::forward(call_record& call, peer_route route) {
  call.route = route;
  apply(call, call_event::forward);
}

void call_table::hold(call_record& call, remote_answer&& answer) {
  by_answer_.emplace(answer.what.zxid, call.number());
  call.answer = std::make_unique<remote_answer>(std::move(answer));
  apply(call, call_event::hold);
}

bool call_table::cancel(call_record& call) {
  const auto sink = call.detach_caller();
  apply(call, call_event::cancel);
  if (call.state() != call_state::ended) return true;
  erase(call);
  return false;
}

call_record call_table::remove(call_record& call) {
  apply(call, call_event::end);
  return erase(call);
}

call_record call_table::erase(call_record& call) {
  const auto number = call.number();
  if (is_named_by_caller(call.origin)) {
    const auto entry = by_origin_.find(call.origin);
    if (entry != by_origin_.end() && entry->second == number) by_origin_.erase(entry);
  }
  if (has_http_session(call)) by_session_.erase({call.request.session, number});
  if (call.origin.kind == caller_kind::member) --hosted_;
  auto entry = records_.extract(number);
  TROUPE_CHECK(entry && &entry.mapped() == &call, "a call ends once");
  return std::move(entry.mapped());
}

call_record* call_table::find(std::uint64_t number) {
  const auto found = records_.find(number);
  return found == records_.end() ? nullptr : &found->second;
}

const call_record* call_table::find(std::uint64_t number) const {
  const auto found = records_.find(number);
  return found == records_.end() ? nullptr : &found->second;
}

std::uint64_t call_table::number_of(const call_origin& origin) const {
  const auto found = by_origin_.find(origin);
  return found == by_origin_.end() ? 0 : found->second;
}

call_record* call_table::find_attempt(server_id member, std::uint64_t attempt_id) {
  auto* const call = find(attempt_id >> attempt_bits);
  const bool is_current = call && call->state() == call_state::forwarded &&
                          call->attempt_id() == attempt_id && call->route.member == member;
  return is_current ? call : nullptr;
}

call_record* call_table::first_held(zxid applied) {
  if (by_answer_.empty() || by_answer_.begin()->first > applied) return nullptr;
  return find(by_answer_.begin()->second);
}

std::vector<std::uint64_t>
call_table::select(const std::function<bool(const call_record&)>& matches) const {
  std::vector<std::uint64_t> numbers;
  for (const auto& [number, call] : records_)
    if (matches(call)) numbers.push_back(number);
  return numbers;
}

std::vector<std::uint64_t> call_table::http_calls_in(session_id session) const {
  std::vector<std::uint64_t> numbers;
  for (auto next = by_session_.lower_bound({session, 0});
       next != by_session_.end() && next->first == session; ++next)
    numbers.push_back(next->second);
  return numbers;
}

bool call_table::is_consistent() const {
  std::size_t held = 0, in_sessions = 0, hosted = 0;
  for (const auto& [number, call] : records_) {
    if (call.number() != number || call.state() == call_state::ended) return false;
    if (call.answer && !by_answer_.contains({call.answer->what.zxid, number})) return false;
    if (has_http_session(call) && !by_session_.contains({call.request.session, number}))
      return false;
    if (call.answer) ++held;
    if (has_http_session(call)) ++in_sessions;
    if (call.state() == call_state::hosted) ++hosted;
  }
  return held == by_answer_.size() && in_sessions == by_session_.size() && hosted == hosted_ &&
         std::ranges::all_of(by_origin_, [this](const auto& entry) {
           const auto* const call = find(entry.second);
           return call && call->origin == entry.first;
         });
}

}  // namespace troupe::rpc
