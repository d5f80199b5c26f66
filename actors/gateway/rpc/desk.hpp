/// All sessions of a native gateway, and which of them every message from the other rooms is for.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include <troupe/base/client_info.hpp>
#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/session.hpp>
#include <troupe/roles/tree.hpp>
#include <troupe/sdk/auditor.hpp>

#include "actors/gateway/rpc/child_pager.hpp"
#include "actors/gateway/rpc/clients.hpp"
#include "actors/gateway/rpc/core/barriers.hpp"
#include "actors/gateway/rpc/member_table.hpp"
#include "actors/gateway/rpc/streams.hpp"
#include "actors/gateway/sessions/admin_policy.hpp"
#include "actors/gateway/sessions/refusal_log.hpp"
#include "actors/gateway/sessions/session_core.hpp"

namespace troupe::rpc {

/// Everything that one turn of the gateway has for others.
struct desk_turn : gateways::session_turn {
  std::vector<role::tree::read_changes> questions;  ///< of streams, behind `reads`
};

/// What happened since the start.
struct desk_counters {
  std::uint64_t batches = 0;
  std::uint64_t writes = 0;
  std::uint64_t reads = 0;
  std::uint64_t events = 0;
  std::uint64_t listed_names = 0;  ///< Names read from the tree to make pages of children.
  std::uint64_t sessions_opened = 0;
  std::uint64_t sessions_resumed = 0;
  std::uint64_t outstanding = 0;  ///< operations without an outcome now
};

/// The gateway without its sockets: no I/O, no clock. Calls say what happened and when; what is to
/// be told to others is collected until `take_turn`. Outcomes of one session come in the order of
/// its operations.
///
/// The desk only connects the owners of its state: `member_table`, each member's `operation_queue`,
/// `child_pager`, `streams`, `barriers` and the session core.
class desk final : private gateways::session_listener {
public:
  struct settings {
    std::uint32_t lane = 0;
    std::size_t most_reply_bytes = 16 << 20;  ///< of a page, and of a list of names
    std::size_t most_stream_bytes = 1 << 20;  ///< that the client of a stream has not taken
    /// Bounds the initial contents of a stream, which take several messages.
    std::size_t max_contents_bytes = 16 << 20;
    sdk::auditor* audit = nullptr;  ///< Outlives the desk. Null without an audit log.
  };
  /// Numbers begin at `first_number`, which must be larger than any that a predecessor of this
  /// gateway, with the same lane, can have used. `work` is called when a turn has something in it.
  desk(settings fixed, std::uint64_t first_number, std::function<void()> work);

  /// Sets the time of the next calls, from `clock::uptime`.
  void at(monotonic_time now) noexcept { now_ = now; }

  // ------------------------------------------------------------ from clients
  void open(session_wish wish, std::unique_ptr<opening_sink> sink);
  /// Adds a member without a handshake, and returns its number. The member acts in `session`, which
  /// may be zero, but does not hold it: the caller has verified the session.
  /// `required` is as in `write_request::required_session`.
  std::uint64_t join(std::uint64_t link, identities who, session_id session,
                     session_id required = {}, bool is_local_admin = false) {
    auto& client = members_.add(link, std::move(who), session);
    client.is_local_admin = is_local_admin;
    client.require_session(required);
    return client.number;
  }
  /// As `join`, but the member's operations do not restart the session's timeout.
  std::uint64_t join_passively(std::uint64_t link, identities who, session_id session);
  /// Moves from the operations; their list stays with the caller.
  void submit(std::uint64_t session, std::vector<operation>&& operations,
              std::unique_ptr<pending_batch> asked);
  /// The same, of plain ones.
  void submit(std::uint64_t session, std::span<const plain_operation> operations,
              std::unique_ptr<pending_batch> asked);
  /// Takes a heartbeat. Returns false if it must get no answer; see `member_table::renew`.
  bool touch(std::uint64_t session);
  /// From now on the session's operations are of these identities too.
  void identify(std::uint64_t session, identities who);
  /// The client dropped the session's capability. What it asked for before is still answered, and
  /// the session itself stays until its timeout.
  void release(std::uint64_t session);
  /// All that a connection had.
  void release_link(std::uint64_t link);
  /// Tells changes from a moment on when every earlier write of the session is done.
  void follow(std::uint64_t session, stream_wish wish, std::unique_ptr<stream_sink> sink);
  /// The client has taken changes of a stream.
  void stream_taken(std::uint64_t stream, std::size_t bytes) {
    streams_.taken(stream, bytes);
    streams_changed();
  }
  /// The client dropped it.
  void close_stream(std::uint64_t stream) {
    streams_.close(stream);
    streams_changed();
  }
  /// Resumes the streams after `streams::paused`.
  void begin_stream_slice() {
    streams_.begin_slice();
    streams_changed();
  }
  void set_admins(std::vector<identity> admins) {
    policy_ = gateways::admin_policy{std::move(admins), core_.access()};
  }
  [[nodiscard]] const access_policy& access() const noexcept { return *core_.access(); }
  [[nodiscard]] feature_level ensemble_level() const noexcept { return core_.ensemble_level(); }
  /// Call it before `on` with the same output of the tree.
  [[nodiscard]] gateways::access_change
  use_policy(const std::shared_ptr<const access_policy>& next);
  /// Returns the connections with a session from which `change` takes something away.
  [[nodiscard]] std::map<std::uint64_t, gateways::access_loss>
  losses(const gateways::access_change& change) const {
    return members_.losses(change);
  }
  void close_if_user_removed(const gateways::access_change& change, session_id session,
                             const identities& caller) {
    core_.close_if_user_removed(change, session, caller);
  }
  /// See `session_core::check_remote`.
  void check_remote(session_id session, std::string password, std::function<void(bool)> done) {
    core_.check_remote(session, std::move(password), std::move(done));
  }
  /// Whether a native connection has the session.
  [[nodiscard]] bool is_held(session_id session) const {
    return core_.holder_of(session) != nullptr;
  }
  /// See `session_core::sync`.
  void sync(std::function<void(bool)> done) { core_.sync(std::move(done)); }
  void abort_syncs() { core_.abort_syncs(); }
  /// Governs all administrative requests that reach this gateway.
  [[nodiscard]] const gateways::admin_policy& policy() const noexcept { return policy_; }
  /// `observer` is called for every session that ends, on any member.
  void observe_session_ends(std::function<void(const role::tree::session_ended&)> observer) {
    end_observer_ = std::move(observer);
  }
  /// Called now and then. `modest`: all clients together hold too much.
  void tick(bool modest);

  // --------------------------------------------------------- from other rooms
  void on(role::tree::output& message);
  void on(const role::session::resumed& message) { core_.on(message); }
  void on(const role::session::moved& message) { core_.on(message); }
  void on(role::tree::changes& message) {
    streams_.on(message);
    streams_changed();
  }
  void on(const role::broadcast::serving_changed& message);

  [[nodiscard]] bool has_turn() const noexcept { return core_.has_turn() || streams_.has_turn(); }
  desk_turn take_turn();
  /// Answers `admission_due` of a turn.
  void admit_backlog() { core_.admit_backlog(); }

  [[nodiscard]] bool serving() const noexcept { return core_.server().serves_at(now_); }
  [[nodiscard]] const role::broadcast::serving_changed& server() const noexcept {
    return core_.server();
  }
  [[nodiscard]] zxid applied() const noexcept { return core_.applied(); }
  /// The newest zxid that sessions may know of.
  [[nodiscard]] zxid told() const noexcept { return core_.delivered(); }
  [[nodiscard]] const desk_counters& totals() const noexcept { return counters_; }
  [[nodiscard]] std::size_t sessions() const noexcept { return members_.size(); }
  /// Whose it is and who that is; nothing if it has ended, or is not there yet.
  [[nodiscard]] std::optional<std::pair<session_id, identities>>
  client(std::uint64_t session) const;
  /// Returns the native clients that hold one of the sessions.
  [[nodiscard]] std::vector<client_info> clients_in(session_range sessions) const {
    return members_.clients_in(sessions);
  }
  /// How it ended here, as long as the client has its capability; nothing if it has not.
  [[nodiscard]] std::optional<session_end> end_of(std::uint64_t session) const {
    const auto* const found = members_.find(session);
    return found ? found->ended : std::nullopt;
  }
  /// Returns the connection of a member's number, or of the sequence number of an unanswered write.
  [[nodiscard]] std::optional<std::uint64_t> link_of(std::uint64_t number) const;
  /// That were told to the session's watcher.
  [[nodiscard]] std::uint64_t events_told(std::uint64_t session) const {
    const auto* const found = members_.find(session);
    return found ? found->operations.events() : 0;
  }
  /// Of a connection. They stay where they are until `release_link`.
  [[nodiscard]] const link_sums& sums_of(std::uint64_t link) { return members_.sums_of(link); }
  [[nodiscard]] const streams& following() const noexcept { return streams_; }

private:
  class before_stream;
  using member = session_member;
  using slot = operation_slot;

  void turn_wanted() override { work_(); }
  void handshake_done(gateways::session_client& holder,
                      const role::tree::session_reply& reply) override;
  void resume_verified(gateways::session_client& holder) override {
    static_cast<member&>(holder).opening->verified();
  }
  void session_moved(gateways::session_client& holder, std::size_t dropped) override;
  void session_ended(gateways::session_client& holder,
                     const role::tree::session_ended& ended) override;
  void end(member& client, session_end cause);
  void leave_if_answered(member& client);
  void remove(member& client);

  template <class Operations>
  void start_all(std::uint64_t session, Operations& all, std::unique_ptr<pending_batch> asked);
  void start(member& from, slot&& expected, operation& op);
  void start(member& from, slot&& expected, const plain_operation& op);
  void write(member& from, slot&& expected, write_op&& op, std::uint64_t request_id);
  /// Returns the place for the operation.
  [[nodiscard]] read_op& read(member& from, slot&& expected);
  std::uint64_t barrier_for(const freshness& how_new);
  /// Also records the attempt in the audit log.
  [[nodiscard]] bool may_list_sessions(const member& client) const;
  /// Asks the admin policy, and sets `revert.required`. Records a denial in the audit log.
  [[nodiscard]] bool admit(const member& client, revert_op& revert) const;

  void deliver(role::tree::write_reply& item);
  void deliver(role::tree::session_reply& item) { core_.on(item); }
  void deliver(role::tree::read_reply& item);
  void deliver(role::tree::read_piece& item);
  void deliver(role::tree::watch_event& item);
  void deliver(role::tree::session_ended& item);
  void complete(member& from, slot&& expected, zxid at, read_result&& result);
  void streams_changed() {
    if (streams_.has_turn()) core_.want_turn();
  }

  const settings settings_;
  const std::function<void()> work_;
  gateways::session_core core_;
  monotonic_time now_;
  desk_counters counters_;
  gateways::refusal_log refusal_log_;
  member_table members_;
  gateways::admin_policy policy_;
  std::function<void(const role::tree::session_ended&)> end_observer_;  ///< May be null.
  streams streams_;
  child_pager pager_;
  barriers barriers_;
};

}  // namespace troupe::rpc
