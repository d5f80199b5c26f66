#include "actors/gateway/rpc/api_host.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include <troupe/base/check.hpp>
#include <troupe/base/identity_set.hpp>

#include "actors/gateway/rpc/recipe_audit.hpp"
#include "actors/gateway/sessions/logins.hpp"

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
                     "this member is starting or has no leader; retry, or use another member");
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

bool session_has_moved(const outcome& result) {
  const auto* results = std::get_if<std::vector<write_result>>(&result.what);
  return results && std::ranges::any_of(*results, [](const write_result& item) {
           return item.error == error_code::session_moved;
         });
}

bool wants_temporary_session(const role::api::request& request) {
  const auto* call = std::get_if<role::api::call>(&request.action);
  return call && call->temporary_session && !request.session;
}

bool closes_own_session(const role::api::action& action) {
  const auto* write = std::get_if<role::api::write>(&action);
  return write && write->in_session && std::holds_alternative<close_session_op>(write->op);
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

/// Returns the error that ends a watch or a call after `loss`, or nothing if it may go on.
std::optional<reply> error_after(gateways::access_loss loss, const role::api::action& action,
                                 const identities& caller, const access_policy& policy) {
  const auto* watch = std::get_if<role::api::watch>(&action);
  if (loss == gateways::access_loss::login) {
    if (watch) return error_reply(error_code::auth_failed, gateways::to_string(loss));
    return error_reply(error_code::operation_timeout,
                       std::string{"the call may have taken effect before it was ended: "} +
                           gateways::to_string(loss));
  }
  // Only a recipe knows which path a call needs, so it checks its waiting calls itself.
  if (!watch || policy.grants(caller, permission_read, watch->path)) return std::nullopt;
  return error_reply(error_code::no_auth, policy.denial(caller, permission_read, watch->path));
}

class ignored_batch final : public pending_batch {
public:
  void done(std::unique_ptr<pending_batch>) override {}
};

}  // namespace

// The desks call these back. Each names its request by key, because the request may have ended.

class api_host::on_session final : public opening_sink {
public:
  on_session(api_host& host, request_key key) : host_(host), key_(key) {}
  void granted(granted_session&& session) override { host_.granted(key_, std::move(session)); }
  void refused(problem&& error) override { host_.finish(key_, error_reply(std::move(error))); }

private:
  api_host& host_;
  const request_key key_;
};

class api_host::on_outcome final : public pending_batch {
public:
  on_outcome(api_host& host, request_key key) : host_(host), key_(key) {}
  void done(std::unique_ptr<pending_batch>) override {
    host_.completed(key_, std::move(result.outcomes.front()));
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

class api_host::on_answer final : public recipe_sink {
public:
  on_answer(api_host& host, request_key key) : host_(host), key_(key) {}
  void answered(role::recipe::answered&& answer, std::uint64_t) override {
    host_.answered(key_, std::move(answer));
  }

private:
  api_host& host_;
  const request_key key_;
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
  if (requests_.size() >= limits_.outstanding_operations) {
    return refuse(
        error_reply(error_code::throttled,
                    "too many requests are in progress (max_outstanding_operations); retry later",
                    {{}, limits_.outstanding_operations, requests_.size() + 1}));
  }
  if (bytes_ + message.bytes > limits_.held_bytes / 2) {
    return refuse(error_reply(error_code::throttled,
                              "this request and those in progress exceed half of max_held_bytes of "
                              "gateway.rpc; retry later, or send less",
                              {{}, limits_.held_bytes / 2, bytes_ + message.bytes}));
  }
  const auto known = gateways::http_caller(message.address, message.verified, message.digest,
                                           desk_.access(), limits_.logins, limits_.super_digest);
  if (!known)
    return refuse(
        error_reply(error_code::auth_failed, "the user name is too long; send a shorter one"));
  const auto& caller = *known;
  if (desk_.access().is_revoked(caller.current()))
    return refuse(
        error_reply(error_code::auth_failed, gateways::to_string(gateways::access_loss::login)));
  // The HTTP gateway lists the mounts for itself. The native port shows them to any client too.
  const bool is_public = std::holds_alternative<role::api::list_mounts>(message.action);
  const bool is_admitted = limits_.logins.admits(caller);
  // A session's password is enough to close it.
  const bool needs_login = !is_public && !closes_own_session(message.action);
  if (needs_login && !is_admitted) {
    if (limits_.audit) limits_.audit->login_missing(audit_protocol::http, caller.current(), {});
    return refuse(error_reply(error_code::auth_failed, authentication_required));
  }
  if (message.session &&
      !(is_admitted && gateways::may_continue_session(caller.current(), desk_.access()))) {
    if (needs_login) {
      return refuse(error_reply(error_code::auth_failed,
                                gateways::session_denial(caller.current(), desk_.access())));
    }
    if (is_public) message.session.reset();  // Resuming would renew it.
  }

  unavailable_since_.reset();
  const auto [entry, is_new] = requests_.try_emplace(message.key);
  TROUPE_CHECK(is_new, "a client never reuses the number of a request");
  auto& request = entry->second;
  bytes_ += message.bytes;
  request.caller = caller.current();
  request.request = std::move(message);
  if (request.request.session || wants_temporary_session(request.request) ||
      std::holds_alternative<role::api::open_session>(request.request.action))
    acquire_session(request);
  else
    execute(request, {});
}

/// Opens or resumes the request's session.
void api_host::acquire_session(pending& request) {
  session_wish wish;
  wish.link = api_link;
  wish.timeout = temporary_session_timeout;
  if (const auto* open = std::get_if<role::api::open_session>(&request.request.action)) {
    wish.timeout = open->timeout;
  } else if (const auto& token = request.request.session) {
    wish.timeout = token->timeout;
    wish.resumes = token->session;
    wish.password = token->password;
    ++request.resumes;
  }
  desk_.open(std::move(wish), std::make_unique<on_session>(*this, request.request.key));
}

void api_host::granted(request_key key, granted_session&& session) {
  // A member that holds the session would end as soon as the next request resumes it.
  desk_.release(session.number);
  auto* const request = find(key);
  if (!request) return;
  admin_.note_http_client(session.session, session.timeout, request->caller,
                          request->request.client_name);
  const auto& action = request->request.action;
  const bool opens = std::holds_alternative<role::api::open_session>(action);
  const bool cancelled = !request->request.from;
  if (wants_temporary_session(request->request) || (opens && cancelled))
    request->member = desk_.join(api_link, request->caller, session.session);
  // A cancelled close goes on, because its resume has renewed the session without a login.
  if ((cancelled && !closes_own_session(action)) || !desk_.serving())
    return finish(key, unavailable_reply());
  if (opens || std::holds_alternative<role::api::keep_alive>(action)) {
    return finish(key, value_reply(role::api::session_token{session.session, session.timeout,
                                                            std::move(session.password)}));
  }
  execute(*request, session.session);
}

/// The request may have ended when this returns.
void api_host::execute(pending& request, session_id session) {
  auto& action = request.request.action;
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
  if (const auto* call = std::get_if<role::api::call>(&action))
    return start_call(request, *call, session);
  if (const auto* ask = std::get_if<role::api::ask_leader>(&action))
    return submit(request, {}, {write_op{to_operation(ask->request)}, {}, 0});
  if (const auto* manage = std::get_if<role::api::manage_sessions>(&action)) {
    return admin_.execute(*manage, request.caller, [this, key = request.request.key](reply&& made) {
      finish(key, std::move(made));
    });
  }
  if (std::holds_alternative<role::api::list_mounts>(action))
    return finish(request.request.key, value_reply(recipes_.mounts()));
  finish(request.request.key, error_reply(error_code::session_expired));
}

/// Each request has its own member, so requests share neither identities nor an order.
void api_host::submit(const pending& request, session_id session, operation&& op) {
  const auto member = desk_.join(api_link, request.caller, session);
  std::vector<operation> batch;
  batch.push_back(std::move(op));
  desk_.submit(member, std::move(batch), std::make_unique<on_outcome>(*this, request.request.key));
  desk_.release(member);  // The desk keeps the member until it has answered.
}

void api_host::completed(request_key key, outcome&& result) {
  auto* const request = find(key);
  if (!request) return;
  if (session_has_moved(result) && request->request.from && request->resumes < max_resumes)
    return acquire_session(*request);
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
  finish(key, std::move(made));
}

void api_host::start_watch(pending& request, const role::api::watch& watch) {
  request.member = desk_.join(api_link, request.caller, {});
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

void api_host::start_call(pending& request, const role::api::call& call, session_id session) {
  const auto key = request.request.key;
  if (call.params.size() > most_recipe_bytes) {
    return finish(key, error_reply(error_code::limit_exceeded,
                                   "the parameters exceed the limit for a recipe call; send less",
                                   {call.mount, most_recipe_bytes, call.params.size()}));
  }
  request.call_session = session;
  if (session) calls_by_session_.emplace(session, key);
  role::recipe::call made{{},
                          0,
                          0,
                          call.interface_id,
                          call.method,
                          call.params,
                          session,
                          request.caller,
                          call.request_id,
                          call.scope};
  auto sink = audited(limits_.audit, audit_protocol::http, call.mount, made,
                      std::make_unique<on_answer>(*this, key));
  made.who = with_certificates(made.who, request.request.certificate_ids);
  const auto number = recipes_.call(std::string{call.mount}, {}, std::move(made), std::move(sink));
  if (auto* const unanswered = find(key)) unanswered->call = number;
}

void api_host::answered(request_key key, role::recipe::answered&& answer) {
  if (auto* const request = find(key)) request->call = 0;
  finish(key, {0, answer.error, std::move(answer.why), std::move(answer.about), false, answer.zxid,
               std::move(answer.results)});
}

void api_host::on(const role::api::cancel& message) {
  auto* const request = find(message.key);
  if (!request) return;
  request->request.from.reset();
  // Other requests count against the limits until the desk has answered them.
  if (request->member != 0 || request->call != 0) finish(message.key, {});
}

void api_host::on(const role::api::changes_sent& message) {
  if (const auto* request = find(message.key)) desk_.stream_taken(request->stream, message.bytes);
}

void api_host::on(const role::tree::output& message) {
  if (calls_by_session_.empty()) return;
  for (const auto& item : message.items) {
    const auto* ended = std::get_if<role::tree::session_ended>(&item);
    if (!ended) continue;
    auto next = calls_by_session_.lower_bound({ended->session, {}});
    while (next != calls_by_session_.end() && next->first == ended->session)
      finish((next++)->second,
             error_reply(error_code::session_expired,
                         "the session has ended during the call, which may have taken effect; open "
                         "a new session"));
  }
}

void api_host::tick(monotonic_time now) {
  if (desk_.serving()) {
    unavailable_since_.reset();
    for (const auto& [key, request] : requests_)
      if (wants_temporary_session(request.request)) desk_.touch(request.member);
  } else if (!unavailable_since_) {
    unavailable_since_ = now;
  } else if (now - *unavailable_since_ >= max_unavailable) {
    abort_all("this member has no leader");
  }
}

void api_host::end_after(const gateways::access_change& change) {
  std::vector<std::pair<request_key, reply>> ended;
  for (const auto& [key, request] : requests_) {
    const auto& action = request.request.action;
    if (request.call == 0 && !std::holds_alternative<role::api::watch>(action)) continue;
    const auto loss = change.loss_of(request.caller);
    if (loss == gateways::access_loss::none) continue;
    if (auto error = error_after(loss, action, request.caller, desk_.access()))
      ended.emplace_back(key, *std::move(error));
  }
  for (auto& [key, error] : ended)
    finish(key, std::move(error));
}

void api_host::abort_all(const char* reason) {
  while (!requests_.empty()) {
    const auto& [key, request] = *requests_.begin();
    const bool may_change = may_change_state(request.request.action);
    // A cancellation could reach the leader after the client's retry on another member.
    if (request.call != 0) recipes_.forget(request.call);
    const char* const advice =
        may_change ? "; the request may or may not have taken effect; check the result before you "
                     "repeat it"
                   : "; retry, or use another member";
    finish(key, error_reply(may_change ? error_code::operation_timeout : error_code::not_leader,
                            std::string{reason} + advice));
  }
  desk_.release_link(api_link);
}

void api_host::close_session(std::uint64_t member) {
  std::vector<operation> batch(1);
  batch.front().what = write_op{close_session_op{close_cause::client}};
  desk_.submit(member, std::move(batch), std::make_unique<ignored_batch>());
}

void api_host::send(request_key key, reply&& reply) {
  reply.number = key.number;
  if (const auto* request = find(key)) request->request.from.send(std::move(reply));
}

void api_host::finish(request_key key, reply&& reply) {
  send(key, std::move(reply));
  const auto entry = requests_.extract(key);
  if (entry.empty()) return;
  const auto& request = entry.mapped();
  bytes_ -= request.request.bytes;
  calls_by_session_.erase({request.call_session, key});
  if (request.call != 0) {
    // The cancellation is sent once. The desk would repeat it at every later leader, where it could
    // release a lock that the client has acquired again in the meantime.
    recipes_.cancel(request.call, nullptr);
    recipes_.forget(request.call);
  }
  if (request.member == 0) return;
  if (!std::holds_alternative<role::api::watch>(request.request.action))
    close_session(request.member);
  desk_.release(request.member);
}

}  // namespace troupe::rpc
