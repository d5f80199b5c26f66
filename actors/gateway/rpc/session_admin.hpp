/// Lets an operator inspect and close the sessions of other clients.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include <troupe/roles/api.hpp>
#include <troupe/roles/clients.hpp>
#include <troupe/roles/members.hpp>
#include <troupe/roles/usage.hpp>
#include <troupe/sdk/fault_board.hpp>
#include <troupe/sdk/ports.hpp>

#include "actors/gateway/rpc/desk.hpp"
#include "actors/gateway/rpc/du_relay.hpp"
#include "actors/gateway/rpc/limits.hpp"
#include "actors/gateway/rpc/mount_admin.hpp"

namespace troupe::rpc {

/// Returns what a native call shows of a successful reply of `session_admin`.
[[nodiscard]] blob json_of(const role::api::reply& reply);

/// Describing and closing a session bypass ACLs, so they need the privilege `control_session`.
class session_admin {
public:
  using completion = std::function<void(role::api::reply&&)>;

  /// The references outlive this object. Each call of `request_usage` leads to one `on(report)`,
  /// and each call of `request_members` to one `on(document)`.
  session_admin(desk& sessions, const link_limits& limits, const sdk::clock& clock,
                std::function<void(bool of_all_members)> request_usage,
                std::function<void()> request_members, std::shared_ptr<sdk::fault_board> faults,
                mount_admin::deployment mounts = {});
  session_admin(const session_admin&) = delete;
  session_admin& operator=(const session_admin&) = delete;

  /// Calls `done` once, perhaps before it returns; never if the desk releases the API's link first.
  void execute(role::api::manage_sessions action, identities caller, bool is_local_admin,
               completion done, audit_protocol protocol = audit_protocol::http);
  /// Decides about an action that has the rule of `control_session`. It reads the local tree, so it
  /// needs no quorum. `decided` is called as the `done` of `execute` is.
  void authorize(gateways::admin_action action, const identities& caller, bool is_local_admin,
                 std::function<void(bool)> decided);
  void on(const role::usage::report& report);
  void on(const role::members::document& document);
  /// `board` finds the clients of sessions, and answers to `self`. Without it, they stay unknown.
  void start(role::clients::actor board, role::clients::asker self) {
    client_board_ = std::move(board);
    self_ = std::move(self);
  }
  void on(role::clients::listing& found);
  [[nodiscard]] du_relay& du() noexcept { return du_; }
  /// Returns this gateway's native and HTTP clients.
  [[nodiscard]] std::vector<client_info> clients_in(session_range sessions) const;
  /// Drops the requests that wait for a report.
  void stop() {
    client_board_.reset();
    self_.reset();
    awaiting_clients_.clear();
    awaiting_usage_.clear();
    awaiting_members_.clear();
    du_.stop();
  }
  /// Remembers the client until the session ends.
  void note_http_client(session_id session, milliseconds timeout, identities caller,
                        const std::string& name);
  /// Another gateway or member has resumed the session.
  void note_move(session_id session);
  /// This member has lost its leader, and so may miss the moves of sessions.
  void assume_moves();
  /// Whether an HTTP client has opened or resumed the session here, and no move is known since.
  [[nodiscard]] bool has_stayed(session_id session) const;
  /// Closes the sessions of HTTP clients whose user `change` has removed.
  void close_sessions_after(const gateways::access_change& change);
  /// A snapshot has replaced the tree, so sessions may have ended without notice.
  void forget_http_clients() { http_clients_.clear(); }

private:
  struct task {
    role::api::manage_sessions action;
    identities caller;
    completion done;
    bool privileged = false;
    audit_protocol protocol = audit_protocol::http;
  };

  struct http_client {
    identities caller;
    std::string name;
    monotonic_time last_request;
    milliseconds timeout;  ///< Of the session.
    bool may_have_moved = false;
  };

  void deny(const task& request, std::string_view action) const;
  void deny_control(const task& request, std::string_view action) const;
  void run(const task& request);
  void list(const task& request);
  void list_ended(const task& request) const;
  void top(const task& request);
  void top_of_members(const task& request);
  void await_usage(const task& request, bool of_all_members);
  void measure_subtree(const task& request);
  void member_reports(const task& request);
  void await_members(const task& request);
  void quarantines(const task& request);
  void resume_unless_risky(const task& request, const role::members::document& document);
  void resume_recipe(const task& request, int attempts_left);
  void manage_mount(const task& request);
  void describe(const task& request);
  void close(const task& request);
  /// Submits the operations in `session` without keeping that session alive.
  void submit(const identities& caller, session_id session, std::vector<operation> operations,
              std::function<void(std::vector<outcome>&)> done);
  /// Answers with the report, after it has got the clients of its sessions.
  void add_clients(const task& request, role::api::session_report report);
  void ended(const role::tree::session_ended& event);

  desk& desk_;
  const link_limits& limits_;
  const sdk::clock& clock_;
  const std::function<void(bool)> request_usage_;
  /// The key is `of_all_members`. Each list shares the one report that is under way.
  std::map<bool, std::vector<task>> awaiting_usage_;
  du_relay du_;
  const std::function<void()> request_members_;
  std::vector<task> awaiting_members_;  ///< These share the one document that is under way.
  const std::shared_ptr<sdk::fault_board> faults_;      ///< Null in tests without a deployment.
  std::map<session_id, http_client> http_clients_;      ///< Has only open sessions.
  std::deque<role::api::session_report::ended> ended_;  ///< Bounded; the newest is first.
  mount_admin mounts_;
  role::clients::actor client_board_;
  role::clients::asker self_;
  std::uint64_t next_listing_ = 0;
  /// By the number of their request to `client_board_`.
  std::map<std::uint64_t, std::pair<completion, role::api::session_report>> awaiting_clients_;
};

}  // namespace troupe::rpc
