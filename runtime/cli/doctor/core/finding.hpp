/// One result of `troupe doctor`.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/ids.hpp>

namespace troupe::cli::doctor {

/// Ascending. A known problem outranks one that could not be checked, as in Nagios's plugins.
enum class severity : std::uint8_t { ok, unknown, warning, critical };

/// Within one severity, findings appear in this order, so causes precede their effects.
enum class check : std::uint8_t {
  connection,
  quorum,
  member,
  history,
  disk,
  memory,
  certificate,
  component,
  quarantine,
  budget,
  lag,
  difference,
  level,
  voters,
  open_port,
  open_acl,
  zookeeper_package,
  report,
};
/// The names in the output and for `--ignore`, in the order of `check`.
inline constexpr std::array<std::string_view, 18> check_names{"connection",
                                                              "quorum",
                                                              "member",
                                                              "history",
                                                              "disk",
                                                              "memory",
                                                              "certificate",
                                                              "component",
                                                              "quarantine",
                                                              "budget",
                                                              "lag",
                                                              "difference",
                                                              "level",
                                                              "voters",
                                                              "open_port",
                                                              "open_acl",
                                                              "zookeeper_package",
                                                              "report"};

struct finding {
  severity level = severity::unknown;
  check source = check::report;
  std::vector<server_id> members;  ///< Empty if the finding concerns the whole ensemble.
  std::string message;
  std::string advice;
  bool needs_restart = false;  ///< The advice may restart a member that works.
};

}  // namespace troupe::cli::doctor
