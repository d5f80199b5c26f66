/// Sessions, request order and admission, for the ZooKeeper, native and local gateways.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <absl/container/btree_set.h>
#include <absl/container/flat_hash_map.h>

#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/session.hpp>
#include <troupe/roles/tree.hpp>

#include "actors/gateway/sessions/access_change.hpp"
#include "actors/gateway/sessions/client_rotation.hpp"
#include "actors/gateway/sessions/disk_hint.hpp"
#include "actors/gateway/sessions/session_client.hpp"

namespace troupe::gateways {

/// The messages that one turn of a gateway has for other components, in the order of sending. Reads
/// leave before writes, so that a read never sees a later write of its client.
struct session_turn {
  role::tree::read reads;
  std::vector<role::tree::watcher_identities> identities;
  role::tree::watchers_gone gone;
  role::broadcast::submit writes;
  role::session::open opens;
  std::vector<role::session::resume> resumes;
  role::session::withdraw withdrawn;
  role::session::touch touches;
  bool readers_wait = false;   ///< `writes` must be sent for its `disk_bound`, even if it is empty.
  bool admission_due = false;  ///< The gateway must call `admit_backlog`.
};

/// Whether the leader has refused the write because its session is on another server.
inline bool reports_move(const role::tree::write_reply& reply) {
  return std::any_of(reply.results.begin(), reply.results.end(),
                     [](const auto& result) { return result.error == error_code::session_moved; });
}

/// The gateway, as its core sees it. Each function may call the core, and may remove the client.
class session_listener {
public:
  /// The next turn is no longer empty.
  virtual void turn_wanted() {}
  /// Answers `open` or `resume`; `reply.sequence` is the ticket. A failed resume has the error
  /// `session_expired`.
  virtual void handshake_done(session_client& client, const role::tree::session_reply& reply) = 0;
  /// Passes on the notice that a `resume` has asked for. It may come more than once, or never.
  virtual void resume_verified(session_client& /*client*/) {}
  /// Another connection has the client's session. The client's newest `dropped` requests were not
  /// executed and get no reply.
  virtual void session_moved(session_client& client, std::size_t dropped) = 0;
  virtual void session_ended(session_client& client, const role::tree::session_ended& event) = 0;

protected:
  ~session_listener() = default;
};

/// A pure state machine. Each request gets a *ticket*, which its reply carries. A client's replies
/// come in the order of its requests, and a read sees exactly the client's earlier writes.
///
/// A write that finds no room in the `write_window` waits in its client's backlog, and all later
/// requests of that client wait behind it. The gateway bounds the backlog, because it counts these
/// requests as unanswered. The tree needs the sequence numbers of a lane's writes in ascending
/// order, so a write gets its number only when it is admitted.
class session_core {
public:
  /// The receiver of a write's reply.
  struct addressee {
    session_client* client = nullptr;  ///< Null if it was removed, or the reply is for no client.
    std::uint64_t ticket = 0;
  };

  /// `first_number` must exceed every number that an earlier gateway on this lane has used.
  session_core(std::uint32_t lane, std::uint64_t first_number, session_listener& listener)
      : lane_(lane), listener_(listener), next_number_(first_number) {}

  /// Returns a number that is unique on this lane.
  std::uint64_t next_number() noexcept { return next_number_++; }

  // Clients.

  /// `id` also names the client's watches. The client must stay in place until `remove`.
  void add(session_client& client, std::uint64_t id);
  /// Drops the client's backlog, except for requests to close a session. Its sessions stay open.
  void remove(session_client& client);
  /// Returns null for an unknown id.
  [[nodiscard]] session_client* find(std::uint64_t id);
  [[nodiscard]] const session_client* find(std::uint64_t id) const;
  /// Returns the client of an unanswered write, or null.
  [[nodiscard]] const session_client* writer_of(std::uint64_t sequence) const;
  /// Removes the watches and the parked reads of a client, or of the gateway's own watcher.
  void drop_watcher(std::uint64_t id);
  /// Reports a login. The first login as a user is recorded in the session that the client opened.
  void identify(session_client& client, identities caller);

  // Sessions.

  /// Returns the ticket. A session whose client is removed before it exists is closed again.
  std::uint64_t open(session_client& client, milliseconds timeout, identities caller = {});
  /// `seen`, `wants_notice` and `is_heartbeat` are as in `role::session::resume`.
  void resume(session_client& client, session_id session, std::string password,
              milliseconds timeout, std::vector<zxid> seen = {}, bool wants_notice = false,
              bool is_heartbeat = false);
  /// Like `resume`, but needs no leader and does not prove that the session is alive. The client
  /// must not write.
  void verify(session_client& client, session_id session, std::string password, zxid seen);
  /// Like `resume`, but leaves the session's deadline and owner as they are. The client must
  /// `resume` before it writes.
  void check(session_client& client, session_id session, std::string password, milliseconds timeout,
             zxid seen);
  /// Like `check`, but for a client of another member. `done` learns whether the session is alive.
  void check_remote(session_id session, std::string password, std::function<void(bool)> done);
  /// Gives a session to the client, and takes it from its previous holder.
  void grant(session_client& client, const role::tree::session_reply& reply);
  /// The client no longer holds the session, and is not notified of its end.
  void release(session_client& client, session_id session);
  /// The client's session is now in another connection. Its backlog is dropped, because those
  /// writes could otherwise overwrite the newer ones of that connection.
  void evict(session_client& client);
  /// Closes the session if `change` has removed its caller's user.
  void close_if_user_removed(const access_change& change, session_id session,
                             const identities& caller);
  /// Restarts the session's timeout.
  void touch(session_id session);
  /// Returns null if no client of this gateway holds the session.
  [[nodiscard]] session_client* holder_of(session_id session) const;

  // Requests.

  /// Returns the ticket. `parameter_bytes` is the size of the call that a decision serves.
  std::uint64_t write(session_client& client, session_id session, identities caller,
                      std::uint64_t request_id, write_op&& op, std::size_t parameter_bytes = 0);
  /// Returns the request, whose `sequence` is the ticket. The gateway must set its `op` before the
  /// next call. The read also waits for `barrier`, a result of `write_own`, unless that is zero.
  role::tree::read_request& read(session_client& client, session_id session,
                                 const identities& caller, std::uint64_t barrier = 0);
  /// Submits a write of the gateway itself without admission, and returns its sequence number.
  std::uint64_t write_own(session_id session, write_op&& op);
  /// Calls `done(true)` when this server has applied all that the leader has committed now, and
  /// `done(false)` if that fails; at once if the server does not serve. One turn sends one sync.
  void sync(std::function<void(bool)> done);
  /// Fails the unanswered syncs. Call it when the gateway exits, as their callbacks hold handles.
  void abort_syncs();
  /// Sends a read of the gateway itself.
  void read_own(role::tree::read_request&& request);
  /// Lets the clients with a backlog take turns until the window is full.
  void admit_backlog();
  /// Drops the client's backlog. Its next requests do not wait for its earlier ones.
  void restart(session_client& client);

  // Messages from other components.

  [[nodiscard]] addressee on(const role::tree::write_reply& reply);
  void on(const role::tree::session_reply& reply);
  void on(const role::tree::session_ended& event);
  void on(const role::session::resumed& message);
  void on(const role::session::moved& message);
  /// If the tree was replaced, writes in flight may be lost, so the backlogs behind them must not
  /// run. They stay blocked until the gateway calls `remove` or `restart`.
  void on(const role::broadcast::serving_changed& message);
  /// The gateway has passed all replies and events up to `applied` to its clients.
  void delivered_through(zxid applied) noexcept;

  [[nodiscard]] bool has_turn() const noexcept { return turn_pending_; }
  /// Makes `has_turn` true, for messages that the gateway adds to the turn.
  void want_turn() {
    if (!std::exchange(turn_pending_, true)) listener_.turn_wanted();
  }
  session_turn take_turn(monotonic_time now);

  /// The newest policy of `role::tree::output`.
  [[nodiscard]] const std::shared_ptr<const access_policy>& access() const noexcept {
    return access_;
  }
  /// Call it before the items of the same output are passed on.
  [[nodiscard]] access_change use_policy(const std::shared_ptr<const access_policy>& policy) {
    return {std::exchange(access_, policy), policy};
  }

  /// The gateway reports its clients' activity here.
  [[nodiscard]] disk_hint& hint() noexcept { return hint_; }
  [[nodiscard]] const role::broadcast::serving_changed& server() const noexcept { return server_; }
  /// The newest zxid that clients may learn: no event up to it is still to come.
  [[nodiscard]] zxid delivered() const noexcept { return delivered_; }
  /// The tree has applied at least this.
  [[nodiscard]] zxid applied() const noexcept { return applied_; }
  [[nodiscard]] feature_level ensemble_level() const noexcept { return ensemble_level_; }
  void use_level(feature_level level) noexcept { ensemble_level_ = level; }

private:
  struct write_route {
    std::uint64_t client = 0;
    std::uint64_t ticket = 0;
    write_cost cost;  ///< Zero if the tree was replaced after the write was submitted.
    std::uint32_t parameter_bytes = 0;  ///< Of a decision.
    write_window::pool pool = write_window::pool::express;
    bool is_decision = false;
  };
  struct handshake {
    std::uint64_t client = 0;
    session_id resumes;  ///< Zero for a new session.
  };

  [[nodiscard]] origin origin_of(std::uint64_t sequence) const noexcept {
    return {server_.server, server_.start, lane_, sequence};
  }
  [[nodiscard]] bool admission_due() const noexcept {
    return !rotation_.empty() && server_.serving && window_.has_bulk_room() &&
           !waits_for_bytes(*rotation_.front().client);
  }
  /// Whether the client's next turn pays for a write whose bytes do not fit. The other clients then
  /// wait too, or their smaller writes would keep it out for ever.
  [[nodiscard]] bool waits_for_bytes(const session_client& client) const noexcept;
  /// Forgets the handshake. Returns its client, or null.
  session_client* take_handshake(std::uint64_t ticket);
  void refuse_resume(std::uint64_t ticket);
  /// `known` is as in `session_client::queued_write`.
  void submit(session_client& client, write_request&& request, write_cost known,
              write_window::pool pool);
  role::tree::read_request& next_read();
  /// Admits as much of the backlog as the client's credit pays for.
  void spend_credit(session_client& client);
  /// Returns the number of requests dropped.
  std::size_t drop_backlog(session_client& client);
  void forget_writes_in_flight();
  void finish_sync(std::uint64_t sequence, bool succeeded);

  const std::uint32_t lane_;
  session_listener& listener_;
  std::uint64_t next_number_;

  absl::flat_hash_map<std::uint64_t, session_client*> clients_;  ///< The key is the id.
  std::array<session_client*, 256> recent_{};  ///< A cache of `clients_`, by the id's low bits.
  absl::flat_hash_map<session_id, session_client*> holders_;
  absl::flat_hash_map<std::uint64_t, handshake> handshakes_;        ///< The key is the ticket.
  absl::btree_set<std::pair<session_id, std::uint64_t>> resuming_;  ///< With their tickets.
  absl::flat_hash_map<std::uint64_t, write_route> routes_;  ///< The key is the sequence number.
  /// The callbacks of `check_remote`. The key is the ticket.
  absl::flat_hash_map<std::uint64_t, std::function<void(bool)>> remote_checks_;
  /// The callbacks of `sync`. The key is the sequence number.
  std::map<std::uint64_t, std::vector<std::function<void(bool)>>> syncs_;
  std::uint64_t unsent_sync_ = 0;  ///< The sequence number of the sync in `turn_`, or zero.
  write_window window_;
  client_rotation rotation_;
  std::uint64_t admission_round_ = 0;  ///< Counts the calls of `admit_backlog`.

  std::shared_ptr<const access_policy> access_ = access_policy::none();
  role::broadcast::serving_changed server_;
  zxid delivered_;
  zxid applied_;
  feature_level ensemble_level_ = feature_level::none;
  disk_hint hint_{role::broadcast::submit::disk_bound_again / 2};
  bool turn_pending_ = false;
  session_turn turn_;
  struct {
    std::size_t reads = 0, writes = 0, touches = 0;
  } last_turn_;  ///< The lengths of its lists, to reserve as much for the next.
};

}  // namespace troupe::gateways
