#include "runtime/sdk/typed/typed_actor.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/call_record.hpp>
#include <troupe/sdk/findings.hpp>

#include "runtime/sdk/json/error_results.hpp"
#include "runtime/sdk/leader/recipe_driver.hpp"
#include "runtime/sdk/quarantine/recipe_gate.hpp"
#include "runtime/sdk/typed/legacy_calls.hpp"
#include "runtime/sdk/typed/mount_hooks.hpp"
#include "runtime/sdk/typed/object_survey.hpp"
#include "runtime/sdk/typed/private_znodes.hpp"
#include "runtime/sdk/typed/timer_store.hpp"
#include "runtime/sdk/versions/mount_versions.hpp"

namespace troupe::sdk::typed {
namespace {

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
    auto grants = in.take_grants();
    about.needs_admin = leader::includes_admin(grants);
    if (about.object.empty() && !grants.empty()) about.object = std::move(grants.front().path);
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
                               : formatted("the recipe refused the call with its error code {}; "
                                           "look up that code in the recipe's schema",
                                           refusal.code),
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

}  // namespace

typed_actor::typed_actor(caf::actor_config& config, reactor_unit& home, component_context& context,
                         const blob& schema, const blob& console_page,
                         std::shared_ptr<const recipe::handlers> defined)
    : recipe_actor(config, home, context, schema, console_page), handlers_(std::move(defined)),
      versions_(std::make_shared<const versions::mount_versions>(context, handlers_->upgrades)),
      tree_(context.wire<role::tree::actor>("tree")), private_root_(private_znodes::root(mount())),
      last_place_(detail::recipe_driver::of(*this).calls().last_place()) {
  use_retry_store();
  check_gate_in_decisions();
  check_permissions_in_handlers();
  if (handlers_->bulk) hold_bulk_data();
  if (handlers_->hides_private_znode) hide_child(std::string{private_znodes::root_name});
  declare_object_kinds(handlers_->object_kinds);
  if (handlers_->parts) support_quotas(*handlers_->parts);
  if (handlers_->restore_handler) {
    detail::recipe_driver::of(*this).restores().set_hook(
        [step = handlers_->restore_handler](decision_tree&, txn& in, const auto&... rest) {
          return step(in, rest...);
        },
        versions_->supported());
  }
  for (std::size_t i = 0; i < handlers_->methods.size(); ++i)
    serve(handlers_->methods[i].method, [this, i](const recipe_call& call) { begin(i, call); });
  auto hooks = std::make_shared<mount_hooks>(handlers_, versions_, last_place_);
  if (hooks->checks_writes() || handlers_->token_check) guard(std::move(hooks));
}

caf::behavior typed_actor::make_behavior() {
  const caf::message_handler own{[this](role::tree::changes& page) { take_changes(page); },
                                 [this](role::findings::report& report) { take_findings(report); }};
  // CAF tries the handlers in turn, and calls are more frequent.
  return caf::message_handler{recipe_actor::make_behavior().as_behavior_impl()}.or_else(own);
}

void typed_actor::on_exit() {
  on_leader(false);
  recipe_actor::on_exit();
}

// ---------------------------------------------------------------- calls

void typed_actor::begin(std::size_t method_index, const recipe_call& call) {
  const auto& method = handlers_->methods[method_index];
  const auto timeout_ms = method.options(call.params).timeout_ms;
  runner_->begin(call.number, method_index, timeout_ms,
                 runner_->needs_key(timeout_ms) ? key_of(method.method, call) : std::nullopt,
                 method.method.is_read_only);
}

void typed_actor::decide_call(const leader::open_call& open) {
  const auto* const method = &handlers_->methods[open.progress.handler];
  auto attempt = open.preferred_attempt();
  attempt.is_repeated = open.progress.is_repeated;
  transact(
      method->method.name,
      [keep = handlers_, method, call = std::move(attempt), may_wait = open.progress.may_wait,
       kept_results = open.progress.keeps_results, note = open.progress.note, top = mount(),
       place = open.progress.place, refusal = open.progress.refusal, rules = versions_,
       awaits_handover = upgrader_->awaits_handover(), gate = gate()](decision_tree& tree) {
        if (!place->begin_run()) return run_result{.results = {}, .skipped = true};
        txn in{tree, top, call.session, call.who};
        in.set_place(*place);
        in.set_previous_note(note);
        call_record record{tree, top, method->method, call};
        auto earlier = record.recall();
        if (!earlier) earlier = legacy_calls::recall(in, record.options_id());
        if (earlier)
          return run_result{
              .results = *earlier, .grants = record.recalled_grants(), .recalled = true};
        if (refusal) {
          record.remember_refusal(*refusal);
          return run_result{.results = {}, .refuses = true};
        }
        rules->admit_call(tree, awaits_handover);
        if (call.session && !tree.is_open(call.session))
          txn::refuse(error_code::session_expired,
                      "the caller's session has ended; open a new one");
        run_result result{run_handler(*method, in, call.params, *gate)};
        if (may_wait) result.waits_for = in.waits();
        result.runs_again = in.runs_again();
        result.note = in.next_note();
        result.changed = in.has_changes();
        result.keeps_results = kept_results || result.changed || in.keeps_results();
        result.after_commit = in.take_after_commit();
        result.grants = in.take_grants();
        if (result.changed) record.require_unspent();
        if (!result.waits_for && !result.runs_again) {
          result.settles = call.is_repeated;
          if (result.keeps_results && !record.is_spent())
            record.remember(result.results, in.payloads(), result.grants);
          else if (call.is_repeated)
            record.remember_no_effect(result.results, result.grants);
        }
        if (!result.runs_again) place->end_run(result.waits_for);
        return result;
      },
      [this, id = open.id, method](const decided<run_result>& outcome) {
        if (outcome.value != nullptr)
          run_all(handler_kind::call, method->method.name, outcome.value->after_commit);
        runner_->finished(id, outcome);
      });
}

void typed_actor::on_cancel(std::uint64_t attempt) { runner_->cancel(attempt); }

// ---------------------------------------------------------------- leadership and changes

void typed_actor::on_leader(bool leading) {
  runner_.reset();
  upgrader_.reset();
  timers_.reset();
  sessions_.reset();
  changes_.reset();
  whole_tree_.reset();
  findings_requests_.clear();
  tasks_.clear();
  tasks_retry_.reset();
  changes_token_ = whole_tree_token_ = 0;
  if (!leading) return;
  decider& actor = *this;
  auto& driver = detail::recipe_driver::of(*this);
  runner_.emplace(driver.calls(), driver.responder(), actor, [this](const leader::open_call& call) {
    go_on_with(call.progress.runner, [&] { decide_call(call); });
  });
  upgrader_.emplace(actor, versions_, [this](auto then) { read_data_version(std::move(then)); });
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

void typed_actor::read_data_version(versions::upgrader::on_reading then) {
  transact(
      "read data version",
      [path = versions_->path()](decision_tree& tree) {
        return versions::read_version(tree, path);
      },
      [next = std::move(then)](const decided<versions::stored_version>& outcome) {
        next(outcome.value);
      });
}

void typed_actor::on_change(const recipe_change& change) {
  if (whole_tree_) whole_tree_->changed();
  if (!is_at_or_below(change.path, mount())) return;
  runner_->changed(change);
  for (const auto& task : tasks_)
    task->changed(change);
  if (is_at_or_below(change.path, private_root_))
    on_private_change(change);
  else if (changes_)
    changes_->changed();
}

void typed_actor::add_facts(std::vector<std::pair<std::string, std::string>>& facts) {
  versions_->add_facts(facts);
  if (upgrader_) upgrader_->add_facts(facts);
  if (handlers_->status) handlers_->status(facts);
  if (timers_) timers_->add_facts(facts);
  for (const auto& [kind, count] : handlers_->findings)
    health::add_finding(facts, kind,
                        count.value() >= 1 ? static_cast<std::uint64_t>(count.value()) : 0);
  for (const auto& task : tasks_)
    if (const auto* survey = dynamic_cast<const object_survey*>(task.get()))
      survey->add_facts(facts);
}

void typed_actor::read_findings(findings_reader then) {
  findings_requests_[++last_token_].then = std::move(then);
  role::findings::actor{context().overview.pointer()}.send(
      role::findings::request{self<role::findings::asker>(), last_token_});
}

/// As a timer's callback, the plugin's code runs under the guard against its faults.
void typed_actor::take_findings(role::findings::report& report) {
  const auto token = report.own.token;
  const auto request = findings_requests_.find(token);
  if (request == findings_requests_.end()) return;
  request->second.delivery = after({}, [this, token, all = std::move(report.all)] {
    findings_requests_.extract(token).mapped().then(all);
  });
}

void typed_actor::on_quarantine_change() {
  if (timers_) timers_->reconsider_parked();
}

void typed_actor::on_private_change(const recipe_change& change) {
  if (upgrader_ && change.path == versions_->path()) upgrader_->changed();
  const auto parent = parent_path(change.path);
  const auto folder = parent.substr(std::min(parent.size(), private_root_.size() + 1));
  if (timers_ && folder == private_znodes::timers && change.kind == event_kind::node_created)
    timers_->stored(base_name(change.path));
  if (timers_ && folder == private_znodes::timers && change.kind == event_kind::node_deleted)
    timers_->removed(base_name(change.path));
  if (sessions_ && folder == private_znodes::alive && change.kind == event_kind::node_deleted)
    sessions_->ended(std::string{base_name(change.path)});
  if (!whole_tree_ || !folder.empty()) return;
  const auto name = base_name(change.path);
  if (name == private_znodes::subtrees ||
      (name == private_znodes::cursor && change.kind != event_kind::node_data_changed))
    whole_tree_->switched();
}

std::uint64_t typed_actor::read_changes(const std::set<std::string>& subtrees,
                                        std::optional<zxid> after) {
  using start = role::tree::read_changes::start;
  const auto& prefix = *subtrees.begin();
  const bool own = subtrees.size() == 1 && prefix == mount();
  tree_.send(role::tree::read_changes{
      self<handle<role::tree::changes>>(), ++last_token_, prefix, after.value_or(zxid{}), as_server,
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
      [name, body = std::move(what), top = mount(), rules = versions_, place = last_place_,
       gate = gate()](decision_tree& tree) {
        rules->admit(tree);
        // The error is temporary, so that a task keeps its work and tries again.
        if (const auto denied = gate->check({handler_kind::hook, name, {}, {}, true}))
          throw decision_refused{error_code::throttled, denied->reason};
        const handler_scope running{handler_kind::hook, name};
        txn in{tree, top};
        in.set_place(*place);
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

namespace troupe::sdk {
namespace {

std::shared_ptr<const recipe::handlers> handlers_of(const recipe_description& description,
                                                    component_context& context) {
  recipe defined{context};
  typed::legacy_calls::define(defined);
  defined.on_timer(typed::forget_key_timer, [](txn& in, const std::string& key) {
    in.remove(typed::remembered_keys(in) / key.substr(key.rfind('/') + 1));
  });
  description.define(defined);
  const auto steps = std::make_shared<std::vector<upgrade_step>>();
  defined.on_batch(versions::upgrade_batch, [steps](txn& in, const std::string&) {
    return versions::continue_upgrade(in, *steps);
  });
  auto all = std::make_shared<const recipe::handlers>(defined.take());
  *steps = all->upgrades;
  return all;
}

}  // namespace

void read_findings(leader_context& context,
                   std::function<void(std::vector<health::ensemble_finding>)> then) {
  dynamic_cast<typed::typed_actor&>(context).read_findings(std::move(then));
}

component_type recipe_type(recipe_description description, blob schema, blob console_page) {
  component_type type;
  type.name = description.name;
  type.summary = description.summary;
  type.gives = {role::recipe::name, role::recipe::version};
  type.needs = recipe_needs();
  type.needs.push_back({"tree", {role::tree::name, role::tree::version}});
  type.options = recipe_options();
  type.options.push_back(
      option_spec::integer("max_data_version",
                           "Holds the mount's data version during an upgrade of the plugin, so "
                           "that the previous plugin can return. It does not lower a version that "
                           "has been reached.")
          .not_required()
          .for_example("1")
          .between(1, 1'000'000));
  // Handlers read their options once, so only a restart of the recipe applies a new value.
  for (auto& option : description.options)
    option.is_reloadable = false;
  type.options.insert(type.options.end(), description.options.begin(), description.options.end());
  type.on_failure = failure_policy::dispensable;
  type.check = check_recipe_options;
  type.declare = [mounts = description.mounts](const option_values&, server_id) {
    return declarations{.mounts = mounts};
  };
  type.factory = [description = std::move(description), schema = std::move(schema),
                  page = std::move(console_page)](component_context& context) {
    return component_instance{spawn_pinned<typed::typed_actor>(context.unit, context, schema, page,
                                                               handlers_of(description, context))};
  };
  return type;
}

}  // namespace troupe::sdk
