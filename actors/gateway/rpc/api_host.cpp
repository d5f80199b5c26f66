#include "actors/gateway/rpc/api_host.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/base/check.hpp>
#include <troupe/base/history_origin.hpp>
#include <troupe/base/text.hpp>

#include "actors/gateway/rpc/http_calls.hpp"

namespace troupe::rpc {
namespace {

using role::api::reply;

/// Another member can take a session between its resume and its write. The write is then repeated.
constexpr int max_resumes = 16;
/// Requests outlast an ordinary election. After this time their clients try another member.
constexpr std::chrono::seconds max_unavailable{3};
constexpr milliseconds temporary_session_timeout{10'000};

reply error_reply(error_code error, std::string reason = {},
                  role::recipe::refusal_facts about = {}) {
  return {0, error, std::move(reason), std::move(about)};
}

reply unavailable_reply() {
  return error_reply(error_code::not_leader,
                     "this member is starting or has no leader, or its links are too slow; retry, "
                     "or use another member");
}

reply error_reply(problem&& error) {
  auto made = error_reply(error.error, std::move(error.text), {{}, error.limit, error.size});
  switch (error.what) {
  case problem::kind::of_tree:
    break;
  case problem::kind::bad_arguments:
  case problem::kind::behind:
    made.error = error_code::bad_arguments;
    break;
  case problem::kind::overrun:
    made = error_reply(error_code::limit_exceeded);
    made.overrun = true;
    break;
  case problem::kind::too_large:
  case problem::kind::too_many:
    made.error = error_code::limit_exceeded;
    break;
  case problem::kind::session_moved:
    made.error = error_code::session_moved;
    break;
  case problem::kind::session_expired:
    made.error = error_code::session_expired;
    break;
  }
  return made;
}

reply value_reply(decltype(reply::value) value) {
  reply made;
  made.value = std::move(value);
  return made;
}

freshness freshness_for(bool linearizable) {
  return {linearizable ? freshness::kind::max_lag : freshness::kind::local, {}, {}};
}

reply outcome_reply(outcome&& result) {
  reply made;
  if (auto* error = std::get_if<problem>(&result.what))
    made = error_reply(std::move(*error));
  else if (auto* results = std::get_if<std::vector<write_result>>(&result.what))
    made.value = std::move(*results);
  else if (auto* node = std::get_if<read_result>(&result.what))
    made.value = std::move(*node);
  else if (auto* page = std::get_if<name_page>(&result.what))
    made.value = role::api::child_page{std::move(page->names), page->more, page->parent};
  made.zxid = result.at;
  return made;
}

bool has_write_error(const reply& made, error_code error) {
  const auto* results = std::get_if<std::vector<write_result>>(&made.value);
  return results && std::ranges::count(*results, error, &write_result::error) > 0;
}

bool wants_temporary_session(const role::api::request& request) {
  const auto* call = std::get_if<role::api::call>(&request.action);
  return call && call->temporary_session && !request.session;
}

bool may_change_state(const role::api::action& action) {
  if (const auto* ask = std::get_if<role::api::ask_leader>(&action))
    return ask->request.what != member_request::kind::list;
  if (const auto* manage = std::get_if<role::api::manage_sessions>(&action))
    return manage->what == role::api::manage_sessions::kind::close ||
           manage->what == role::api::manage_sessions::kind::resume_recipe;
  return std::holds_alternative<role::api::write>(action) ||
         std::holds_alternative<role::api::call>(action);
}

/// Whether the action waits for the leader, and a refused resume can still stop it or discard it.
/// A close would end the session that its own resume needs.
bool can_accompany(const role::api::action& action) {
  if (const auto* read = std::get_if<role::api::read>(&action)) return read->linearizable;
  if (const auto* list = std::get_if<role::api::list>(&action)) return list->linearizable;
  if (std::holds_alternative<role::api::write>(action)) return !closes_own_session(action);
  return std::holds_alternative<role::api::call>(action);
}

/// Returns the reply to a request whose resume is refused, and whose action has ended with `made`.
/// It is never a success, because a client counts the session's timeout from its last success.
reply reply_after_refusal(const role::api::action& action, const reply& made) {
  if (!may_change_state(action) || made.error == error_code::session_expired ||
      has_write_error(made, error_code::session_expired) ||
      has_write_error(made, error_code::session_moved))
    return error_reply(error_code::session_expired);
  return error_reply(error_code::operation_timeout,
                     "the session has ended during the request, which may have taken effect; "
                     "check the result, and open a new session");
}

/// Returns the error that ends a watch after `loss`, or nothing if the watch may go on.
std::optional<reply> error_after(gateways::access_loss loss, const role::api::watch& watch,
                                 const identities& caller, const access_policy& policy) {
  if (loss == gateways::access_loss::none) return std::nullopt;
  if (loss == gateways::access_loss::login)
    return error_reply(error_code::auth_failed, gateways::to_string(loss));
  if (policy.grants(caller, permission_read, watch.path)) return std::nullopt;
  return error_reply(error_code::no_auth, policy.denial(caller, permission_read, watch.path));
}

}  // namespace

// The desk calls these back. Each names its request by key, because the request may have ended.

class api_host::on_session final : public opening_sink {
public:
  on_session(api_host& host, request_key key) : host_(host), key_(key) {}
  void verified() override { host_.verified(key_); }
  void granted(granted_session&& session) override { host_.granted(key_, std::move(session)); }
  void refused(problem&& error) override { host_.refused(key_, std::move(error)); }

private:
  api_host& host_;
  const request_key key_;
};

class api_host::on_outcome final : public pending_batch {
public:
  on_outcome(api_host& host, request_key key) : host_(host), key_(key) {}
  void done(std::unique_ptr<pending_batch>) override {
    host_.completed(key_, outcome_reply(std::move(result.outcomes.front())));
  }

private:
  api_host& host_;
  const request_key key_;
};

/// The desk forbids releasing a member inside these calls, so only `cancel` ends a watch.
class api_host::on_changes final : public stream_sink {
public:
  on_changes(api_host& host, request_key key, bool starts_with_contents)
      : host_(host), key_(key), starts_with_contents_(starts_with_contents) {}
  void opened(std::uint64_t number, zxid at) override {
    if (auto* request = host_.find(key_)) request->stream = number;
    // A client that learned the position first could resume there without the contents.
    if (!starts_with_contents_) happened({}, at, 0);
  }
  void refused(problem&& error) override { host_.send(key_, error_reply(std::move(error))); }
  void happened(const std::vector<role::tree::tree_change>& changes, zxid through,
                std::size_t bytes) override {
    if (const auto* request = host_.find(key_))
      request->request.from.send(role::api::changes{key_.number, changes, through, bytes});
  }
  void ended(const stream_end& end) override {
    TROUPE_CHECK(!end.session, "a watch belongs to no session");
    problem overrun;
    overrun.what = problem::kind::overrun;
    refused(end.failed.value_or(overrun));
  }

private:
  api_host& host_;
  const request_key key_;
  const bool starts_with_contents_;
};

api_host::pending* api_host::find(request_key key) {
  const auto found = requests_.find(key);
  return found == requests_.end() ? nullptr : &found->second;
}

void api_host::on(role::api::request& message) {
  const auto refuse = [&](reply error) {
    error.number = message.key.number;
    message.from.send(std::move(error));
  };
  if (!desk_.serving()) return refuse(unavailable_reply());
  auto admitted = admission_.admit(message, desk_.access());
  if (auto* const error = std::get_if<reply>(&admitted)) return refuse(std::move(*error));
  auto& ticket = std::get<api_admission::ticket>(admitted);
  unavailable_since_.reset();

  const bool needs_session = message.session || wants_temporary_session(message) ||
                             std::holds_alternative<role::api::open_session>(message.action);
  const bool is_call = std::holds_alternative<role::api::call>(message.action);
  const auto arrival = is_call ? recipes_.stamp() : 0;
  if (!needs_session && is_call)
    return start_http_call(recipes_, message, std::move(ticket), {}, nullptr, arrival);
  const auto key = message.key;
  const auto [entry, is_new] =
      requests_.try_emplace(key, pending{std::move(message), std::move(ticket), arrival});
  TROUPE_CHECK(is_new, "a client never reuses the number of a request");
  if (needs_session)
    acquire_session(entry->second);
  else
    execute(entry->second, {});
}

/// Opens or resumes the request's session.
void api_host::acquire_session(pending& request) {
  TROUPE_CHECK(request.state == stage::admitted || request.state == stage::running,
               "a request has one handshake at a time, and a watch has none");
  request.state = stage::needs_session;
  session_wish wish;
  wish.link = api_link;
  wish.timeout = temporary_session_timeout;
  if (const auto* open = std::get_if<role::api::open_session>(&request.request.action)) {
    wish.timeout = open->timeout;
  } else if (const auto& token = request.request.session) {
    wish.timeout = token->timeout;
    wish.resumes = token->session;
    wish.password = token->password;
    wish.seen_elsewhere = token->seen;
    wish.wants_notice = request.resumes == 0 && can_accompany(request.request.action);
    request.is_heartbeat = std::holds_alternative<role::api::keep_alive>(request.request.action) &&
                           admin_.has_stayed(token->session);
    wish.is_heartbeat = request.is_heartbeat;
    ++request.resumes;
  }
  if (!wish.resumes) wish.who = request.ticket.caller();
  desk_.open(std::move(wish), std::make_unique<on_session>(*this, request.request.key));
}

/// Starts the action before the leader has answered the resume, if that is safe.
void api_host::verified(request_key key) {
  auto* const request = find(key);
  if (!request || request->state != stage::needs_session || !request->request.from) return;
  const auto session = request->request.session->session;
  if (!desk_.serving()) return;
  // The resume must first stop the writes that another connection of the session has left behind.
  if (!admin_.has_stayed(session) || desk_.is_held(session)) return;
  request->state = stage::accompanying;
  if (!std::holds_alternative<role::api::call>(request->request.action))
    return execute(*request, session);
  start_accompanying_call(recipes_, request->request, request->ticket.caller(), request->arrival,
                          [this, key](reply&& made) { completed(key, std::move(made)); });
}

void api_host::refused(request_key key, problem&& error) {
  auto* const request = find(key);
  if (!request) return;
  if (request->state == stage::needs_session) return finish(key, error_reply(std::move(error)));
  if (request->state == stage::awaits_resume)
    return finish(key, reply_after_refusal(request->request.action, *request->early_reply));
  TROUPE_CHECK(request->state == stage::accompanying, "a handshake is answered once");
  request->state = stage::resume_refused;
  report_resume(recipes_, key, false);
}

void api_host::granted(request_key key, granted_session&& session) {
  // A member that holds the session would end as soon as the next request resumes it.
  desk_.release(session.number);
  auto* const request = find(key);
  if (!request) return;
  // A heartbeat does not bring back a session that has moved meanwhile.
  const bool has_left = request->is_heartbeat && !admin_.has_stayed(session.session);
  admin_.note_http_client(session.session, session.timeout, request->ticket.caller(),
                          request->request.client_name);
  if (has_left) admin_.note_move(session.session);
  const auto before = std::exchange(request->state, stage::running);
  if (before == stage::accompanying) return report_resume(recipes_, key, true);
  if (before == stage::awaits_resume)
    return completed(key, std::move(*std::exchange(request->early_reply, nullptr)));
  TROUPE_CHECK(before == stage::needs_session, "a handshake is answered once");
  const auto& action = request->request.action;
  const bool opens = std::holds_alternative<role::api::open_session>(action);
  const bool cancelled = !request->request.from;
  std::unique_ptr<temporary_session> temporary;
  if (wants_temporary_session(request->request) || (opens && cancelled))
    temporary =
        std::make_unique<temporary_session>(desk_, request->ticket.caller(), session.session);
  // A cancelled close goes on, because its resume has renewed the session without a login.
  if ((cancelled && !closes_own_session(action)) || !desk_.serving())
    return finish(key, unavailable_reply());
  if (opens || std::holds_alternative<role::api::keep_alive>(action)) {
    return finish(key, value_reply(role::api::session_token{session.session, session.timeout,
                                                            std::move(session.password)}));
  }
  if (!std::holds_alternative<role::api::call>(action)) return execute(*request, session.session);
  auto entry = requests_.extract(key);
  start_http_call(recipes_, entry.mapped().request, std::move(entry.mapped().ticket),
                  session.session, std::move(temporary), entry.mapped().arrival);
}

/// The request may have ended when this returns.
void api_host::execute(pending& request, session_id session) {
  auto& action = request.request.action;
  TROUPE_CHECK(!std::holds_alternative<role::api::call>(action), "the router has the calls");
  if (request.state == stage::admitted) request.state = stage::running;
  if (auto* write = std::get_if<role::api::write>(&action)) {
    if (!write->in_session) return submit(request, {}, {std::move(write->op), {}, 0});
    // The operation is copied, because it is repeated if the session moves.
    return submit(request, session, {write->op, {}, write->request_id});
  }
  if (auto* read = std::get_if<role::api::read>(&action))
    return submit(request, {}, {std::move(read->op), freshness_for(read->linearizable), 0});
  if (const auto* list = std::get_if<role::api::list>(&action)) {
    return submit(request, {},
                  {list_op{list->path, list->prefix, list->after, list->limit},
                   freshness_for(list->linearizable), 0});
  }
  if (const auto* watch = std::get_if<role::api::watch>(&action))
    return start_watch(request, *watch);
  if (const auto* ask = std::get_if<role::api::ask_leader>(&action))
    return submit(request, {}, {write_op{to_operation(ask->request)}, {}, 0});
  if (const auto* manage = std::get_if<role::api::manage_sessions>(&action)) {
    return admin_.execute(
        *manage, request.ticket.caller(), request.request.is_local_admin,
        [this, key = request.request.key](reply&& made) { finish(key, std::move(made)); });
  }
  if (std::holds_alternative<role::api::list_mounts>(action)) {
    auto mounts = value_reply(recipes_.mounts().list());
    if (desk_.server().trial) mounts.reason = trial_refusal;
    return finish(request.request.key, std::move(mounts));
  }
  finish(request.request.key, error_reply(error_code::session_expired));
}

/// Each request has its own member, so requests share neither identities nor an order.
void api_host::submit(const pending& request, session_id session, operation&& op) {
  const auto required =
      request.state == stage::accompanying ? request.request.session->session : session_id{};
  const auto member = desk_.join(api_link, request.ticket.caller(), session, required,
                                 request.request.is_local_admin);
  std::vector<operation> batch;
  batch.push_back(std::move(op));
  desk_.submit(member, std::move(batch), std::make_unique<on_outcome>(*this, request.request.key));
  desk_.release(member);  // The desk keeps the member until it has answered.
}

void api_host::completed(request_key key, reply&& reply) {
  auto* const request = find(key);
  if (!request) return;
  if (request->state == stage::accompanying) {
    request->state = stage::awaits_resume;
    request->early_reply = std::make_unique<role::api::reply>(std::move(reply));
    return;
  }
  if (request->state == stage::resume_refused)
    return finish(key, reply_after_refusal(request->request.action, reply));
  TROUPE_CHECK(request->state == stage::running, "an action is answered once");
  if (has_write_error(reply, error_code::session_moved) && request->request.from &&
      request->resumes < max_resumes)
    return acquire_session(*request);
  finish(key, std::move(reply));
}

void api_host::start_watch(pending& request, const role::api::watch& watch) {
  request.state = stage::watching;
  request.member = desk_.join(api_link, request.ticket.caller(), {});
  const bool starts_with_contents = watch.contents && !watch.after;
  stream_wish wish;
  wish.path = watch.path;
  wish.reports_closed = watch.contents;
  if (watch.after) {
    wish.from = stream_wish::start::after;
    wish.after = *watch.after;
  } else if (starts_with_contents) {
    wish.from = stream_wish::start::contents;
    wish.linearizable = true;
    wish.max_link_bytes = limits_.held_bytes / 4;
  }
  desk_.follow(request.member, std::move(wish),
               std::make_unique<on_changes>(*this, request.request.key, starts_with_contents));
}

void api_host::on(const role::api::cancel& message) {
  auto* const request = find(message.key);
  if (!request) return cancel_http_call(recipes_, message.key);
  request->request.from.reset();
  if (request->state != stage::needs_session && request->state != stage::awaits_resume &&
      std::holds_alternative<role::api::call>(request->request.action)) {
    cancel_http_call(recipes_, message.key);
    return completed(message.key, {});
  }
  // Other requests count against the limits until the desk has answered them.
  if (request->state == stage::watching) finish(message.key, {});
}

void api_host::on(const role::api::changes_sent& message) {
  if (const auto* request = find(message.key)) desk_.stream_taken(request->stream, message.bytes);
}

void api_host::tick(monotonic_time now) {
  if (desk_.serving()) {
    unavailable_since_.reset();
  } else if (!unavailable_since_) {
    unavailable_since_ = now;
  } else if (now - *unavailable_since_ >= max_unavailable) {
    abort_all("this member has no leader");
  }
}

void api_host::end_after(const gateways::access_change& change) {
  end_http_calls(recipes_, change);
  std::vector<std::pair<request_key, reply>> ended;
  for (const auto& [key, request] : requests_) {
    const auto* watch = std::get_if<role::api::watch>(&request.request.action);
    if (!watch) continue;
    const auto& caller = request.ticket.caller();
    if (auto error = error_after(change.loss_of(caller), *watch, caller, desk_.access()))
      ended.emplace_back(key, *std::move(error));
  }
  for (auto& [key, error] : ended)
    finish(key, std::move(error));
}

void api_host::abort_all(const char* reason) {
  const auto unknown = formatted(
      "{}; the request may or may not have taken effect; check the result before you repeat it",
      reason);
  abort_http_calls(recipes_, unknown);
  while (!requests_.empty()) {
    const auto& [key, request] = *requests_.begin();
    finish(key, may_change_state(request.request.action)
                    ? error_reply(error_code::operation_timeout, unknown)
                    : error_reply(error_code::not_leader,
                                  formatted("{}; retry, or use another member", reason)));
  }
  TROUPE_CHECK(idle(), "every ticket belongs to a request or to a recipe call");
  desk_.release_link(api_link);
}

void api_host::send(request_key key, reply&& reply) {
  reply.number = key.number;
  if (const auto* request = find(key)) request->request.from.send(std::move(reply));
}

void api_host::finish(request_key key, reply&& reply) {
  send(key, std::move(reply));
  const auto entry = requests_.extract(key);
  if (entry && entry.mapped().state == stage::watching) desk_.release(entry.mapped().member);
}

}  // namespace troupe::rpc
