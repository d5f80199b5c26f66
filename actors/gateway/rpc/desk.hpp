/// All sessions of a native gateway, and which of them every message from the other rooms is for.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include <absl/container/btree_map.h>
#include <absl/container/node_hash_map.h>

#include <troupe/base/client_info.hpp>
#include <troupe/base/fifo.hpp>
#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/session.hpp>
#include <troupe/roles/tree.hpp>
#include <troupe/sdk/auditor.hpp>

#include "actors/gateway/rpc/clients.hpp"
#include "actors/gateway/rpc/core/barriers.hpp"
#include "actors/gateway/rpc/core/listing_cache.hpp"
#include "actors/gateway/rpc/core/listing_scan.hpp"
#include "actors/gateway/rpc/streams.hpp"
#include "actors/gateway/sessions/admin_policy.hpp"
#include "actors/gateway/sessions/client_ahead_log.hpp"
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
  /// What the sessions of a connection come to.
  struct link_sums {
    std::size_t sessions = 0;  ///< that it got and that have not ended
    std::size_t held = 0;      ///< bytes of lists and outcomes that wait for others
    bool watches_refused = false;  ///< A restoreWatches stays unanswered; the connection must end.
  };
  /// Numbers begin at `first_number`, which must be larger than any that a predecessor of this
  /// gateway, with the same lane, can have used. `work` is called when a turn has something in it.
  desk(settings fixed, std::uint64_t first_number, std::function<void()> work);

  /// Says what time it is in what follows.
  void at(monotonic_time now) noexcept { now_ = now; }

  // ------------------------------------------------------------ from clients
  void open(session_wish wish, std::unique_ptr<opening_sink> sink);
  /// Adds a member without a handshake, and returns its number. The member acts in `session`, which
  /// may be zero, but does not hold it: the caller has verified the session.
  std::uint64_t join(std::uint64_t link, identities who, session_id session);
  /// As `join`, but the member's operations do not restart the session's timeout.
  std::uint64_t join_passively(std::uint64_t link, identities who, session_id session);
  /// Moves from the operations; their list stays with the caller.
  void submit(std::uint64_t session, std::vector<operation>&& operations,
              std::unique_ptr<pending_batch> asked);
  /// The same, of plain ones.
  void submit(std::uint64_t session, std::span<const plain_operation> operations,
              std::unique_ptr<pending_batch> asked);
  /// The client is there. Gives what `told` does.
  zxid touch(std::uint64_t session);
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
  void stream_taken(std::uint64_t stream, std::size_t bytes);
  /// The client dropped it.
  void close_stream(std::uint64_t stream);
  /// Resumes the streams after `streams::paused`.
  void begin_stream_slice();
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
  losses(const gateways::access_change& change) const;
  void close_if_user_removed(const gateways::access_change& change, session_id session,
                             const identities& caller) {
    core_.close_if_user_removed(change, session, caller);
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
  void on(role::tree::changes& message);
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
  /// Returns the native clients that hold one of the sessions. `api_link` has none.
  [[nodiscard]] std::vector<client_info> clients_in(session_range sessions,
                                                    std::uint64_t api_link) const;
  /// How it ended here, as long as the client has its capability; nothing if it has not.
  [[nodiscard]] std::optional<session_end> end_of(std::uint64_t session) const;
  /// Returns the connection of a member's number, or of the sequence number of an unanswered write.
  [[nodiscard]] std::optional<std::uint64_t> link_of(std::uint64_t number) const;
  /// That were told to the session's watcher.
  [[nodiscard]] std::uint64_t events_told(std::uint64_t session) const;
  /// Of a connection. They stay where they are until `release_link`.
  [[nodiscard]] const link_sums& sums_of(std::uint64_t link) { return connections_[link]; }
  [[nodiscard]] const streams& following() const noexcept { return streams_; }

private:
  class before_stream;
  /// An operation whose outcome has not come.
  struct slot {
    std::uint64_t sequence = 0;
    pending_batch* of = nullptr;
    std::uint32_t index = 0;
    std::uint64_t barrier = 0;        ///< the sync that it waits for
    zxid wanted;                      ///< at least this must be shown
    std::unique_ptr<list_op> listed;  ///< of a list whose names are asked for
    bool has_names = false;           ///< and have come: its nodes are asked for
    bool uses_index = false;          ///< Only the Stat is read; `listings_` has the names.
    std::unique_ptr<listing_scan> scan = {};  ///< Set while the names of `listed` arrive.
    bool restores_watches = false;
  };
  /// Whose names come in pieces.
  struct unfinished {
    slot of;
    zxid at;
    read_result result;
    std::uint64_t bytes = 0;  ///< of all names
    bool too_large = false;   ///< names are only counted
    bool given_up = false;    ///< not all of them came
    std::size_t here = 0;     ///< bytes of names that have come
  };
  /// One session in one connection.
  struct member : gateways::session_client {
    std::uint64_t number = 0;
    std::uint64_t link = 0;
    link_sums* connection = nullptr;
    session_id session;
    identities who;
    /// The sequence of an unanswered close, or zero. The tree may hold that reply for seconds, so
    /// later operations must not reach the tree.
    std::uint64_t closing = 0;
    std::optional<session_end> ended;
    bool dropped = false;  ///< gone when its batches are answered
    bool passive = false;  ///< Its operations do not count as signs of life.
    fifo<slot> slots;
    std::vector<std::unique_ptr<pending_batch>> batches;  ///< in no order
    std::size_t held = 0;                                 ///< bytes of what is not complete
    std::uint64_t events_told = 0;
    // What most calls do not need.
    std::unique_ptr<opening_sink> opening;  ///< until the session is granted or refused
    std::unique_ptr<watcher_sink> watcher;
    std::string client_name;
    bool resumes = false;
    bool counted = false;  ///< Its session is part of `link_sums::sessions`.
    std::deque<unfinished> lists;
    std::vector<event> events;
  };

  [[nodiscard]] member* find(std::uint64_t number) {
    return static_cast<member*>(core_.find(number));
  }
  [[nodiscard]] const member* find(std::uint64_t number) const {
    return static_cast<const member*>(core_.find(number));
  }
  void work() { core_.want_turn(); }
  void turn_wanted() override { work_(); }
  // desk_sessions.cpp
  void handshake_done(gateways::session_client& holder,
                      const role::tree::session_reply& reply) override;
  void session_moved(gateways::session_client& holder, std::size_t dropped) override;
  void session_ended(gateways::session_client& holder,
                     const role::tree::session_ended& ended) override;
  void end(member& one, session_end cause);
  void leave_if_answered(member& one);
  void let_go(member& one);
  void remove(member& one);
  // desk.cpp
  void heard(const member& one);
  template <class Operations>
  void start_all(std::uint64_t session, Operations& all, std::unique_ptr<pending_batch> asked);
  void start(member& from, slot&& expected, operation& op);
  void start(member& from, slot&& expected, const plain_operation& op);
  void write(member& from, slot&& expected, write_op&& op, std::uint64_t request_id);
  /// Gives the place for what is to be read.
  [[nodiscard]] read_op& read(member& from, slot&& expected);
  std::uint64_t barrier_for(const freshness& how_new);
  /// Also records the attempt in the audit log.
  [[nodiscard]] bool may_list_sessions(const member& caller) const;
  /// Asks the admin policy, and sets `revert.required`. Records a denial in the audit log.
  [[nodiscard]] bool admit(const member& caller, revert_op& revert) const;
  // desk_listings.cpp
  /// Asks the tree for what the page of `expected.listed` needs.
  void start_page(member& from, slot&& expected);
  /// Makes the page from the tree's answer. Returns nothing if the index was out of date.
  std::optional<name_page> make_page(slot& expected, read_result&& result);
  void expire_listings(bool all);
  // desk_streams.cpp
  void begin_stream(std::uint64_t session, stream_wish&& wish, std::unique_ptr<stream_sink> sink);
  void streams_changed();
  // desk_outcomes.cpp
  void deliver(role::tree::write_reply& item);
  void deliver(role::tree::session_reply& item) { core_.on(item); }
  void deliver(role::tree::read_reply& item);
  void deliver(role::tree::read_piece& item);
  void deliver(role::tree::watch_event& item);
  void deliver(role::tree::session_ended& item);
  [[nodiscard]] std::uint64_t most_name_bytes(bool listed) const;
  slot take_slot(member& from, std::uint64_t sequence);
  void complete(member& from, slot&& expected, zxid at, read_result&& result);
  void listed(member& from, slot&& expected, zxid at, read_result&& names);
  void settle(member& from, const slot& expected, outcome&& what);
  void settle_plain(member& from, const slot& expected, zxid at, const stat& facts, blob&& data);
  void settled(member& from, pending_batch& of, zxid at, std::size_t bytes);
  void misses_one_less(member& from, pending_batch& of);
  static std::unique_ptr<pending_batch> take_batch(member& from, const pending_batch& which);
  void hold(member& one, std::size_t more);
  void let_go(member& one, std::size_t less);
  void tell_events();
  static void tell_events(member& to);

  const settings settings_;
  const std::function<void()> work_;
  gateways::session_core core_;
  monotonic_time now_;
  gateways::client_ahead_log clients_ahead_;

  // Ordered where it is walked through, so that equal input gives equal effects.
  absl::btree_map<std::uint64_t, std::unique_ptr<member>> members_;
  absl::node_hash_map<std::uint64_t, link_sums> connections_;       ///< by their numbers
  std::vector<std::uint64_t> with_events_;                          ///< members

  gateways::admin_policy policy_;
  std::function<void(const role::tree::session_ended&)> end_observer_;  ///< May be null.
  streams streams_;
  listing_cache listings_;
  barriers barriers_;
  desk_counters counters_;
};

}  // namespace troupe::rpc
