/// What one server has said about its ensemble.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/member_report.hpp>
#include <troupe/base/time.hpp>

#include "runtime/server/compose/health/wording.hpp"

namespace troupe::cli::doctor {

using health::number_in;
using health::text_in;

/// An older measurement of the free space counts as none.
inline constexpr milliseconds max_disk_measurement_age{10'000};

struct member_state {
  server_id id;
  bool connected = true;     ///< The asked server has a link to the member, or is the member.
  std::string version = {};  ///< Empty if unknown.
  /// Empty unless the member has sent a report within the last seconds.
  std::optional<member_report> report = {};

  /// Returns the first component with this role, or null if it has not reported its status.
  [[nodiscard]] const member_report::component* component(std::string_view role) const;
  /// Returns a status value of that component, or an empty text.
  [[nodiscard]] std::string status(std::string_view role, std::string_view name) const;
  /// Returns whether the member stores data on a disk, and has no current measurement of it.
  [[nodiscard]] bool lacks_disk_measurement() const;
};

struct difference {
  std::string message;
  std::string advice;
};

/// A restriction that at least one member enforces (docs/operate/health.md).
struct quarantine {
  std::string mount = {};
  std::string plugin = {};
  std::string version = {};
  std::string kind = {};
  std::string handler = {};
  std::string cause = {};
  std::string state = {};
  server_id member = {};    ///< The member that had the newest fault.
  bool member_back = true;  ///< That member has served since.
  bool expires = false;     ///< It ends without an operator.
  std::string notice = {};  ///< The id of the newest fault.
};

/// The reason why the server has not given a part of the state.
struct gap {
  enum class cause : std::uint8_t { not_permitted, no_session, failed };
  cause why = cause::failed;
  std::string reason = {};
};

struct ensemble_state {
  /// From the server's handshake, which every release gives to every caller.
  struct handshake {
    server_id id;
    std::string mode;  ///< `standalone`, `leader`, `follower`, `observer` or `starting`.
    bool writable = true;
    std::string waiting_for = {};     ///< Empty if the server serves.
    bool has_access_control = false;  ///< The mode is `on`.
  };

  std::optional<handshake> asked = {};  ///< Empty if no server has answered.
  std::optional<gap> session_gap = {};  ///< Set if no server has given a session.
  std::optional<gap> members_gap = {};  ///< Set exactly if `members` is empty.
  std::vector<member_state> members = {};
  std::vector<difference> differences = {};
  std::optional<gap> quarantines_gap = {};  ///< Set if `quarantines` may be incomplete.
  std::vector<quarantine> quarantines = {};
  std::vector<quarantine> open_stalls = {};  ///< Their members have not served since.
  std::string quorum_risk = {};              ///< Of the `role::members::document`.

  /// Returns null if there is no such member.
  [[nodiscard]] const member_state* find(server_id id) const;
  /// Returns the serving leader or single server, or null if none has sent a report.
  [[nodiscard]] const member_state* leader() const;
};

}  // namespace troupe::cli::doctor
