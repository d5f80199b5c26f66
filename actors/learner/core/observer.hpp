/// An observer of a ZooKeeper ensemble, as a state machine (../README.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/learner/core/client_sessions.hpp"
#include "actors/learner/core/leader_search.hpp"
#include "actors/learner/core/messages.hpp"
#include "actors/learner/core/replica.hpp"
#include "actors/learner/core/request_queue.hpp"
#include "actors/learner/core/snapshot_pacer.hpp"

namespace troupe::zk_learner {

struct observer_settings {
  server_id self;
  std::vector<std::string> members;
  nanoseconds init_limit{}, sync_limit{}, snapshot_backoff{};
  std::size_t max_buffer_bytes = 0, max_request_bytes = 0;
};

/// What the owner must do, in this order.
struct observer_effects {
  enum class event : std::uint8_t {
    leader_found,
    link_lost,
    unreachable,
    verified,
    mismatch,
    stalled
  };

  std::vector<link_action> link;
  /// For the tree and the log. Each transaction has matched its digest, and is committed.
  std::vector<delivery> deliveries;
  std::vector<claim_answer> answers;
  /// The leader is silent, so the clients of these sessions must try another server.
  std::vector<session_id> disconnects;
  std::vector<std::pair<event, std::string>> events;
  /// The tree must load the replica, which stays unchanged until `thaw`.
  bool load_tree = false;
};

struct observer_counters {
  std::uint64_t verified = 0, mismatches = 0, snapshots = 0, connections = 0, forwarded = 0;
  zxid mismatch_at;
  std::string last_mismatch;
};

/// Call `at` before every event, and `tick` regularly. No input of the leader fails an assertion.
class observer {
public:
  /// In the order of a successful attempt.
  enum class state : std::uint8_t {
    refused,        ///< Final: `obstacle` says why this server must not follow the ensemble.
    backing_off,    ///< There is no link. The next attempt begins at `retry_at_`.
    connecting,     ///< The link is in its TCP, TLS or SASL handshake.
    discovery,      ///< OBSERVERINFO is sent; LEADERINFO is due.
    negotiation,    ///< ACKEPOCH is sent; DIFF, TRUNC or SNAP is due.
    copying,        ///< The replica receives a snapshot.
    synchronizing,  ///< Transactions arrive until NEWLEADER. The leader accepts no packet yet.
    catching_up,    ///< Transactions arrive until UPTODATE, which says that they are committed.
    flushing,       ///< The first probe is due. The snapshot holds no change from after its answer.
    verifying,      ///< No digest has arrived, so a session is opened and closed to get one.
    loading,        ///< The replica has matched, and is frozen while the tree loads it.
    announcing,     ///< The tree has been sent everything, and has not confirmed it yet.
    serving,        ///< Clients are served until `serves_until`.
  };

  observer(observer_settings settings, replica& copy);

  /// `number` is that of this start, which is part of its session ids. An earlier start has stored
  /// a copy up to `stored`. Call it before the first `tick`.
  void start(std::uint32_t number, zxid stored);
  /// An earlier start began a snapshot `age` ago, and set `wait` as its `snapshot_wait`. Call it
  /// before the first `tick`.
  void continue_backoff(nanoseconds age, nanoseconds wait);
  void at(monotonic_time now);
  /// While `may_connect` is false, the tree is too slow for further transactions.
  void tick(bool may_connect = true);
  [[nodiscard]] observer_effects take_effects() { return std::exchange(out_, {}); }

  void link_opened();
  /// `was_accepted`: the port was open.
  void link_lost(const std::string& reason, bool was_accepted = true);
  /// Bytes have arrived, which need not complete a packet.
  void heard() noexcept { heard_at_ = now_; }
  void received(const packet& from_leader);
  void snapshot_received();

  /// Keeps the replica at `last` until `thaw`. The link is still read, and pings are answered.
  void freeze();
  void thaw();
  /// Whether serving only needs `tree_caught_up`.
  [[nodiscard]] bool awaits_tree() const;
  /// The tree has applied everything that was delivered when `awaits_tree` held on this link.
  void tree_caught_up();
  void tree_digested(zxid applied, std::uint64_t digest);

  void submit(write_request request);
  void touch(const std::vector<session_id>& sessions);
  void claim(const session_claim& asked);

  [[nodiscard]] state current() const noexcept { return state_; }
  [[nodiscard]] bool is_frozen() const noexcept { return is_frozen_; }
  [[nodiscard]] bool is_verified() const noexcept { return copy_ >= copy_state::settled; }
  /// Counts from the sending of the newest answered probe, so old packets that arrive after a pause
  /// of this process cannot extend it.
  [[nodiscard]] monotonic_time serves_until() const;
  /// Completes "the server waits for". Empty while it serves.
  [[nodiscard]] std::string waiting_for() const;
  [[nodiscard]] const std::string& obstacle() const noexcept { return obstacle_; }
  [[nodiscard]] const leader_search& search() const noexcept { return search_; }
  [[nodiscard]] std::uint32_t epoch() const noexcept { return epoch_; }
  [[nodiscard]] zxid last() const noexcept { return last_; }  ///< Of the replica.
  [[nodiscard]] zxid delivered() const noexcept { return delivered_; }
  [[nodiscard]] std::size_t lag() const noexcept { return held_.size() + unconfirmed_.size(); }
  /// How long the newest probe has taken; without a link, the age of the last answered one.
  [[nodiscard]] nanoseconds lag_time() const;
  [[nodiscard]] nanoseconds silence() const { return now_ - heard_at_; }
  /// The pause between the newest snapshot and a further one.
  [[nodiscard]] nanoseconds snapshot_wait() const noexcept { return pacer_.wait(); }
  [[nodiscard]] std::size_t unresolved() const noexcept { return requests_.size(); }
  [[nodiscard]] const observer_counters& counters() const noexcept { return counters_; }

private:
  enum class copy_state : std::uint8_t {
    none,     ///< The next link asks for a snapshot.
    fuzzy,    ///< The replica may hold changes from after `last_`.
    settled,  ///< The replica is the state at `last_`. The tree must load it.
    shared,   ///< The same, and the tree gets each further transaction.
  };
  struct held_packet {
    packet header;
    std::string data;
  };

  void close_link(const std::string& reason, bool was_accepted);
  void detach_tree(copy_state next);
  void discard_copy();
  void mismatch(zxid where, const std::string& problem);
  void refuse(std::string reason);
  void violation(const packet& from_leader);

  void begin_sync(const packet& from_leader);
  void receive_history(const packet& from_leader);
  void learn_members(std::string_view configuration);
  void process(const packet& from_leader);
  void commit(zxid at, std::string_view transaction);
  void hold_unconfirmed(applied_txn applied, std::size_t bytes);
  void deliver(applied_txn applied);
  void on_sync();
  void verify();
  [[nodiscard]] bool has_foreign_session();
  [[nodiscard]] nanoseconds probe_interval() const;
  void probe_if_due();
  void disconnect_overdue_clients();

  const observer_settings settings_;
  replica& replica_;
  leader_search search_;
  request_queue requests_;
  observer_effects out_;
  observer_counters counters_;

  state state_ = state::backing_off;
  std::string obstacle_;
  monotonic_time now_, heard_at_, retry_at_;
  std::uint32_t start_ = 0, epoch_ = 0;

  copy_state copy_ = copy_state::none;
  comparison digest_ = comparison::no_digest;  ///< Of the replica as it is.
  zxid last_, delivered_;
  std::optional<std::pair<zxid, std::string>> proposal_;  ///< Its COMMIT is the next packet.
  bool is_frozen_ = false;
  std::deque<held_packet> held_;          ///< Received while the replica is frozen.
  std::vector<applied_txn> unconfirmed_;  ///< Applied, but no leader has sent UPTODATE since.
  std::size_t held_bytes_ = 0, unconfirmed_bytes_ = 0;
  std::deque<std::pair<zxid, std::uint64_t>> tree_digests_;  ///< What the tree must report.

  snapshot_pacer pacer_{settings_.snapshot_backoff};
  bool snapshot_was_unasked_ = false;

  bool is_probing_ = false;
  monotonic_time probe_at_, confirmed_at_;
  nanoseconds probe_time_{0};
  client_sessions clients_;           ///< Of this link.
  std::deque<session_claim> claims_;  ///< Each awaits its REVALIDATE.
  std::uint32_t own_sessions_ = 0;
};

}  // namespace troupe::zk_learner
