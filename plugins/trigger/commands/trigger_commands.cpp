/// `troupe trigger` (docs/recipes/triggers.md).
#include <sstream>

#include <troupe/base/text.hpp>
#include <troupe/commands/name_completion.hpp>
#include <troupe/commands/name_hints.hpp>
#include <troupe/commands/recipe_commands.hpp>

namespace triggers {
namespace {

namespace cli = troupe::cli;
using cli::json_value;
using cli::recipe_client;

struct arguments {
  std::string method, name, path, on, queue, topic, job, webhook, receiver;
  std::optional<std::int64_t> max_attempts, max_per_minute;
  bool dead = false;
};

std::vector<std::string> known_rules(recipe_client& client) {
  return cli::listed_names(client, "list", "rules", "name");
}

int define_rule(recipe_client& client, const arguments& given) {
  json_value params{{"name", given.name},   {"path", given.path}, {"queue", given.queue},
                    {"topic", given.topic}, {"job", given.job},   {"webhook", given.webhook}};
  std::istringstream changes{given.on};
  for (std::string change; std::getline(changes >> std::ws, change, ',');)
    params["on"].push_back(change);
  if (!given.receiver.empty()) params["receiver"] = given.receiver;
  if (given.max_attempts) params["max_attempts"] = *given.max_attempts;
  if (given.max_per_minute) params["max_per_minute"] = *given.max_per_minute;
  return client.print(client.call("define", params), "");
}

/// Joins the fields of the action, and the changes, into one text each.
json_value readable(json_value rule) {
  rule["on"] = troupe::joined(rule.at("on").get<std::vector<std::string>>(), ",");
  for (const std::string kind : {"queue", "topic", "job", "webhook", "receiver"}) {
    if (const auto target = rule.value(kind, ""); !target.empty())
      rule["action"] = troupe::formatted("{} {}", kind, target);
    rule.erase(kind);
  }
  return rule;
}

int list_rules(recipe_client& client, const arguments& /*given*/) {
  auto results = client.call("list", {});
  while (!results.value("next", "").empty()) {
    const auto page = client.call("list", {{"after", results.at("next")}});
    for (const auto& rule : page.at("rules"))
      results.at("rules").push_back(rule);
    results["next"] = page.value("next", "");
  }
  auto rows = json_value::array();
  for (const auto& rule : results.at("rules"))
    rows.push_back(readable(rule));
  return client.print(results,
                      cli::table_text(rows, {"name", "path", "on", "action", "done", "pending",
                                             "dead", "gaps", "owner", "paused"}));
}

int describe_rule(recipe_client& client, const arguments& given) {
  const auto results = client.call("describe", {{"name", given.name}});
  return client.print(results, cli::fields_text(readable(results)));
}

int list_letters(recipe_client& client, const arguments& given) {
  return client.print_table(
      "letters", client.call_for_all("dead_letters", {{"name", given.name}}, "letters", "id"),
      {"id", "error", "event"});
}

int redrive_all(recipe_client& client, const arguments& given) {
  // Events that fail again meanwhile must not keep this command running.
  const auto dead = client.call("describe", {{"name", given.name}}).at("dead").get<std::int64_t>();
  std::int64_t moved = 0;
  for (std::int64_t step = 1; moved < dead && step > 0; moved += step)
    step = client.call("redrive", {{"name", given.name}}).at("moved");
  return client.print_fields({{"moved", moved}});
}

int purge_events(recipe_client& client, const arguments& given) {
  return client.print_fields(client.call("purge", {{"name", given.name}, {"dead", given.dead}}));
}

int test_receiver(recipe_client& client, const arguments& given) {
  auto results = client.call("test_receiver", {{"name", given.name}});
  while (results.at("done") != true) {
    results =
        client.call("test_receiver", {{"name", given.name}, {"poll", true}, {"wait_ms", 10'000}});
  }
  const auto error = results.value("error", "");
  client.print(results, error.empty() ? cli::harmless(results.value("answer", "")) + '\n' : "");
  if (error.empty()) return cli::exit_ok;
  client.at.err << "troupe: receiver "
                << cli::harmless(troupe::formatted("{}: {}", given.name, error)) << '\n';
  return cli::exit_failure;
}

int call_with_name(recipe_client& client, const arguments& given) {
  return client.print(client.call(given.method, {{"name", given.name}}), "");
}

void add_suggestions_and_completion(cli::command_spec& root) {
  auto& trigger = *root.find_subcommand("trigger");
  cli::complete_names(trigger, {"triggers", "recipe.trigger"}, {{"list", "rules", "name"}});
  trigger.suggest("define", {"apply", "webhook"});
  trigger.suggest("dead-letters", {"dlq", "dead"});
  trigger.suggest("redrive", {"retry", "requeue"});
  trigger.suggest("test-receiver", {"test"});
  trigger.find_subcommand("test-receiver")->complete_with({});
}

void add_trigger_commands(cli::command_host& host) {
  const cli::recipe_commands commands{host, "trigger", "recipe.trigger",
                                      "Turn changes of znodes into messages, runs or webhooks",
                                      "triggers"};
  const auto add = [&](const char* name, const char* summary, auto run) {
    // For `define`, the missing object is the rule's target.
    const auto declared = run == define_rule ? commands.add(name, summary, run)
                                             : cli::add_with_hint(commands, name, summary, run,
                                                                  &arguments::name, known_rules);
    declared.given.method = name;
    declared.command.add_option("NAME", declared.given.name, "The rule's name")->required();
    return declared;
  };
  auto [command, given] = add("define", "Create or replace a rule", define_rule);
  command
      .add_option("PATH", given.path,
                  "The znodes to watch, as a pattern such as '/config/*' or '/config/**'; quote it")
      ->required();
  command.add_option(
      "--on", given.on,
      "The events to act on: created, changed or deleted, separated by commas (default: all)");
  command.add_option("--queue", given.queue, "Put each event into this queue");
  command.add_option("--topic", given.topic, "Publish each event to this topic");
  command.add_option("--job", given.job, "Request a run of this job for each event");
  command.add_option("--webhook", given.webhook, "POST each event to this URL");
  command.add_option("--receiver", given.receiver,
                     "Post each event to this receiver of the deployment file");
  command.add_option("--max-attempts", given.max_attempts,
                     "Failed attempts after which an event becomes a dead letter, unless the rule "
                     "already has max_pending dead letters (default: 10; 0: no limit)");
  command.add_option("--max-per-minute", given.max_per_minute,
                     "Pause the rule as a suspected loop above this many actions per minute "
                     "(default: 10000; 0: no limit)");
  commands.add("list", "List the rules", list_rules);
  add("show", "Show a rule, its counts and its last error", describe_rule)
      .command.alias("describe");
  add("pause", "Stop a rule's actions, and keep up to max_pending events", call_with_name);
  add("resume", "Continue a rule's actions", call_with_name);
  add("dead-letters", "Show the events whose action has used up its attempts", list_letters);
  add("redrive", "Try the dead letters again", redrive_all);
  const auto purge = add("purge", "Delete a rule's pending events", purge_events);
  purge.command.add_flag("--dead", purge.given.dead, "Delete the dead letters instead");
  add("delete", "Delete a rule with its events", call_with_name);
  const auto test = commands.add(
      "test-receiver", "Post a sample to a receiver, and print its answer", test_receiver);
  test.command.add_option("NAME", test.given.name, "The receiver's name")->required();
  commands.add_examples({"define reload '/config/**' --queue reloads", "list", "show reload",
                         "pause reload", "resume reload", "dead-letters reload", "redrive reload",
                         "purge reload --dead", "delete reload", "test-receiver ops"});
  add_suggestions_and_completion(host.root);
}

}  // namespace
}  // namespace triggers

TROUPE_COMMANDS(triggers::add_trigger_commands)
