#include "runtime/sdk/quarantine/documents.hpp"

#include <algorithm>
#include <chrono>

#include <nlohmann/json.hpp>

#include "runtime/sdk/quarantine/wording.hpp"

namespace troupe::sdk::quarantine {
namespace {

using json_value = nlohmann::ordered_json;

std::string to_text(const json_value& value) {
  return value.dump(-1, ' ', false, json_value::error_handler_t::replace);
}

/// Finds the enumerator up to `last` that `name_of` calls `name`.
template <class Enum>
std::optional<Enum> enumerator_named(const json_value& name, Enum last) {
  for (std::uint8_t i = 0; i <= static_cast<std::uint8_t>(last); ++i)
    if (name.get<std::string>() == name_of(static_cast<Enum>(i))) return static_cast<Enum>(i);
  return std::nullopt;
}

json_value record_json(const fault_record& record) {
  const auto& fault = record.notice;
  json_value out;
  out["id"] = fault.id;
  out["server"] = fault.server.value;
  out["outcome"] = name_of(fault.outcome);
  out["time_ms"] = fault.time.ms;
  out["plugin"] = fault.plugin;
  out["version"] = fault.version;
  out["mount"] = fault.mount;
  out["kind"] = name_of(fault.kind);
  out["name"] = fault.name;
  out["timer"] = fault.timer;
  out["session"] = fault.call.session.value;
  out["request"] = fault.call.number;
  out["cause"] = fault.cause;
  out["member_back"] = record.member_back;
  out["blocks_restart"] = record.blocks_restart;
  out["ended"] = record.ended;
  if (record.busy) out["busy"] = true;
  if (record.repeated_at != wall_time{}) out["repeated_ms"] = record.repeated_at.ms;
  return out;
}

std::optional<fault_record> read_record(const json_value& in) {
  const auto outcome = enumerator_named(in.at("outcome"), fault_outcome::slow);
  const auto kind = enumerator_named(in.at("kind"), handler_kind::message);
  if (!outcome || !kind) return std::nullopt;
  fault_record record;
  auto& fault = record.notice;
  fault.outcome = *outcome;
  fault.kind = *kind;
  in.at("id").get_to(fault.id);
  in.at("server").get_to(fault.server.value);
  in.at("time_ms").get_to(fault.time.ms);
  in.at("plugin").get_to(fault.plugin);
  in.at("version").get_to(fault.version);
  in.at("mount").get_to(fault.mount);
  in.at("name").get_to(fault.name);
  in.at("timer").get_to(fault.timer);
  in.at("session").get_to(fault.call.session.value);
  in.at("request").get_to(fault.call.number);
  in.at("cause").get_to(fault.cause);
  in.at("member_back").get_to(record.member_back);
  in.at("blocks_restart").get_to(record.blocks_restart);
  in.at("ended").get_to(record.ended);
  record.busy = !record.is_fatal() && in.value("busy", false);
  record.repeated_at.ms = in.value("repeated_ms", std::int64_t{0});
  return record;
}

json_value restriction_json(const restriction& found, const recipe_profile& recipe) {
  json_value out;
  out["mount"] = recipe.mount;
  out["component"] = recipe.component;
  out["plugin"] = recipe.plugin;
  out["version"] = recipe.version;
  out["kind"] = kind_name(found.fault);
  out["handler"] = found.fault.name;
  out["state"] = state_name(found.state);
  out["cause"] = cause_name(found.fault.outcome);
  out["member"] = found.fault.server.value;
  out["time_ms"] = found.fault.time.ms;
  out["faults"] = found.faults;
  out["message"] = explain(found, recipe);
  return out;
}

}  // namespace

std::string encode_history(const fault_history& history) {
  json_value out;
  out["faults"] = json_value::array();
  for (const auto& record : history.records())
    out["faults"].push_back(record_json(record));
  out["evicted_through_ms"] = history.evicted_through().ms;
  return to_text(out);
}

result<fault_history, std::string> decode_history(std::string_view text) {
  try {
    const auto in = json_value::parse(text);
    std::vector<fault_record> records;
    for (const auto& entry : in.at("faults"))
      if (auto record = read_record(entry)) records.push_back(*std::move(record));
    return fault_history{records, wall_time{in.at("evicted_through_ms").get<std::int64_t>()}};
  } catch (const json_value::exception& error) {
    return std::string{error.what()};
  }
}

std::string list_restrictions(const char* key, const fault_history& history,
                              const std::vector<const recipe_profile*>& recipes, wall_time now) {
  json_value out;
  out[key] = json_value::array();
  for (const auto* recipe : recipes) {
    for (const auto& found : policy{history, *recipe, now}.all()) {
      if (found.state != restriction_state::delayed)
        out[key].push_back(restriction_json(found, *recipe));
    }
  }
  return to_text(out);
}

std::vector<std::pair<std::string, std::string>>
restriction_facts(const fault_history& history, const recipe_profile& recipe, wall_time now) {
  constexpr std::size_t max_handler_bytes = 200;  // A report cuts longer values than 512 bytes.
  constexpr milliseconds beyond_any_penalty = std::chrono::hours{24};
  const auto lasting =
      policy{history, recipe, wall_time{now.ms + beyond_any_penalty.count()}}.all();
  std::vector<std::pair<std::string, std::string>> facts;
  for (const auto& found : policy{history, recipe, now}.all()) {
    const auto* const record = history.find(found.fault.id);
    json_value out;
    out["notice"] = std::to_string(found.fault.id);
    out["kind"] = kind_name(found.fault);
    out["handler"] = found.fault.name.substr(0, max_handler_bytes);
    out["state"] = state_name(found.state);
    out["cause"] = cause_name(found.fault.outcome);
    out["member"] = found.fault.server.value;
    out["member_back"] = record != nullptr && record->member_back;
    out["expires"] = std::ranges::count(lasting, found) == 0;
    facts.emplace_back("quarantine:" + std::to_string(facts.size() + 1), to_text(out));
  }
  return facts;
}

}  // namespace troupe::sdk::quarantine
