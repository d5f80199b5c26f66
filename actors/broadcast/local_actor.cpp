#include "actors/broadcast/local_actor.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <limits>
#include <utility>

#include <caf/system_messages.hpp>

#include <troupe/sdk/ensemble_file.hpp>
#include <troupe/base/history_verdict.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/sdk/origin_file.hpp>

#include "actors/broadcast/level_start.hpp"
#include "actors/broadcast/member_requests.hpp"
#include "runtime/base/internal/restore_epoch.hpp"

namespace troupe::broadcast {

namespace storage = role::storage;
namespace log = sdk::log;

namespace {

/// What nobody waits for is logged with what comes next, or after so long. Who takes turns at a
/// lock comes again much sooner, and who looks at the tree hardly notices.
constexpr nanoseconds longest_linger = std::chrono::milliseconds{1};

std::uint64_t superseded_ensemble(const sdk::option_values& options) {
  return options.has("supersede") ? parse_ensemble_id(options.text("supersede")).value_or(0) : 0;
}

}  // namespace

local_actor::local_actor(caf::actor_config& config, sdk::reactor_unit& home,
                         sdk::component_context& context)
    : sdk::pinned_actor(config, home, context.number, context.supervisor),
      storage_(context.wire<storage::actor>("storage")),
      tree_(context.wire<role::tree::actor>("tree")), entropy_(context.ports.entropy),
      clock_(context.ports.clock), timers_(context.ports.timers),
      server_(context.deployment.server), disk_(context.ports.disk),
      leave_ensemble_(context.options.boolean("leave_ensemble")),
      supersede_(superseded_ensemble(context.options)),
      offer_(own_level_offer(context.options)),
      min_epoch_(static_cast<std::uint32_t>(context.options.integer("min_epoch"))),
      epoch_limit_(static_cast<std::uint32_t>(context.options.integer("epoch_transactions"))),
      in_flight_(context.metrics->gauge("troupe_broadcast_proposals_in_flight",
                                        "Proposals that have not been delivered to the tree yet.")),
      leading_now_(
          context.metrics->gauge("troupe_broadcast_leading", "1 if this server is the leader.")),
      writable_(context.metrics->gauge(
          "troupe_broadcast_writable",
          "1 if the server accepts writes; 0 during the start and while the disk is full.")) {}

caf::behavior local_actor::make_behavior() {
  set_down_handler([this](const caf::down_msg& m) {
    std::erase_if(listeners_,
                  [&](const auto& one) { return one.pointer()->address() == m.source; });
  });
  return handlers<role::component::actor, role::broadcast::actor, storage::log_client,
                  role::tree::sequencer>(
      [](const role::tree::digested&) {},  // there is nothing to compare with
      [this](role::broadcast::submit& m) { submit(m); },
      [this](role::tree::prepared& m) { prepared(m); },
      [this](const storage::persisted& m) { persisted(m.zxid); },
      [this](storage::recovered& m) { recovered(m); },
      [this](const role::tree::loaded& m) { tree_loaded(m); },
      [this](const storage::epochs_written&) { lead(); },
      [this](const storage::space_changed& m) { space_changed(m); },
      [this](const role::broadcast::attach& m) { attach(m.listener); },
      // There is no other server that could have heard of a session, or have one.
      [](const role::broadcast::attach_touches&) {}, [](const role::broadcast::touch&) {},
      [](const role::broadcast::ask_leader&) {}, [](const role::broadcast::answer_claims&) {},
      [](const role::broadcast::tell_moved&) {},
      [this](const role::broadcast::inspect& m) { inspect(m); },
      [this](const role::component::start&) { start(); },
      [this](const role::component::stop&) {
        phase_ = phase::stopping;
        for (const auto& one : listeners_)
          one.send(serving());
        finish_if_drained();
      },
      [this](const role::component::report_status& m) { report_status(m.token); });
}

void local_actor::on_exit() {
  linger_end_.reset();
  // Listeners point backwards along the wires; keeping them would keep a cycle of actors alive.
  listeners_.clear();
}

void local_actor::attach(const role::broadcast::listener& listener) {
  listeners_.push_back(listener);
  // One that ends, such as a gateway before its restart, must not be kept in memory by this handle.
  monitor(caf::actor_cast<caf::actor>(listener.pointer()));
  listener.send(serving());
}

// ---------------------------------------------------------------- recovery

void local_actor::start() {
  phase_ = phase::recovering;
  tree_.send(role::tree::attach_sequencer{self<role::tree::sequencer>()});
  storage_.send(storage::attach_log{self<storage::log_client>()});
  storage_.send(storage::recover_next{});
}

void local_actor::recovered(storage::recovered& message) {
  std::visit(
      [this](auto& piece) {
        using piece_type = std::decay_t<decltype(piece)>;
        if constexpr (std::is_same_v<piece_type, storage::recovery::end>) {
          take_piece(piece);
        } else if constexpr (std::is_same_v<piece_type, storage::recovery::uncommitted>) {
          rest_.insert(rest_.end(), std::make_move_iterator(piece.txns.begin()),
                       std::make_move_iterator(piece.txns.end()));
          storage_.send(storage::recover_next{});
        } else {
          // The next piece is asked for when the tree has taken this one.
          tree_.send(role::tree::load{std::move(piece)});
        }
      },
      message.piece);
}

void local_actor::tree_loaded(const role::tree::loaded& message) {
  if (!message.failure.empty()) {
    fail("the recovered state cannot be loaded: " + message.failure);
    return;
  }
  has_former_members_ = !message.members.text.empty();
  required_level_ = std::max(required_level_, message.required_level);
  if (phase_ == phase::recovering) {
    storage_.send(storage::recover_next{});
  } else {
    history_complete();
  }
}

void local_actor::history_complete() {
  order_.start_after(recovered_end_.last);
  tree_.send(role::tree::load_finished{server_, recovered_end_.start_number});
  take_epoch();
}

void local_actor::take_piece(storage::recovery::end& end) {
  if (!may_run_alone(end)) return;
  // The history leaves its ensemble here. An ensemble that it founds later gets a new id.
  if (const auto bad = disk_.remove(ensemble_file); bad && end.epochs.shared)
    return fail(bad->message);
  recovered_end_ = end;
  required_level_ = recover_required_level(end, required_level_, offer_);
  history_known_ = true;
  // A quorum of one: what is durable here is committed, known to be or not.
  phase_ = phase::committing_rest;
  if (rest_.empty()) {
    history_complete();
  } else {
    tree_.send(role::tree::load{storage::recovery::committed{std::move(rest_)}});
  }
}

bool local_actor::may_run_alone(const storage::recovery::end& end) {
  const auto& stored = end.epochs;
  // A single server claims every epoch that it promises. Only a member that no leader has
  // synchronised yet has a promise without a claim.
  const bool is_joining = stored.current == 0 && (stored.member || stored.accepted > 0);
  evidence::single_server found{.path = disk_.full_path(""),
                                .has_history = stored.current != 0,
                                .quarantined = end.blank && stored.current != 0,
                                .is_member = stored.shared || is_joining,
                                .leave_ensemble = leave_ensemble_,
                                .supersede = supersede_};
  const bool records_origin = found.is_member || supersede_ != 0;
  history_origin origin;
  if (records_origin) {
    // An unreadable record is replaced below.
    if (const auto earlier = sdk::read_origin(disk_)) origin = *earlier;
    if (origin.kind == origin_kind::recovered) found.ensemble = origin.source;
    if (const auto tag = sdk::read_ensemble_file(disk_); found.is_member && tag && *tag)
      found.ensemble = (*tag)->id;
  }
  auto judged = judge_history(evidence::trial{found.path, found.has_history, found.ensemble});
  if (judged.allows()) judged = judge_history(found);
  if (!judged.allows()) {
    fail(judged.reason);
    return false;
  }
  if (judged.action == history_action::warn)
    log::warning("leaving_ensemble", {{"path", found.path}, {"do", judged.reason}});
  // With the built-in storage and tree, a restore has preceded this start and left nothing to do.
  if (found.has_history &&
      (found.is_member || origin.supersedes != supersede_ || min_epoch_ - 1 > stored.accepted)) {
    log::error("recovered_without_restore",
               {{"reason", "if this data lacks writes, finished runs and their fences can repeat, "
                           "and mirrors keep the lost writes"},
                {"do", "restart the clients, and check which jobs have run twice"}});
  }
  if (!found.is_member && origin.supersedes == supersede_) return true;
  // The other members may have begun epochs that this directory has not seen.
  min_epoch_ = std::max(min_epoch_, internal::restore_epoch(stored.accepted, clock_.wall()));
  if (found.is_member || origin.kind != origin_kind::restored) {
    const auto source = found.ensemble != 0 ? found.ensemble : supersede_;
    origin = {origin_kind::recovered, clock_.wall(), end.last, source};
  }
  origin.supersedes = supersede_;
  const auto bad = sdk::write_origin(disk_, origin);
  if (bad) fail(bad->message);
  return !bad;
}

void local_actor::take_epoch() {
  const auto newest =
      std::max({recovered_end_.epochs.accepted, epochs_.accepted, order_.last_proposed().epoch()});
  if (newest == std::numeric_limits<std::uint32_t>::max()) {
    fail("the last possible epoch, 0xffffffff, has been used; report this as a bug");
    return;
  }
  phase_ = phase::taking_epoch;
  const auto next = std::max(newest + 1, min_epoch_);
  epochs_ = {next, next};
  // Durable before the first zxid of the epoch exists, so that no two starts share one.
  storage_.send(storage::write_epochs{epochs_});
}

void local_actor::lead() {
  if (phase_ != phase::taking_epoch) return;  // it is stopping
  phase_ = phase::serving;
  if (!space_) return settle_space();
  leading_ = has_led_ = true;
  tree_.send(role::tree::lead{epochs_.current, entropy_.secret(32), false, nanoseconds{0},
                              offer_.status_of(server_)});
  log::info("leading",
            {{"epoch", epochs_.current}, {"last_zxid", to_string(order_.last_proposed())}});
  for (const auto& one : listeners_)
    one.send(serving());
  // Clients such as Curator would move to the listed servers.
  if (std::exchange(has_former_members_, false)) prepare(publish_members({}));
  if (!early_.empty()) prepare({std::exchange(early_, {})});
  report_ready();
}

// ------------------------------------------------------------------ writes

void local_actor::submit(role::broadcast::submit& message) {
  if (!message.disk_bound) others_wait_until_ = clock_.now() + message.disk_bound_again;
  if (message.requests.empty()) return;
  const bool starved = !space_ && phase_ == phase::taking_epoch;
  if (!starved && (phase_ < phase::serving || epoch_is_full() || withdrawing_)) {
    early_.insert(early_.end(), std::make_move_iterator(message.requests.begin()),
                  std::make_move_iterator(message.requests.end()));
    if (phase_ == phase::serving) next_epoch_if_drained();
    return;
  }
  if (!space_) {
    refuse(message.requests);
    return;
  }
  prepare({std::move(message.requests)});
}

void local_actor::prepare(role::tree::prepare batch) {
  ++preparing_;
  batch.offer = offer_.status_of(server_);
  tree_.send(std::move(batch));
}

void local_actor::space_changed(const storage::space_changed& message) {
  if (message.available == space_) return;
  space_ = message.available;
  if (phase_ == phase::stopping) return finish_if_drained();
  if (space_) {
    log::info("writes_accepted_again", {{"path", message.path}});
  } else {
    log::error(
        "writes_refused",
        {{"reason", "the log cannot be written"},
         {"path", message.path},
         {"do", "fix the cause that the event no_space names; writes then resume automatically"}});
    // The log has discarded what it had no room for. Nobody was told that it is true, so it can be
    // taken back; but only together with what the tree is still preparing on top of it.
    withdrawing_ = leading_;
    for (const auto& one : listeners_)
      one.send(serving());
  }
  settle_space();
}

void local_actor::settle_space() {
  if (withdrawing_ && preparing_ > 0) return;
  if (std::exchange(withdrawing_, false)) {
    leading_ = false;
    tree_.send(role::tree::stop_leading{order_.withdraw()});
  }
  if (phase_ == phase::stopping) return finish_if_drained();
  if (leading_ || phase_ < phase::taking_epoch) return;
  if (!space_) {
    auto refused = std::exchange(early_, {});
    if (!refused.empty()) refuse(refused);
  } else if (phase_ == phase::serving) {
    take_epoch();
  }
}

void local_actor::refuse(std::vector<role::tree::request>& requests) {
  std::vector<local_order::proposal> verdicts;
  for (const auto& one : requests) {
    std::vector<write_result> results(results_of(one.op), {error_code::not_read_only, {}, {}});
    // A sync writes nothing, and everything committed is applied here.
    if (const auto* sync = std::get_if<sync_op>(&one.op)) {
      results.front() = {error_code::ok, sync->path, {}};
    }
    verdicts.push_back(verdict{one.origin, one.session, order_.last_proposed(), std::move(results),
                               kind_of(one.op)});
  }
  order_.proposed(std::move(verdicts));
  advance();
}

void local_actor::prepared(role::tree::prepared& message) {
  if (message.epoch != epochs_.current || !leading_) return;  // of a time when it still led
  if (!message.unasked) --preparing_;
  required_level_ = std::max(required_level_, message.required_level);
  linger(message.lingers);
  order_.proposed(std::move(message.proposals));
  if (withdrawing_) return settle_space();
  advance();
}

/// Before something is proposed: whoever waits for it waits for all before it as well.
void local_actor::linger(bool may) {
  lingers_ = may && (lingers_ || order_.unappended() == 0);
  if (!lingers_) return linger_end_.reset();
  if (linger_end_) return;
  linger_end_ = timers_.after(longest_linger, [this] {
    linger(false);
    advance();
  });
}

void local_actor::persisted(zxid through) {
  order_.persisted(through);
  advance();
}

void local_actor::advance() {
  // New sessions come by a longer way than the writes of the same turn. One sync will do for both.
  const bool bound = disk_bound();
  held_ = bound && preparing_ > 0 && !held_;
  if (!held_ && !lingers_) {
    if (auto txns = order_.take_appends(); !txns.empty()) append(std::move(txns), bound);
  }
  if (auto committed = order_.take_deliveries(); !committed.empty()) {
    tree_.send(role::tree::deliver{std::move(committed)});
  }
  if (phase_ == phase::stopping) finish_if_drained();
  if (phase_ == phase::serving && !early_.empty()) next_epoch_if_drained();
}

void local_actor::append(std::vector<encoded_txn> txns, bool may_block) {
  storage_.send(
      storage::append{std::move(txns), order_.committed(), may_block, false, required_level_});
}

bool local_actor::epoch_is_full() const {
  // Right after an epoch was taken the newest transaction is still one of the epoch before.
  return order_.last_proposed().epoch() == epochs_.current &&
         order_.last_proposed().counter() >= epoch_limit_;
}

void local_actor::next_epoch_if_drained() {
  // The counter must not overflow into the epoch (ZOOKEEPER-1277). A tree that leads anew has an
  // empty overlay, so everything in flight is delivered first.
  if (leading_ && preparing_ == 0 && order_.in_flight() == 0) take_epoch();
}

void local_actor::finish_if_drained() {
  // Without space for the log what is in flight stays where it is: unacknowledged, so not lost.
  if (preparing_ > 0 || (order_.in_flight() > 0 && space_)) return;
  // Storage takes nothing before it has given out all that it recovered.
  if (!history_known_) return finish();
  // The log notes how far everything is committed, so that a clean start replays nothing twice.
  append({}, false);
  finish();
}

// ------------------------------------------------------------------ status

role::broadcast::serving_changed local_actor::serving() const {
  using role::broadcast::server_mode;
  // Reads go on while another epoch is taken.
  const bool serves = phase_ == phase::serving || (phase_ == phase::taking_epoch && has_led_);
  return {.serving = serves,
          .mode = serves ? server_mode::standalone : server_mode::starting,
          .leading = serves,
          .applied = order_.committed(),
          .server = server_,
          .start = recovered_end_.start_number,
          .writable = serves && space_,
          .is_recovering = !serves && phase_ != phase::stopping};
}

void local_actor::inspect(const role::broadcast::inspect& message) const {
  role::broadcast::inspection all;
  all.token = message.token;
  all.self = server_;
  all.mode = serving().mode;
  message.to.send(std::move(all));
}

void local_actor::report_status(std::uint64_t token) {
  in_flight_.set(std::uint64_t{order_.in_flight()});
  leading_now_.set(leading_ ? 1.0 : 0.0);
  writable_.set(serving().writable ? 1.0 : 0.0);
  supervisor_.send(role::component::status_report{
      token,
      number_,
      {{"mode", serving().serving ? "standalone" : "starting"},
       {"epoch", std::to_string(epochs_.current)},
       {"last_proposed_zxid", to_string(order_.last_proposed())},
       {"committed_zxid", to_string(order_.committed())},
       {"in_flight", std::to_string(order_.in_flight())},
       {"space_available", space_ ? "true" : "false"}}});
}

}  // namespace troupe::broadcast
