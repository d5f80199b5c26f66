/// The health of one server, and how a recipe adds to it (docs/operate/health.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/ids.hpp>

namespace troupe::health {

/// Ascending. `info` changes no exit code. A known problem outranks one that could not be checked,
/// as in Nagios's plugins.
enum class severity : std::uint8_t { ok, info, unknown, warning, critical };

std::string_view name_of(severity level);

struct finding {
  std::string name;   ///< The label `finding` of the gauge `troupe_health_finding`.
  std::string check;  ///< The group that `troupe doctor --ignore` leaves out.
  severity level = severity::warning;
  std::string message = {};  ///< Without a subject of its own, it describes the member.
  std::string advice = {};
  /// Continues the message for administrators. Only this part may name a znode or a client.
  std::string detail = {};
  server_id member = {};       ///< Set if the finding concerns another member.
  bool needs_restart = false;  ///< The advice may restart a member that works.
};

struct verdict {
  /// `serving`, `starting`, `degraded`, `unresponsive`, `read_only` or `stopping`.
  std::string status = "serving";
  std::string reason = {};  ///< Empty exactly if the status is `serving`.
  bool ready = true;        ///< Clients should use this server.
  std::vector<finding> findings = {};
};

/// A kind of trouble in the application that uses a recipe. It appears in `/health`, the console,
/// `troupe doctor` and a gauge, and changes no status code and no exit code. The texts are public.
struct recipe_finding {
  std::string name;     ///< In snake_case, beginning with the plugin's name.
  std::string subject;  ///< Completes "the mount /orders has", such as "dead letters".
  std::string advice;   ///< What the operator should do.
};

/// Adds a recipe's finding to its status facts. Call it for every report, with a `count` of 0 while
/// there is no trouble, so that the gauge always exists.
inline void add_finding(std::vector<std::pair<std::string, std::string>>& facts,
                        const recipe_finding& kind, std::uint64_t count) {
  facts.emplace_back("finding:" + kind.name, std::to_string(count));
  if (count == 0) return;
  facts.emplace_back("finding_subject:" + kind.name, kind.subject);
  facts.emplace_back("finding_advice:" + kind.name, kind.advice);
}

}  // namespace troupe::health
