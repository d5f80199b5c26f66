#include "actors/broadcast/zab_actor.hpp"

#include <string>
#include <utility>
#include <variant>

#include <caf/system_messages.hpp>

#include <troupe/sdk/log.hpp>

#include "actors/broadcast/core/empty_write.hpp"
#include "runtime/base/internal/overloaded.hpp"

namespace troupe::broadcast {

namespace api = role::broadcast;
namespace effect = zab::effect;
namespace storage = role::storage;
namespace log = sdk::log;

zab_actor::zab_actor(caf::actor_config& config, sdk::reactor_unit& home,
                     sdk::component_context& context, zab::settings settings)
    : sdk::pinned_actor(config, home, context.number, context.supervisor),
      storage_(context.wire<storage::actor>("storage")),
      tree_(context.wire<role::tree::actor>("tree")),
      election_(context.wire<role::election::actor>("election")),
      peers_(context.wire<role::peer::actor>("peer")), ports_(context.ports),
      server_(context.deployment.server), settings_(std::move(settings)),
      member_requests_(server_, context.options.boolean("reconfig")),
      log_(settings_.keep_bytes + context.options.bytes("max_unlogged_bytes")),
      metrics_(context.metrics), clocks_(context, settings_.sync_limit),
      recipes_(context.deployment.mounts) {}

template <class Event>
void zab_actor::step(Event event) {
  if (phase_ != phase::running) return;
  deadline_.step(ports_.clock.uptime());
  core_->at(deadline_.last_step());
  event();
  carry_out_effects();
  if (leaving_ && phase_ == phase::running && (!core_->leads() || lacks_quorum())) leave();
}

caf::behavior zab_actor::make_behavior() {
  set_down_handler([this](const caf::down_msg& m) { listeners_.remove(m.source); });
  return handlers<role::component::actor, api::actor, storage::log_client, storage::history_client,
                  role::tree::sequencer, role::peer::client, role::election::client,
                  role::watches::relay,
                  handle<role::election::obstacle, role::peer::links_withheld, zab_tick>>(
      [this](role::peer::received& m) { received(m); }, [this](api::submit& m) { submit(m); },
      [this](role::tree::prepared& m) { prepared(m); },
      [this](storage::persisted& m) { step([&] { core_->persisted(m.zxid); }); },
      [this](storage::epochs_written& m) {
        step([&] { core_->epochs_written(to_core(m.epochs)); });
      },
      [this](storage::truncated& m) { truncated(m.last.zxid); },
      [this](storage::range& m) {
        step([&] { core_->range(m.token, m.after.zxid, std::move(m.txns), m.gone); });
      },
      [this](storage::located& m) { step([&] { core_->located(m.token, m.zxid, m.hash); }); },
      [](storage::described&) {},  // Never requested.
      [this](storage::install_progress& m) { install_progress(m.failed); },
      [this](storage::installed& m) { storage_.send(snapshots_.begin_reload(m.last.zxid)); },
      [this](storage::snapshot_piece& m) { snapshot_read(m); },
      [this](storage::space_changed& m) {
        log_.space_changed(m);  // If space has returned, the next tick refills the log.
        if (!m.available) step([&] { core_->space_changed(false); });
      },
      [this](storage::recovered& m) { recovered(m); }, [this](role::tree::loaded& m) { loaded(m); },
      [this](role::tree::digested& m) { step([&] { core_->digested(m.zxid, m.digest); }); },
      [this](role::peer::membership& m) { members(m); },
      [this](role::peer::link_up& m) {
        outbox_.link_up(m.peer, m.link, m.takes_tails, m.level);
        step([&] { core_->link_up(m.peer); });
      },
      [this](role::peer::link_down& m) { link_down(m); },
      [this](role::peer::links_withheld& m) {
        if (serving_.doubt_history(!m.reason.empty())) announce(false);
      },
      [this](role::election::elected& m) { step([&] { core_->elected(m.leader, m.for_good); }); },
      [this](role::election::obstacle& m) { status_.set_obstacle(std::move(m.reason)); },
      [this](zab_tick&) { tick(); }, [this](api::attach& m) { attach(m.listener); },
      [this](api::attach_touches& m) { sessions_ = m.listener; },
      [this](api::inspect& m) { m.to.send(inspect(m.token)); },
      [this](api::touch& m) { step([&] { core_->tell_touched(std::move(m.sessions)); }); },
      [this](api::ask_leader& m) { step([&] { core_->ask_claims(std::move(m.claims)); }); },
      [this](api::answer_claims& m) {
        step([&] { core_->answer_claims(m.to, std::move(m.answers)); });
      },
      [this](api::tell_moved& m) { step([&] { core_->tell_moved(m.session, m.from, m.to); }); },
      [this](role::watches::attach& m) { watches_.attach(std::move(m.tree)); },
      [this](role::watches::query& m) { step([&] { watches_.ask(*core_, m); }); },
      [this](role::watches::answer& m) { step([&] { watches_.answer(*core_, std::move(m)); }); },
      [this](role::component::start&) { start(); }, [this](role::component::stop&) { stop(); },
      [this](role::component::report_status& m) { report_status(m.token); });
}

void zab_actor::on_exit() {
  tick_timer_.reset();
  early_tick_timer_.reset();
  // Listeners point backwards along the wires; keeping them would keep a cycle of actors alive.
  listeners_.clear();
  sessions_.reset();
}

void zab_actor::start() {
  phase_ = phase::recovering;
  attach_to_tree({});
  storage_.send(storage::attach_log{self<storage::log_client>()});
  storage_.send(storage::attach_history{self<storage::history_client>()});
  election_.send(role::election::attach{self<role::election::client>(),
                                        self<handle<role::election::obstacle>>()});
  attach_to_peers(role::peer::affiliation{.pending = true});
  storage_.send(storage::recover_next{});
}

void zab_actor::recovered(storage::recovered& message) {
  if (auto load = recovery_.add(message)) return tree_.send(*std::move(load));
  if (!recovery_.complete()) return storage_.send(storage::recover_next{});
  tree_.send(role::tree::load_finished{server_, recovery_.end().start_number});
  start_core_if_ready();
}

void zab_actor::loaded(const role::tree::loaded& message) {
  if (!message.failure.empty())
    return fail("the recovered state cannot be loaded: " + message.failure);
  recovery_.tree_loaded(message);
  if (phase_ == phase::recovering) return storage_.send(storage::recover_next{});
  if (serving_.awaits_barrier()) {
    if (serving_.barrier_passed()) announce(serving_.take_replaced());
  } else if (const auto token = snapshots_.reload_token()) {
    core_->load_advanced();
    storage_.send(storage::next_snapshot_chunk{*token});
  }
}

void zab_actor::members(const role::peer::membership& message) {
  settings_.voters = message.voters;
  settings_.members = message.list;
  attach_to_tree(message.list.text());
  status_.show(message);
  identity_.emplace(ports_, message);
  start_core_if_ready();
}

void zab_actor::start_core_if_ready() {
  if (!identity_ || !recovery_.complete() || core_) return;
  const auto epochs = to_core(recovery_.end().epochs);
  core_.emplace(settings_, recovery_.take_history(), epochs, ports_.clock.uptime());
  core_->loaded_members(recovery_.members());
  core_->require_level(
      recover_required_level(recovery_.end(), recovery_.required_level(), settings_.offer));
  if (auto error = recovery_.check_members(core_->members(), settings_.voters, ports_.disk))
    return fail(*std::move(error));
  identity_->load(epochs);
  if (!identity_->error().empty()) return fail(identity_->error());
  writes_.start_at(core_->log().committed());
  clocks_.staleness().load(*core_);
  phase_ = phase::running;
  for (const auto& [peer, link] : outbox_.links())
    core_->link_up(peer);
  if (log_.discards()) core_->space_changed(false);
  step([&] { core_->start(); });
  tick_timer_ = tick_after(settings_.tick_interval());
  report_ready();
}

/// A leader hands over first, so that its successor has every proposal and leads at once.
void zab_actor::stop() {
  leaving_ = true;
  if (!core_ || !core_->leads()) return leave();
  step([&] { core_->hand_over("the server is stopping"); });
}

void zab_actor::leave() {
  phase_ = phase::stopping;
  tick_timer_.reset();
  if (core_) {
    core_->resign("the server is stopping");
    carry_out_effects();
    // The log records what is committed, so that a clean start replays nothing twice.
    const auto& history = core_->log();
    if (history.durable() == history.last()) storage_.send(log_.marker(history.committed()));
  }
  finish();
}

/// A tick is a message, because it may end this actor, and an actor can end only in a handler.
sdk::timer zab_actor::tick_after(nanoseconds delay) {
  return ports_.timers.after(delay, [me = self<handle<zab_tick>>()] { me.send(zab_tick{}); });
}

void zab_actor::tick() {
  early_tick_timer_.reset();
  step([&] {
    // Resigning waits for a tick, so that the proposals of a slow tree reach the log first.
    // Otherwise a fixed leader would prepare the same writes again and again.
    if (deadline_.paused()) core_->resign("its process was paused for too long");
    core_->tick();
    recipes_.tick(*core_, member_requests_.is_preparing(), deadline_.last_step());
    identity_->review(*core_);
  });
  if (phase_ != phase::running) return;
  deadline_.log_lapse(*core_);
  clocks_.note_link(serving_.serves() && !deadline_.lacks_proof(deadline_.last_step()));
  clocks_.tick(*core_);
  watches_.tick(*core_);
  // Storage makes one change of the history at a time.
  if (!snapshots_.replaces_history()) store_if(log_.begin_refill(core_->log().last()));
  // A member that catches up receives more than its disk takes, and serves only when all is logged.
  if (auto error = log_.overflow(core_->log()); error && core_->serves()) fail(*std::move(error));
  // An empty batch lets the level change although no client writes.
  if (serving_.leads() && !core_->hands_over() && core_->lowest_offer() != sent_offer_) prepare({});
  tick_timer_ = tick_after(settings_.tick_interval());
}

void zab_actor::carry_out_effects() {
  if (!identity_->error().empty() && phase_ == phase::running) {
    phase_ = phase::stopping;
    return fail(identity_->error());
  }
  // New members apply before the first link exists; later, after the last messages to old ones.
  if (outbox_.links().empty()) follow_members();
  if (const auto own = identity_->take_affiliation(core_->on_disk(), recovery_.lineage()))
    attach_to_peers(own);
  // Ahead of the effects, because a snapshot can bring data of a new level without any append.
  if (log_.require_level(core_->required_level())) storage_.send(log_.marker());
  for (auto& any : core_->take_effects())
    carry_out(any);
  outbox_.flush([this](role::peer::send&& messages) { peers_.send(std::move(messages)); });
  follow_members();
  const bool began = serving_.take_began();
  if (began) writes_.leader_found(core_->log());
  // The leader waits for each learner's first report of its sessions.
  if (began && !sessions_) self<api::actor>().send(api::touch{});
  if (began || (serving_.serves() && writes_.may_send())) send_unsent();
  // Writes that wait for a larger batch must not wait for the next regular tick.
  const auto due = core_->proposes_by();
  if (!due) return early_tick_timer_.reset();
  if (!early_tick_timer_) early_tick_timer_ = tick_after(*due - ports_.clock.uptime());
}

void zab_actor::carry_out(zab::any_effect& any) {
  const internal::overloaded dispatch{
      [this](effect::send& e) {
        e.message.ensemble = identity_->tag();
        clocks_.stamp(e.message);
        recipes_.stamp(e.message, deadline_.last_step());
        outbox_.add(e.to, std::move(e.message), e.is_urgent);
      },
      [this](effect::append& e) { store_if(log_.append(e, ports_.clock.now())); },
      [this](effect::truncate& e) { storage_.send(log_.truncate(e.after)); },
      [this](effect::write_epochs& e) {
        storage_.send(storage::write_epochs{to_storage(e.epochs)});
      },
      [this](effect::read_range& e) {
        storage_.send(storage::read_range{e.token, e.after, e.most_bytes});
      },
      [this](effect::locate& e) { storage_.send(storage::locate{e.token, e.at}); },
      [this](effect::read_snapshot& e) { storage_.send(snapshots_.begin_read(e)); },
      [this](effect::next_snapshot_chunk& e) {
        storage_.send(storage::next_snapshot_chunk{.token = e.token, .may_compress = true});
      },
      [this](effect::release_snapshot& e) { storage_.send(snapshots_.end_read(e.token)); },
      [this](effect::install_begin& e) { store_if(log_.begin_install(e)); },
      [this](effect::install_chunk& e) {
        storage_.send(storage::install_chunk{std::move(e.bytes)});
      },
      [this](effect::install_end&) { storage_.send(snapshots_.begin_completion()); },
      [this](effect::install_abandon&) { storage_.send(log_.abandon_install()); },
      [this](effect::deliver& e) {
        writes_.resolve(e.committed);
        tree_.send(role::tree::deliver{std::move(e.committed)});
      },
      [this](effect::lead& e) { lead(e.epoch); },
      [this](effect::prepare& e) { prepare(std::move(e.requests)); },
      // The next leader may commit the undelivered proposals, so none of them is rejected.
      [this](effect::stop_leading&) { tree_.send(role::tree::stop_leading{}); },
      [this](effect::touch& e) { sessions_.send(api::touch{std::move(e.sessions)}); },
      [this](effect::session_claims& e) {
        sessions_.send(api::claims_asked{e.from, std::move(e.claims)});
      },
      [this](effect::session_answers& e) {
        sessions_.send(api::claims_answered{std::move(e.answers)});
      },
      [this](effect::sessions_moved& e) {
        sessions_.send(api::sessions_moved{std::move(e.sessions)});
      },
      // At the first start no server votes, so the election waits until it has heard all of them.
      // Otherwise two would elect a leader that must wait for the third, which does not know it.
      [this](effect::look& e) {
        if (leaving_) return;
        if (!e.eligible) recipes_.withdrew(deadline_.last_step());
        election_.send(
            role::election::look{e.current_epoch, e.last, e.eligible, e.votes, e.founder, e.avoid});
      },
      [this](effect::settled& e) {
        election_.send(role::election::settled{e.leader, e.epoch});
        if (e.leader != server_)
          log::info("following", {{"leader", e.leader.value}, {"epoch", e.epoch}});
      },
      [this](effect::serving& e) { set_serving(e); },
      [this](effect::proven& e) {
        if (deadline_.prove(e.until, ports_.clock)) listeners_.renew();
      },
      [this](effect::diverged& e) { fail(divergence_error(e.reason)); },
      [](effect::note& e) { log::info(e.event, {{"reason", e.reason}}); },
      [](effect::alarm& e) { log::error(e.event, {{"reason", e.reason}}); }};
  std::visit(dispatch, any);
}

void zab_actor::lead(std::uint32_t epoch) {
  clocks_.tick(*core_);
  tree_.send(role::tree::lead{epoch, ports_.entropy.secret(32), true, settings_.sync_limit * 3 / 4,
                              take_offer()});
  log::info("leading", {{"epoch", epoch}, {"last_zxid", to_string(core_->log().last())}});
  if (auto batch = member_requests_.publication(core_->members())) send_to_tree(*std::move(batch));
}

void zab_actor::set_serving(effect::serving now) {
  if (!now.serves) {
    serving_.end();
    deadline_.stop_watching();
    writes_.leader_lost();
    return announce();
  }
  serving_.begin(now.leads, ports_.clock.uptime());
  // The ensemble cannot have continued without a server that is a quorum by itself.
  if (core_->members().is_dynamic() || !settings_.voters.is_quorum(std::vector{server_}))
    deadline_.watch(now.leads, now.proof_until);
  tree_.send(role::tree::load{storage::recovery::committed{}});  // The barrier.
}

void zab_actor::attach_to_peers(std::optional<role::peer::affiliation> affiliation,
                                std::optional<role::peer::membership> members) {
  peers_.send(role::peer::attach{role::peer::channel::broadcast, self<role::peer::client>(),
                                 affiliation, std::move(members),
                                 self<handle<role::peer::links_withheld>>()});
}

void zab_actor::link_down(const role::peer::link_down& message) {
  if (!outbox_.link_down(message.peer, message.link)) return;
  joins_.drop(message.peer);
  step([&] { core_->link_down(message.peer); });
}

void zab_actor::received(role::peer::received& message) {
  if (!outbox_.is_current(message.from, message.link)) return;
  for (const auto& bytes : message.messages) {
    auto decoded = codec::decode(bytes);
    if (!decoded) {
      const auto reason = decoded.error().message + "; run one version of Troupe on all members";
      log::warning("message_refused", {{"server", message.from.value}, {"reason", reason}});
      continue;
    }
    bool joins = false;
    step([&] {
      if (!identity_->admit(*core_, message.from, *decoded)) return;
      clocks_.receive(*core_, message.from, *decoded);
      if (watches_.receive(*core_, message.from, decoded->body)) return;
      joins = std::holds_alternative<zab::join>(decoded->body);
      const bool accepts = std::holds_alternative<zab::leader_accepted>(decoded->body);
      if (!joins) core_->received(message.from, std::move(*decoded));
      if (accepts) identity_->review(*core_);
    });
    if (!joins) continue;
    joins_.hold(message.from, std::move(*decoded));
    admit_joins();
  }
}

void zab_actor::admit_joins() {
  joins_.release([this](server_id from, zab::message&& join) {
    step([&] { core_->received(from, std::move(join)); });
  });
}

void zab_actor::follow_members() {
  auto links = member_links_.take_update(*core_);
  if (!links) return;
  attach_to_peers(std::nullopt, std::move(links));
  if (!status_.show_committed(core_->members())) return;
  if (serving_.announced()) announce();
  // The log records a commit only with the next transaction. Without that record, a restarted
  // member would need a quorum of the old members, which may be gone by then.
  if (core_->leads()) prepare({empty_write()});
}

void zab_actor::truncated(zxid last) {
  using event = log_feed::continuation::event;
  auto next = log_.truncated(last, core_->log(), ports_.clock.now());
  for (auto& change : next.changes)
    std::visit([this](auto& message) { storage_.send(std::move(message)); }, change);
  if (next.for_core == event::truncated) step([&] { core_->truncated(); });
  if (next.for_core == event::space_available) step([&] { core_->space_changed(true); });
}

void zab_actor::install_progress(bool failed) {
  if (failed && snapshots_.fail_completion()) return step([&] { core_->install_end_failed(); });
  step([&] { core_->install_progress(failed); });
}

void zab_actor::snapshot_read(storage::snapshot_piece& message) {
  if (message.token == snapshots_.reload_token()) return reload(message);
  auto read = snapshots_.read(message);
  if (!read) return;
  if (read->release) storage_.send(storage::release_snapshot{message.token});
  step([&] { core_->snapshot_read(message.token, std::move(read->part)); });
}

void zab_actor::reload(storage::snapshot_piece& message) {
  if (std::holds_alternative<storage::reading::none>(message.piece))
    return fail("the leader's snapshot cannot be read back; check the disk and restart the server");
  if (auto load = to_load(message)) return tree_.send(*std::move(load));
  const auto base = snapshots_.end_reload();
  storage_.send(storage::release_snapshot{message.token});
  tree_.send(role::tree::load_finished{server_, recovery_.end().start_number});
  writes_.tree_replaced(base);
  serving_.tree_replaced();
  step([&] {
    core_->loaded_members(recovery_.members());
    core_->installed(base);
  });
}

void zab_actor::submit(api::submit& message) {
  if (!message.disk_bound)
    log_.keep_thread_free_until(ports_.clock.now() + message.disk_bound_again);
  auto [rejected, untracked] = writes_.submit(message.requests, serving_.leads());
  if (!rejected.empty()) tree_.send(role::tree::deliver{std::move(rejected)});
  if (serving_.serves()) send_unsent(std::move(untracked));
}

void zab_actor::send_unsent(std::vector<write_request> untracked) {
  if (!serving_.leads()) {
    auto rejected = writes_.reject_decisions();
    if (!rejected.empty()) tree_.send(role::tree::deliver{std::move(rejected)});
  }
  // The next leader gets the writes. New proposals would only delay the handover.
  if (!leaving_ && core_->hands_over() && untracked.empty()) return;
  auto requests = writes_.take_unsent(std::move(untracked));
  if (requests.empty()) return;
  if (serving_.leads()) return prepare(std::move(requests));
  step([&] { (void)core_->forward_to_leader(requests); });
}

void zab_actor::prepare(std::vector<write_request> requests) {
  role::tree::prepare batch{std::move(requests)};
  member_requests_.rule(batch, joins_.next_batch(), *core_, deadline_.last_step());
  send_to_tree(std::move(batch));
}

void zab_actor::send_to_tree(role::tree::prepare batch) {
  joins_.batch_sent();
  batch.offer = take_offer();
  tree_.send(std::move(batch));
}

void zab_actor::prepared(role::tree::prepared& message) {
  const auto heir =
      message.unasked ? server_id{} : member_requests_.prepared(message, joins_.batch_answered());
  step([&] {
    if (core_->leads() && core_->on_disk().current == message.epoch)
      core_->require_level(std::max(core_->required_level(), message.required_level));
    core_->proposed(message.epoch, std::move(message.proposals));
    if (heir != server_id{} && core_->leads()) core_->hand_over("a handover was requested", heir);
  });
  admit_joins();
}

void zab_actor::attach(const api::listener& listener) {
  listeners_.add(listener);
  monitor(caf::actor_cast<caf::actor>(listener.pointer()));
  listener.send(announcement());
}

api::inspection zab_actor::inspect(std::uint64_t token) {
  const auto now = ports_.clock.uptime();
  if (core_) core_->at(now);
  auto view = status_.inspect(token, core_if_started(), serving_, now);
  if (serving_.announced() && deadline_.lacks_proof(now))
    view.waiting_for = deadline_.awaited_proof(*core_);
  view.lacks_quorum = lacks_quorum();
  return view;
}

void zab_actor::report_status(std::uint64_t token) {
  const auto view = inspect(0);
  metrics_.publish(view, serving_.serves(), core_ && core_->look_around().logs, writes_.size());
  const auto tag = identity_ ? identity_->tag() : zab::ensemble_tag{};
  auto facts = status_.report(view, core_if_started(), serving_, tag, writes_.size());
  if (serving_.leads()) recipes_.add_facts(facts);
  if (core_) clocks_.staleness().report(*core_, facts);
  supervisor_.send(role::component::status_report{token, number_, std::move(facts)});
}

}  // namespace troupe::broadcast
