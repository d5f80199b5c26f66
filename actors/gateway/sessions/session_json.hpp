/// The description of an open session that the HTTP API and the native protocol share.
#pragma once

#include <string>

#include <nlohmann/json.hpp>

#include <troupe/roles/api.hpp>

namespace troupe::gateways {

inline nlohmann::json session_json(const role::api::session_report::open& session) {
  const auto& facts = session.facts;
  nlohmann::json shown = {{"id", std::to_string(facts.session.value)},
                          {"timeout_ms", facts.timeout.count()},
                          {"ephemeral_count", facts.ephemerals}};
  if (facts.server != server_id{}) shown["member"] = facts.server.value;
  if (!facts.user.empty()) shown["user"] = facts.user;
  if (!session.client) return shown;
  const auto& client = *session.client;
  shown["protocol"] = client.protocol;
  shown["address"] = client.address;
  if (client.member != server_id{}) shown["connected_to"] = client.member.value;
  if (!client.name.empty()) shown["client"] = client.name;
  if (facts.user.empty() && !client.user.empty()) shown["user"] = client.user;
  return shown;
}

}  // namespace troupe::gateways
