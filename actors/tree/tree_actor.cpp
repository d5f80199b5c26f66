#include "actors/tree/tree_actor.hpp"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/sdk/fault_board.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/reconfigure.hpp>

#include "actors/tree/codec/txn_codec.hpp"
#include "actors/tree/configured_options.hpp"

namespace troupe::tree {

namespace storage = role::storage;
namespace log = sdk::log;

namespace {

/// How many nodes one round of reaping may remove. Zero: all.
std::size_t reap_limit(const sdk::option_values& values) {
  if (!values.has("reap_max_per_minute")) return 0;
  const auto interval = values.duration("reap_interval");
  const auto per_minute = values.integer("reap_max_per_minute");
  const double share = std::chrono::duration<double>(interval) / std::chrono::minutes{1};
  return std::max<std::size_t>(
      1, static_cast<std::size_t>(static_cast<double>(per_minute) * std::min(share, 1.0)));
}

/// More transactions at once than any batch has: this server was away.
constexpr std::size_t most_of_a_batch = 4096;

}  // namespace

tree_actor::tree_actor(caf::actor_config& config, sdk::reactor_unit& home,
                       sdk::component_context& context)
    : sdk::pinned_actor(config, home, context.number, context.supervisor),
      storage_(context.wire<storage::actor>("storage")),
      reloader_(context.overview.pointer()), disk_(context.ports.disk), clock_(context.ports.clock),
      timers_(context.ports.timers), reap_interval_(context.options.duration("reap_interval")),
      reap_limit_(reap_limit(context.options)),
      tree_(options_of(context.options, context.ports.disk)),
      decision_owner_(
          sdk::make_handler_owner(context, context.options.duration("decision_watchdog"))),
      time_(tree_, context, [this] { self<handle<clock_tick>>().send(clock_tick{}); }),
      publisher_(tree_.committed().access(), context.ports, time_.clock(),
                 [this] { self<handle<expiry_tick>>().send(expiry_tick{}); }),
      all_metrics_(context.metrics), metrics_(*all_metrics_) {
  if (const auto& faults = decision_owner_->board)
    faults->quarantine().set_decision_limit(decision_owner_->limit);
}

caf::behavior tree_actor::make_behavior() {
  return handlers<
      role::tree::actor, role::component::actor, storage::snapshot_client, role::watches::tree,
      handle<reap_tick, snapshot_step, list_step, session_end_step, expiry_tick, clock_tick>,
      handle<role::usage::du_request, du_step>>(
      [this](role::tree::read& m) { read(m); }, [this](role::tree::prepare& m) { prepare(m); },
      [this](role::tree::deliver& m) { deliver(m); },
      [this](role::tree::watcher_identities& m) {
        tree_.watcher_identities(m.watcher, std::move(m.who));
      },
      [this](const role::tree::watchers_gone& m) {
        for (const auto one : m.watchers)
          tree_.watcher_gone(one);
        schedule_lists();
      },
      [this](const storage::snapshot_progress& m) { snapshot_progress(m); },
      [this](const storage::snapshot_wanted&) {
        snapshot_wanted_ = true;
        begin_snapshot_if_wanted();
      },
      [this](role::backup::open& m) { open_backup(m); }, [this](const reap_tick&) { reap(); },
      [this](const list_step&) { advance_lists(); }, [this](const du_step&) { du_.advance(); },
      [this](const session_end_step&) { continue_session_end(); },
      [this](const snapshot_step& m) {
        if (snapshot_ && m.number == snapshots_begun_) write_snapshot();
      },
      [this](role::tree::load& m) { load(m); },
      [this](const role::tree::load_finished& m) { load_finished(m); },
      [this](role::tree::lead& m) { lead(m); },
      [this](role::tree::stop_leading& m) { stop_leading(m); },
      [this](const role::tree::session_owned& m) { tree_.preparing().own(m.session, m.server); },
      [this](const role::tree::attach_sequencer& m) {
        sequencer_ = m.broadcast;
        tree_.set_configured_members(m.members);
        survey_.attach(m.watch_relay, self<role::watches::tree>());
      },
      [this](const role::watches::query& m) { survey_.answer(m); },
      [this](const role::watches::answer& m) { survey_.complete(m); },
      [this](const role::watches::member_lost&) { survey_.await_sessions(); },
      [this](const role::tree::attach_sessions& m) {
        sessions_ = m.listener;
        if (ready_) tell_everything();
      },
      [this](const role::tree::attach_lane& m) {
        tree_.lane_began(m.number);
        schedule_lists();
        tree_.set_zookeeper_lane(m.number, m.zookeeper_watches);
        tree_.set_unlimited_lane(m.number, m.unlimited_watches);
        lanes_[m.number] = m.lane;
        if (ready_)
          m.lane.send(role::tree::output{tree_.committed().applied(), {}, publisher_.published(),
                                         shown_level()});
      },
      [this](role::tree::set_admins& m) {
        tree_.committed().access().set_admins(std::move(m.admins));
        flush_policy();
      },
      [this](role::tree::set_revoked_certificates& m) {
        tree_.committed().access().set_revoked_certificates(m.component, std::move(m.ids));
        flush_policy();
      },
      [this](const expiry_tick&) {
        publisher_.expire_tokens();
        flush_policy();
      },
      [this](const clock_tick&) { check_clocks(); },
      [this](const role::tree::inspect& m) { inspect(m); },
      [this](role::usage::du_request& m) { measure_subtree(m); },
      [this](const role::tree::read_changes& m) { tell_changes(m); },
      [this](role::tree::guard_mount& m) {
        if (m.limits) {
          tree_.committed().set_mount(m.mount, *m.limits);
          tree_.committed().access().set_aliases(m.mount, m.limits->aliases);
          flush_policy();
        }
        tree_.preparing().room().forget(m.mount);
        tree_.preparing().guards().set(std::move(m.mount), std::move(m.guard));
      },
      [this](const role::reload::mount_removed& m) {
        tree_.committed().remove_mount(m.mount);
        tree_.committed().access().set_aliases(m.mount, {});
        flush_policy();
        tree_.preparing().room().forget(m.mount);
        tree_.preparing().guards().set(m.mount, nullptr);
      },
      [this](const sdk::reconfigure& m) {
        tree_.set_limits(options_of(m.options, disk_));
        size_.set_limit(tree_.options().max_bytes);
      },
      [this](const role::component::start&) {
        reloader_.send(role::reload::subscribe{number_, self<role::reload::listener>()});
        storage_.send(storage::attach_snapshots{self<storage::snapshot_client>()});
        time_.schedule_tick();
      },
      [this](const role::component::stop&) { finish(); },
      [this](const role::component::report_status& m) { report_status(m.token); });
}

void tree_actor::on_exit() {
  reap_timer_.reset();
  list_timer_.reset();
  session_end_timer_.reset();
  time_.stop();
  publisher_.stop();
  survey_.stop();
  du_.abort("this member is stopping; ask another member");
  snapshot_.reset();
  // Backward handles; keeping them would keep a cycle of actors alive.
  sequencer_.reset();
  sessions_.reset();
  lanes_.clear();
}

// ----------------------------------------------------------------- prepare

void tree_actor::lead(role::tree::lead& message) {
  own_.clear();
  told_exhausted_ = false;
  tree_.lead(message.epoch, std::move(message.secret), message.ensemble);
  tree_.preparing().deadline().set(message.max_prepare_time, [this] { return clock_.now(); });
  tree_.preparing().level().observe(message.offer);
  if (auto step = time_.begin_leading()) propose_unasked(*std::move(step));
  // At once: ZooKeeper's clients may have seen a zxid that is above the last imported one.
  if (auto decided = tree_.preparing().complete_import(time_.now()))
    propose_unasked(*std::move(decided));
  // Before any request, so that no client ever writes without a grant.
  if (auto decided = tree_.preparing().start_access_control(time_.now()))
    propose_unasked(*std::move(decided));
  // A single server waits for its first write, so that a start alone closes no way back.
  if (message.ensemble) record_level(time_.now());
  flush_policy();  // Gateways show the level.
  survey_.begin_leading(message.ensemble);
  reaped_through_ = {};
  schedule_reap(reap_interval_);
  schedule_session_end();
}

void tree_actor::stop_leading(role::tree::stop_leading& message) {
  reap_timer_.reset();
  tree_.message_begins();
  tree_.stop_leading();
  for (auto& one : message.withdrawn) {
    if (auto* refusal = std::get_if<verdict>(&one)) {
      // It was given against a state that will never be.
      for (auto& result : refusal->results)
        result.error = error_code::not_read_only;
      refusal->after = tree_.committed().applied();
      tree_.deliver(std::move(*refusal));
    } else if (auto refused = withdrawn(std::get<encoded_txn>(one))) {
      tree_.deliver(*std::move(refused));
    }
  }
  own_.clear();
  flush();
}

std::optional<verdict> tree_actor::withdrawn(const encoded_txn& proposed) {
  while (!own_.empty() && own_.front().decided.zxid < proposed.zxid)
    own_.pop_front();
  if (own_.empty() || own_.front().body != proposed.body) return std::nullopt;
  const auto& decided = own_.front().decided;
  return verdict{
      decided.origin, decided.session, tree_.committed().applied(),
      std::vector<write_result>(results_of(decided), {error_code::not_read_only, {}, {}}),
      decided.kind};
}

role::tree::proposal tree_actor::propose(txn&& decided) {
  auto encoded = codec::encode(decided);
  own_.push_back({encoded.body, std::move(decided)});
  return encoded;
}

void tree_actor::propose_unasked(txn decided) {
  role::tree::prepared message;
  message.epoch = tree_.preparing().epoch();
  message.unasked = true;
  message.proposals.push_back(propose(std::move(decided)));
  send_prepared(std::move(message));
}

void tree_actor::send_prepared(role::tree::prepared message) {
  message.required_level = tree_.preparing().required_level();
  sequencer_.send(std::move(message));
}

void tree_actor::prepare(role::tree::prepare& message) {
  role::tree::prepared answer;
  // A request that was on its way when leading ended gets no proposal; epoch 0 says so.
  if (!tree_.preparing().leading()) return sequencer_.send(std::move(answer));
  const auto now = time_.now();
  answer.epoch = tree_.preparing().epoch();
  answer.lingers = !message.requests.empty();
  answer.proposals.reserve(message.requests.size());
  tree_.preparing().deadline().begin_batch();
  tree_.preparing().level().observe(message.offer);
  tree_.committed().retries().advance(answer.epoch, now - tree_.preparing().steps().offset());
  auto ruling = message.rulings.begin();
  for (auto& one : message.requests) {
    const bool ruled = ruling != message.rulings.end() && ruling->first == answer.proposals.size();
    auto outcome = prepare_one(one, now, ruled ? &(ruling++)->second : nullptr);
    tree_.preparing().deadline().finished(one.origin);
    answer.lingers = answer.lingers && tree_.preparing().lingers();
    if (auto* decided = std::get_if<txn>(&outcome))
      answer.proposals.push_back(propose(std::move(*decided)));
    else
      answer.proposals.emplace_back(std::move(std::get<verdict>(outcome)));
  }
  tell_complaints();
  publisher_.log_missing_grants();
  if (tree_.preparing().exhausted() && !std::exchange(told_exhausted_, true))
    log::error("zxids_exhausted", {{"epoch", answer.epoch},
                                   {"effect", "writes are refused until a new epoch begins"},
                                   {"do", "restart this server, and report a bug"}});
  send_prepared(std::move(answer));
  record_level(now);
  survey_.poll();
}

void tree_actor::record_level(wall_time now) {
  if (auto decided = tree_.preparing().record_level(now)) propose_unasked(*std::move(decided));
}

std::variant<txn, verdict> tree_actor::prepare_one(role::tree::request& asked, wall_time now,
                                                   const member_ruling* ruling) {
  auto* const decide = std::get_if<decide_op>(&asked.op);
  const auto keep = decide ? decide->what : nullptr;
  std::optional<sdk::handler_scope> running;
  if (keep)
    running.emplace(*decision_owner_, sdk::handler_kind::decision, keep->name(), keep->asked_by());
  return tree_.preparing().prepare({asked.origin, asked.session, std::move(asked.who),
                                    asked.request_id, std::move(asked.op), asked.since, ruling,
                                    asked.required_session},
                                   now);
}

void tree_actor::check_clocks() {
  if (auto decided = time_.tick()) propose_unasked(*std::move(decided));
  if (publisher_.revive_tokens()) flush_policy();
  survey_.tick();
  room_monitor_.log(tree_.preparing().room().removals(), clock_.now());
}

void tree_actor::schedule_reap(nanoseconds delay) {
  reap_timer_ = timers_.after(delay, [me = self<handle<reap_tick>>()] { me.send(reap_tick{}); });
}

void tree_actor::reap() {
  if (!tree_.preparing().leading()) return;
  // A round without a limit has slices, and only one of them is in flight.
  constexpr std::size_t slice = 4000;
  constexpr milliseconds slice_pause{50};
  if (tree_.committed().applied() < reaped_through_) return schedule_reap(slice_pause);
  role::tree::prepared found;
  found.epoch = tree_.preparing().epoch();
  found.unasked = true;
  for (auto& decided : tree_.reap(time_.now(), reap_limit_ == 0 ? slice : reap_limit_)) {
    reaped_through_ = decided.zxid;
    found.proposals.push_back(propose(std::move(decided)));
  }
  const bool has_more = reap_limit_ == 0 && found.proposals.size() > slice / 2;
  if (!found.proposals.empty()) send_prepared(std::move(found));
  schedule_reap(has_more ? nanoseconds{slice_pause} : reap_interval_);
}

/// A timer runs after the sockets have had their turn; a message to this actor would not.
void tree_actor::schedule_session_end() {
  if (session_end_timer_ || !tree_.preparing().session_end_due()) return;
  session_end_timer_ = timers_.after(
      nanoseconds{0}, [me = self<handle<session_end_step>>()] { me.send(session_end_step{}); });
}

void tree_actor::continue_session_end() {
  session_end_timer_.reset();
  if (!tree_.preparing().session_end_due()) return;
  propose_unasked(tree_.preparing().continue_session_end(time_.now()));
  tell_complaints();
}

// ------------------------------------------------------------------- apply

void tree_actor::deliver(role::tree::deliver& message) {
  tree_.message_begins();
  tree_.expect_effects(message.committed.size());
  const bool was_away = message.committed.size() > most_of_a_batch;
  std::size_t done = 0;
  for (auto& one : message.committed) {
    if (was_away && ++done % most_in_a_row == 0) courtesy_.offer_place();
    if (auto* refusal = std::get_if<verdict>(&one))
      tree_.deliver(std::move(*refusal));
    else if (!deliver_one(std::get<encoded_txn>(one)))
      return;
    else
      tell_digest_if_due();
  }
  flush();
  schedule_session_end();
  begin_snapshot_if_wanted();
}

void tree_actor::tell_digest_if_due() {
  const auto& state = tree_.committed();
  // Seldom enough to cost nothing, and often enough that a difference is found soon.
  constexpr std::uint32_t compared_every = 512;
  if (state.applied().counter() % compared_every == 1)
    sequencer_.send(role::tree::digested{state.applied(), state.digest()});
}

bool tree_actor::deliver_one(const encoded_txn& committed) {
  while (!own_.empty() && own_.front().decided.zxid < committed.zxid)
    own_.pop_front();
  if (!own_.empty() && own_.front().body == committed.body) {
    tree_.deliver(own_.front().decided);
    tree_.preparing().recycle(std::move(own_.front().decided));
    own_.pop_front();
    return true;
  }
  const auto decided = codec::decode(committed.body);
  if (!decided) {
    fail(formatted("transaction {} is committed but cannot be read here: {}; if the leader runs a "
                   "newer release, upgrade this server; otherwise report a bug",
                   to_string(committed.zxid), decided.error().message));
    return false;
  }
  tree_.deliver(*decided);
  return true;
}

// -------------------------------------------------------------------- read

void tree_actor::read(role::tree::read& message) {
  auto outputs = new_outputs();
  auto* const to = outputs.of(message.lane);
  if (!to) return;  // its connections are gone with it
  // A partly loaded tree answers nothing. The gateway closes these connections: see `load_piece`.
  if (loader_ && !loader_->complete()) return;
  tree_.message_begins();
  to->items.reserve(message.requests.size());
  const auto applied = tree_.committed().applied();
  for (auto& one : message.requests) {
    if (tree_.must_wait(message.lane, one.after)) {
      tree_.read(message.lane, {one.sequence, one.after, one.connection, one.session,
                                std::move(one.who), std::move(one.op)});
      continue;
    }
    role::tree::read_reply reply{
        one.sequence, one.connection, applied,
        tree_.run({{message.lane, one.connection}, one.session, one.who}, one.op)};
    if (tree_.has_effects())
      for (auto& made_up : tree_.take_effects())
        outputs.add(std::move(made_up));
    to->items.emplace_back(std::in_place_type<role::tree::read_reply>, std::move(reply));
  }
  outputs.send(false, sessions_);
  watch_monitor_.observe();
  publisher_.log_missing_grants();
  schedule_lists();
}

/// Each step in a turn of the loop of its own: a message to itself would be handled before anybody
/// who comes by a socket.
void tree_actor::schedule_lists() {
  if (!tree_.needs_step() || list_timer_) return;
  list_timer_ =
      timers_.after(nanoseconds{0}, [me = self<handle<list_step>>()] { me.send(list_step{}); });
}

void tree_actor::advance_lists() {
  list_timer_.reset();
  tree_.advance_upkeep();
  if (tree_.unfinished_lists() == 0) return schedule_lists();
  tree_.advance_lists();
  flush();
}

// ------------------------------------------------------------------- output

lane_outputs tree_actor::new_outputs() const {
  return {tree_.committed().applied(), shown_level(), tree_.committed().secret(), lanes_};
}

feature_level tree_actor::shown_level() const {
  if (tree_.preparing().leading()) return tree_.preparing().level().status().level;
  return tree_.committed().level().current();
}

void tree_actor::flush() {
  if (ready_ && !loader_) time_.publish_steps();
  publish_quarantines();
  size_.observe(tree_);
  watch_monitor_.observe();
  auto outputs = new_outputs();
  auto effects = tree_.take_effects();
  outputs.expect(effects.size());
  for (auto& effect : effects)
    outputs.add(std::move(effect));
  // Every lane learns how far the tree is, whether or not something concerns it: gateways compare
  // it with what their clients have seen elsewhere.
  const auto applied = tree_.committed().applied();
  const auto policy = ready_ ? publisher_.take_change() : nullptr;
  const auto level = shown_level();
  const bool has_news = std::exchange(told_level_, level) != level || policy;
  outputs.send(std::exchange(told_applied_, applied) != applied || has_news, sessions_, policy);
  publisher_.log_missing_grants();
  schedule_lists();
}

/// The end of a snapshot's load flushes anyway.
void tree_actor::flush_policy() {
  if (ready_ && !loader_) flush();
}

void tree_actor::tell_everything() {
  // A reset without the key of passwords names the sessions that are older than the key.
  role::tree::session_changes imported;
  imported.reset = true;
  for (const auto& [id, session] : tree_.committed().sessions().all()) {
    if (session.imported && !session.ending())
      imported.changes.emplace_back(role::tree::session_changes::opened{id, session.timeout});
  }
  if (!imported.changes.empty()) sessions_.send(std::move(imported));
  role::tree::session_changes all;
  all.reset = true;
  all.secret = tree_.committed().secret();
  if (const auto* record = tree_.committed().find(restores_path))
    all.restores = decode_restores(tree_.committed().nodes().data(*record));
  for (const auto& [id, session] : tree_.committed().sessions().all()) {
    if (!session.ending())
      all.changes.emplace_back(role::tree::session_changes::opened{id, session.timeout});
  }
  sessions_.send(std::move(all));
}

}  // namespace troupe::tree
