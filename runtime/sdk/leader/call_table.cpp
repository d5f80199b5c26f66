#include "runtime/sdk/leader/call_table.hpp"

#include <troupe/base/check.hpp>

namespace troupe::sdk::leader {
namespace {

/// Without a request id only the same method with the same parameters is the same call.
call_identity identity_of_call(const role::recipe::call& call) {
  // Each attempt with a caller's key has a temporary session of its own.
  if (call.request_id != 0 && call.scope == retry_scope::caller) return {{}, call.request_id};
  if (call.request_id != 0) return {call.session, call.request_id};
  const auto method = call.interface_id + call.method;
  return {call.session, std::hash<std::string_view>{}(call.params.view()) ^ method};
}

}  // namespace

std::uint64_t counted_client(const role::recipe::call& message) {
  return std::hash<std::string>{}(charged_client(message.who));
}

session_id counted_session(const role::recipe::call& message, std::uint64_t client) noexcept {
  if (message.session) return message.session;
  // No server has the id 255, with which these begin.
  const bool is_page = message.interface_id == role::recipe::page_interface;
  return {std::uint64_t{0xff} << 56U | client << 1U | (is_page ? 1U : 0U)};
}

// ---------------------------------------------------------------- transitions

void call_table::apply(open_call& call, call_event event) {
  const auto next = next_state(call.state, event);
  TROUPE_CHECK(next.has_value(), "a call makes only the transitions of its table");
  call.state = *next;
  TROUPE_CHECK(call.attempts.empty() == (call.state == call_state::ended),
               "a call ends with its last attempt");
  TROUPE_CHECK(call.attempts.size() <= 1 || call.key, "only a call with a key has joined attempts");
}

open_call& call_table::add(role::recipe::call message) {
  const auto number = next_number_++;
  auto& call = calls_.try_emplace(calls_.end(), number)->second;
  call.id = number;
  call.arrival = message.arrival != 0 ? message.arrival : stamps_.next(elapsed_());
  call.interface_id = message.interface_id;
  call.method = message.method;
  auto& attempt = call.attempts[number];
  attempt.client = counted_client(message);
  attempt.counted_as = counted_session(message, attempt.client);
  attempt.identity = identity_of_call(message);
  attempt.from = std::move(message.from);
  attempt.caller_number = message.number;
  attempt.cancelled = message.is_cancelled;
  attempt.call = {number,
                  message.capability,
                  message.session,
                  std::move(message.who),
                  std::move(message.params),
                  message.request_id,
                  message.scope,
                  message.is_privileged,
                  message.is_repeated};
  by_caller_[{attempt.from.pointer().get(), attempt.caller_number}] = number;
  ++per_session_[attempt.counted_as.value];
  ++per_client_[attempt.client];
  ++attempts_;
  return call;
}

void call_table::start(open_call& call) { apply(call, call_event::start); }

void call_table::set_key(open_call& call, const call_key& key) {
  TROUPE_CHECK(call.state == call_state::handling && !call.key,
               "a call gets its key once, before its first decision");
  const bool is_new = by_key_.emplace(key, call.id).second;
  TROUPE_CHECK(is_new, "one key has one open call");
  call.key = key;
}

void call_table::join(open_call& later, open_call& earlier) {
  TROUPE_CHECK(earlier.key && earlier.id < later.id, "an attempt joins an earlier call with a key");
  TROUPE_CHECK(!later.key && later.attempts.size() == 1, "only a new attempt joins a call");
  const auto number = later.id;
  earlier.attempts.insert(later.attempts.extract(number));
  joined_.emplace(number, earlier.id);
  apply(later, call_event::join);
  calls_.erase(number);
}

void call_table::submit(open_call& call) {
  apply(call, call_event::submit);
  auto& progress = call.progress;
  progress.runner = call.preferred_attempt().number;
  if (progress.place)
    progress.place->set_abandoned(false);
  else
    progress.place = std::make_shared<line_place>(lines_, call.order());
}

void call_table::take_outcome(open_call& call) { apply(call, call_event::outcome); }

void call_table::park(open_call& call) {
  TROUPE_CHECK(call.progress.waits_for && call.progress.may_wait,
               "a call parks only for a change that it may still wait for");
  TROUPE_AUDIT(
      std::ranges::none_of(call.attempts, [](const auto& entry) { return entry.second.cancelled; }),
      "a cancelled attempt is answered before its call parks");
  apply(call, call_event::park);
  if (call.progress.waits_for->how == wake::one)
    ++parked_in_line_;
  else
    waiters_.add(*call.progress.waits_for, call.order());
}

void call_table::unpark(open_call& call) {
  apply(call, call_event::unpark);
  remove_waiter(call);
}

void call_table::remove_waiter(const open_call& call) {
  if (call.progress.waits_for->how == wake::one)
    --parked_in_line_;
  else
    waiters_.remove(*call.progress.waits_for, call.order());
}

void call_table::end_attempt(std::uint64_t number) {
  auto* const call = find_by_attempt(number);
  TROUPE_CHECK(call != nullptr, "an attempt ends once");
  const auto attempt = call->attempts.find(number);
  remove_from_indexes(attempt->second);
  call->attempts.erase(attempt);
  if (!call->attempts.empty()) return;

  const auto last = call->state;
  apply(*call, call_event::end);
  if (last == call_state::parked) remove_waiter(*call);
  if (call->key) by_key_.erase(*call->key);
  const auto entry = calls_.extract(call->id);
  TROUPE_CHECK(!calls_.empty() || (attempts_ == 0 && by_caller_.empty() && per_session_.empty() &&
                                   by_key_.empty() && joined_.empty() && !has_waiters()),
               "no index outlasts the calls");
  if (on_end_) on_end_(entry.mapped(), last);
}

void call_table::remove_from_indexes(const call_attempt& attempt) {
  by_caller_.erase(caller_key{attempt.from.pointer().get(), attempt.caller_number});
  joined_.erase(attempt.call.number);
  const auto count = per_session_.find(attempt.counted_as.value);
  TROUPE_CHECK(count != per_session_.end() && attempts_ > 0, "each open attempt is counted");
  if (--count->second == 0) per_session_.erase(count);
  const auto of_client = per_client_.find(attempt.client);
  if (--of_client->second == 0) per_client_.erase(of_client);
  --attempts_;
}

std::vector<call_attempt> call_table::end_all() {
  std::vector<call_attempt> ended;
  ended.reserve(attempts_);
  for (auto& [id, call] : std::exchange(calls_, {})) {
    if (call.progress.place) call.progress.place->close();
    for (auto& [number, attempt] : call.attempts)
      ended.push_back(std::move(attempt));
  }
  TROUPE_CHECK(ended.size() == attempts_, "each open attempt is counted");
  attempts_ = 0;
  by_caller_.clear();
  per_session_.clear();
  per_client_.clear();
  by_key_.clear();
  joined_.clear();
  waiters_.clear();
  parked_in_line_ = 0;
  return ended;
}

// ---------------------------------------------------------------- queries

open_call* call_table::find(std::uint64_t id) {
  const auto found = calls_.find(id);
  return found != calls_.end() ? &found->second : nullptr;
}

open_call* call_table::find(const call_key& key) {
  const auto found = by_key_.find(key);
  return found != by_key_.end() ? find(found->second) : nullptr;
}

open_call* call_table::find_by_attempt(std::uint64_t number) {
  const auto joined = joined_.find(number);
  auto* const call = find(joined != joined_.end() ? joined->second : number);
  return call != nullptr && call->attempts.contains(number) ? call : nullptr;
}

call_attempt* call_table::find_attempt(std::uint64_t number) {
  auto* const call = find_by_attempt(number);
  return call != nullptr ? &call->attempts.at(number) : nullptr;
}

open_call* call_table::find_oldest_waiter(std::string_view path, wake how) {
  if (how == wake::one) {
    const auto id = parked_in_line_ > 0 ? lines_->head(path) : std::nullopt;
    auto* const head = id ? find(*id) : nullptr;
    return head != nullptr && head->state == call_state::parked ? head : nullptr;
  }
  const auto id = waiters_.oldest(path, how);
  if (!id) return nullptr;
  auto* const call = find(*id);
  TROUPE_CHECK(call != nullptr && call->state == call_state::parked,
               "only parked calls are among the waiters");
  return call;
}

open_call* call_table::take_new_head() {
  while (const auto id = lines_->take_new_head()) {
    auto* const call = find(*id);
    if (call != nullptr && call->state == call_state::parked && call->progress.place->has_turn())
      return call;
  }
  return nullptr;
}

std::optional<std::uint64_t> call_table::number_of(const role::recipe::caller& from,
                                                   std::uint64_t caller_number) const {
  const auto found = by_caller_.find(caller_key{from.pointer().get(), caller_number});
  return found != by_caller_.end() ? std::optional{found->second} : std::nullopt;
}

std::vector<std::uint64_t> call_table::attempt_numbers() const {
  std::vector<std::uint64_t> numbers;
  numbers.reserve(attempts_);
  for (const auto& [id, call] : calls_) {
    for (const auto& [number, attempt] : call.attempts)
      numbers.push_back(number);
  }
  return numbers;
}

std::size_t call_table::attempts_of(session_id counted_as) const {
  const auto found = per_session_.find(counted_as.value);
  return found != per_session_.end() ? found->second : 0;
}

std::size_t call_table::attempts_of_client(std::uint64_t client) const {
  const auto found = per_client_.find(client);
  return found != per_client_.end() ? found->second : 0;
}

}  // namespace troupe::sdk::leader
