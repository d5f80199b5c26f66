#include "actors/gateway/rpc/router/call_router.hpp"

#include <algorithm>
#include <chrono>
#include <variant>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "actors/gateway/rpc/codec/recipe_link.hpp"

namespace troupe::rpc {
namespace {

role::recipe::answered error_answer(error_code error, std::string reason = {}) {
  return {0, error, std::move(reason), {}, {}};
}

role::recipe::answered session_expired_answer() {
  return error_answer(error_code::session_expired, "the session has ended; open a new session");
}

call_origin member_origin(server_id member, std::uint64_t number) {
  return {caller_kind::member, member.value, number};
}

/// Whether `answer` refuses a repeated call without showing that its earlier attempts had no
/// effect. Generation zero marks the refusal of a gateway, which no recipe has seen.
bool leaves_outcome_open(const role::recipe::call& call, const role::recipe::answered& answer,
                         std::uint64_t generation) {
  if (answer.error == error_code::ok || answer.error == error_code::operation_timeout) return false;
  if (call.interface_id == role::recipe::page_interface && !call.session) return false;
  // Only a decision that would change something finds the tree full.
  const bool is_tree_full = answer.error == error_code::not_read_only && answer.about.limit != 0;
  if (call.request_id != 0 && (answer.about.after_lookup || is_tree_full)) return false;
  return generation == 0 || may_precede_retry_lookup(answer.error);
}

/// Deducts the time since the call's start from the time for which the call may wait. Without a
/// request id the parameters alone identify the call, so they must not change.
blob attempt_params(const call_record& call, monotonic_time now) {
  const auto waited = std::chrono::duration_cast<milliseconds>(now - call.started);
  if (waited.count() <= 0 || call.request.request_id == 0) return call.request.params;
  return codec::with_wait(call.request.params, waited);
}

/// An interrupted attempt may still be on its way to a member that leads again later.
bool is_repetition(const call_record& call) {
  return call.request.request_id != 0 && (call.request.is_repeated || call.progress.is_in_doubt());
}

}  // namespace

// ------------------------------------------------------------------ callers

std::uint64_t call_router::stamp() {
  const auto elapsed = ports_.elapsed();
  return elapsed ? stamps_.next(*elapsed) : 0;
}

std::uint64_t call_router::start(call_origin origin, std::string mount, recipe_capability target,
                                 role::recipe::call request, std::unique_ptr<recipe_sink> sink,
                                 const std::vector<std::string>& certificate_ids,
                                 std::optional<open_resume> resume) {
  TROUPE_CHECK(sink && origin.kind != caller_kind::member, "the caller is on this member");
  const auto now = ports_.now();
  auto& call = calls_.add({origin, std::move(mount), target, std::move(request)});
  call.started = now;
  call.resume = std::move(resume);
  call.sink = std::move(sink);
  if (audit_ && (origin.kind == caller_kind::native || origin.kind == caller_kind::http)) {
    const auto protocol =
        origin.kind == caller_kind::http ? audit_protocol::http : audit_protocol::native;
    call.audit = std::make_unique<call_audit>(audit_, protocol, call.mount, call.request);
  }
  call.request.capability = target.number;
  if (call.request.arrival == 0) call.request.arrival = stamp();
  call.caller = std::move(call.request.who);
  call.request.who = with_certificates(call.caller, certificate_ids);
  ++calls_begun_;
  traffic_.add(now, {1, call.request.params.size(), 0}, call.mount);
  const auto number = call.number();
  route(call, now);
  return number;
}

void call_router::resume_answered(std::uint64_t number, bool is_granted) {
  auto* const call = calls_.find(number);
  if (!call) return;
  TROUPE_CHECK(call->resume && !call->resume->is_refused, "a resume is answered once");
  if (is_granted)
    call->resume.reset();
  else
    call->resume->is_refused = true;
  if (call->progress.needs_leader()) return route(*call, ports_.now());
  // The session may have ended after the leader's check, and the call may be waiting in its recipe.
  if (!is_granted) send_cancel(*call);
}

void call_router::release(const std::string& mount, recipe_capability target,
                          std::shared_ptr<recipe_release> release) {
  auto& call = calls_.add({{}, mount, target});
  call.is_release = true;
  call.release = std::move(release);
  route(call, {});
}

void call_router::cancel(std::uint64_t number, std::shared_ptr<recipe_release> release) {
  auto* const call = calls_.find(number);
  if (!call || !calls_.cancel(*call)) return;
  call->release = std::move(release);
  // Other clients may be waiting for what the answer holds.
  if (call->answer && !call->answer->what.capabilities.empty()) return finish_held(*call);
  send_cancel(*call);
}

void call_router::forget(std::uint64_t number) {
  auto* const call = calls_.find(number);
  if (!call) return;
  send_forget(*call);
  calls_.remove(*call);
}

void call_router::withdraw(std::uint64_t number) {
  // Cancelling a held answer would release its capabilities. An HTTP client's grant belongs to its
  // session, and another attempt of the same request may need it or already use it.
  const auto* const call = calls_.find(number);
  const bool keeps_grant = call && call->answer && call->origin.kind == caller_kind::http;
  if (!keeps_grant) cancel(number, nullptr);
  forget(number);
}

void call_router::fail(std::uint64_t number, error_code error, std::string reason) {
  auto* const call = calls_.find(number);
  if (call && call->sink)
    call->detach_caller()->answered(error_answer(error, std::move(reason)), 0);
}

void call_router::expire(std::uint64_t number) {
  fail(number, error_code::session_expired,
       "the session has ended during the call, which may have taken effect; open a new session");
}

// ----------------------------------------------------------------- attempts

/// Starts an attempt if a leader can be reached. The call may have ended when this returns.
void call_router::route(call_record& call, monotonic_time now) {
  TROUPE_CHECK(call.progress.needs_leader(), "a call has one attempt at a time");
  if (call.resume && call.resume->is_refused) return finish(call, session_expired_answer(), 0);
  // A retry waits for the grant, so the leader's check never hides the result of an attempt.
  if (call.resume && (peers_.leads() || call.progress.is_in_doubt())) return;
  if (peers_.leads()) return run(call, now);
  if (const auto leader = peers_.to_leader()) return forward(call, *leader, now);
  if (call.is_release) lose(call);
}

void call_router::run(call_record& call, monotonic_time now) {
  if (auto refusal = mounts_.refusal(call.mount, call.target))
    return finish(call, *std::move(refusal), 0);
  calls_.run(call);
  const auto& recipe = mounts_.recipe(call.mount);
  if (call.is_release)
    return recipe.send(role::recipe::released{call.target.number, ports_.self(), call.number()});
  auto attempt = call.request;
  attempt.from = ports_.self();
  attempt.params = attempt_params(call, now);
  attempt.is_cancelled = call.progress.is_cancelled();
  attempt.is_repeated = is_repetition(call);
  recipe.send(std::move(attempt));
  if (call.progress.is_cancelled()) send_cancel(call);
}

void call_router::forward(call_record& call, peer_route leader, monotonic_time now) {
  calls_.forward(call, leader);
  if (call.is_release)
    return peers_.send(leader, remote_release{call.attempt_id(), call.mount, call.target});
  const auto& request = call.request;
  peers_.send(leader, remote_call{call.attempt_id(), call.mount, call.target, request.interface_id,
                                  request.method, attempt_params(call, now), request.session,
                                  request.who, request.request_id, request.scope,
                                  call.resume ? call.resume->password : std::string{},
                                  request.arrival, call.progress.is_cancelled(),
                                  request.is_privileged, is_repetition(call)});
  if (call.progress.is_cancelled()) send_cancel(call);
}

/// The recipe answers a cancelled attempt too.
void call_router::send_cancel(const call_record& call) {
  if (call.progress.is_at_local_recipe())
    mounts_.recipe(call.mount).send(role::recipe::cancel{ports_.self(), call.number()});
  else if (call.progress.is_at_leader())
    peers_.send(call.route, remote_cancel{call.attempt_id()});
}

void call_router::send_forget(const call_record& call) {
  if (call.progress.is_at_local_recipe())
    mounts_.recipe(call.mount).send(role::recipe::forget{ports_.self(), call.number()});
  else if (call.progress.is_at_leader() && !call.is_release)
    peers_.send(call.route, remote_forget{call.attempt_id()});
}

/// The current attempt will get no answer.
void call_router::repeat(call_record& call) {
  if (call.is_release) return lose(call);
  calls_.interrupt(call);
  route(call, ports_.now());
}

void call_router::route_waiting() {
  const auto waits = [](const call_record& call) { return call.progress.needs_leader(); };
  for (const auto number : calls_.select(waits))
    if (auto* const call = calls_.find(number)) route(*call, ports_.now());
}

/// The leader or its link has changed. Waiting and forwarded calls start in their original order.
/// A local attempt stays, because its recipe answers it with `not_leader`.
void call_router::repeat_forwarded() {
  const auto moves = [](const call_record& call) { return !call.progress.is_at_local_recipe(); };
  for (const auto number : calls_.select(moves)) {
    auto* const call = calls_.find(number);
    if (!call) continue;
    if (call->progress.needs_leader()) {
      route(*call, ports_.now());
    } else {
      send_forget(*call);  // The same leader must not have the call twice.
      repeat(*call);
    }
  }
}

/// The recipe instance that had these calls is gone.
void call_router::repeat_local(const std::string& mount) {
  const auto is_lost = [&](const call_record& call) {
    return call.progress.is_at_local_recipe() && call.mount == mount;
  };
  for (const auto number : calls_.select(is_lost)) {
    auto* const call = calls_.find(number);
    if (!call) continue;
    if (call->state() == call_state::hosted)
      finish_hosted(*call, error_answer(error_code::not_leader));
    else
      repeat(*call);
  }
}

// ------------------------------------------------------------------ answers

void call_router::on(role::recipe::answered& answer) {
  auto* const call = calls_.find(answer.call);
  if (!call || !call->progress.is_at_local_recipe()) return;
  if (call->state() == call_state::hosted) return finish_hosted(*call, std::move(answer));
  if (!answer.capabilities.empty()) mounts_.note_capability(call->mount);
  finish(*call, std::move(answer), mounts_.generation(call->mount));
}

void call_router::take(server_id from, remote_answer& message) {
  auto* const call = calls_.find_attempt(from, message.what.call);
  if (!call) return;
  const bool must_release = call->progress.is_cancelled() && !message.what.capabilities.empty();
  if (message.what.zxid <= applied_ || must_release)
    finish(*call, std::move(message.what), message.generation);
  else
    calls_.hold(*call, std::move(message));
}

void call_router::applied_is(zxid applied) {
  applied_ = std::max(applied_, applied);
  while (auto* const call = calls_.first_held(applied_))
    finish_held(*call);
}

void call_router::finish_held(call_record& call) {
  auto held = *call.answer;
  finish(call, std::move(held.what), held.generation);
}

void call_router::finish(call_record& call, role::recipe::answered&& answer,
                         std::uint64_t generation) {
  if (call.is_release && answer.error != error_code::ok) return lose(call);
  // A cancelled call is repeated too: its decision may have committed when the lead was lost.
  if (answer.error == error_code::not_leader) {
    calls_.interrupt(call);
    if (!std::exchange(awaits_retry_, true)) ports_.retry_later();
    return;
  }
  auto ended = calls_.remove(call);
  if (ended.progress.is_in_doubt() && leaves_outcome_open(ended.request, answer, generation)) {
    answer.error = error_code::operation_timeout;
    answer.why = "the call may have taken effect before a change of the leader or of its recipe, "
                 "and its repetition was refused: " +
                 answer.why;
    // The client of a cancelled call must take back what the first attempt may have acquired.
    if (ended.release) ended.release->lost();
  }
  traffic_.add(ports_.now(), {0, 0, answer.results.size()}, ended.mount);
  if (ended.audit) ended.audit->note(answer);
  if (ended.sink) return ended.detach_caller()->answered(std::move(answer), generation);
  for (const auto capability : answer.capabilities)
    release(ended.mount, {capability, generation}, ended.release);
}

/// Ends a call whose outcome this member cannot learn.
void call_router::lose(call_record& call) {
  const auto ended = calls_.remove(call);
  if (ended.release) ended.release->lost();
}

// -------------------------------------------------- calls of other members

void call_router::received(server_id from, recipe_message&& message) {
  peers_.prepare(from, message);
  std::visit([&](auto& content) { take(from, content); }, message);
}

call_record* call_router::host(server_id from, std::uint64_t number, const std::string& mount,
                               recipe_capability target) {
  const auto origin = member_origin(from, number);
  // A member's input must not break the table's invariant that each origin names one call.
  forget(calls_.number_of(origin));
  auto refusal = peers_.leads() && !awaits_handover(mount)
                     ? mounts_.refusal(mount, target)
                     : error_answer(error_code::not_leader, "this server is not the leader; retry");
  if (refusal) {
    refusal->call = number;
    peers_.answer(from, {*std::move(refusal)});
    return nullptr;
  }
  auto& call = calls_.add({origin, mount, target});
  calls_.host(call);
  return &call;
}

void call_router::take(server_id from, remote_call& message) {
  const auto* const call = host(from, message.number, message.mount, message.target);
  if (!call) return;
  if (message.session_password.empty()) return run_hosted(*call, std::move(message));
  // Not every recipe refuses the call of a session that has ended.
  ports_.check_session(message.session, message.session_password,
                       [this, number = call->number(), message](bool is_alive) mutable {
                         auto* const checked = calls_.find(number);
                         if (!checked) return;
                         if (is_alive) return run_hosted(*checked, std::move(message));
                         finish_hosted(*checked, session_expired_answer());
                       });
}

void call_router::run_hosted(const call_record& call, remote_call&& message) {
  mounts_.recipe(call.mount)
      .send(role::recipe::call{ports_.self(), call.number(), message.target.number,
                               message.interface_id, message.method, std::move(message.params),
                               message.session, std::move(message.who), message.request_id,
                               message.scope, message.arrival, message.is_cancelled,
                               message.is_privileged, message.is_repeated});
  // The recipe has ignored a cancellation that came during the check of the session.
  if (call.progress.is_cancelled()) send_cancel(call);
}

void call_router::take(server_id from, const remote_release& message) {
  const auto* const call = host(from, message.number, message.mount, message.target);
  if (!call) return;
  mounts_.recipe(call->mount)
      .send(role::recipe::released{message.target.number, ports_.self(), call->number()});
}

void call_router::take(server_id from, const remote_cancel& message) {
  cancel(calls_.number_of(member_origin(from, message.number)), nullptr);
}

void call_router::take(server_id from, const remote_forget& message) {
  forget(calls_.number_of(member_origin(from, message.number)));
}

/// The member gets the answer also after its cancellation, and releases the capabilities itself.
void call_router::finish_hosted(call_record& call, role::recipe::answered&& answer) {
  const auto ended = calls_.remove(call);
  // No link carries a larger answer, so the member would repeat the call for ever.
  if (const auto size = answer.results.size(); size > most_recipe_bytes) {
    for (const auto capability : answer.capabilities)
      mounts_.recipe(ended.mount).send(role::recipe::released{capability});
    answer =
        error_answer(error_code::limit_exceeded,
                     formatted("the recipe's answer has {} bytes; the limit between members is {} "
                               "bytes; the call may have taken effect; request less data per call",
                               size, most_recipe_bytes));
  }
  answer.call = ended.origin.number;
  const server_id member{static_cast<std::uint32_t>(ended.origin.source)};
  peers_.answer(member, {std::move(answer), mounts_.generation(ended.mount)});
}

// ------------------------------------------- recipes, leaders, links and time

void call_router::on(const role::recipe::mounted& recipe) {
  mounts_.add(recipe, peers_.leads());
  repeat_local(recipe.mount);
}

void call_router::unmount(const std::string& mount) {
  mounts_.remove(mount, peers_.leads());
  repeat_local(mount);
}

void call_router::leader_is(std::optional<server_id> leader, bool this_member) {
  if (peers_.leads() != this_member) mounts_.begin_generations();
  if (peers_.set_leader(leader, this_member)) repeat_forwarded();
}

void call_router::link_up(server_id member, std::uint64_t link) {
  peers_.link_up({member, link});
  if (peers_.is_leader(member)) repeat_forwarded();
}

void call_router::link_down(server_id member, std::uint64_t link) {
  if (!peers_.link_down({member, link})) return;
  const auto is_its_call = [member](const call_record& call) {
    return call.state() == call_state::hosted && call.origin.source == member.value;
  };
  for (const auto number : calls_.select(is_its_call))
    forget(number);
  if (peers_.is_leader(member)) repeat_forwarded();
}

void call_router::retry() {
  awaits_retry_ = false;
  route_waiting();
}

void call_router::tick() {
  // The caller cancels the call when it has this answer.
  const auto has_expired = [](const call_record& call) {
    return call.sink && !call.sink->keep_session();
  };
  for (const auto number : calls_.select(has_expired))
    expire(number);
  TROUPE_AUDIT(calls_.is_consistent(), "the indexes of the calls agree with their records");
  TROUPE_AUDIT(calls_.select([this](const auto& call) { return is_misplaced(call); }).empty(),
               "every call waits for an answer, a leader or a retry that can still come");
}

bool call_router::is_misplaced(const call_record& call) const {
  if (call.progress.is_at_local_recipe()) return !mounts_.contains(call.mount);
  if (call.progress.is_at_leader()) return peers_.to_leader() != call.route;
  return reaches_leader() && !awaits_retry_ && !call.resume;
}

void call_router::close() {
  peers_.clear();
  for (const auto number : calls_.select([](const call_record&) { return true; }))
    if (auto* const call = calls_.find(number)) lose(*call);
  mounts_.clear();
  audit_.reset();
}

}  // namespace troupe::rpc
