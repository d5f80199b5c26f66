#include <troupe/sdk/recipe.hpp>

#include <chrono>
#include <set>
#include <utility>

#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/reconfigure.hpp>

#include "runtime/sdk/acl_inheritance.hpp"
#include "runtime/sdk/faults/scoped_guard.hpp"
#include "runtime/sdk/quarantine/keeper.hpp"
#include "runtime/sdk/quarantine/recipe_gate.hpp"
#include "runtime/sdk/schema/served_schemas.hpp"

namespace troupe::sdk {

using namespace std::chrono_literals;

namespace {

constexpr nanoseconds retry_delay = 50ms;

/// The tree filters events by the watcher's identities. A recipe must receive all of them.
identities super_user() {
  return std::make_shared<const std::vector<identity>>(1, identity{"super", ""});
}

std::size_t count_of(const component_context& context, const char* option) {
  return static_cast<std::size_t>(context.options.integer(option));
}

sdk::counter refused_calls(metrics& by, const std::string& mount, const char* reason) {
  return by.counter("troupe_recipe_calls_refused_total",
                    "Calls that were rejected before they reached a recipe's handler.",
                    {{"mount", mount}, {"reason", reason}});
}

sdk::counter decisions(metrics& by, const std::string& mount, const char* outcome) {
  return by.counter("troupe_recipe_decisions_total", "Decisions of a recipe, by outcome.",
                    {{"mount", mount}, {"outcome", outcome}});
}

}  // namespace

recipe_actor::counters::counters(sdk::metrics& made_by, const std::string& mount)
    : not_led(refused_calls(made_by, mount, "not_leader")),
      throttled(refused_calls(made_by, mount, "throttled")),
      unknown_method(refused_calls(made_by, mount, "unknown_method")),
      unknown_field(refused_calls(made_by, mount, "unknown_field")),
      quarantined(refused_calls(made_by, mount, "quarantined")),
      done(decisions(made_by, mount, "done")), refused(decisions(made_by, mount, "refused")),
      broken(decisions(made_by, mount, "failed")), unsure(decisions(made_by, mount, "unknown")),
      calls_open(made_by.gauge("troupe_recipe_calls_open", "Unanswered calls of a recipe.",
                               {{"mount", mount}})),
      decisions_open(made_by.gauge("troupe_recipe_decisions_open",
                                   "Decisions of a recipe that are in progress.",
                                   {{"mount", mount}})) {}

recipe_actor::recipe_actor(caf::actor_config& config, reactor_unit& home,
                           component_context& context, blob schema, blob console_page)
    : pinned_actor(config, home, context.number, context.supervisor), context_(context),
      mount_(context.options.text("mount")), title_(context.name + " at " + mount_),
      max_calls_(count_of(context, "max_calls")),
      max_calls_per_session_(count_of(context, "max_calls_per_session")),
      max_decisions_(count_of(context, "max_decisions")),
      coordinator_(context.wire<role::coordinator::actor>("coordinator")),
      broadcast_(context.wire<role::broadcast::actor>("broadcast")),
      host_(context.wire<role::recipe::host>("host")), schema_(std::move(schema)),
      served_schemas_(std::make_shared<served_schemas>(schema_)),
      console_page_(std::move(console_page)), counters_(*context.metrics, mount_),
      throttled_lines_(5, 1s),
      owner_(make_handler_owner(context, context.options.duration("watchdog"))) {}

recipe_actor::resume_result recipe_actor::resume(adapter::run_context* unit,
                                                 std::size_t max_messages) {
  auto result = resume_later;
  for (std::size_t i = 0; i < max_messages && result == resume_later; ++i) {
    const handler_scope running{*owner_, handler_kind::message, "a message"};
    result = pinned_actor::resume(unit, 1);
  }
  return result;
}

caf::behavior recipe_actor::make_behavior() {
  using namespace role;
  return handlers<component::actor, role::recipe::actor, role::coordinator::client,
                  role::coordinator::decider, broadcast::listener>(
      [this](const role::coordinator::transacted& m) { transacted(m); },
      [this](const role::coordinator::event& m) {
        saw(m.zxid);
        if (!leads_ || halted_) return;
        guarded(handler_kind::hook, "on_change", [&] { on_change({m.kind, m.path, m.zxid}); });
      },
      [this](const role::recipe::call& m) { take(m); },
      [this](const role::recipe::cancel& m) {
        if (halted_ && find(m.from, m.number)) return;
        if (const auto call = find(m.from, m.number))
          guarded(handler_kind::hook, "on_cancel", [&] { on_cancel(*call); });
        // The error says that no handler has looked for what an earlier attempt has acquired.
        else if (take_early(m.from, m.number))
          tell(m.from, {m.number, error_code::throttled, "the recipe is starting; retry", {}, {}});
      },
      [this](const role::recipe::forget& m) {
        const auto call = find(m.from, m.number);
        if (!call) return void(take_early(m.from, m.number));
        take_call(*call);
        if (!halted_) guarded(handler_kind::hook, "on_forget", [&] { on_forget(*call); });
      },
      [this](const role::recipe::released& m) { take(m); },
      [this](const role::coordinator::read_done& m) { read_done(m); },
      [this](const role::coordinator::policy_changed& m) { policy_changed(m.policy); },
      [this](const role::coordinator::wrote& m) {
        if (keeper_) keeper_->on(m);
      },
      [this](const quarantine_changed& m) {
        if (keeper_) keeper_->on(m);
      },
      [](const role::coordinator::opened&) { /* never asked for */ },
      [](const role::coordinator::session_ended&) { /* there is none */ },
      [this](const role::coordinator::attached& m) { attached(m.client); },
      [this](const broadcast::serving_changed& m) { serving_changed(m); },
      [this](const sdk::reconfigure& m) { take_options(m.options); },
      [this](const component::start&) {
        coordinator_.send(role::coordinator::attach{self<role::coordinator::client>()});
      },
      [this](const component::stop&) {
        stopping_ = true;
        lose_lead();
        finish();
      },
      [this](const component::report_status& m) { report_status(m.token); });
}

void recipe_actor::on_exit() {
  keeper_.reset();
  retry_.reset();
  lead_->lasts = false;
  early_.clear();
  calls_.clear();
  numbers_.clear();
  of_session_.clear();
  deciding_.clear();
  guard_.reset();
}

// ----------------------------------------------------------------- the lead

void recipe_actor::attached(std::uint64_t client) {
  client_ = client;
  keep_quarantines();
  bool has_failed = true;
  guarded(handler_kind::guard, "elsewhere", [&] {
    guard(std::move(guard_));
    has_failed = false;
  });
  if (has_failed) return;
  claim_mount();
  broadcast_.send(role::broadcast::attach{self<role::broadcast::listener>()});
  announce_mount();
  report_ready();
}

void recipe_actor::announce_mount() {
  std::set<std::uint64_t> served;
  for (const auto& [method, how] : methods_)
    if (method.first != role::recipe::page_interface) served.insert(method.first);
  host_.send(role::recipe::mounted{
      mount_, self<role::recipe::actor>(), context_.name, context_.type, schema_,
      std::vector<std::uint64_t>(served.begin(), served.end()), console_page_, uses_retry_store_});
}

void recipe_actor::claim_mount() {
  const mount_limits limits{max_mount_bytes_, holds_bulk_data_, inherits_acls_, aliases_,
                            hidden_child_};
  coordinator_.send(role::coordinator::guard_mount{
      client_, mount_, guard_, limits, self<handle<role::coordinator::policy_changed>>()});
}

void recipe_actor::take_options(const option_values& options) {
  max_calls_ = static_cast<std::size_t>(options.integer("max_calls"));
  max_calls_per_session_ = static_cast<std::size_t>(options.integer("max_calls_per_session"));
  max_decisions_ = static_cast<std::size_t>(options.integer("max_decisions"));
  max_mount_bytes_ = options.bytes("max_mount_bytes");
  guarded(handler_kind::hook, "on_reconfigure", [&] { on_reconfigure(options); });
  if (client_ != 0) claim_mount();
}

void recipe_actor::serving_changed(const role::broadcast::serving_changed& message) {
  // The keeper's read precedes that of `set_watch`, so a server that is back serves at once.
  if (keeper_) keeper_->on(message);
  const bool leads = message.serving && message.leading;
  if (leads == server_leads_) return;
  server_leads_ = leads;
  if (leads)
    set_watch();
  else
    lose_lead();
}

/// Calls wait until changes are told: what happened between would never be heard of.
void recipe_actor::set_watch() {
  const add_watch_op watch{mount_, watch_mode::persistent_recursive};
  watch_token_ = next_token_++;
  coordinator_.send(role::coordinator::read{client_, watch_token_, {}, super_user(), watch});
}

void recipe_actor::watch_whole_tree(bool wanted) {
  watch_subtrees(wanted ? std::set<std::string>{"/"} : std::set<std::string>{});
}

void recipe_actor::watch_subtrees(std::set<std::string> paths) {
  std::erase_if(paths, [&](const auto& path) { return is_at_or_below(path, mount_); });
  const auto request = [&](read_op op) {
    coordinator_.send(role::coordinator::read{client_, 0, {}, super_user(), std::move(op)});
  };
  for (const auto& path : paths)
    if (watched_subtrees_.erase(path) == 0)
      request(add_watch_op{path, watch_mode::persistent_recursive});
  for (const auto& path : std::exchange(watched_subtrees_, std::move(paths)))
    request(remove_watches_op{path, watch_selector::persistent_recursive});
}

void recipe_actor::read_done(const role::coordinator::read_done& message) {
  saw(message.zxid);
  if (keeper_) keeper_->on(message);
  if (!server_leads_ || stopping_ || message.token != watch_token_) return;
  if (message.result.error == error_code::ok) return watch_set();
  retry_ = after(retry_delay, [this] {
    if (server_leads_ && !leads_) set_watch();
  });
}

void recipe_actor::watch_set() {
  leads_ = true;
  lead_ = std::make_shared<time_of_leading>(time_of_leading{true, lead_->seen});
  halted_ = gate_->check_recipe().has_value();
  if (!halted_) guarded(handler_kind::hook, "on_leader", [this] { on_leader(true); });
  for (const auto& one : std::exchange(early_, {}))
    run(one);
}

void recipe_actor::lose_lead() {
  constexpr const char* why = "this server is no longer the leader; retry";
  for (const auto& one : std::exchange(early_, {})) {
    count_down(counted_as(one));
    tell(one.from, {one.number, error_code::not_leader, why, {}, {}});
  }
  if (!std::exchange(leads_, false)) return;
  lead_->lasts = false;
  coordinator_.send(role::coordinator::read{
      client_, 0, {}, {}, remove_watches_op{mount_, watch_selector::persistent_recursive}});
  watch_whole_tree(false);
  deciding_.clear();
  const quarantine::handler_run hook{handler_kind::hook, "on_leader"};
  const auto denied = gate_->check(hook);
  if (!std::exchange(halted_, false) && (!denied || denied->is_stall))
    guarded(handler_kind::hook, "on_leader", [this] { on_leader(false); });
  while (!calls_.empty())
    refuse(calls_.begin()->first, error_code::not_leader, why);
}

// ---------------------------------------------------------------- decisions

void recipe_actor::submit(std::shared_ptr<const decision> what, finish_decision then) {
  const auto token = next_token_++;
  const bool fits = deciding_.size() < max_decisions_;
  if (releasing_)
    then = [until = releasing_, next = std::move(then)](const auto& message) { next(message); };
  deciding_[token] = {std::move(then), asked_by_};
  // By a message: who asks again at once must not do so for ever in one turn.
  if (!fits)
    return self<role::coordinator::decider>().send(role::coordinator::transacted{
        token,
        {},
        error_code::throttled,
        blob{std::string_view{
            "too many decisions of the recipe are in progress (max_decisions); retry later"}}});
  if (!decisions_check_gate_ && gate_ && gate_->may_deny()) {
    const auto name = what->name().substr(title_.size() + 2);
    const quarantine::handler_run run{handler_kind::decision, name, {}, {},
                                      asked_by_ == call_identity{}};
    if (const auto denied = gate_->check(run)) {
      return self<role::coordinator::decider>().send(role::coordinator::transacted{
          token, {}, denied->for_decision(), blob{std::string_view{denied->reason}}});
    }
  }
  if (context_.options.boolean("inherit_acl")) what = with_inherited_acls(std::move(what));
  coordinator_.send(role::coordinator::transact{
      client_, token, {}, std::move(what), self<role::coordinator::decider>(),
      std::exchange(unweighed_bytes_, 0)});
}

void recipe_actor::transacted(const role::coordinator::transacted& message) {
  saw(message.zxid);
  const auto found = deciding_.find(message.token);
  if (found == deciding_.end()) return;
  const auto one = std::move(found->second);
  deciding_.erase(found);
  count_decision(message.error);
  asked_by_ = one.asked_by;
  guarded(handler_kind::message, "a decision's outcome", [&] { one.then(message); });
  asked_by_ = {};
}

void recipe_actor::count_decision(error_code error) const {
  switch (error) {
  case error_code::ok:
    return counters_.done.add();
  case error_code::decision_failed:
  case error_code::limit_exceeded:
    return counters_.broken.add();
  case error_code::operation_timeout:
    return counters_.unsure.add();
  default:
    counters_.refused.add();
  }
}

/// What it begins is still for the call that began the timer.
timer recipe_actor::after(nanoseconds delay, std::function<void()> callback) {
  return context_.ports.timers.after(delay,
                                     [this, body = std::move(callback), asked_by = asked_by_] {
                                       asked_by_ = asked_by;
                                       guarded(handler_kind::message, "a timer", body);
                                       asked_by_ = {};
                                     });
}

void recipe_actor::report_status(std::uint64_t token) {
  std::vector<std::pair<std::string, std::string>> facts{
      {"mount", mount_},
      {"leads", leads_ ? "true" : "false"},
      {"calls_open", std::to_string(calls_.size() + early_.size())},
      {"decisions_open", std::to_string(deciding_.size())}};
  if (methods_.contains({role::recipe::page_interface, 0})) facts.emplace_back("page", mount_);
  if (const auto& hash = served_schemas_->hash(); !hash.empty())
    facts.emplace_back("schema_hash", hash);
  counters_.calls_open.set(calls_.size() + early_.size());
  counters_.decisions_open.set(deciding_.size());
  if (keeper_) keeper_->add_facts(facts);
  faults::add_guard_finding(guard_.get(), facts);
  if (!gate_ || !gate_->check({handler_kind::message, "add_facts"}))
    guarded(handler_kind::message, "add_facts", [&] { add_facts(facts); });
  supervisor_.send(role::component::status_report{token, number_, std::move(facts)});
}

}  // namespace troupe::sdk
