/// The broadcast of a server that follows a ZooKeeper ensemble.
#pragma once

#include <atomic>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/tree.hpp>
#include <troupe/sdk/component_context.hpp>

#include "actors/learner/copy_store.hpp"
#include "actors/learner/leader_socket.hpp"
#include "actors/learner/readers/converted_snapshot.hpp"
#include "actors/learner/trial_status.hpp"

namespace troupe::zk_learner {

/// Timers and sockets send these, because an actor can end only in a handler.
struct observer_tick {};
struct observer_wakeup {};

/// Connects the observer to its socket, the tree and storage.
class observer_actor final : public sdk::pinned_actor {
public:
  observer_actor(caf::actor_config& config, sdk::reactor_unit& home,
                 sdk::component_context& context, const observer_settings& settings);

  caf::behavior make_behavior() override;
  void on_exit() override;
  const char* name() const override { return "broadcast.zookeeper"; }

private:
  /// A `load` that the tree has not answered yet. An empty one follows deliveries as a barrier.
  struct tree_load {
    std::size_t bytes = 0;   ///< Of the deliveries before it.
    std::uint64_t link = 0;  ///< Not 0: its answer lets the server serve over that connection.
    zxid delivered = {};     ///< Set with `link`.
  };

  void start();
  void recovered(const role::storage::recovered& message);
  /// Returns the reason why this data directory must not hold the copy, or an empty text.
  [[nodiscard]] std::string claim_directory(const role::storage::recovery::end& end);
  void load_backoff();
  void store_backoff();
  template <class Event>
  void step(const Event& event);
  void carry_out_effects();
  void tick();
  void wake();
  void work();
  void continue_later();

  void deliver(std::vector<delivery> deliveries);
  void load(role::tree::load piece, tree_load purpose);
  void loaded(const role::tree::loaded& message);
  void begin_conversion(bool for_tree);
  void convert_chunk();

  void attach(const role::broadcast::listener& listener);
  void announce_changes();
  [[nodiscard]] role::broadcast::serving_changed announcement() const;

  const role::storage::actor storage_;
  const role::tree::actor tree_;
  sdk::ports& ports_;
  const server_id server_;
  const std::size_t max_buffer_bytes_;
  const nanoseconds tick_interval_;

  live_copy copy_;
  observer core_;
  leader_socket socket_;
  copy_store store_;
  trial_status status_;

  std::optional<std::uint32_t> start_;  ///< Set once storage has recovered.
  std::uint64_t stored_snapshots_ = 0;  ///< Those that `store_backoff` has seen.
  std::optional<std::uint32_t> file_lane_;
  sdk::timer tick_timer_, work_timer_;
  bool is_awake_ = false;  ///< A wakeup is in the mailbox.

  std::optional<zk_data::converted_snapshot> conversion_;  ///< Set while the replica is frozen.
  bool converts_for_tree_ = false;
  std::deque<tree_load> loads_;
  std::size_t unfenced_bytes_ = 0;  ///< Delivered since the last barrier.
  std::size_t tree_backlog_ = 0;    ///< Delivered, and not known to be applied.

  /// Null unless the listeners know that the server serves.
  std::shared_ptr<std::atomic<monotonic_time>> valid_until_;
  zxid in_tree_;  ///< When the server began to serve.
  bool is_ready_ = false;
  std::vector<role::broadcast::listener> listeners_;
  role::broadcast::touch_listener sessions_;
};

}  // namespace troupe::zk_learner

TROUPE_MESSAGE(troupe::zk_learner::observer_tick)
TROUPE_MESSAGE(troupe::zk_learner::observer_wakeup)
