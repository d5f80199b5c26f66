/// The broadcast of an ensemble.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/roles/election.hpp>
#include <troupe/sdk/component_context.hpp>

#include "actors/broadcast/clock_exchange.hpp"
#include "actors/broadcast/core/join_queue.hpp"
#include "actors/broadcast/ensemble_identity.hpp"
#include "actors/broadcast/history_recovery.hpp"
#include "actors/broadcast/level_start.hpp"
#include "actors/broadcast/local_writes.hpp"
#include "actors/broadcast/log_feed.hpp"
#include "actors/broadcast/member_links.hpp"
#include "actors/broadcast/member_requests.hpp"
#include "actors/broadcast/member_status.hpp"
#include "actors/broadcast/peer_outbox.hpp"
#include "actors/broadcast/recipe_handover.hpp"
#include "actors/broadcast/serving_deadline.hpp"
#include "actors/broadcast/serving_listeners.hpp"
#include "actors/broadcast/serving_state.hpp"
#include "actors/broadcast/snapshot_transfers.hpp"
#include "actors/broadcast/watch_relay.hpp"
#include "actors/broadcast/zab_metrics.hpp"

namespace troupe::broadcast {

struct zab_tick {};

/// Connects ZAB's core to the peers, the storage, the tree and the election. The state between them
/// belongs to the classes below, which send no messages themselves.
class zab_actor final : public sdk::pinned_actor {
public:
  zab_actor(caf::actor_config& config, sdk::reactor_unit& home, sdk::component_context& context,
            zab::settings settings);

  caf::behavior make_behavior() override;
  void on_exit() override;
  const char* name() const override { return "broadcast.zab"; }

private:
  enum class phase { waiting, recovering, running, stopping };

  void start();
  void attach_to_tree(std::string members) {
    tree_.send(role::tree::attach_sequencer{self<role::tree::sequencer>(), std::move(members),
                                            self<role::watches::relay>()});
  }
  void recovered(role::storage::recovered& message);
  void loaded(const role::tree::loaded& message);
  void members(const role::peer::membership& message);
  void start_core_if_ready();
  void stop();
  void leave();
  [[nodiscard]] bool lacks_quorum() const {
    return core_ && serving_.lacks_quorum(*core_, outbox_);
  }
  template <class Message>
  void store_if(std::optional<Message>&& message) {
    if (message) storage_.send(*std::move(message));
  }
  [[nodiscard]] sdk::timer tick_after(nanoseconds delay);
  void tick();

  /// Passes an event to the core by calling `event`, and carries out the effects.
  template <class Event>
  void step(Event event);
  void carry_out_effects();
  void carry_out(zab::any_effect& any);
  void lead(std::uint32_t epoch);
  void set_serving(zab::effect::serving now);

  void attach_to_peers(std::optional<role::peer::affiliation> affiliation,
                       std::optional<role::peer::membership> members = {});
  void link_down(const role::peer::link_down& message);
  void received(role::peer::received& message);
  void admit_joins();
  void follow_members();

  void truncated(zxid last);
  void install_progress(bool failed);
  void snapshot_read(role::storage::snapshot_piece& message);
  void reload(role::storage::snapshot_piece& message);

  void submit(role::broadcast::submit& message);
  void send_unsent(std::vector<write_request> untracked = {});
  void prepare(std::vector<write_request> requests);
  /// Returns the offer for a message to the tree.
  [[nodiscard]] level_status take_offer() { return sent_offer_ = core_->lowest_offer(); }
  void send_to_tree(role::tree::prepare batch);
  void prepared(role::tree::prepared& message);

  void attach(const role::broadcast::listener& listener);
  [[nodiscard]] role::broadcast::serving_changed announcement() const {
    return serving_.announcement(core_if_started(), recovery_.end().start_number, deadline_);
  }
  void announce(bool replaced = false) { listeners_.announce(announcement(), replaced); }
  [[nodiscard]] role::broadcast::inspection inspect(std::uint64_t token);
  void report_status(std::uint64_t token);
  [[nodiscard]] const zab::member* core_if_started() const { return core_ ? &*core_ : nullptr; }

  const role::storage::actor storage_;
  const role::tree::actor tree_;
  const role::election::actor election_;
  const role::peer::actor peers_;
  serving_listeners listeners_;
  role::broadcast::touch_listener sessions_;
  sdk::ports& ports_;
  const server_id server_;
  zab::settings settings_;

  phase phase_ = phase::waiting;
  bool leaving_ = false;  ///< The server stops. A leader hands over first.
  sdk::timer tick_timer_, early_tick_timer_;

  history_recovery recovery_{settings_.keep_bytes};
  std::optional<ensemble_identity> identity_;  ///< Exists once the members are known.
  std::optional<zab::member> core_;            ///< Exists once the history is recovered, too.
  peer_outbox outbox_{settings_.message_bytes};
  member_links member_links_{server_};
  member_requests member_requests_;
  log_feed log_;
  snapshot_transfers snapshots_;
  local_writes writes_{server_, 2 * settings_.message_bytes};
  join_queue joins_;
  level_status sent_offer_;  ///< The newest offer that the tree has been sent.
  serving_state serving_{server_, settings_.max_unnoticed()};
  serving_deadline deadline_{settings_.sync_limit, settings_.tick_interval()};
  member_status status_{server_, settings_.lease > nanoseconds{0}};
  zab_metrics metrics_;
  clock_exchange clocks_;
  recipe_handover recipes_;
  watch_relay watches_{[this](server_id to, zab::message&& message) {
    zab::any_effect effect{zab::effect::send{to, std::move(message)}};
    carry_out(effect);
  }};
};

}  // namespace troupe::broadcast

TROUPE_MESSAGE(troupe::broadcast::zab_tick)
