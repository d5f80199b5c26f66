/// `troupe service` (docs/recipes/discovery.md).
#include <ostream>

#include <troupe/base/text.hpp>
#include <troupe/commands/lifecycle.hpp>
#include <troupe/commands/name_completion.hpp>
#include <troupe/commands/name_hints.hpp>
#include <troupe/commands/recipe_commands.hpp>

namespace services {
namespace {

namespace cli = troupe::cli;
using cli::json_value;
using cli::recipe_client;

constexpr troupe::milliseconds check_interval{1000};
/// After a signal, the command gets SIGTERM even if its deregistration takes longer than this.
constexpr troupe::milliseconds max_deregistration_time{1000};

struct arguments {
  std::string service, id, endpoint, zone, check, strategy = "weighted", key, tag, canary_tag;
  std::vector<std::string> tags, exclude, command;
  std::optional<std::int64_t> weight, load, canary_percent;
  std::uint64_t count = 0;
  double ttl_s = 0, max_outage_s = cli::unlimited_outage;
  double interval_s = -1;  ///< Negative if the option is missing.
  bool undo = false;
};

json_value subject_of(const arguments& given) {
  return {{"service", given.service}, {"id", given.id}};
}

json_value registration_of(const arguments& given) {
  const auto colon = given.endpoint.rfind(':');
  auto address = given.endpoint.substr(0, colon);
  const bool bracketed = address.starts_with('[') && address.ends_with(']');
  if (colon == std::string::npos || (!bracketed && address.find(':') != std::string::npos))
    throw cli::usage_error{"write the instance as HOST:PORT, such as 10.0.0.5:80 or [::1]:80"};
  if (bracketed) address = address.substr(1, address.size() - 2);
  auto params = subject_of(given);
  params.update({{"address", address},
                 {"port", given.endpoint.substr(colon + 1)},
                 {"weight", given.weight.value_or(1)},
                 {"zone", given.zone},
                 {"tags", given.tags},
                 {"ttl_ms", cli::to_milliseconds(given.ttl_s)},
                 {"check", given.check}});
  if (given.interval_s >= 0) params["interval_ms"] = cli::to_milliseconds(given.interval_s);
  return params;
}

/// An instance that stays registered, also after a lost session or a replacement.
class registration {
public:
  registration(recipe_client& client, cli::lifecycle& life, const arguments& given)
      : err_(client.at.err), life_(life), request_(registration_of(given)),
        registered_(client.call("register", request_)) {}

  [[nodiscard]] std::string id() const { return registered_.at("id"); }

  /// A refusal does not justify stopping a service, so this only reports it.
  void maintain() {
    if (is_removed_) return;
    try {
      if (!is_in_current_session() || is_missing()) resume();
    } catch (const cli::recipe_refusal& refusal) {
      if (refusal.error == troupe::error_code::no_node) {
        is_removed_ = true;
        err_ << "troupe: the instance has been deregistered, but the command keeps running; to "
                "register the instance again, restart `troupe service register`\n";
      } else {
        report_once("cannot register the instance, and will retry: " +
                    cli::harmless(refusal.what()));
      }
    }
  }

  /// It does not wait for a new session, because the end of the old one removes the instance.
  void withdraw() {
    auto params = subject();
    params["token"] = registered_.at("token");
    try {
      if (!is_removed_ && life_.sessions().has_session()) life_.try_call("deregister", params);
    } catch (const std::runtime_error& error) {
      err_ << "troupe: cannot deregister the instance (wait until its session ends, or run `troupe "
              "service deregister`): "
           << cli::harmless(error.what()) << '\n';
    }
  }

private:
  /// Whether the id is known to be vacant, or to have another registration.
  bool is_missing() {
    try {
      const auto found = life_.try_call("get", subject());
      if (!found) return false;
      if (found->at("token") != registered_.at("token")) return true;
      request_["weight"] = found->at("weight");
      report_check(*found);
      return false;
    } catch (const cli::recipe_refusal& refusal) {
      return refusal.error == troupe::error_code::no_node;
    }
  }

  void resume() {
    auto params = request_;
    params["resumes"] = registered_.at("token");
    const auto results = life_.try_call("register", params);
    if (!results) return;
    if (results->at("token") == registered_.at("token"))
      return report_once(troupe::formatted(
          "another registration has the id {}; this instance returns when that one ends",
          cli::harmless(id())));
    registered_ = *results;
    registered_in_ = life_.sessions().session_number();
    last_problem_.clear();
    err_ << "troupe: the instance is registered again\n";
  }

  void report_once(const std::string& problem) {
    if (std::exchange(last_problem_, problem) != problem) err_ << "troupe: " << problem << '\n';
  }

  /// A ttl check proves that the command works, so this process sends no heartbeat in its place.
  void report_check(const json_value& instance) {
    const bool is_silent = request_.at("check") == "ttl" && instance.at("state") == "failing";
    if (std::exchange(is_silent_, is_silent) || !is_silent) return;
    err_ << "troupe: the instance " << cli::harmless(id())
         << " fails its ttl check, and gets no traffic; the command must run `troupe service "
            "heartbeat $TROUPE_SERVICE $TROUPE_INSTANCE_ID` within each --interval. To stay "
            "available as long as the command runs, omit --check\n";
  }

  [[nodiscard]] json_value subject() const {
    return {{"service", request_.at("service")}, {"id", id()}};
  }
  [[nodiscard]] bool is_in_current_session() const {
    return registered_in_ == life_.sessions().session_number();
  }

  std::ostream& err_;
  cli::lifecycle& life_;
  json_value request_;               ///< The parameters of `register`, with the last known weight.
  json_value registered_;            ///< The results of the last registration.
  std::uint64_t registered_in_ = 1;  ///< The number of the session that made it.
  bool is_removed_ = false;          ///< Another client has deregistered the instance.
  bool is_silent_ = false;           ///< The instance fails its ttl check.
  std::string last_problem_;         ///< Why registering again has failed.
};

int run_registered(recipe_client& client, const arguments& given) {
  cli::lifecycle life{client,
                      {.max_outage_s = given.max_outage_s,
                       .drain = "the instance is deregistered, and its command gets SIGTERM",
                       .sigterm_delay = max_deregistration_time}};
  registration instance{client, life, given};
  cli::supervised_command command{
      life,
      {.words = given.command,
       .variables = {{"TROUPE_SERVICE", given.service}, {"TROUPE_INSTANCE_ID", instance.id()}}}};
  const auto is_over = [&] { return command.has_ended() || life.is_draining(); };
  auto& sessions = life.sessions();
  while (!command.ends_within(sessions.has_session() ? check_interval : troupe::milliseconds{0}) &&
         !is_over() && sessions.ensure_session(is_over))
    instance.maintain();
  if (!life.is_draining()) {
    const int code = command.wait().value_or(cli::exit_ok);
    // A deregistration would hide an outage, so a failed instance ends with this process's session.
    if (code == cli::exit_ok || client.at.in_shell) instance.withdraw();
    if (code != cli::exit_ok)
      client.at.err << "troupe: the command " << cli::harmless(given.command.front())
                    << " has ended with exit code " << code << ", so the registration of "
                    << cli::harmless(instance.id()) << " ends; see the command's output\n";
    return code;
  }
  instance.withdraw();
  command.request_exit();
  command.wait();
  return cli::exit_ok;
}

int register_command(recipe_client& client, const arguments& given) {
  if (!given.command.empty()) return run_registered(client, given);
  if (given.ttl_s == 0)
    throw cli::usage_error{"give either a command after --, or a --ttl above 0"};
  const auto registered = client.call("register", registration_of(given));
  return client.print(registered, cli::harmless(registered.at("id").get<std::string>()) + "\n");
}

int deregister_command(recipe_client& client, const arguments& given) {
  const auto results = client.call("deregister", subject_of(given));
  if (results.at("removed") == false)
    throw cli::recipe_refusal{
        troupe::error_code::no_node,
        troupe::formatted("the service {} has no instance {}; see `troupe service list {}`",
                          given.service, given.id, given.service)};
  return client.print(results, "");
}

int heartbeat_command(recipe_client& client, const arguments& given) {
  return client.print(client.call("heartbeat", subject_of(given)), "");
}

int update_command(recipe_client& client, const arguments& given) {
  if (given.weight.value_or(0) < 0 || given.load.value_or(0) < 0)
    throw cli::usage_error{"a weight or load cannot be negative"};
  auto params = subject_of(given);
  if (given.weight) params["weight"] = *given.weight;
  if (given.load) params["load"] = *given.load;
  return client.print(client.call("update", params), "");
}

int drain_command(recipe_client& client, const arguments& given) {
  auto params = subject_of(given);
  params["draining"] = !given.undo;
  return client.print(client.call("drain", params), "");
}

int report_command(recipe_client& client, const arguments& given) {
  return client.print_fields(client.call("report_failure", subject_of(given)));
}

int pick_command(recipe_client& client, const arguments& given) {
  if (!given.key.empty() && given.strategy != "hash" && given.canary_tag.empty() &&
      given.zone.empty())
    throw cli::usage_error{"--key needs --strategy hash, --canary-tag or --zone"};
  const auto chosen = client.call("pick", {{"service", given.service},
                                           {"strategy", given.strategy},
                                           {"key", given.key},
                                           {"zone", given.zone},
                                           {"tag", given.tag},
                                           {"canary_tag", given.canary_tag},
                                           {"canary_percent", given.canary_percent.value_or(0)},
                                           {"exclude", given.exclude}});
  auto host = cli::harmless(chosen.at("address").get<std::string>());
  if (host.find(':') != std::string::npos) host = "[" + host + "]";
  return client.print(chosen, host + ":" + chosen.at("port").dump() + "\n");
}

std::vector<std::string> known_services(recipe_client& client) {
  return cli::listed_names(client, "services", "services", "service");
}

void report_no_instances(recipe_client& client, const std::string& service) {
  client.at.err << "troupe: the service " << cli::harmless(service)
                << " does not exist, or has no instances that you may read; `troupe service "
                   "list` shows the services"
                << cli::name_hint(service, known_services(client)) << '\n';
}

int list_command(recipe_client& client, const arguments& given) {
  if (given.service.empty())
    return client.print_table("services",
                              client.call_for_all("services", {}, "services", "service"),
                              {"service", "instances", "unavailable"});
  const auto results = client.call("list", {{"service", given.service}});
  if (results.at("instances").empty()) report_no_instances(client, given.service);
  return client.print_table("instances", results.at("instances"),
                            {"id", "address", "port", "state", "weight", "load", "zone", "tags"});
}

int show_command(recipe_client& client, const arguments& given) {
  if (given.id.empty()) return list_command(client, given);
  auto fields = client.call("get", subject_of(given));
  fields.erase("token");  // Only a registrant needs it.
  return client.print_fields(fields);
}

int watch_command(recipe_client& client, const arguments& given) {
  json_value params{{"service", given.service}};
  cli::reconnector sessions{client.at, given.max_outage_s};
  for (std::uint64_t printed = 0; given.count == 0 || printed < given.count; ++printed) {
    const auto results = sessions.call(client.mount(), "list", params);
    if (printed == 0 && results.at("instances").empty()) report_no_instances(client, given.service);
    std::string text = results.at("complete") == true ? "all instances:\n" : "";
    for (const auto& listed : results.at("instances"))
      text.append(listed.at("state").get<std::string>() + " ")
          .append(cli::harmless(listed.at("id").get<std::string>()) + "\n");
    for (const auto& id : results.at("removed"))
      text.append(troupe::formatted("removed {}\n", cli::harmless(id.get<std::string>())));
    client.print(results, text);
    if (client.at.show.failed()) return cli::exit_failure;
    params.update({{"version", results.at("version")}, {"wait_ms", -1}});
  }
  return cli::exit_ok;
}

int delete_command(recipe_client& client, const arguments& given) {
  return client.print(client.call("delete", {{"service", given.service}}), "");
}

using declared = cli::declared_command<arguments>;

void declare_register(declared added) {
  auto& [command, given] = added;
  command.add_option("ENDPOINT", given.endpoint, "HOST:PORT")->required();
  command.add_option("--id", given.id, "The instance's id (default: HOST:PORT)");
  command.add_option("--weight", given.weight,
                     "The instance's relative weight; 0 excludes it from picks (default: 1)");
  command.add_option("--zone", given.zone, "The instance's zone, such as eu-1");
  command.add_option("--tag", given.tags, "A tag; may be repeated");
  command.add_option(
      "--check", given.check,
      "The health check: tcp, http:/PATH, https:/PATH, http(s)://NAME/PATH to send a "
      "host name, or ttl, for which the service itself sends heartbeats");
  cli::add_duration(command, "--interval", given.interval_s,
                    "The time between checks, or between heartbeats for a ttl check (default: 5s)")
      ->needs(command.get_option("--check"));
  auto* const ttl =
      cli::add_duration(command, "--ttl", given.ttl_s,
                        "Without a command: stay registered for this long after each heartbeat");
  auto* const program =
      command.add_program("COMMAND", given.command, "Stay registered while this command runs");
  ttl->excludes(program);
  cli::add_max_outage(command, given.max_outage_s)->needs(program);
  command.example("service register web 10.0.0.5:80 --check tcp -- ./server");
}

void declare_pick(declared added) {
  auto& [command, given] = added;
  command.add_option("--strategy", given.strategy, "The strategy that picks the instance")
      ->one_of({"weighted", "random", "round_robin", "least_loaded", "hash"})
      ->show_default();
  command.add_option("--key", given.key,
                     "The key to hash: with --strategy hash, equal keys prefer the same instance");
  command.add_option("--zone", given.zone, "Prefer this zone");
  command.add_option("--tag", given.tag, "Pick only instances with this tag");
  command.add_option("--canary-tag", given.canary_tag, "The tag that marks canary instances");
  command.add_option("--canary-percent", given.canary_percent,
                     "The target percentage of picks for canary instances");
  command.add_option("--exclude", given.exclude,
                     "Do not pick the instance with this id; may be repeated");
}

void add_suggestions_and_completion(cli::command_spec& root) {
  auto& service = *root.find_subcommand("service");
  cli::complete_names(service, {"services", "recipe.discovery"},
                      {{"services", "services", "service"}});
  service.suggest("list", {"catalog", "instances", "endpoints"});
  service.suggest("register", {"announce", "expose"});
  service.suggest("deregister", {"unregister", "remove"});
  service.suggest("pick", {"resolve", "lookup", "discover"});
  service.suggest("drain", {"maint", "cordon"});
  service.suggest("drain --undo", {"uncordon"});
  service.suggest("heartbeat", {"keep-alive", "renew"});
  service.suggest("show", {"health"});
}

void add_service_commands(cli::command_host& host) {
  const cli::recipe_commands commands{host, "service", "recipe.discovery",
                                      "Register the instances of services, and pick one",
                                      "services"};
  const auto for_service = [&](const char* name, const char* summary, auto run) {
    const declared added =
        cli::add_with_hint(commands, name, summary, run, &arguments::service, known_services);
    added.command.add_option("SERVICE", added.given.service, "The service's name")->required();
    return added;
  };
  const auto for_instance = [&](const char* name, const char* summary, auto run) {
    const declared added = for_service(name, summary, run);
    added.command.add_option("ID", added.given.id, "The instance's id")->required();
    return added;
  };
  declare_register(for_service("register", "Add an instance", register_command));
  declare_pick(for_service("pick", "Print HOST:PORT of an available instance", pick_command));
  for_instance("deregister", "Remove an instance", deregister_command);
  for_instance("heartbeat",
               "Send a heartbeat, which renews an instance's TTL and satisfies its ttl check",
               heartbeat_command);
  for_instance("report-failure", "Report that a request to an instance has failed", report_command);
  for_service("delete", "Delete a service that has no instances", delete_command);
  {
    auto [command, given] =
        for_instance("update", "Set an instance's weight or load", update_command);
    command.add_option("--weight", given.weight,
                       "The instance's relative weight; 0 excludes it from picks");
    command.add_option("--load", given.load, "The instance's load, such as its requests in flight");
  }
  {
    auto [command, given] = for_instance("drain", "Exclude an instance from picks", drain_command);
    command.add_flag("--undo", given.undo, "End the drain");
  }
  {
    auto [command, given] =
        for_service("watch", "Print a service's instances, and then their changes", watch_command);
    command.add_option("-n,--count", given.count,
                       "Exit after this many updates, counting the first list (0: no limit)");
    cli::add_max_outage(command, given.max_outage_s);
    command.example("service watch web");
  }
  const auto show = for_service("show", "Show one or all instances of a service", show_command);
  show.command.add_option("ID", show.given.id, "The instance's id");
  auto [command, given] = commands.add("list", "List services or instances", list_command);
  command.add_option("SERVICE", given.service, "List the instances of this service");
  commands.add_examples({"pick web --zone eu-1", "deregister web 10.0.0.5:80",
                         "heartbeat web 10.0.0.5:80", "report-failure web 10.0.0.5:80",
                         "delete web", "update web 10.0.0.5:80 --weight 3", "drain web 10.0.0.5:80",
                         "show web", "list"});
  add_suggestions_and_completion(host.root);
}

}  // namespace
}  // namespace services

TROUPE_COMMANDS(services::add_service_commands)
