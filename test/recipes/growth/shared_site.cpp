#include "test/recipes/growth/shared_site.hpp"

#include <chrono>
#include <stdexcept>

#include <nlohmann/json.hpp>

#include <troupe/base/access_policy.hpp>
#include <troupe/sdk/component_context.hpp>

#include "test/recipes/growth/mix.hpp"

namespace troupe::test::growth {
namespace {

/// Turns "a=1 b=2" into "a: 1, b: 2".
std::string yaml_options(std::string_view words) {
  std::string text;
  for (const char character : words)
    text += character == '=' ? ": " : character == ' ' ? ", " : std::string(1, character);
  return text;
}

testing::sim_ensemble_options site_options(const std::array<accidents::status_probe, 3>& probes,
                                           std::map<std::string, std::string> components) {
  const std::map<std::string, std::string> plugins{
      {"locks", "lock"},    {"tasks", "scheduler"},  {"queues", "queue"},
      {"topics", "topic"},  {"triggers", "trigger"}, {"services", "discovery"},
      {"config", "config"}, {"groups", "group"},     {"sync", "sync"}};
  testing::sim_ensemble_options options{.components = "  probe: { type: test.status }\n",
                                        .host = true};
  const auto section = read_mix("options").at(0);
  for (const auto& line : section.lines)
    components.emplace(line.substr(0, line.find(' ')), line.substr(line.find(' ') + 1));
  for (const auto& [name, plugin] : plugins) {
    options.plugins += options.plugins.empty() ? "" : ", ";
    options.plugins += "{ path: \"" TROUPE_PLUGINS "/libtroupe_" + plugin + ".so\" }";
  }
  for (const auto& [name, words] : components) {
    const auto values = yaml_options(words);
    if (name == "tree") {
      options.tree_options = values;
      continue;
    }
    options.components += "  " + name + ": { type: recipe." +
                          plugins.at(name.substr(name.find('_') + 1)) + ", mount: /troupe/" + name +
                          ", " + values + " }\n";
  }
  options.add = [&probes](sdk::catalog& types) {
    auto type = probes.front().type();
    type.factory = [&probes](sdk::component_context& context) {
      return probes.at(context.deployment.server.value - 1).type().factory(context);
    };
    types.add(std::move(type));
  };
  return options;
}

bool is_size_fact(const std::string& name) {
  static const std::set<std::string> names{"nodes",
                                           "size_bytes",
                                           "ephemerals",
                                           "sessions",
                                           "watches",
                                           "watch_bytes",
                                           "parked_reads",
                                           "calls_waiting",
                                           "leases",
                                           "sessions_with_losses",
                                           "elections_observed",
                                           "workers_polling",
                                           "reports_waiting",
                                           "clients",
                                           "calls_open"};
  return names.contains(name);
}

}  // namespace

shared_site::shared_site(std::uint64_t seed, const std::map<std::string, std::string>& changed)
    : ensemble_(seed, site_options(probes_, changed)) {
  heal();
  admin().act_as({{"super", ""}});
  administer({.what = access_op::action::set_mode, .mode = access_mode::on});
}

const sdk::recipe_schema& shared_site::schema(const std::string& component) {
  if (!schemas_.contains(component))
    schemas_.emplace(component, ensemble_.host().schema(1, "/troupe/" + component).value());
  return schemas_.at(component);
}

void shared_site::heal() {
  // Members that resume still believe that they serve.
  const bool has_started = ensemble_.heal();
  ensemble_.run_for(std::chrono::seconds{1});
  if (!has_started || !ensemble_.heal()) throw std::runtime_error{"the ensemble does not serve"};
}

void shared_site::replace_leader() {
  const auto old = ensemble_.leader().value();
  ensemble_.isolate(old);
  ensemble_.run_until([&] { return !ensemble_.client(old).connected() && ensemble_.leader(); });
  heal();
}

void shared_site::skip(nanoseconds time) {
  for (std::uint32_t member = 1; member <= ensemble_.size(); ++member)
    ensemble_.pause(member);
  ensemble_.run_for(time);
}

std::string shared_site::administer(const access_op& op) {
  const auto result = admin().write(op).value().at(0);
  if (result.error == error_code::ok) return result.path;
  throw std::runtime_error{"the administrator gets " + std::string{to_string(result.error)} + ": " +
                           result.path};
}

void shared_site::add_team(const std::string& name, std::size_t quota_bytes) {
  access_op op{.what = access_op::action::plan};
  op.document = "role " + name + "\nuser " + name + "\nuser " + name + " role " + name + "\nteam " +
                name + "\n";
  for (const auto& target : {name, name + "-*", "/" + name}) {
    op.document += "role " + name + " admin " + target +
                   "\nquota hard_bytes=" + std::to_string(quota_bytes) + ",group=" + name + " " +
                   target + "\n";
  }
  op.token = nlohmann::json::parse(administer(op)).at("id").get<std::string>();
  op.what = access_op::action::apply;
  administer(op);
  admin().create("/" + name);
}

std::vector<identity> shared_site::log_in(const std::string& user, milliseconds lifetime) {
  auto entropy = std::to_string(ensemble_.world().random()());
  entropy.resize(token_entropy_bytes);
  const auto hash = token_hash(make_token(entropy));
  administer(
      {.what = access_op::action::create_token, .user = user, .token = hash, .lifetime = lifetime});
  return {{"token", std::string{token_id(hash)}}, {"user", user}};
}

shared_site::status shared_site::read_status() {
  constexpr std::string_view finding_prefix = "finding:";
  const auto report =
      probes_.at(ensemble_.leader().value() - 1).report(ensemble_.world(), true).value();
  status found;
  for (const auto& component : report.components) {
    if (component.restarts != 0) throw std::runtime_error{component.name + " has failed"};
    for (const auto& [name, value] : component.facts) {
      if (name.starts_with(finding_prefix) && value != "0")
        found.findings.insert(component.name + " " + name.substr(finding_prefix.size()));
      if (is_size_fact(name)) found.sizes[component.name + " " + name] = std::stoull(value);
    }
  }
  auto& series = found.sizes["metric series of the teams"];
  for (std::size_t at = 0; (at = report.metrics.find("=\"care", at + 1)) != std::string::npos;)
    ++series;
  // The careless team trades a few large znodes for many small ones. Its quota bounds the bytes.
  const auto quotas = nlohmann::json::parse(administer({.what = access_op::action::list_quotas}));
  for (const auto& quota : quotas.at("quotas"))
    if (quota.at("name") == "careless")
      found.sizes["tree nodes"] -= quota.at("nodes").get<std::uint64_t>();
  for (const auto& [component, loaded] : schemas_) {
    // These records level off only after thousands of names, so their bound has its own test.
    const auto* const record = component == "locks" ? "/.expired" : "/.sdk/expired";
    found.sizes["tree size_bytes"] -=
        admin().get("/troupe/" + component + record).value_or("").size();
    found.sizes[component + " timers"] =
        admin().children("/troupe/" + component + "/.sdk/timers").size();
  }
  return found;
}

std::set<std::string> shared_site::all_paths() {
  admin().write(sync_op{"/"});
  std::set<std::string> paths;
  for (std::vector<std::string> pending{"/"}; !pending.empty();) {
    const auto path = *paths.insert(pending.back()).first;
    pending.pop_back();
    if (path == "/zookeeper") continue;
    for (const auto& name : admin().children(path))
      pending.push_back((path == "/" ? "" : path) + "/" + name);
  }
  return paths;
}

std::optional<zxid> shared_site::creation_of(const std::string& path) {
  const auto found = admin().read(exists_op{path}).value();
  if (found.error != error_code::ok) return std::nullopt;
  return found.stat.czxid;
}

}  // namespace troupe::test::growth
