/// The supervisor's part in the exchange of members' reports.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <troupe/roles/members.hpp>
#include <troupe/roles/overview.hpp>
#include <troupe/sdk/metrics.hpp>
#include <troupe/sdk/mount_board.hpp>
#include <troupe/sdk/ports.hpp>

#include "runtime/server/compose/health/combine.hpp"
#include "runtime/server/compose/members/core/differences.hpp"

namespace troupe::compose {

/// Keeps the last report of every member, and publishes their differences in the log and a metric.
///
/// This server sends its report when a link comes up, when a compared value changes, and when a
/// member asks for it. An idle ensemble exchanges nothing.
class member_board {
public:
  /// `request_overview` leads to one call of `on(overview)`, perhaps before it returns.
  member_board(server_id self, sdk::ports& ports, sdk::metrics& metrics, sdk::mount_board& mounts,
               std::function<void()> request_overview);

  /// A component has become ready, or the deployment has changed.
  void deployment_changed();
  void on(const role::overview::report& overview);
  void on(const role::members::links& message);
  void on(role::members::received& message);
  void on(const role::members::request& message);
  /// Asks the other members for new reports, at most once a second. Calls `then` when those have
  /// arrived, or after a short wait, perhaps before it returns.
  void poll(std::function<void()> then);
  /// The reports of the other connected members. They are valid until the next message.
  [[nodiscard]] health::current_reports others() const;
  /// Adds the missing links and the number of differences to the status of the process.
  void add_status(role::overview::values& status) const;
  /// Releases the handles and timers, which would keep a cycle of actors alive.
  void close();

private:
  /// The exchange with one member.
  struct exchange {
    std::uint64_t link = 0;   ///< Zero while the member is not connected.
    bool report_due = false;  ///< The member gets this server's next report in any case.
    bool awaited = false;     ///< `askers_` wait for the member's report.
    monotonic_time reported_at = {};
    /// When `poll` first asked for the report that is still missing.
    std::optional<monotonic_time> polled_at = {};
    bool has_reported = false;  ///< On the present link.
  };

  void refresh();
  void store(server_id member, member_report report);
  void compare();
  void publish_mounts();
  void answer_if_complete();
  void answer();
  [[nodiscard]] bool awaits_poll() const;
  void end_poll();
  /// Returns the `quorum_risk`. Only the reports of the present round count.
  [[nodiscard]] std::string present_risk() const;

  const server_id self_;
  sdk::ports& ports_;
  sdk::mount_board& mounts_;
  const std::function<void()> request_overview_;
  role::members::carrier carrier_;  ///< Empty on a single server.
  /// These two have the same keys: this server and the other current members.
  known_reports known_;
  std::map<server_id, exchange> exchanges_;
  std::vector<member_difference> differences_;
  std::map<difference_kind, sdk::gauge> gauges_;
  bool collecting_ = false;  ///< An overview has been requested and has not arrived.
  bool stale_ = false;       ///< That overview may predate a change.
  sdk::timer refresh_timer_;
  std::vector<role::members::asker> askers_;  ///< They share one round of reports.
  monotonic_time round_began_ = {};
  sdk::timer answer_deadline_;
  std::vector<std::function<void()>> pollers_;  ///< They wait until `poll_deadline_` at most.
  monotonic_time next_poll_ = {};
  sdk::timer poll_deadline_;
};

}  // namespace troupe::compose
