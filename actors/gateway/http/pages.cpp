#include "actors/gateway/http/pages.hpp"

#include <algorithm>
#include <cstdint>
#include <string_view>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>

namespace troupe::http {
namespace {

using document = nlohmann::ordered_json;

page json_page(unsigned status, const document& from) {
  return {status, "application/json",
          from.dump(2, ' ', false, document::error_handler_t::replace) + "\n"};
}

document object_of(const role::overview::values& from) {
  auto made = document::object();
  for (const auto& [name, value] : from)
    made[name] = value;
  return made;
}

/// A fact of the first component with this role; empty if there is none.
std::string fact_of(const role::overview::report& all, std::string_view role,
                    std::string_view name) {
  for (const auto& one : all.components) {
    if (one.role != role) continue;
    for (const auto& [key, value] : one.facts)
      if (key == name) return value;
  }
  return {};
}

const char* state_of(const role::overview::component& one) {
  if (!one.ready) return one.restarts > 0 ? "restarting" : "starting";
  return one.answered ? "ready" : "unresponsive";
}

document component_document(const role::overview::component& one) {
  document shown;
  shown["name"] = one.name;
  shown["type"] = one.type;
  if (!one.plugin.empty()) shown["plugin"] = one.plugin;
  shown["role"] = one.role;
  shown["state"] = state_of(one);
  shown["needed"] = one.needed;
  shown["restarts"] = one.restarts;
  shown["reactor"] = one.reactor;
  shown["on_failure"] = one.on_failure;
  shown["wires"] = object_of(one.wires);
  shown["options"] = object_of(one.options);
  shown["facts"] = object_of(one.facts);
  return shown;
}

/// The evidence of a server that follows ZooKeeper. ZooKeeper too shows its members to any client.
document trial_document(const role::overview::report& all) {
  const auto fact = [&](const char* name) { return fact_of(all, role::broadcast::name, name); };
  const auto number = [&](const char* name) {
    return parse_number<std::uint64_t>(fact(name)).value_or(0);
  };
  return {{"serving", fact("serving") == "true"},
          {"members", fact("zookeeper_members")},
          {"leader", fact("leader_address")},
          {"following_ms", number("following_for_ms")},
          {"lag_ms", number("lag_ms")},
          {"verified", number("verified_transactions")},
          {"mismatches", number("digest_mismatches")}};
}

/// The page is open to all clients, so it leaves out the finding's detail.
document finding_document(const health::finding& found) {
  const auto subject = found.member.value == 0 ? "" : formatted("member {} ", found.member.value);
  return {{"name", found.name},
          {"severity", health::name_of(found.level)},
          {"check", found.check},
          {"message", subject + found.message},
          {"advice", found.advice}};
}

/// `page_reader::with_names` has removed the objects that the caller may not see.
void add_finding_objects(document& entry, const health::ensemble_finding& found) {
  entry["mount"] = found.mount;
  entry["objects"] = document::array();
  for (const auto& object : found.objects) {
    entry["objects"].push_back({{"name", object.path.substr(object.path.rfind('/') + 1)},
                                {"path", object.path},
                                {"text", object.sentence}});
  }
  entry["more_objects"] = found.more_objects;
}

/// Members with an equal finding share an entry.
document ensemble_document(const std::vector<health::ensemble_finding>& findings) {
  auto shown = document::array();
  for (const auto& found : findings) {
    auto entry = std::find_if(shown.begin(), shown.end(), [&](const document& earlier) {
      return earlier["name"] == found.name && earlier["message"] == found.message;
    });
    if (entry == shown.end()) {
      entry = shown.insert(entry, finding_document({found.name, found.check, found.level,
                                                    found.message, found.advice}));
      (*entry)["members"] = document::array();
      if (found.check == "recipe") add_finding_objects(*entry, found);
    }
    if (found.member.value != 0) (*entry)["members"].push_back(found.member.value);
  }
  return shown;
}

}  // namespace

const char* reason_phrase(unsigned status) noexcept {
  switch (status) {
  case 200:
    return "OK";
  case 302:
    return "Found";
  case 400:
    return "Bad Request";
  case 401:
    return "Unauthorized";
  case 403:
    return "Forbidden";
  case 404:
    return "Not Found";
  case 405:
    return "Method Not Allowed";
  case 429:
    return "Too Many Requests";
  case 501:
    return "Not Implemented";
  case 503:
    return "Service Unavailable";
  case 504:
    return "Gateway Timeout";
  default:
    return "Internal Server Error";
  }
}

page error_page(unsigned status, const std::string& text) {
  return json_page(status, {{"error", text}});
}

page nothing_page() {
  return error_page(
      404, "there is no such page; check the path, or fetch / with curl to list the pages");
}

page index_page(const role::overview::report& all) {
  document shown = {
      {"/metrics", "metrics in Prometheus's text format"},
      {"/metrics/zookeeper", "the metrics of mntr, with ZooKeeper's names"},
      {"/health", "the findings; 200 if reads and writes work here, else 503"},
      {"/health/live", "200 as long as the process answers"},
      {"/health/ready", "200 if the server is ready for clients, else 503 with the reason"},
      {"/status", "the deployment, its components and versions"},
      {"/commands", "the commands of ZooKeeper's AdminServer"}};
  for (const auto& one : all.components)
    for (const auto& [fact, path] : one.facts)
      if (fact == "page") shown[path] = formatted("the status of {} ({})", one.name, one.type);
  return json_page(200, shown);
}

page metrics_page(std::string text) {
  return {200, "text/plain; version=0.0.4; charset=utf-8", std::move(text)};
}

page zookeeper_metrics_page(const page& monitor) {
  if (monitor.status != 200) return monitor;
  const auto values = document::parse(monitor.body);
  const auto& error = values.at("error");
  if (!error.is_null()) return error_page(503, error.get<std::string>());
  std::string text;
  for (const auto& one : values.items()) {
    if (!one.value().is_number()) continue;
    const auto& name = one.key();
    text += formatted(
        "# HELP {} The value zk_{} of ZooKeeper's command mntr.\n# TYPE {} gauge\n{} {}\n", name,
        name, name, name, one.value().dump());
  }
  return metrics_page(std::move(text));
}

page recipe_page(const role::recipe::answered& answer) {
  switch (answer.error) {
  case error_code::ok:
    break;
  case error_code::no_node:
  case error_code::unimplemented:
    return nothing_page();
  case error_code::bad_arguments:
    return error_page(400, answer.why);
  case error_code::no_auth:
    return error_page(403, answer.why);
  case error_code::not_leader:
  case error_code::throttled:
    return error_page(503, answer.why);
  default:
    return error_page(500, answer.why);
  }
  const auto shown = document::parse(std::string{answer.results.view()}, nullptr, false);
  if (shown.is_discarded())
    return error_page(500,
                      "the recipe's page is not valid JSON; report this to the plugin's author");
  return json_page(200, shown);
}

page status_page(const role::overview::report& all) {
  document shown;
  shown["server"] = all.server.value;
  shown["mode"] = fact_of(all, role::broadcast::name, "mode");
  for (const char* const name : {"phase", "leader", "leader_for_ms", "epoch", "learners"}) {
    const auto fact = fact_of(all, role::broadcast::name, name);
    if (!fact.empty()) shown[name] = fact;
  }
  shown["zxid"] = fact_of(all, role::tree::name, "applied_zxid");
  shown["ready"] = all.ready;
  shown["stopping"] = all.stopping;
  shown["uptime_ms"] = all.uptime.count();
  shown["deployment"] = all.source;
  shown["data_dir"] = all.data_dir;
  shown["reactors"] = all.reactors;
  shown["versions"] = object_of(all.versions);
  shown["plugins"] = object_of(all.plugins);
  auto components = document::array();
  for (const auto& one : all.components)
    components.push_back(component_document(one));
  shown["components"] = std::move(components);
  return json_page(200, shown);
}

page health_page(const role::overview::report& all, health_probe probe, bool is_stopping,
                 const std::vector<health::ensemble_finding>& ensemble) {
  auto verdict = all.verdict;
  if (is_stopping && !all.stopping)
    verdict = {"stopping", "the HTTP gateway is stopping", false, all.verdict.findings};
  const bool well = verdict.status == "serving";
  document shown;
  shown["status"] = verdict.status;
  shown["reason"] = well ? document{} : document(verdict.reason);
  for (const auto& one : all.components) {
    for (const auto& [fact, text] : one.facts)
      if (fact == "warning") shown["warnings"].push_back(text);
  }
  for (const auto& one : all.components) {
    if (one.role != role::broadcast::name) continue;
    shown["mode"] = one.answered ? fact_of(all, one.role, "mode") : "starting";
  }
  if (fact_of(all, role::broadcast::name, "follows") == "zookeeper")
    shown["trial"] = trial_document(all);
  shown["findings"] = document::array();
  for (const auto& found : verdict.findings)
    shown["findings"].push_back(finding_document(found));
  if (probe == health_probe::everything) shown["ensemble_findings"] = ensemble_document(ensemble);
  auto components = document::object();
  for (const auto& one : all.components)
    components[one.name] = state_of(one);
  shown["components"] = std::move(components);
  return json_page((probe == health_probe::readiness ? verdict.ready : well) ? 200 : 503, shown);
}

page live_page() { return json_page(200, {{"status", "alive"}}); }

}  // namespace troupe::http
