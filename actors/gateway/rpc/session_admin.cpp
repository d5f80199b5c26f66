#include "actors/gateway/rpc/session_admin.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <memory>
#include <utility>
#include <variant>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

#include "actors/gateway/sessions/session_json.hpp"

namespace troupe::rpc {
namespace {

using session_task = role::api::manage_sessions::kind;

constexpr std::size_t max_ended_sessions = 100;
constexpr int max_resume_attempts = 16;

class batch_callback final : public pending_batch {
public:
  explicit batch_callback(std::function<void(std::vector<outcome>&)> callback)
      : callback_(std::move(callback)) {}
  void done(std::unique_ptr<pending_batch> /*self*/) override { callback_(result.outcomes); }

private:
  const std::function<void(std::vector<outcome>&)> callback_;
};

operation local_read(read_op op) { return {std::move(op), {}, 0}; }

bool is_open_to_everybody(const outcome& root_acl) {
  const auto* node = std::get_if<read_result>(&root_acl.what);
  const acl_entry open{permission_all, {"world", "anyone"}};
  return node != nullptr && std::ranges::find(node->acl, open) != node->acl.end();
}

role::api::reply failed_read(const outcome& failed) {
  const auto& cause = std::get<problem>(failed.what);
  return {0, cause.error == error_code::ok ? error_code::limit_exceeded : cause.error, cause.text};
}

role::api::reply unknown_session() {
  return {0, error_code::no_node,
          "there is no open session with this id; `troupe sessions` lists the open sessions"};
}

role::api::reply report_reply(role::api::session_report report) {
  role::api::reply made;
  made.value = std::move(report);
  return made;
}

}  // namespace

blob json_of(const role::api::reply& reply) {
  if (const auto* document = std::get_if<blob>(&reply.value)) return *document;
  const auto* report = std::get_if<role::api::session_report>(&reply.value);
  if (report == nullptr) return {};
  nlohmann::json page{{"sessions", nlohmann::json::array()}, {"more", report->more}};
  for (const auto& session : report->sessions) {
    auto& shown = page["sessions"].emplace_back(gateways::session_json(session));
    if (session.facts.wrote != zxid{}) shown["wrote"] = to_string(session.facts.wrote);
  }
  return blob{
      std::string_view{page.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)}};
}

session_admin::session_admin(desk& sessions, const link_limits& limits, const sdk::clock& clock,
                             std::function<void(bool)> request_usage,
                             std::function<void()> request_members,
                             std::shared_ptr<sdk::fault_board> faults,
                             mount_admin::deployment mounts)
    : desk_(sessions), limits_(limits), clock_(clock), request_usage_(std::move(request_usage)),
      request_members_(std::move(request_members)), faults_(std::move(faults)),
      mounts_(std::move(mounts), clock,
              [this](std::vector<operation> operations, mount_admin::continuation done) {
                submit(std::make_shared<const std::vector<identity>>(1, identity{"super", ""}), {},
                       std::move(operations), std::move(done));
              }) {
  desk_.observe_session_ends([this](const role::tree::session_ended& event) { ended(event); });
}

void session_admin::execute(role::api::manage_sessions action, identities caller,
                            bool is_local_admin, completion done, audit_protocol protocol) {
  // It reads no ACL, so it also works without a leader.
  if (action.what == session_task::member_reports)
    return member_reports({action, std::move(caller), std::move(done), false});
  authorize(gateways::admin_action::control_session, caller, is_local_admin,
            [this, action, caller, done = std::move(done), protocol](bool privileged) {
              run({action, caller, done, privileged, protocol});
            });
}

void session_admin::authorize(gateways::admin_action action, const identities& caller,
                              bool is_local_admin, std::function<void(bool)> decided) {
  using gateways::admin_access;
  const auto access = desk_.policy().decide(action, caller, is_local_admin);
  if (access != admin_access::if_root_is_open) return decided(access == admin_access::granted);
  submit(caller, {}, {local_read(get_acl_op{"/"})},
         [decided = std::move(decided)](std::vector<outcome>& outcomes) {
           decided(is_open_to_everybody(outcomes.front()));
         });
}

void session_admin::deny(const task& request, std::string_view action) const {
  request.done({0, error_code::no_auth, desk_.policy().denial(action, request.caller)});
}

void session_admin::deny_control(const task& request, std::string_view action) const {
  request.done({0, error_code::no_auth, desk_.policy().control_denial(action, request.caller)});
}

void session_admin::run(const task& request) {
  if (request.action.what == session_task::list) return list(request);
  if (request.action.what == session_task::list_ended) return list_ended(request);
  if (request.action.what == session_task::top) return top(request);
  if (request.action.what == session_task::top_of_members) return top_of_members(request);
  if (request.action.what == session_task::du) return measure_subtree(request);
  if (request.action.what == session_task::manage_mount) return manage_mount(request);
  if (request.action.what == session_task::quarantines ||
      request.action.what == session_task::resume_recipe)
    return quarantines(request);
  const bool closes = request.action.what == session_task::close;
  if (limits_.audit && (closes || !request.privileged)) {
    limits_.audit->admin(request.protocol, request.caller, request.action.session,
                         closes ? "close_session" : "describe_session", "", request.privileged);
  }
  if (!request.privileged) return deny_control(request, "describing or closing a session");
  if (closes)
    close(request);
  else
    describe(request);
}

void session_admin::list(const task& request) {
  submit(request.caller, {},
         {local_read(list_sessions_op{request.action.session, request.action.limit})},
         [this, request](std::vector<outcome>& outcomes) {
           const auto* page = std::get_if<read_result>(&outcomes.front().what);
           if (!page) return request.done(failed_read(outcomes.front()));
           role::api::session_report report{{}, page->number != 0, request.privileged};
           for (const auto& facts : page->sessions)
             report.sessions.push_back({facts});
           add_clients(request, std::move(report));
         });
}

void session_admin::list_ended(const task& request) const {
  role::api::session_report report{.recently_ended = {ended_.begin(), ended_.end()}};
  for (auto& session : report.recently_ended)
    if (!request.privileged) session.user.clear();
  request.done(report_reply(std::move(report)));
}

void session_admin::top(const task& request) {
  if (!desk_.policy().may_inspect(request.caller)) return deny(request, "listing clients");
  await_usage(request, false);
}

void session_admin::top_of_members(const task& request) {
  if (!request.privileged) return deny_control(request, "listing the clients of all members");
  await_usage(request, true);
}

void session_admin::await_usage(const task& request, bool of_all_members) {
  auto& waiting = awaiting_usage_[of_all_members];
  waiting.push_back(request);
  if (waiting.size() == 1) request_usage_(of_all_members);
}

void session_admin::measure_subtree(const task& request) {
  if (!request.privileged) return deny_control(request, "measuring a subtree");
  du_.request(request.action.path, request.action.limit, desk_.server().server, request.done);
}

void session_admin::on(const role::usage::report& report) {
  for (const auto& request : std::exchange(awaiting_usage_[report.of_all_members], {}))
    request.done({.value = request.privileged ? report.full : report.redacted});
}

void session_admin::member_reports(const task& request) {
  if (!desk_.policy().may_inspect(request.caller))
    return deny(request, "reading the members' reports");
  await_members(request);
}

void session_admin::await_members(const task& request) {
  awaiting_members_.push_back(request);
  if (awaiting_members_.size() == 1) request_members_();
}

void session_admin::on(const role::members::document& document) {
  for (const auto& request : std::exchange(awaiting_members_, {})) {
    if (request.action.what == session_task::resume_recipe)
      resume_unless_risky(request, document);
    else
      request.done({.value = document.json});
  }
}

void session_admin::resume_unless_risky(const task& request,
                                        const role::members::document& document) {
  const auto risk = nlohmann::json::parse(document.json.view()).value("quorum_risk", "");
  if (risk.empty()) return resume_recipe(request, max_resume_attempts);
  request.done(
      {0, error_code::new_config_no_quorum,
       formatted("not resumed: {}. The resumed recipe could crash another member. Start or replace "
                 "any missing members and try again, or accept that risk with \"force\": true",
                 risk)});
}

void session_admin::quarantines(const task& request) {
  if (!faults_) return request.done({0, error_code::unimplemented});
  if (request.action.what == session_task::quarantines) {
    if (!desk_.policy().may_inspect(request.caller)) return deny(request, "listing quarantines");
    return request.done(
        {.value = blob{std::string_view{faults_->quarantine().list(clock_.wall())}}});
  }
  if (limits_.audit) {
    limits_.audit->admin(request.protocol, request.caller, request.action.session, "resume_recipe",
                         request.action.recipe, request.privileged);
  }
  if (!request.privileged) return deny_control(request, "resuming a recipe");
  if (!request.action.force) return await_members(request);
  resume_recipe(request, max_resume_attempts);
}

void session_admin::resume_recipe(const task& request, int attempts_left) {
  auto plan = faults_->quarantine().plan_resume(request.action.recipe, clock_.wall());
  if (!plan) {
    return request.done(
        {0, error_code::no_node,
         "no running recipe has this name or mount; `troupe recipe list` shows the recipes"});
  }
  const blob document{std::string_view{plan->document}};
  if (!plan->write) return request.done({.value = document});
  const auto server = std::make_shared<const std::vector<identity>>(1, identity{"super", ""});
  submit(server, {}, {operation{*std::move(plan->write), {}, 0}},
         [this, request, attempts_left, document,
          mount = plan->mount](std::vector<outcome>& outcomes) {
           const auto* results = std::get_if<std::vector<write_result>>(&outcomes.front().what);
           auto reply =
               results ? role::api::reply{0, results->at(0).error} : failed_read(outcomes.front());
           if (reply.error == error_code::bad_version || reply.error == error_code::node_exists) {
             if (attempts_left > 1) return resume_recipe(request, attempts_left - 1);
             reply = {0, error_code::throttled,
                      "the recipe was not resumed, because new faults keep arriving; fix the cause "
                      "that the servers' logs show, then retry"};
           }
           if (reply.error == error_code::ok) {
             sdk::log::info("recipe_resumed", {{"mount", mount}});
             reply.value = document;
           }
           request.done(std::move(reply));
         });
}

void session_admin::manage_mount(const task& request) {
  const auto& wanted = request.action.mount;
  if (limits_.audit) {
    const auto mount = std::visit([](const auto& any) { return any.mount; }, wanted);
    limits_.audit->admin(request.protocol, request.caller, request.action.session,
                         audit_name_of(wanted), mount, request.privileged);
  }
  if (!request.privileged) return deny_control(request, "managing a recipe's stored data");
  std::visit([&](const auto& any) { mounts_.execute(any, request.done); }, wanted);
}

void session_admin::describe(const task& request) {
  const auto session = request.action.session;
  submit(request.caller, session,
         {local_read(list_sessions_op{{session.value - 1}, 1}), local_read(get_ephemerals_op{"/"})},
         [this, request, session](std::vector<outcome>& outcomes) {
           const auto* page = std::get_if<read_result>(&outcomes.front().what);
           if (!page || page->sessions.empty() || page->sessions.front().session != session)
             return request.done(unknown_session());
           const auto* paths = std::get_if<read_result>(&outcomes.back().what);
           if (!paths) return request.done(failed_read(outcomes.back()));
           role::api::session_report report{{}, false, true};
           report.sessions.push_back({page->sessions.front()});
           for (const auto path : paths->names) {
             if (report.ephemerals.size() == request.action.limit) break;
             report.ephemerals.emplace_back(path);
           }
           add_clients(request, std::move(report));
         });
}

void session_admin::close(const task& request) {
  submit(request.caller, request.action.session,
         {operation{write_op{close_session_op{close_cause::administrator}}, {}, 0}},
         [request](std::vector<outcome>& outcomes) {
           const auto* results = std::get_if<std::vector<write_result>>(&outcomes.front().what);
           if (!results) return request.done(failed_read(outcomes.front()));
           const auto error = results->empty() ? error_code::ok : results->front().error;
           if (error == error_code::session_expired) return request.done(unknown_session());
           request.done({0, error});
         });
}

void session_admin::submit(const identities& caller, session_id session,
                           std::vector<operation> operations,
                           std::function<void(std::vector<outcome>&)> done) {
  const auto member = desk_.join_passively(api_link, caller, session);
  desk_.submit(member, std::move(operations), std::make_unique<batch_callback>(std::move(done)));
  desk_.release(member);  // The desk keeps the member until it has answered.
}

void session_admin::add_clients(const task& request, role::api::session_report report) {
  for (auto& session : report.sessions)
    if (!report.privileged) session.facts.user.clear();
  if (report.sessions.empty() || !client_board_)
    return request.done(report_reply(std::move(report)));
  const session_range sessions{report.sessions.front().facts.session,
                               report.sessions.back().facts.session};
  // A restarted gateway is another actor, so it gets no listing of its predecessor.
  const auto number = next_listing_++;
  awaiting_clients_.emplace(number, std::pair{request.done, std::move(report)});
  client_board_.send(role::clients::request{self_, number, sessions});
}

void session_admin::on(role::clients::listing& found) {
  auto waiting = awaiting_clients_.extract(found.number);
  if (!waiting) return;
  auto& [done, report] = waiting.mapped();
  for (auto& client : found.clients) {
    if (client.is_restricted && !report.privileged) continue;
    if (!report.privileged) client.user.clear();
    const auto session =
        std::ranges::lower_bound(report.sessions, client.session.value, {},
                                 [](const auto& listed) { return listed.facts.session.value; });
    if (session == report.sessions.end() || session->facts.session != client.session) continue;
    session->is_local = client.member == desk_.server().server;
    session->client = std::move(client);
  }
  report.unanswered = std::move(found.unanswered);
  done(report_reply(std::move(report)));
}

std::vector<client_info> session_admin::clients_in(session_range sessions) const {
  auto clients = desk_.clients_in(sessions);
  for (auto entry = http_clients_.lower_bound(sessions.first);
       entry != http_clients_.end() && sessions.contains(entry->first); ++entry) {
    const auto& [caller, name, last_request, timeout, may_have_moved] = entry->second;
    const auto idle = std::chrono::duration_cast<milliseconds>(clock_.now() - last_request);
    clients.push_back({.session = entry->first,
                       .protocol = "http",
                       .address = caller->front().id,
                       .name = name,
                       .user = shown_user(*caller),
                       .idle_ms = static_cast<std::uint64_t>(idle.count())});
  }
  return clients;
}

void session_admin::note_http_client(session_id session, milliseconds timeout, identities caller,
                                     const std::string& name) {
  http_clients_.insert_or_assign(session,
                                 http_client{std::move(caller), name, clock_.now(), timeout});
}

void session_admin::note_move(session_id session) {
  if (const auto found = http_clients_.find(session); found != http_clients_.end())
    found->second.may_have_moved = true;
}

void session_admin::assume_moves() {
  for (auto& [session, client] : http_clients_)
    client.may_have_moved = true;
}

bool session_admin::has_stayed(session_id session) const {
  const auto found = http_clients_.find(session);
  return found != http_clients_.end() && !found->second.may_have_moved;
}

/// A session that outlives its timeout here is used on another member, perhaps by another user.
void session_admin::close_sessions_after(const gateways::access_change& change) {
  for (const auto& [session, client] : http_clients_) {
    if (clock_.now() - client.last_request <= client.timeout)
      desk_.close_if_user_removed(change, session, client.caller);
  }
}

void session_admin::ended(const role::tree::session_ended& event) {
  http_clients_.erase(event.session);
  // A member that does not serve is replaying older transactions, whose time is not now.
  if (event.cause == close_cause::client || !desk_.server().serving) return;
  ended_.push_front({event.session, event.cause, clock_.wall(), event.user});
  if (ended_.size() > max_ended_sessions) ended_.pop_back();
}

}  // namespace troupe::rpc
