#include "actors/learner/observer_actor.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <span>
#include <utility>

#include <caf/system_messages.hpp>

#include <troupe/base/history_verdict.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/ensemble_file.hpp>
#include <troupe/sdk/replace_file.hpp>

#include "actors/tree/codec/txn_codec.hpp"
#include "runtime/base/internal/classic_stream.hpp"

namespace troupe::zk_learner {
namespace {

/// Holds the Unix time of the newest snapshot and the pause after it, both in milliseconds.
constexpr const char* backoff_file = "trial_backoff";

}  // namespace

observer_actor::observer_actor(caf::actor_config& config, sdk::reactor_unit& home,
                               sdk::component_context& context, const observer_settings& settings)
    : sdk::pinned_actor(config, home, context.number, context.supervisor),
      storage_(context.wire<role::storage::actor>("storage")),
      tree_(context.wire<role::tree::actor>("tree")), ports_(context.ports), server_(settings.self),
      max_buffer_bytes_(settings.max_buffer_bytes),
      tick_interval_(std::min<nanoseconds>(settings.sync_limit / 8, milliseconds{50})),
      core_(settings, copy_), socket_(context, core_, copy_, [this] { wake(); }),
      store_(storage_, max_buffer_bytes_, settings.snapshot_backoff),
      status_(server_, *context.metrics, core_) {}

template <class Event>
void observer_actor::step(const Event& event) {
  if (core_.current() == observer::state::refused) return;
  core_.at(ports_.clock.uptime());
  event();
  carry_out_effects();
}

caf::behavior observer_actor::make_behavior() {
  namespace api = role::broadcast;
  namespace disk = role::storage;
  set_down_handler([this](const caf::down_msg& m) {
    std::erase_if(listeners_, [&](const auto& l) { return l.pointer()->address() == m.source; });
  });
  return handlers<role::component::actor, api::actor, disk::log_client, role::tree::sequencer,
                  handle<disk::install_progress, disk::installed, observer_tick, observer_wakeup>>(
      [this](const observer_wakeup&) { work(); },
      [this](api::submit& m) {
        if (m.requests.empty()) return;
        step([&] {
          for (auto& request : m.requests)
            core_.submit(std::move(request));
        });
      },
      [this](const disk::persisted& m) { store_.persisted(m.zxid); },
      [this](const role::tree::loaded& m) { loaded(m); },
      [this](const role::tree::digested& m) {
        step([&] { core_.tree_digested(m.zxid, m.digest); });
      },
      [this](const observer_tick&) { tick(); },
      [this](const api::touch& m) { step([&] { core_.touch(m.sessions); }); },
      [this](const api::ask_leader& m) {
        step([&] {
          for (const auto& claim : m.claims)
            core_.claim(claim);
        });
      },
      [this](const disk::epochs_written&) { step([&] { store_.epochs_written(); }); },
      [this](const disk::install_progress& m) { step([&] { store_.install_progress(m.failed); }); },
      [this](const disk::installed& m) { step([&] { store_.installed(m.last.zxid); }); },
      [this](const disk::space_changed& m) { store_.space_changed(m.available); },
      [this](const disk::recovered& m) { recovered(m); },
      // Only a leader gets these.
      [](const role::tree::prepared&) {}, [](const api::answer_claims&) {},
      [](const api::tell_moved&) {}, [this](const api::attach& m) { attach(m.listener); },
      [this](const api::attach_touches& m) { sessions_ = m.listener; },
      [this](const api::inspect& m) {
        auto view = status_.inspect(start_.has_value());
        view.token = m.token;
        m.to.send(std::move(view));
      },
      [this](const role::component::start&) { start(); },
      [this](const role::component::stop&) {
        valid_until_.reset();
        for (const auto& listener : listeners_)
          listener.send(announcement());
        finish();
      },
      [this](const role::component::report_status& m) {
        supervisor_.send(role::component::status_report{
            m.token, number_, status_.report(start_.has_value(), store_, ports_.clock.now())});
      });
}

void observer_actor::on_exit() {
  tick_timer_.reset();
  work_timer_.reset();
  socket_.stop();
  // Listeners point backwards along the wires; keeping them would keep a cycle of actors alive.
  listeners_.clear();
  sessions_.reset();
}

// -------------------------------------------------------------------- start

void observer_actor::start() {
  if (auto error = socket_.start(); !error.empty()) return fail(std::move(error));
  tree_.send(role::tree::attach_sequencer{self<role::tree::sequencer>()});
  storage_.send(role::storage::attach_log{self<role::storage::log_client>()});
  storage_.send(role::storage::attach_history{self<role::storage::history_client>()});
  storage_.send(role::storage::recover_next{});
}

/// Only ZooKeeper's snapshot can be verified, so the tree does not get the stored copy.
void observer_actor::recovered(const role::storage::recovered& message) {
  const auto* const end = std::get_if<role::storage::recovery::end>(&message.piece);
  if (end == nullptr) return storage_.send(role::storage::recover_next{});
  if (auto error = claim_directory(*end); !error.empty()) return fail(std::move(error));
  start_ = end->start_number;
  core_.start(*start_, end->last);
  load_backoff();
  store_.recovered(*end);
  tree_.send(role::tree::load_finished{server_, *start_});
  for (const auto& listener : listeners_)
    listener.send(announcement());
  tick();
}

std::string observer_actor::claim_directory(const role::storage::recovery::end& end) {
  const bool has_history = end.epochs.accepted != 0 || end.last != zxid{};
  const auto tag = sdk::read_ensemble_file(ports_.disk);
  if (has_history && !tag) return tag.error().message;
  const auto ensemble = tag && *tag ? (*tag)->id : 0;
  const auto judged =
      judge_history(evidence::trial{ports_.disk.full_path(""), has_history, ensemble, true});
  if (!judged.allows()) return judged.reason;
  if (ensemble == trial_ensemble) return {};
  const auto bad = sdk::write_ensemble_file(ports_.disk, {trial_ensemble, true});
  // With storage.memory the data directory may be missing or read-only.
  if (!bad || bad->code == ENOENT || bad->code == EROFS || bad->code == EACCES) return {};
  return "the data directory cannot be marked as a copy of ZooKeeper: " + bad->message;
}

/// Every start takes a snapshot, so a server that fails again and again would burden the leader.
void observer_actor::load_backoff() {
  const auto file = ports_.disk.open(backoff_file, sdk::disk::mode::read);
  if (!file) return;
  std::array<char, 64> text{};
  const auto size = (*file)->read_at(0, std::as_writable_bytes(std::span{text}));
  if (!size) return;
  internal::text_input fields{std::string{text.data(), *size}};
  std::int64_t began_ms = 0;
  std::uint32_t wait_ms = 0;
  if (!(fields >> began_ms >> wait_ms) || began_ms < 0) return;
  const auto age = std::clamp<milliseconds>(milliseconds{ports_.clock.wall().ms - began_ms},
                                            milliseconds{0}, std::chrono::weeks{1});
  core_.at(ports_.clock.uptime());
  core_.continue_backoff(age, milliseconds{wait_ms});
}

/// A worker writes the file, because the link must not wait for the disk.
void observer_actor::store_backoff() {
  const auto snapshots = core_.counters().snapshots;
  if (std::exchange(stored_snapshots_, snapshots) == snapshots) return;
  if (!file_lane_) file_lane_ = ports_.workers.new_lane("trial_backoff", sdk::priority::normal);
  const auto text =
      formatted("{} {}\n", ports_.clock.wall().ms, core_.snapshot_wait() / milliseconds{1});
  // Without the file, the next start only does not wait.
  ports_.workers.run(
      *file_lane_,
      [&disk = ports_.disk, text] {
        static_cast<void>(sdk::replace_file(disk, backoff_file, text));
      },
      [] {});
}

// -------------------------------------------------------------------- steps

void observer_actor::tick() {
  tick_timer_ = ports_.timers.after(
      tick_interval_, [me = self<handle<observer_tick>>()] { me.send(observer_tick{}); });
  step([&] { core_.tick(tree_backlog_ <= max_buffer_bytes_ / 2); });
}

void observer_actor::wake() {
  if (!std::exchange(is_awake_, true)) self<handle<observer_wakeup>>().send(observer_wakeup{});
}

void observer_actor::work() {
  is_awake_ = false;
  work_timer_.reset();
  step([&] {
    if (socket_.read()) continue_later();
  });
  if (conversion_) step([&] { convert_chunk(); });
}

/// A timer runs after the other sockets have had their turn; a message to this actor would not.
void observer_actor::continue_later() {
  if (!work_timer_) work_timer_ = ports_.timers.after(nanoseconds{0}, [this] { wake(); });
}

void observer_actor::carry_out_effects() {
  // A failed write, or a slow tree, ends the link, which has further effects.
  for (auto state = observer::state::refused; state != core_.current();) {
    state = core_.current();
    auto effects = core_.take_effects();
    for (const auto& action : effects.link)
      socket_.carry_out(action);
    announce_changes();
    deliver(std::move(effects.deliveries));
    if (!effects.answers.empty())
      sessions_.send(role::broadcast::claims_answered{std::move(effects.answers)});
    if (!effects.disconnects.empty())
      sessions_.send(role::broadcast::sessions_moved{std::move(effects.disconnects)});
    if (effects.load_tree) begin_conversion(true);
    status_.update(effects.events, ports_.clock.now());
    socket_.flush();
    if (tree_backlog_ > max_buffer_bytes_ && core_.current() >= observer::state::flushing)
      core_.link_lost("more than max_buffer_bytes wait for this server's tree");
  }
  store_backoff();
  if (core_.current() == observer::state::refused) return fail(core_.obstacle());
  const auto link = core_.counters().connections;
  const auto is_asking = [link](const tree_load& sent) { return sent.link == link; };
  if (core_.awaits_tree() && std::ranges::none_of(loads_, is_asking))
    load({role::storage::recovery::committed{}}, {0, link, core_.delivered()});
  if (valid_until_ && !conversion_ && store_.wants_snapshot(ports_.clock.now())) {
    core_.freeze();
    begin_conversion(false);
  }
  store_.flush();
}

// --------------------------------------------------------------------- tree

void observer_actor::deliver(std::vector<delivery> deliveries) {
  if (deliveries.empty()) return;
  role::tree::deliver message;
  message.committed.reserve(deliveries.size());
  for (auto& next : deliveries) {
    if (auto* const outcome = std::get_if<verdict>(&next)) {
      message.committed.emplace_back(std::move(*outcome));
      continue;
    }
    const auto encoded = tree::codec::encode(std::get<txn>(next));
    unfenced_bytes_ += encoded.body.size();
    tree_backlog_ += encoded.body.size();
    store_.append(encoded);
    message.committed.emplace_back(encoded);
  }
  tree_.send(std::move(message));
  // Only a transaction passes the limit, so the barrier never interrupts a snapshot.
  if (unfenced_bytes_ > max_buffer_bytes_ / 16)
    load({role::storage::recovery::committed{}}, {std::exchange(unfenced_bytes_, 0)});
}

void observer_actor::load(role::tree::load piece, tree_load purpose) {
  loads_.push_back(purpose);
  tree_.send(std::move(piece));
}

void observer_actor::loaded(const role::tree::loaded& message) {
  if (!message.failure.empty())
    return fail("the copy of ZooKeeper's data cannot be loaded: " + message.failure);
  TROUPE_CHECK(!loads_.empty(), "the tree answers each load once");
  const auto answered = loads_.front();
  loads_.pop_front();
  tree_backlog_ -= answered.bytes;
  if (answered.link == 0 || answered.link != core_.counters().connections) return;
  in_tree_ = answered.delivered;
  step([&] { core_.tree_caught_up(); });
}

void observer_actor::begin_conversion(bool for_tree) {
  TROUPE_CHECK(core_.is_frozen() && !conversion_, "one frozen replica is converted at a time");
  conversion_.emplace(copy_.data(), core_.last());
  converts_for_tree_ = for_tree;
  const auto digest = conversion_->digest();
  store_.begin_snapshot(core_.last(), digest, ports_.clock.now());
  if (for_tree) load({role::storage::recovery::snapshot_begin{core_.last(), digest, digest}}, {});
  continue_later();
}

/// Neither the tree nor the disk sets the pace, so that the replica thaws soon.
void observer_actor::convert_chunk() {
  const auto chunk = conversion_->next_chunk();
  store_.add_chunk(chunk);
  if (!chunk.is_null()) {
    if (converts_for_tree_) load({role::storage::recovery::snapshot_chunk{chunk}}, {});
    return continue_later();
  }
  conversion_.reset();
  if (converts_for_tree_) tree_.send(role::tree::load_finished{server_, *start_});
  core_.thaw();
}

// ---------------------------------------------------------------- listeners

void observer_actor::attach(const role::broadcast::listener& listener) {
  listeners_.push_back(listener);
  monitor(caf::actor_cast<caf::actor>(listener.pointer()));
  listener.send(announcement());
}

void observer_actor::announce_changes() {
  const bool serves = core_.current() == observer::state::serving;
  const bool has_changed = serves != (valid_until_ != nullptr);
  // A new deadline each time, so that an expired one stays expired.
  if (has_changed)
    valid_until_ = serves ? std::make_shared<std::atomic<monotonic_time>>() : nullptr;
  // The extra tick keeps gateways from waiting for an announcement that never comes.
  if (serves) valid_until_->store(core_.serves_until() + tick_interval_, std::memory_order_relaxed);
  if (!has_changed) return;
  auto message = announcement();
  // The outcomes of earlier writes are lost, and ZooKeeper ties each session to one link.
  message.replaced = serves;
  for (const auto& listener : listeners_)
    listener.send(message);
  if (serves && !std::exchange(is_ready_, true)) report_ready();
}

role::broadcast::serving_changed observer_actor::announcement() const {
  using role::broadcast::server_mode;
  role::broadcast::serving_changed message;
  message.serving = message.writable = valid_until_ != nullptr;
  message.mode = message.serving ? server_mode::observer : server_mode::starting;
  if (message.serving) message.applied = in_tree_;
  message.server = server_;
  message.start = start_.value_or(0);
  message.valid_until = valid_until_;
  message.history_in_doubt = !message.serving;
  message.trial = status_.progress();
  return message;
}

}  // namespace troupe::zk_learner
