/// The actor of the room.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>

#include <troupe/roles/backup.hpp>
#include <troupe/roles/reload.hpp>
#include <troupe/roles/storage.hpp>
#include <troupe/roles/tree.hpp>
#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/handler_scope.hpp>
#include <troupe/sdk/log_budget.hpp>

#include "actors/tree/codec/snapshot_codec.hpp"
#include "actors/tree/codec/snapshot_stream.hpp"
#include "actors/tree/core/snapshots/snapshot_loader.hpp"
#include "actors/tree/core/tree.hpp"
#include "actors/tree/courtesy.hpp"
#include "actors/tree/du_queue.hpp"
#include "actors/tree/lane_outputs.hpp"
#include "actors/tree/policy_publisher.hpp"
#include "actors/tree/quota_monitor.hpp"
#include "actors/tree/room_monitor.hpp"
#include "actors/tree/size_monitor.hpp"
#include "actors/tree/time_keeper.hpp"
#include "actors/tree/tree_metrics.hpp"
#include "actors/tree/watch_monitor.hpp"
#include "actors/tree/watch_survey.hpp"

namespace troupe::tree {

/// To itself: look for nodes that nobody needs any more.
struct reap_tick {};
/// To itself: go on with the snapshot, which had nothing to write yet.
struct snapshot_step {
  std::uint64_t number = 0;  ///< which snapshot since the start
};

/// To itself: go on with long lists and indexes of children, and the watches of closed connections.
struct list_step {};
/// To itself: delete more ephemeral znodes of a session that has ended.
struct session_end_step {};
/// To itself: a token may have expired.
struct expiry_tick {};
/// To itself: compare the clocks.
struct clock_tick {};
/// To itself: measure the next slice of a subtree.
struct du_step {};

/// Translates between messages and the core, encodes what the core decided, and gives each lane
/// what concerns it in one message per message handled. How much is in flight is bounded by those
/// who send: gateways and the session component limit what they have outstanding.
class tree_actor final : public sdk::pinned_actor,
                         public role::backup::participant,
                         public role::usage::measurable_tree {
public:
  tree_actor(caf::actor_config& config, sdk::reactor_unit& home, sdk::component_context& context);

  caf::behavior make_behavior() override;
  void on_exit() override;
  const char* name() const override { return "tree.znode"; }

private:
  /// Transactions between two offers of its place: some tenths of a millisecond.
  static constexpr std::size_t most_in_a_row = 16;

  // tree_actor_storage.cpp
  void load(role::tree::load& message);
  std::string load_piece(const role::storage::recovery::snapshot_begin& piece);
  std::string load_piece(const role::storage::recovery::snapshot_chunk& piece);
  std::string load_piece(const role::storage::recovery::committed& piece);
  void load_finished(const role::tree::load_finished& message);
  void begin_snapshot_if_wanted();
  void snapshot_progress(const role::storage::snapshot_progress& message);
  void write_snapshot();
  void open_backup(role::backup::open& message);

  void lead(role::tree::lead& message);
  void stop_leading(role::tree::stop_leading& message);
  std::optional<verdict> withdrawn(const encoded_txn& proposed);
  void prepare(role::tree::prepare& message);
  std::variant<txn, verdict> prepare_one(role::tree::request& asked, wall_time now,
                                         const member_ruling* ruling);
  void check_clocks();
  void reap();
  void schedule_reap(nanoseconds delay);
  void schedule_session_end();
  void continue_session_end();
  role::tree::proposal propose(txn&& decided);
  void propose_unasked(txn decided);
  void record_level(wall_time now);
  void send_prepared(role::tree::prepared message);

  void deliver(role::tree::deliver& message);
  bool deliver_one(const encoded_txn& committed);
  void tell_digest_if_due();

  void read(role::tree::read& message);
  void advance_lists();
  void schedule_lists();

  void flush();
  void flush_policy();
  [[nodiscard]] lane_outputs new_outputs() const;
  /// The level to show to operators; `none` while a follower's history has recorded no level.
  [[nodiscard]] feature_level shown_level() const;
  void tell_everything();

  // tree_actor_reports.cpp
  void tell_changes(const role::tree::read_changes& asked);
  void tell_complaints();
  void publish_quarantines();
  void list_ephemerals(role::tree::inspection& into, std::size_t most) const;
  void inspect(const role::tree::inspect& message);
  void measure_subtree(role::usage::du_request& request);
  void report_status(std::uint64_t token);

  const role::storage::actor storage_;
  const role::reload::actor reloader_;
  sdk::disk& disk_;
  sdk::clock& clock_;
  sdk::timers& timers_;
  const nanoseconds reap_interval_;
  const std::size_t reap_limit_;  ///< for one round
  courtesy courtesy_{clock_};

  tree tree_;
  const std::shared_ptr<const sdk::handler_owner> decision_owner_;
  time_keeper time_;
  policy_publisher publisher_;
  watch_survey survey_{tree_, time_.clock(), clock_};
  room_monitor room_monitor_;
  du_queue du_{tree_, timers_, [this] { self<handle<du_step>>().send(du_step{}); }};
  zxid quarantines_published_;  ///< The mzxid of `quarantine_path`; zero if it did not exist.
  sdk::log_budget size_refusals_{1, std::chrono::seconds{10}};
  sdk::log_budget share_refusals_{1, std::chrono::seconds{10}};  ///< Of mounts and retry records.
  sdk::log_budget complaints_{20, std::chrono::seconds{1}};
  role::tree::sequencer sequencer_;
  role::tree::session_listener sessions_;
  std::map<std::uint32_t, role::tree::lane> lanes_;
  sdk::timer reap_timer_;
  zxid reaped_through_;  ///< The last deletion that the reaper has proposed in this term.
  sdk::timer list_timer_;
  sdk::timer session_end_timer_;

  /// Prepared here and not delivered yet, so that applying them needs no decoding.
  struct own_proposal {
    blob body;
    txn decided;
  };
  std::deque<own_proposal> own_;

  std::optional<snapshot_loader> loader_;
  std::optional<codec::snapshot_decoder> decoder_;
  std::optional<codec::snapshot_stream> snapshot_;
  bool snapshot_wanted_ = false;  ///< until it begins
  bool snapshot_ending_ = false;
  bool snapshot_forgotten_ = false;  ///< storage still has one whose state was replaced
  const std::shared_ptr<sdk::metrics> all_metrics_;
  const tree_metrics metrics_;
  quota_monitor quota_monitor_{*all_metrics_};
  size_monitor size_{tree_.options().max_bytes, *all_metrics_};
  watch_monitor watch_monitor_{tree_.watches().budget(), clock_, *all_metrics_};
  std::uint64_t snapshots_begun_ = 0;
  zxid last_snapshot_;
  wall_time last_snapshot_at_;
  zxid told_applied_;  ///< what the lanes know
  feature_level told_level_ = feature_level::none;
  bool ready_ = false;
  bool told_exhausted_ = false;
};

}  // namespace troupe::tree

TROUPE_MESSAGE(troupe::tree::reap_tick)
TROUPE_MESSAGE(troupe::tree::snapshot_step)
TROUPE_MESSAGE(troupe::tree::list_step)
TROUPE_MESSAGE(troupe::tree::session_end_step)
TROUPE_MESSAGE(troupe::tree::expiry_tick)
TROUPE_MESSAGE(troupe::tree::clock_tick)
TROUPE_MESSAGE(troupe::tree::du_step)
