#include "instance.hpp"

#include <algorithm>
#include <utility>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>

namespace services {
namespace {

using nlohmann::json;
using troupe::discovery::documents::dump;
using troupe::discovery::documents::member;
using troupe::discovery::documents::number_at;
using troupe::discovery::documents::own_key;
using troupe::discovery::documents::owners_part;
using troupe::discovery::documents::parse_object;
using troupe::discovery::documents::text_at;
using troupe::discovery::documents::texts_at;

constexpr std::string_view own_enabled = R"(,"enabled":false)";

/// Returns the recipe's fields, including those of a later release. Clients can write them too, so
/// they are dropped if they are too large, or if they would hide where the owner's part ends.
json stored_recipe_fields(std::string_view document) {
  auto fields = troupe::discovery::parse_instance(document).recipe_fields;
  const auto text = dump(fields);
  if (!fields.is_object() || text.size() > troupe::discovery::documents::max_document_bytes ||
      text.find(own_key.substr(1)) != std::string::npos)
    return json::object();
  return fields;
}

}  // namespace

state instance::current_state() const {
  if (!valid) return state::invalid;
  if (!enabled || out_of_service) return state::disabled;
  if (expired) return state::failing;
  if (draining || endpoint.weight == 0) return state::draining;
  if (health != state::available) return health;
  return ejected ? state::ejected : state::available;
}

std::string instance::reason() const {
  switch (current_state()) {
  case state::available:
    break;
  case state::starting:
    return troupe::formatted("the check {} has not passed yet", check);
  case state::failing:
    if (expired)
      return "the TTL has expired, and only the znodes below the instance keep it listed";
    return troupe::formatted("the check {} fails{}", check, failure.empty() ? "" : ": " + failure);
  case state::ejected:
    return "clients have reported too many failed requests";
  case state::draining:
    return draining ? "the instance is drained" : "the weight is 0";
  case state::disabled:
    if (out_of_service) return "Spring's instance_status is not UP";
    return "a ZooKeeper client has disabled the instance";
  case state::invalid:
    return "the znode holds no JSON object of at most 64 KiB with a valid address and port";
  }
  return {};
}

instance decode_instance(std::string id, std::string_view data) {
  instance found;
  found.endpoint.id = std::move(id);
  const auto parsed = troupe::discovery::parse_instance(data);
  found.endpoint.address = parsed.address;
  found.endpoint.port = parsed.port;
  found.endpoint.weight = parsed.weight;
  found.valid = parsed.valid;
  found.enabled = parsed.enabled;
  found.out_of_service = parsed.out_of_service;

  const auto& own = parsed.recipe_fields;
  found.endpoint.zone = text_at(own, "zone");
  found.endpoint.tags = texts_at(own, "tags");
  found.endpoint.load = number_at<std::uint32_t>(own, "load");
  found.draining = member(own, "draining") == true;
  found.ttl_ms = number_at<std::int64_t>(own, "ttl_ms");
  found.expired = member(own, "expired") == true;
  found.check = text_at(own, "check");
  found.interval_ms = std::clamp(number_at<std::int64_t>(own, "interval_ms", 5000), min_interval_ms,
                                 max_interval_ms);
  if (text_at(own, "health") == "starting") found.health = state::starting;
  if (text_at(own, "health") == "failing") found.health = state::failing;
  found.passes = number_at<std::uint32_t>(own, "passes");
  found.failure = text_at(own, "failure");
  found.failing_since_ms = number_at<std::int64_t>(own, "failing_since_ms");
  found.ejected = member(own, "ejected") == true;
  found.failures = number_at<std::uint32_t>(own, "failures");
  found.first_failure_ms = number_at<std::int64_t>(own, "first_failure_ms");
  found.ejections = number_at<std::uint32_t>(own, "ejections");
  found.ejected_until_ms = number_at<std::int64_t>(own, "ejected_until_ms");
  // A client that writes the fields in the same order may also have disabled the instance.
  if (parsed.marked_disabled && !found.is_withheld()) found.enabled = false;
  return found;
}

std::string curator_document(std::string_view service, const instance& added, std::int64_t now_ms) {
  return R"({"name":)" + dump(service) + R"(,"id":)" + dump(added.endpoint.id) + R"(,"address":)" +
         dump(added.endpoint.address) + R"(,"port":)" + std::to_string(added.endpoint.port) +
         R"(,"sslPort":null,"payload":null,"registrationTimeUTC":)" + std::to_string(now_ms) +
         R"(,"serviceType":")" + (added.ttl_ms == 0 ? "DYNAMIC" : "STATIC") +
         R"(","uriSpec":null})";
}

std::string encode_instance(std::string_view document, const instance& changed) {
  auto own = stored_recipe_fields(document);
  own["weight"] = changed.endpoint.weight;
  own.erase("interval_ms");
  own.erase("health");
  const auto add = [&own]<class Value>(const char* key, const Value& value) {
    own.erase(key);
    if (value != Value{}) own[key] = value;
  };
  add("zone", changed.endpoint.zone);
  add("tags", changed.endpoint.tags);
  add("load", changed.endpoint.load);
  add("draining", changed.draining);
  add("ttl_ms", changed.ttl_ms);
  add("expired", changed.expired);
  add("check", changed.check);
  if (!changed.check.empty()) own["interval_ms"] = changed.interval_ms;
  if (changed.health != state::available)
    own["health"] = changed.health == state::starting ? "starting" : "failing";
  add("passes", changed.passes);
  add("failure", changed.failure);
  add("failing_since_ms", changed.failing_since_ms);
  add("ejected", changed.ejected);
  add("failures", changed.failures);
  add("first_failure_ms", changed.first_failure_ms);
  add("ejections", changed.ejections);
  add("ejected_until_ms", changed.ejected_until_ms);

  auto text = owners_part(document);
  const auto owner = parse_object(text);
  // A client may have written `enabled` twice, and the owner's part has only the first value.
  const bool disables =
      changed.is_withheld() &&
      (changed.enabled ? !owner.contains("enabled") : member(owner, "enabled") != false);
  text.resize(text.rfind('}'));
  // The owner's own `enabled` must precede Troupe's fields, or it would be taken for one of them.
  if (disables && !changed.enabled) text += own_enabled;
  text.append(own_key).append(dump(own));
  if (disables && changed.enabled) text += own_enabled;
  return text + "}";
}

std::string encode_unavailable(const std::set<std::string>& ids) {
  return R"({"unavailable":)" + dump(ids) + "}";
}

std::string host_and_port(const troupe::discovery::endpoint& of) {
  const bool is_ipv6 = of.address.find(':') != std::string::npos;
  return (is_ipv6 ? "[" + of.address + "]" : of.address) + ":" + std::to_string(of.port);
}

}  // namespace services
