#include "component.hpp"

#include <chrono>
#include <memory>
#include <stdexcept>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/file_option.hpp>
#include <troupe/sdk/findings.hpp>
#include <troupe/sdk/foreign_znodes.hpp>
#include <troupe/sdk/http_client.hpp>
#include <troupe/sdk/plugin.hpp>

#include "announcements.hpp"
#include "capture.hpp"
#include "dispatcher.hpp"
#include "finding_relay.hpp"
#include "methods.hpp"
#include "owner_survey.hpp"
#include "ownership.hpp"
#include "receiver_tester.hpp"
#include "receivers.hpp"

namespace triggers {
namespace {

using namespace std::chrono_literals;

constexpr const char* secret_option = "webhook_secret_file";
constexpr const char* secret_hint = "`echo whsec_$(openssl rand -base64 32)` makes a secret; write "
                                    "one on each line of a file that the server can read";

std::vector<sdk::option_spec> option_specs() {
  using sdk::option_spec;
  std::vector specs{
      option_spec::text("queues", "The mount of the queues that rules put events into.")
          .must_agree()
          .by_default("/troupe/queues"),
      option_spec::text("topics", "The mount of the topics that rules publish to.")
          .must_agree()
          .by_default("/troupe/topics"),
      option_spec::text("tasks", "The mount of the scheduler whose jobs rules start.")
          .must_agree()
          .by_default("/troupe/tasks"),
      option_spec::list("webhook_hosts",
                        "The only hosts that webhooks may name, each as HOST:PORT. HOST alone "
                        "means port 80, so https:// usually needs HOST:443.")
          .must_agree()
          .by_default(std::vector<std::string>{}),
      option_spec::text(
          "webhook_ca_file",
          "A file with the CAs to trust for https:// webhooks, instead of the system's.")
          .for_example("/etc/troupe/webhook-ca.pem")
          .not_required(),
      option_spec::text(
          "webhook_secret_file",
          "A file with the secrets that sign webhooks in the Standard Webhooks format.")
          .for_example("/etc/troupe/webhook-secret")
          .not_required(),
      option_spec::duration("webhook_timeout",
                            "How long to wait for a webhook's response before the attempt fails.")
          .by_default(10s)
          .between(10ms, 10min),
      option_spec::duration(
          "retry_delay",
          "The delay before a failed action is retried. It doubles up to five minutes; a "
          "webhook's Retry-After can lengthen it.")
          .by_default(1s)
          .between(1ms, 5min),
      option_spec::integer("max_pending", "Maximum number of pending events of one rule. Further "
                                          "events are dropped, and reported as a gap.")
          .must_agree()
          .by_default(100'000)
          .between(1, 100'000'000)};
  for (auto& spec : receiver_options())
    specs.push_back(std::move(spec));
  return specs;
}

/// Reads `webhook_secret_file`, if the option is set. It blocks.
webhook_signer load_signer(const sdk::option_values& options) {
  if (!options.has(secret_option)) return {};
  const auto signer = webhook_signer::parse(read_option_file(options, secret_option));
  if (signer) return *signer;
  throw std::runtime_error{troupe::formatted("webhook_secret_file {}: {}; {}",
                                             options.text(secret_option), signer.error().message,
                                             secret_hint)};
}

/// Reports for `troupe check` why `load_signer` would fail.
std::optional<sdk::option_problem> check_secret_file(const sdk::option_values& options) {
  const auto contents = sdk::examined_file(options, secret_option);
  if (!contents) return std::nullopt;
  const auto signer = contents->ok() ? webhook_signer::parse(contents->value())
                                     : troupe::result<webhook_signer>{contents->error()};
  if (signer) return std::nullopt;
  return {{secret_option, "webhook_secret_file: " + signer.error().message, secret_hint}};
}

std::vector<sdk::option_problem> check_options(const sdk::option_values& options) {
  auto problems = sdk::check_recipe_options(options);
  for (const auto* name : {"queues", "topics", "tasks"}) {
    if (!troupe::is_valid_path(options.text(name)) || options.text(name) == "/")
      problems.push_back(
          {name, "this is not the path of a mount",
           troupe::formatted("write that recipe's mount, such as /troupe/{}", name)});
  }
  const auto& hosts = options.list("webhook_hosts");
  for (std::size_t i = 0; i < hosts.size(); ++i) {
    if (hosts[i].empty() || hosts[i].find_first_of("/*@, \"") != std::string::npos)
      problems.push_back({"webhook_hosts[" + std::to_string(i) + "]", "this is not a host",
                          "write one such as hooks.example.com or 10.0.0.5:8080, without a scheme, "
                          "a path or wildcards"});
  }
  if (const auto problem = sdk::check_trusted_cas(options, "webhook_ca_file"))
    problems.push_back(*problem);
  if (const auto problem = check_secret_file(options)) problems.push_back(*problem);
  check_receivers(options, problems);
  return problems;
}

shared_settings settings_of(sdk::recipe& recipe) {
  const auto& given = recipe.options();
  const auto events = [&](const char* event) {
    return recipe.metrics().counter("trigger_events_total", "Events of trigger rules, by kind.",
                                    {{"event", event}});
  };
  const auto receivers = load_receivers(given);
  std::optional<http_proxy> proxy;
  if (given.has("proxy")) proxy = http_proxy::parse(given.text("proxy")).value();
  return std::make_shared<const settings>(
      settings{.queues = given.text("queues"),
               .topics = given.text("topics"),
               .tasks = given.text("tasks"),
               .webhook_hosts = given.list("webhook_hosts"),
               .receivers = receivers,
               .proxy = proxy,
               .findings_to = given.has("findings_to") ? given.text("findings_to") : "",
               .webhook_cas = given.list("webhook_hosts").empty() && receivers.empty()
                                  ? nullptr
                                  : sdk::load_trusted_cas(given, "webhook_ca_file"),
               .signer = load_signer(given),
               .webhook_timeout = given.milliseconds("webhook_timeout"),
               .retry_delay = given.milliseconds("retry_delay"),
               .max_pending = static_cast<std::uint64_t>(given.integer("max_pending")),
               .fired = events("fired"),
               .done = events("done"),
               .failed = events("failed"),
               .dead = events("dead"),
               .dropped = events("dropped"),
               .gaps = events("gap"),
               .loops = events("loop")});
}

using rule_trouble = std::optional<sdk::object_trouble>;

/// The sentence that `judge` returns completes "The rule NAME".
template <class Judge>
void report_rules(sdk::recipe& recipe, troupe::health::recipe_finding kind, Judge judge) {
  sdk::report_objects(recipe, std::move(kind),
                      [judge](sdk::txn& txn, const std::string& name) -> rule_trouble {
                        const auto checked = find_rule(txn, name);
                        if (!checked) return std::nullopt;
                        auto trouble = judge(txn, *checked);
                        if (!trouble) return std::nullopt;
                        auto subject = "The rule " + name;
                        if (checked->announces && checked->path != "/") {
                          subject = "The on_failure of the job " +
                                    checked->path.substr(checked->path.rfind('/') + 1);
                          trouble->note.insert(0, "on_failure: ");
                          trouble->path = checked->path;
                        }
                        trouble->sentence = troupe::formatted("{} {}.", subject, trouble->sentence);
                        return trouble;
                      });
}

rule_trouble failing_action(sdk::txn& /*txn*/, const rule& of) {
  if (of.attempts < 3 || !of.paused.empty()) return std::nullopt;
  const auto note = troupe::formatted("{} failed attempts", of.attempts);
  return sdk::object_trouble{.note = note,
                             .sentence = troupe::formatted("keeps failing ({})", note)};
}

rule_trouble undelivered_events(sdk::txn& txn, const rule& of) {
  const std::uint64_t count = txn.child_count(dead_letters(txn, of));
  if (count == 0) return std::nullopt;
  const auto note = troupe::health::quantity(count, "dead letter");
  return sdk::object_trouble{.note = note, .count = count, .sentence = "has " + note};
}

rule_trouble old_backlog(sdk::txn& txn, const rule& of) {
  const auto pending = pending_events(txn, of);
  const auto ids = txn.children(pending, 1);
  const auto oldest = ids.empty() ? std::nullopt : txn.find(pending / ids.front());
  if (!oldest || sdk::time_since_change(txn, oldest->stat) < 5min) return std::nullopt;
  const auto note = troupe::health::quantity(txn.child_count(pending), "pending event");
  return sdk::object_trouble{.note = note,
                             .sentence = "is more than five minutes behind, with " + note};
}

std::string pause_reason(const sdk::txn& txn, const settings& options, const rule& of) {
  const auto objection = owner_objection(txn, options, of);
  const auto& reason = objection.empty() ? of.paused : objection;
  return reason.substr(0, reason.find(';'));
}

void report_stuck_rules(sdk::recipe& recipe, const shared_settings& options) {
  report_rules(recipe,
               {"trigger_rules_paused", "paused rules",
                "run `troupe trigger list`; define or apply a rule or job again if its token is "
                "revoked, and resume the others"},
               [options](sdk::txn& txn, const rule& of) -> rule_trouble {
                 const auto reason = pause_reason(txn, *options, of);
                 if (reason.empty()) return std::nullopt;
                 return sdk::object_trouble{
                     .note = reason, .sentence = troupe::formatted("is paused ({})", reason)};
               });
  report_rules(recipe,
               {"trigger_actions_failing", "rules whose action keeps failing",
                "`troupe trigger list` names them, and `troupe trigger show RULE` has the error"},
               failing_action);
  report_rules(recipe,
               {"trigger_dead_letters", "undelivered events",
                "run `troupe trigger dead-letters`, repair the receiver, and redrive them"},
               undelivered_events);
  report_rules(recipe,
               {"trigger_backlog", "rules with a backlog of events",
                "run `troupe trigger list` and `troupe trigger show RULE`. Repair the receiver or "
                "raise its rate limit, or purge the rule"},
               [options](sdk::txn& txn, const rule& of) {
                 return pause_reason(txn, *options, of).empty() ? old_backlog(txn, of)
                                                                : std::nullopt;
               });
}

void define(sdk::recipe& recipe) {
  const auto options = settings_of(recipe);
  recipe.hold_bulk_data();
  recipe.support_quotas({{troupe::private_znodes::relative_data("*")}});
  serve_methods(recipe, options);
  serve_receiver_tests(recipe, options);
  survey_owners(recipe, options);
  report_stuck_rules(recipe, options);
  sdk::report_limits(recipe, "reached the maximum number of rules",
                     [](sdk::txn& txn) { return std::vector{rule_limit(txn)}; });
  if (!options->findings_to.empty()) {
    recipe.while_leading([options](sdk::leader_context& context) {
      return std::make_unique<finding_relay>(context, options);
    });
  }
  define_capture(recipe, options);
  recipe.on_message([options](sdk::txn& txn, const troupe::recipe_message& message) {
    receive_announcement(txn, *options, message);
  });
  recipe.while_leading(
      [options, mount = recipe.options().text("mount")](sdk::leader_context& context) {
        return std::make_unique<dispatcher>(context, options, mount);
      });
  recipe.authorize_writes(sdk::require_admin_for_objects);
  recipe.guard_children([](sdk::txn& txn, const std::string& name) -> std::optional<std::string> {
    if (!find_rule(txn, name)) return std::nullopt;
    return "this znode holds the ACL of a rule; use `troupe trigger delete`";
  });
  auto& metrics = recipe.metrics();
  const auto dead =
      metrics.gauge("trigger_dead_letters", "Events whose action has failed max_attempts times.");
  recipe.measure({metrics.gauge("trigger_pending_events", "Events that wait for their action."),
                  dead, metrics.gauge("trigger_paused_rules", "Rules that are paused.")},
                 [options](sdk::txn& txn, const std::string& name, std::span<double> values) {
                   const auto measured = find_rule(txn, name);
                   if (!measured) return;
                   values[0] +=
                       static_cast<double>(txn.child_count(pending_events(txn, *measured)));
                   values[1] += static_cast<double>(txn.child_count(dead_letters(txn, *measured)));
                   values[2] += pause_reason(txn, *options, *measured).empty() ? 0 : 1;
                 });
}

}  // namespace

void register_types(sdk::catalog& types) {
  auto type = sdk::recipe_type(
      {.name = "recipe.trigger",
       .summary = "Rules that turn changes of znodes into messages, runs and webhooks.",
       .options = option_specs(),
       .define = define,
       .mounts = {{"queues", "recipe.queue", true},
                  {"topics", "recipe.topic", true},
                  {"tasks", "recipe.scheduler", true}}});
  type.check = check_options;
  types.add(std::move(type));
}

}  // namespace triggers

TROUPE_PLUGIN(TROUPE_PLUGIN_NAME, TROUPE_PLUGIN_VERSION, "Triggers", triggers::register_types)
