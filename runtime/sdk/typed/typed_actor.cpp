#include "runtime/sdk/typed/typed_actor.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/call_record.hpp>

#include "runtime/sdk/json/error_results.hpp"
#include "runtime/sdk/quarantine/recipe_gate.hpp"
#include "runtime/sdk/typed/legacy_calls.hpp"
#include "runtime/sdk/typed/mount_hooks.hpp"
#include "runtime/sdk/typed/timer_store.hpp"

namespace troupe::sdk::typed {
namespace {

/// A longer timeout counts as none, so that no duration overflows.
constexpr std::int64_t max_timeout_ms = std::int64_t{365} * 24 * 60 * 60 * 1000;
constexpr std::size_t page_of_changes_bytes = std::size_t{32} << 10U;
/// A page takes one commit, and the follower of the tree must keep up with all writers.
constexpr std::size_t page_of_tree_bytes = std::size_t{2} << 20U;

/// Runs a handler, and turns what it throws about its input into refusals.
blob run_handler(const recipe::served& method, txn& in, const blob& params,
                 const quarantine::recipe_gate& gate) {
  const handler_scope running{handler_kind::call, method.method.name};
  if (const auto denied =
          gate.check({handler_kind::call, method.method.name, running.handler().call}))
    throw decision_refused{
        denied->for_call(), denied->reason, {.path = gate.profile().mount, .after_lookup = true}};
  const auto with_object = [&in](refusal_facts about) {
    if (auto grants = in.take_grants(); about.object.empty() && !grants.empty())
      about.object = std::move(grants.front().path);
    return about;
  };
  try {
    blob results;
    in.run_for_caller([&] { results = method.run(in, params); });
    return results;
  } catch (const bad_call& wrong) {
    txn::refuse(error_code::bad_arguments, wrong.what());
  } catch (const coded_refusal& refusal) {
    // The tree passes on the details only of a refusal that has a text.
    throw decision_refused{refusal.error(),
                           *refusal.what() != '\0'
                               ? std::string{refusal.what()}
                               : "the recipe refused the call with its error code " +
                                     std::to_string(refusal.code) +
                                     "; look up that code in the recipe's schema",
                           with_object({.results = json::error_results(method.results, refusal)})};
  } catch (const decision_refused& refusal) {
    throw decision_refused{refusal.error(), refusal.what(), with_object(refusal.about())};
  }
}

void run_all(handler_kind kind, std::string_view name, const txn::actions& actions) {
  const handler_scope running{kind, name};
  for (const auto& action : actions)
    action();
}

auto has_number(std::uint64_t number) {
  return [number](const call_attempt& attempt) { return attempt.call.number == number; };
}

}  // namespace

typed_actor::typed_actor(caf::actor_config& config, reactor_unit& home, component_context& context,
                         const blob& schema, const blob& console_page,
                         std::shared_ptr<const recipe::handlers> defined)
    : recipe_actor(config, home, context, schema, console_page), handlers_(std::move(defined)),
      tree_(context.wire<role::tree::actor>("tree")),
      remembered_bytes_(context.options.bytes("remembered_bytes")),
      private_root_(mount() + "/.sdk") {
  use_retry_store();
  check_gate_in_decisions();
  check_permissions_in_handlers();
  inherit_acls();
  if (handlers_->bulk) hold_bulk_data();
  if (handlers_->hides_private_znode) hide_child(".sdk");
  for (const auto& method : handlers_->methods)
    serve(method.method, [this, &method](const recipe_call& call) { begin(method, call); });
  if (handlers_->message_handler || handlers_->child_guard || handlers_->descendant_guard ||
      handlers_->deletion_observer)
    guard(std::make_shared<mount_hooks>(handlers_, mount()));
}

caf::behavior typed_actor::make_behavior() {
  const caf::message_handler own{[this](role::tree::changes& page) { take_changes(page); }};
  return own.or_else(caf::message_handler{recipe_actor::make_behavior().as_behavior_impl()});
}

void typed_actor::on_exit() {
  on_leader(false);
  recipe_actor::on_exit();
}

// ---------------------------------------------------------------- calls

template <class Predicate>
bool typed_actor::end_attempts(running_call& call, Predicate ends) {
  running_.remove_attempts(call, ends);
  if (!call.attempts.empty()) return true;
  const auto wait = std::move(call.waits_for);
  const bool was_parked = call.state == call_state::parked;
  if (was_parked) waiting_.remove(wait->path, call.id);
  running_.erase(call);
  // The call had been woken. What it has left of the change may be enough for the next one.
  if (wait && !was_parked && wait->how != wake::all) wake_calls(wait->path, wait->how);
  return false;
}

void typed_actor::begin(const recipe::served& method, const recipe_call& call) {
  const auto options = method.options(call.params);
  auto& running = running_.add(method, call, options.timeout_ms != 0);
  if (options.timeout_ms > 0 && options.timeout_ms <= max_timeout_ms) {
    running.attempts.back().deadline =
        after(milliseconds{options.timeout_ms}, [this, number = call.number] { end_wait(number); });
  }
  if (running.id == call.number) return run(running);
  if (running.state != call_state::parked) return;  // The attempt shares the next outcome.
  // A new run checks the attempt's permissions. The call keeps its place among the waiters.
  unpark(running);
  run(running);
}

void typed_actor::run(running_call& running) {
  const auto& attempt = running.preferred_attempt();
  running.state = call_state::deciding;
  running.runner = attempt.number;
  transact(
      running.method->method.name,
      [keep = handlers_, method = running.method, call = attempt, may_wait = running.may_wait,
       has_effect = running.has_effect, note = running.note, top = mount(),
       remembered = remembered_bytes_, gate = gate()](decision_tree& tree) {
        txn in{tree, top, call.session, call.who};
        in.set_previous_note(note);
        call_record record{tree, top, method->method, call};
        auto earlier = record.recall();
        if (!earlier) earlier = legacy_calls::recall(in, record.options_id());
        if (earlier) return run_result{.results = *earlier, .recalled = true};
        if (call.session && !tree.is_open(call.session))
          txn::refuse(error_code::session_expired,
                      "the caller's session has ended; open a new one");
        run_result result{run_handler(*method, in, call.params, *gate)};
        if (may_wait) result.waits_for = in.waits();
        result.runs_again = in.runs_again();
        result.note = in.next_note();
        result.changed = in.has_changes();
        result.keeps_results = has_effect || result.changed || in.keeps_results();
        result.after_commit = in.take_after_commit();
        result.grants = in.take_grants();
        if (result.keeps_results && !result.waits_for && !result.runs_again) {
          record.remember(result.results, in.payloads(), result.grants);
          legacy_calls::remember(in, record.options_id(), result.results, remembered);
        }
        return result;
      },
      [this, id = running.id, method = running.method](const decided<run_result>& outcome) {
        ran(id, method->method.name, outcome);
      });
}

void typed_actor::ran(std::uint64_t id, std::string_view method,
                      const decided<run_result>& outcome) {
  woken_->finished(id);
  if (outcome.value != nullptr) run_all(handler_kind::call, method, outcome.value->after_commit);
  auto* const found = running_.find(id);
  if (found == nullptr) return;
  auto& call = *found;
  TROUPE_CHECK(call.state == call_state::deciding, "a call has one decision at a time");
  if (outcome.value == nullptr) return refused(call, outcome);
  const auto& result = *outcome.value;
  call.note = result.note;
  call.has_effect = result.keeps_results;
  if (result.changed)
    for (const auto& attempt : call.attempts)
      note_effect(attempt.call.number);
  if (result.runs_again) return run(call);
  call.results = results_.share(result.results);
  call.grants = result.grants;
  if (result.recalled) {
    // Each attempt asks the retry store itself, which checks its grants.
    answer(call.runner, call.results);
    if (end_attempts(call, has_number(call.runner))) run(call);
    return;
  }
  if (result.waits_for && call.may_wait) {
    call.waits_for = result.waits_for;
    return park(call);
  }
  // The time has ended during the run. Only a run that may not wait stores the results.
  if (result.waits_for && call.has_effect) return run(call);
  if (result.changed && call.waits_for && call.waits_for->how == wake::one_per_child)
    call.waits_for.reset();  // The call has used the change that woke it.
  finish_call(call);
}

void typed_actor::refused(running_call& call, const decided<run_result>& outcome) {
  // Another attempt may have other credentials, or another temporary session.
  const bool concerns_runner =
      outcome.error == error_code::no_auth || outcome.error == error_code::session_expired;
  const bool goes_on = end_attempts(call, [&](const call_attempt& attempt) {
    const auto number = attempt.call.number;
    if (concerns_runner && number != call.runner) return false;
    audit_as(number, outcome.about.object);
    if (outcome.about.results.size() == 0)
      refuse(number, outcome.error, outcome.why);
    else
      answer(number, outcome.about.results);
    return true;
  });
  if (goes_on) run(call);
}

void typed_actor::park(running_call& call) {
  const bool goes_on = end_attempts(call, [&](const call_attempt& attempt) {
    const auto number = attempt.call.number;
    if (!call.grants.empty()) audit_as(number, call.grants.front().path);
    if (attempt.cancelled) answer_attempt(call, number);
    return attempt.cancelled || !require_grants(number, call.grants);
  });
  if (!goes_on) return;
  call.state = call_state::parked;
  waiting_.add(*call.waits_for, call.id);
}

void typed_actor::unpark(running_call& call) {
  TROUPE_CHECK(call.state == call_state::parked, "only a parked call is woken");
  waiting_.remove(call.waits_for->path, call.id);
  call.state = call_state::woken;
  for (const auto& attempt : call.attempts)
    require_grants(attempt.call.number, {});  // The next run checks the permissions itself.
}

void typed_actor::end_wait(std::uint64_t attempt) {
  auto* const call = running_.find_by_attempt(attempt);
  if (call == nullptr) return;
  call->may_wait = false;
  if (call->state != call_state::parked) return;
  if (!call->has_effect) return finish_call(*call);
  // A last run stores the results, so that a delayed attempt does not repeat the effect.
  unpark(*call);
  woken_->add(call->waits_for->path, call->id, call->results);
}

void typed_actor::answer_attempt(const running_call& call, std::uint64_t attempt) {
  if (!call.grants.empty()) audit_as(attempt, call.grants.front().path);
  if (attempt == call.runner || require_grants(attempt, call.grants)) answer(attempt, call.results);
}

void typed_actor::finish_call(running_call& call) {
  end_attempts(call, [&](const call_attempt& attempt) {
    answer_attempt(call, attempt.call.number);
    return true;
  });
}

void typed_actor::on_cancel(std::uint64_t attempt) {
  auto* const call = running_.find_by_attempt(attempt);
  if (call == nullptr) return;
  if (call->state == call_state::deciding) {
    const auto found = std::ranges::find_if(call->attempts, has_number(attempt));
    if (found != call->attempts.end()) found->cancelled = true;
    return;
  }
  answer_attempt(*call, attempt);
  end_attempts(*call, has_number(attempt));
}

void typed_actor::on_forget(std::uint64_t attempt) {
  if (auto* const call = running_.find_by_attempt(attempt))
    end_attempts(*call, has_number(attempt));
}

void typed_actor::wake_calls(std::string_view path, wake which) {
  for (const auto id : waiting_.take(path, which)) {
    auto* const call = running_.find(id);
    TROUPE_CHECK(call != nullptr, "a parked call is running");
    unpark(*call);
    if (which == wake::all)
      woken_->add(std::string{path}, id, call->results);
    else
      run_woken(id);
  }
}

bool typed_actor::run_woken(std::uint64_t id) {
  auto* const call = running_.find(id);
  if (call == nullptr) return false;
  go_on_with(call->preferred_attempt().number, [&] { run(*call); });
  return true;
}

// ---------------------------------------------------------------- leadership and changes

void typed_actor::on_leader(bool leading) {
  running_.clear();
  waiting_.clear();
  woken_.reset();
  results_.clear();
  timers_.reset();
  sessions_.reset();
  changes_.reset();
  whole_tree_.reset();
  tasks_.clear();
  tasks_retry_.reset();
  changes_token_ = whole_tree_token_ = 0;
  if (!leading) return;
  decider& actor = *this;
  woken_.emplace(actor, [this](std::uint64_t number) { return run_woken(number); });
  timers_.emplace(actor, handlers_, gate());
  sessions_.emplace(actor);
  if (handlers_->change_handler) {
    changes_.emplace(actor, handlers_, [this](std::optional<zxid> after) {
      changes_token_ = read_changes({mount()}, after);
    });
  }
  if (handlers_->tree_handler) {
    whole_tree_.emplace(
        actor, handlers_, mount(),
        tree_follower::tree_port{[this](const auto& subtrees, zxid after) {
                                   whole_tree_token_ = read_changes(subtrees, after);
                                 },
                                 [this](const auto& subtrees) { watch_subtrees(subtrees); }});
  }
  start_tasks();
}

void typed_actor::start_tasks() {
  if (gate()->pauses_self_started()) {
    tasks_retry_ = after(retry_pause, [this] {
      const auto running = std::move(tasks_retry_);
      const handler_scope starting{handler_kind::hook, "on_leader"};
      start_tasks();
    });
    return;
  }
  decider& actor = *this;
  for (const auto& start : handlers_->tasks)
    tasks_.push_back(start(actor));
}

void typed_actor::on_change(const recipe_change& change) {
  if (whole_tree_) whole_tree_->changed();
  if (!is_at_or_below(change.path, mount())) return;
  if (!waiting_.empty()) wake_for(change);
  for (const auto& task : tasks_)
    task->changed(change);
  if (is_at_or_below(change.path, private_root_))
    on_private_change(change);
  else if (changes_)
    changes_->changed();
}

void typed_actor::add_facts(std::vector<std::pair<std::string, std::string>>& facts) {
  if (handlers_->status) handlers_->status(facts);
  for (const auto& [kind, count] : handlers_->findings)
    health::add_finding(facts, kind,
                        count.value() >= 1 ? static_cast<std::uint64_t>(count.value()) : 0);
}

void typed_actor::on_quarantine_change() {
  if (timers_) timers_->reconsider_parked();
}

void typed_actor::wake_for(const recipe_change& change) {
  const auto parent = parent_path(change.path);
  for (const auto how : {wake::all, wake::one}) {
    wake_calls(change.path, how);
    wake_calls(parent, how);
  }
  if (change.kind == event_kind::node_created) wake_calls(parent, wake::one_per_child);
  if (change.kind == event_kind::node_data_changed) wake_calls(change.path, wake::one_per_child);
}

void typed_actor::on_private_change(const recipe_change& change) {
  const auto parent = parent_path(change.path);
  const auto folder = parent.substr(std::min(parent.size(), private_root_.size()));
  if (timers_ && folder == "/timers" && change.kind == event_kind::node_created)
    timers_->stored(base_name(change.path));
  if (sessions_ && folder == "/alive" && change.kind == event_kind::node_deleted)
    sessions_->ended(std::string{base_name(change.path)});
  if (!whole_tree_ || !folder.empty()) return;
  const auto name = base_name(change.path);
  if (name == "subtrees" || (name == "cursor" && change.kind != event_kind::node_data_changed))
    whole_tree_->switched();
}

std::uint64_t typed_actor::read_changes(const std::set<std::string>& subtrees,
                                        std::optional<zxid> after) {
  using start = role::tree::read_changes::start;
  const auto& prefix = *subtrees.begin();
  const bool own = subtrees.size() == 1 && prefix == mount();
  tree_.send(role::tree::read_changes{
      self<handle<role::tree::changes>>(), ++last_token_, prefix, after.value_or(zxid{}),
      std::make_shared<const std::vector<identity>>(1, identity{"super", ""}),
      own ? page_of_changes_bytes : page_of_tree_bytes, after ? start::after : start::now,
      std::vector<std::string>(std::next(subtrees.begin()), subtrees.end()), !own, !own});
  return last_token_;
}

void typed_actor::take_changes(role::tree::changes& page) {
  if (whole_tree_ && page.token == whole_tree_token_) return whole_tree_->received(page);
  if (!changes_ || page.token != changes_token_) return;
  std::erase_if(page.changes,
                [&](const auto& one) { return is_at_or_below(one.path, private_root_); });
  changes_->received(page);
}

void typed_actor::decide(std::string name, work what, completion then) {
  transact(
      name,
      [name, body = std::move(what), top = mount(), gate = gate()](decision_tree& tree) {
        // The error is temporary, so that a task keeps its work and tries again.
        if (const auto denied = gate->check({handler_kind::hook, name, {}, {}, true}))
          throw decision_refused{error_code::throttled, denied->reason};
        const handler_scope running{handler_kind::hook, name};
        txn in{tree, top};
        body(in);
        return in.take_after_commit();
      },
      [name, next = std::move(then)](const decided<txn::actions>& outcome) {
        if (outcome.value != nullptr) run_all(handler_kind::hook, name, *outcome.value);
        next(outcome.error, outcome.why);
      });
}

timer typed_actor::start_timer(nanoseconds delay, std::function<void()> callback) {
  return after(delay, std::move(callback));
}

}  // namespace troupe::sdk::typed
