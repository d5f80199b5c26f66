/// What the members of an ensemble report to each other, and how they differ.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <troupe/base/blob.hpp>
#include <troupe/base/ids.hpp>
#include <troupe/base/member_report.hpp>
#include <troupe/roles/handle.hpp>

namespace troupe::role::members {

/// The JSON document of `GET /v1/members/reports`, `Session.memberReports` and
/// `client::session::member_reports`. The answering member first asks every connected member for a
/// new report, and waits up to 2.5 seconds for them. A single server lists only itself.
///
///     {"member": 1,
///      "members": [
///        {"id": 1, "connected": true, "version": "0.9.0",
///         "report": {
///           "age_ms": 0, "truncated": false, "plugins": {"lock": "0.9.0"},
///           "status": {"ready": "true", "uptime_ms": "5120"},
///           "components": [
///             {"name": "locks", "type": "recipe.lock", "role": "recipe", "plugin": "lock",
///              "mount": "/troupe/locks", "schema_hash": "9f0c1d2e3a4b5c6d",
///              "ready": true, "answered": true, "restarts": 0,
///              "options": {"dialect": "curator"}, "status": {"leading": "true"}}]}},
///        {"id": 2, "connected": true, "version": "0.9.1", "report": {...}},
///        {"id": 3, "connected": false}],
///      "differences": [
///        {"kind": "version", "subject": "Troupe",
///         "values": [{"value": "0.9.0", "members": [1]}, {"value": "0.9.1", "members": [2]}],
///         "message": "the version of Troupe is 0.9.0 on member 1 and 0.9.1 on member 2",
///         "advice": "finish the rolling upgrade, one member at a time"}]}
///
/// `version` and `report` are absent if the member has sent no report. A member that is
/// not connected keeps its last report. `plugin`, `mount` and `schema_hash` are absent if they are
/// empty. `kind` is `version`, `plugin`, `mount`, `schema` or `option`. The document has the text
/// `quorum_risk` while a voter is missing and one more failure can stop the ensemble.
struct document {
  blob json;
};
using asker = handle<document>;

/// Asks for one `document`.
struct request {
  asker to;
};

// The remaining messages pass between the supervisor and the component with the role `peer`.

/// Sends this server's report to a member, or without `report` asks for the member's report.
struct send {
  server_id to;
  std::optional<member_report> report;
};
using carrier = handle<send>;

/// The state of the link to another member.
struct link {
  server_id member;
  /// The number of the link that carries reports; zero while there is none.
  std::uint64_t number = 0;
};

/// The links to all other members. It replaces the previous list.
struct links {
  members::carrier carrier;
  std::vector<link> all;
};

/// A member's report, or without `report` its request for this server's report.
struct received {
  server_id from;
  std::optional<member_report> report;
};

/// The actor behind `component_context::overview` also has this role.
using actor = handle<request, links, received>;

}  // namespace troupe::role::members

TROUPE_MESSAGE(troupe::role::members::document)
TROUPE_MESSAGE(troupe::role::members::request)
TROUPE_MESSAGE(troupe::role::members::send)
TROUPE_MESSAGE(troupe::role::members::links)
TROUPE_MESSAGE(troupe::role::members::received)
