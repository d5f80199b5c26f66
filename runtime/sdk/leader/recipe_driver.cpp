#include "runtime/sdk/leader/recipe_driver.hpp"

#include <algorithm>
#include <utility>

#include <kj/common.h>

#include <troupe/base/text.hpp>
#include <troupe/sdk/reconfigure.hpp>
#include <troupe/sdk/txn.hpp>

#include "runtime/sdk/faults/exception_text.hpp"
#include "runtime/sdk/faults/scoped_guard.hpp"
#include "runtime/sdk/leader/release_ticket.hpp"

namespace troupe::sdk::detail {

using leader::call_state;
using leader::lead_state;

namespace {

/// More than the write window admits at once. Further calls wait, and their clients take turns.
constexpr std::size_t max_decisions_before_turns = 256;

}  // namespace

recipe_driver::recipe_driver(recipe_actor& actor, component_context& context, blob schema,
                             blob console_page)
    : actor_(actor), context_(context), mount_(context.options.text("mount")),
      decision_prefix_(formatted("{} at {}: ", context.name, mount_)),
      owner_(make_handler_owner(context, context.options.duration("watchdog"))),
      declared_{std::move(schema), std::move(console_page)},
      max_decisions_(static_cast<std::size_t>(context.options.integer("max_decisions"))),
      max_mount_bytes_(context.options.bytes("max_mount_bytes")),
      coordinator_(context.wire<role::coordinator::actor>("coordinator")),
      report_(context_, mount_), methods_(declared_.schema),
      lead_(mount_, context.ports.timers,
            [this](read_op op) {
              coordinator_.send(
                  role::coordinator::read{client_, next_token_, {}, as_server, std::move(op)});
              return next_token_++;
            }),
      admission_(context.options),
      responder_(calls_, report_.quarantined,
                 [this](const role::recipe::caller& to, role::recipe::answered&& answer) {
                   send(to, std::move(answer));
                 }) {}

// ---------------------------------------------------------------- the actor

/// CAF tries the handlers in turn, so the frequent messages come first.
caf::behavior recipe_driver::behavior() {
  namespace coordinator = role::coordinator;
  return actor_.handlers<role::component::actor, role::recipe::actor, coordinator::client,
                         coordinator::decider, role::broadcast::listener>(
      [this](coordinator::txn_applied& m) { on(m); }, [this](role::recipe::call& m) { on(m); },
      [this](const coordinator::transacted& m) { on(m); },
      [this](const role::recipe::released& m) { on(m); },
      [this](const role::recipe::cancel& m) { on(m); },
      [this](const role::recipe::forget& m) { on(m); }, [this](coordinator::event& m) { on(m); },
      [this](const coordinator::read_done& m) { on(m); },
      [this](const coordinator::policy_changed& m) { on(m); },
      [this](const coordinator::wrote& m) {
        if (keeper_) keeper_->on(m);
      },
      [this](const quarantine_changed& m) {
        if (keeper_) keeper_->on(m);
      },
      [](const coordinator::opened&) { /* never asked for */ },
      [](const coordinator::session_ended&) { /* there is none */ },
      [this](const coordinator::attached& m) { attached(m.client); },
      [this](const role::broadcast::serving_changed& m) { on(m); },
      [this](const sdk::reconfigure& m) { reconfigure(m.options); },
      [this](const role::component::start&) {
        coordinator_.send(coordinator::attach{actor_.self<coordinator::client>()});
      },
      [this](const role::component::stop&) {
        step_down();
        actor_.finish();
      },
      [this](const role::component::report_status& m) { report_status(m.token); });
}

adapter::job::resume_result recipe_driver::resume(adapter::run_context* unit,
                                                  std::size_t max_messages) {
  auto result = adapter::job::resume_later;
  for (handled_ = 0; handled_ < max_messages && result == adapter::job::resume_later; ++handled_) {
    message_scope_.emplace(*owner_, handler_kind::message, "a message");
    const auto leave = kj::defer([this] { message_scope_.reset(); });
    result = actor_.pinned_actor::resume(unit, 1);
  }
  return result;
}

void recipe_driver::exit() {
  keeper_.reset();
  restores_.stop();
  outages_.stop();
  lead_.exit();
  calls_.end_all();
  decisions_.clear();
  guard_.reset();
}

// ---------------------------------------------------------------- the recipe's code

template <class Body>
void recipe_driver::guarded(handler_kind kind, std::string_view name, const Body& body) {
  try {
    const handler_scope running{*owner_, kind, name, asked_by_};
    body();
  } catch (...) {
    actor_.fail(formatted(
        "the recipe at {} threw an exception in {}: {}; report this to the plugin's author", mount_,
        name, current_exception_text()));
  }
}

template <class Body>
void recipe_driver::run_hook(std::string_view name, const Body& body) {
  if (lead_.state() == lead_state::serving) guarded(handler_kind::hook, name, body);
}

void recipe_driver::serve(recipe_method what, std::function<void(const recipe_call&)> handler) {
  auto counters = report_.counters_of(what.name);
  methods_.add(std::move(what), std::move(handler), std::move(counters));
}

void recipe_driver::guard(std::shared_ptr<const mount_guard> how) {
  // Before the start there is no gate, and `attached` wraps the guard.
  if (how && gate_)
    how = faults::with_scopes(std::move(how), owner_, gate_, declared_.handlers_check_permissions,
                              restores_.has_hook());
  guard_ = std::move(how);
}

/// The callback works on the call that has started the timer.
timer recipe_driver::after(nanoseconds delay, std::function<void()> callback) {
  return context_.ports.timers.after(delay,
                                     [this, body = std::move(callback), asked_by = asked_by_] {
                                       asked_by_ = asked_by;
                                       guarded(handler_kind::message, "a timer", body);
                                       asked_by_ = {};
                                     });
}

void recipe_driver::go_on_with(std::uint64_t attempt, const std::function<void()>& rest) {
  const auto before = asked_by_;
  const auto* const open = calls_.find_attempt(attempt);
  if (open) asked_by_ = open->identity;
  auto outer_caller = std::exchange(caller_, open ? open->call.who : nullptr);
  KJ_DEFER(caller_ = std::move(outer_caller));
  const handler_scope running{asked_by_};
  rest();
  asked_by_ = before;
}

// ---------------------------------------------------------------- calls

void recipe_driver::on(role::recipe::call& message) {
  if (auto refusal = screen(message)) return send(message.from, *std::move(refusal));
  auto& call = calls_.add(std::move(message));
  if (!lead_.leads()) return;
  const bool has_room = turns_.empty() && decisions_.size() < max_decisions_before_turns;
  // The release of a capability must not overtake a call on it.
  if (has_room || call.preferred_attempt().capability != 0) return start_call(call);
  turns_.push(call.attempts.begin()->second.client, call.id);
  start_waiting_calls(false);
}

void recipe_driver::start_waiting_calls(bool at_least_one) {
  while (!turns_.empty() && actor_.alive() &&
         (at_least_one || decisions_.size() < max_decisions_before_turns)) {
    auto* const call = calls_.find(turns_.pop());
    if (call == nullptr) continue;  // A call that has ended uses up no turn.
    at_least_one = false;
    start_call(*call);
  }
}

std::optional<role::recipe::answered> recipe_driver::screen(const role::recipe::call& message) {
  const auto refusal = [&](error_code error, std::string reason) {
    return role::recipe::answered{message.number, error, std::move(reason), {}, {}};
  };
  const auto unknown = [&](const counter& series, const std::string& reason) {
    series.add();
    return refusal(error_code::unimplemented,
                   reason + newer_caller_advice(*owner_, context_.deployment.server));
  };
  if (lead_.state() == lead_state::following) {
    report_.not_leader.add();
    return refusal(error_code::not_leader, "this server is not the leader; retry");
  }
  if (const auto exceeded = admission_.check(calls_, message)) {
    report_.throttled(message.session, exceeded->reason);
    auto answer = refusal(error_code::throttled, exceeded->reason);
    answer.about = {mount_, exceeded->limit, exceeded->limit + 1};
    return answer;
  }
  if (!methods_.serves(message))
    return unknown(report_.unknown_method, "the recipe at this mount has no such method");
  const auto problem = methods_.check(message);
  if (!problem) return std::nullopt;
  if (problem->error != error_code::unimplemented) return refusal(problem->error, problem->reason);
  return unknown(report_.unknown_field, problem->reason);
}

void recipe_driver::start_call(leader::open_call& call) {
  calls_.start(call);
  const auto& method = methods_.at(call.interface_id, call.method);
  const bool is_page = call.interface_id == role::recipe::page_interface;
  const auto& first = call.attempts.begin()->second;
  asked_by_ = first.identity;
  // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): an answer destroys the record.
  const auto attempt = first.call;
  if (authorize(attempt, is_page) && pass_quarantine(attempt.number, method.name))
    run_handler(method, attempt);
  asked_by_ = {};
}

bool recipe_driver::authorize(const recipe_call& attempt, bool is_page) {
  if (declared_.handlers_check_permissions) return responder_.check_grants(attempt.number);
  std::vector<required_grant> grants{{mount_, grant_read}};
  if (!is_page) grants.push_back({mount_, grant_write});
  if (responder_.policy().mode() == access_mode::audit_only) {
    // The tree logs each grant that a decision asks for in vain.
    const auto ask = [grants, caller = attempt.who](decision_tree& tree) {
      return std::ranges::all_of(grants, [&](const required_grant& grant) {
        return tree.allows_object(grant.path, {}, grant.wanted, caller);
      });
    };
    actor_.transact("authorize", ask, [](const decided<bool>&) {});
  }
  return responder_.require_grants(attempt.number, std::move(grants));
}

bool recipe_driver::pass_quarantine(std::uint64_t attempt, const std::string& method) {
  const bool is_halted = lead_.state() == lead_state::halted;
  if (!is_halted && (declared_.decisions_check_gate || !gate_->may_deny())) return true;
  auto denied = gate_->check({handler_kind::call, method, asked_by_});
  if (!denied && is_halted && !declared_.essential.contains(method)) {
    // The quarantine may have ended a moment ago. Then the call waits for the recipe's start.
    denied = gate_->check_recipe().value_or(quarantine::recipe_gate::denial{});
  }
  if (denied) responder_.refuse(attempt, denied->for_call(), denied->reason, {.path = mount_});
  return !denied;
}

void recipe_driver::run_handler(const leader::served_methods::method& method,
                                const recipe_call& attempt) {
  method.counters.calls.add();
  unweighed_bytes_ = attempt.params.size();
  try {
    auto outer_caller = std::exchange(caller_, attempt.who);
    KJ_DEFER(caller_ = std::move(outer_caller));
    const handler_scope running{*owner_, handler_kind::call, method.name, asked_by_};
    method.handler(attempt);
  } catch (const bad_call& wrong) {
    responder_.refuse(attempt.number, error_code::bad_arguments,
                      formatted("{}: {}", method.name, wrong.what()));
  } catch (...) {
    const auto reason = current_exception_text();
    method.counters.failed.add();
    report_.log_failed_call(method.name, attempt.session, reason);
    responder_.refuse(
        attempt.number, error_code::system_error,
        formatted("{} failed: {}; report this to the plugin's author", method.name, reason));
  }
  unweighed_bytes_ = 0;
}

void recipe_driver::on(const role::recipe::cancel& message) {
  const auto attempt = calls_.number_of(message.from, message.number);
  if (!attempt) return;
  // The error says that no handler has looked for what an earlier attempt has acquired.
  if (calls_.find_by_attempt(*attempt)->state == call_state::queued)
    return responder_.refuse(*attempt, error_code::throttled,
                             "the call has not started yet; retry");
  run_hook("on_cancel", [&] { actor_.on_cancel(*attempt); });
}

void recipe_driver::on(const role::recipe::forget& message) {
  const auto attempt = calls_.number_of(message.from, message.number);
  if (!attempt) return;
  const bool has_started = calls_.find_by_attempt(*attempt)->state != call_state::queued;
  calls_.end_attempt(*attempt);
  if (has_started) run_hook("on_forget", [&] { actor_.on_forget(*attempt); });
}

void recipe_driver::on(const role::recipe::released& message) {
  releasing_ = std::make_shared<leader::release_ticket>(message, lead_.latest_term());
  run_hook("on_released", [&] { actor_.on_released(message.capability); });
  releasing_.reset();
}

void recipe_driver::on(const role::coordinator::policy_changed& message) {
  const auto deciding = decisions_.callers();
  for (const auto number : responder_.set_policy(message.policy)) {
    const auto* const attempt = calls_.find_attempt(number);
    if (attempt == nullptr) continue;
    const auto& caller = attempt->identity;
    if (!responder_.check_grants(number, deciding.contains({caller.session.value, caller.number})))
      run_hook("on_cancel", [&] { actor_.on_cancel(number); });
  }
  run_hook("on_policy_change", [this] { actor_.on_policy_change(); });
}

void recipe_driver::send(const role::recipe::caller& to, role::recipe::answered&& answer) const {
  answer.zxid = lead_.seen();  // Every answer rests on what the recipe has seen.
  to.send(std::move(answer));
}

// ---------------------------------------------------------------- decisions and changes

decision_label recipe_driver::label_decision(std::string_view what) const {
  decision_label label{{}, decision_prefix_.size(), owner_, asked_by_};
  label.name.reserve(decision_prefix_.size() + what.size());
  label.name.append(decision_prefix_).append(what);
  return label;
}

void recipe_driver::submit(std::shared_ptr<const decision> what,
                           leader::pending_decisions::continuation then) {
  const auto token = next_token_++;
  const auto decider = actor_.self<role::coordinator::decider>();
  // A message carries the refusal, so that a recipe that retries at once yields its turn.
  const auto reject = [&](error_code error, std::string_view reason) {
    decider.send(role::coordinator::transacted{token, {}, error, blob{reason}});
  };
  if (releasing_)
    then = [until = releasing_, next = std::move(then)](const auto& message) { next(message); };
  decisions_.add(token, {std::move(then), asked_by_});
  if (decisions_.size() > max_decisions_)
    return reject(error_code::throttled,
                  "too many decisions of the recipe are in progress (max_decisions); retry later");
  if (!declared_.decisions_check_gate && gate_ && gate_->may_deny() && !restores_.is_running()) {
    const auto name = what->name().substr(decision_prefix_.size());
    if (const auto denied =
            gate_->check({handler_kind::decision, name, {}, {}, asked_by_ == call_identity{}}))
      return reject(denied->for_decision(), denied->reason);
  }
  coordinator_.send(role::coordinator::transact{
      client_, token, {}, std::move(what), decider, std::exchange(unweighed_bytes_, 0), caller_});
}

void recipe_driver::on(role::coordinator::txn_applied& message) {
  handled_ += message.events.size();
  message_scope_.reset();  // The watchdog limits each handler, and not their sum.
  for (auto& change : message.events)
    if (actor_.alive()) on(change);  // A failed recipe takes no further message either.
  // The scope also covers `on_exit`, which follows a failure.
  message_scope_.emplace(*owner_, handler_kind::message, "a message");
  if (message.outcome && actor_.alive()) on(*message.outcome);
}

void recipe_driver::on(role::coordinator::event& message) {
  lead_.saw(message.zxid);
  run_hook("on_change",
           [&] { actor_.on_change({message.kind, std::move(message.path), message.zxid}); });
}

void recipe_driver::on(const role::coordinator::transacted& message) {
  lead_.saw(message.zxid);
  const auto pending = decisions_.take(message.token);
  if (!pending) return;
  report_.count_decision(message.error);
  asked_by_ = pending->asked_by;
  guarded(handler_kind::message, "a decision's outcome", [&] { pending->then(message); });
  responder_.clear_failed_decision();
  asked_by_ = {};
  // Calls also advance while the recipe's own decisions stay above the bound.
  start_waiting_calls(++outcomes_ % 16 == 0);
}

// ---------------------------------------------------------------- the mount and its terms

/// Runs once, after the recipe's constructor has made its declarations.
void recipe_driver::attached(std::uint64_t client) {
  client_ = client;
  const auto& board = owner_->board;
  const auto hang_limit =
      board ? std::max(owner_->limit, board->quarantine().decision_limit()) : owner_->limit;
  gate_ = std::make_shared<const quarantine::recipe_gate>(
      board, context_.ports.clock,
      quarantine::recipe_profile{context_.deployment.server, context_.name, owner_->plugin,
                                 owner_->version, mount_, hang_limit, declared_.essential,
                                 declared_.repeats_stalled_calls});
  if (board) {
    keeper_ = std::make_unique<quarantine::keeper>(
        context_, std::shared_ptr<const quarantine::recipe_profile>{gate_, &gate_->profile()},
        quarantine::keeper::connection{coordinator_, client_, [this] { return next_token_++; }},
        actor_.self<handle<quarantine_changed>>(), [this] { quarantines_changed(); });
  }
  guarded(handler_kind::guard, "elsewhere", [this] { guard(std::move(guard_)); });
  if (!actor_.alive()) return;
  claim_mount();
  context_.wire<role::broadcast::actor>("broadcast")
      .send(role::broadcast::attach{actor_.self<role::broadcast::listener>()});
  announce_mount();
  actor_.report_ready();
}

void recipe_driver::claim_mount() {
  const auto limits = declared_.limits(mount_, max_mount_bytes_);
  coordinator_.send(role::coordinator::guard_mount{
      client_, mount_, guard_, limits, actor_.self<handle<role::coordinator::policy_changed>>(),
      actor_.self<handle<role::coordinator::txn_applied>>()});
}

void recipe_driver::announce_mount() {
  context_.wire<role::recipe::host>("host").send(role::recipe::mounted{
      mount_, actor_.self<role::recipe::actor>(), context_.name, context_.type, declared_.schema,
      methods_.interfaces(), declared_.console_page, declared_.uses_retry_store});
}

void recipe_driver::reconfigure(const option_values& options) {
  admission_ = leader::call_admission{options};
  max_decisions_ = static_cast<std::size_t>(options.integer("max_decisions"));
  max_mount_bytes_ = options.bytes("max_mount_bytes");
  guarded(handler_kind::hook, "on_reconfigure", [&] { actor_.on_reconfigure(options); });
  if (client_ != 0) claim_mount();
}

void recipe_driver::on(const role::broadcast::serving_changed& message) {
  outages_.on(message);
  if (message.is_renewal) return;
  // The keeper's read precedes the request for the watch, so a server that is back serves at once.
  if (keeper_) keeper_->on(message);
  if (!message.serving || !message.leading)
    step_down();
  else if (lead_.state() == lead_state::following)
    lead_.start();
}

void recipe_driver::on(const role::coordinator::read_done& message) {
  lead_.saw(message.zxid);
  if (keeper_) keeper_->on(message);
  if (lead_.watch_answered(message.token, message.result.error))
    restores_.start([this] { begin_term(); });
}

void recipe_driver::begin_term() {
  lead_.begin_term(gate_->check_recipe().has_value());
  run_hook("on_leader", [this] { actor_.on_leader(true); });
  for (const auto number : calls_.attempt_numbers())
    if (auto* const queued = calls_.find(number)) start_call(*queued);
}

void recipe_driver::step_down() {
  restores_.stop();
  outages_.stop();
  const bool had_term = lead_.leads();
  const bool was_serving = lead_.step_down() == lead_state::serving;
  if (had_term) decisions_.clear();
  if (was_serving) {
    const auto denied = gate_->check({handler_kind::hook, "on_leader"});
    if (!denied || denied->is_stall)
      guarded(handler_kind::hook, "on_leader", [this] { actor_.on_leader(false); });
  }
  responder_.refuse_all(error_code::not_leader, "this server is no longer the leader; retry");
}

void recipe_driver::quarantines_changed() {
  if (!lead_.leads()) return;
  const bool is_halted = lead_.state() == lead_state::halted;
  const auto denied = gate_->check_recipe();
  // A member that may hang halts no recipe that already runs.
  const bool halts =
      denied && (is_halted || denied->state != quarantine::restriction_state::delayed);
  if (halts != is_halted) {
    step_down();
    lead_.start();
    // Callers renew their capabilities, as they do after a restart of the recipe.
    if (halts) announce_mount();
  } else if (!is_halted) {
    guarded(handler_kind::message, "a message", [this] { actor_.on_quarantine_change(); });
  }
}

void recipe_driver::report_status(std::uint64_t token) {
  std::vector<std::pair<std::string, std::string>> facts{
      {"mount", mount_},
      {"leads", lead_.leads() ? "true" : "false"},
      {"calls_open", std::to_string(calls_.attempts())},
      {"decisions_open", std::to_string(decisions_.size())}};
  if (methods_.has_page()) facts.emplace_back("page", mount_);
  if (const auto& hash = methods_.schema_hash(); !hash.empty())
    facts.emplace_back("schema_hash", hash);
  report_.set_open(calls_.attempts(), decisions_.size());
  if (keeper_) keeper_->add_facts(facts);
  faults::add_guard_finding(guard_.get(), facts);
  restores_.add_finding(facts);
  if (!gate_ || !gate_->check({handler_kind::message, "add_facts"}))
    guarded(handler_kind::message, "add_facts", [&] { actor_.add_facts(facts); });
  actor_.supervisor_.send(role::component::status_report{token, actor_.number_, std::move(facts)});
}

}  // namespace troupe::sdk::detail
