#include "runtime/compose/health/judge.hpp"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <utility>

#include <troupe/base/check.hpp>

#include "runtime/compose/health/wording.hpp"

namespace troupe::health {
namespace {

constexpr double warning_share = 0.8, critical_share = 0.95;
constexpr double disk_margin_bytes = 1e9;
constexpr std::int64_t critical_expiry_seconds = 86'400, warning_expiry_seconds = 7 * 86'400;
constexpr std::int64_t max_lag_transactions = 100'000;
constexpr std::int64_t max_clock_skew_ms = 5'000;
/// A sync, a commit or the log's reader that takes this long has stalled.
constexpr std::int64_t stall_ms = 5'000;

constexpr const char* free_space_advice =
    "free up space on the file system of its data directory, or enlarge it. Remove nothing from "
    "that directory. See docs/operate/troubleshooting.md#full-disk";

/// What a finding means for the routes. The highest one decides. `/health` fails from `degraded`
/// on, and `/health/ready` from `unready` on.
enum class impact : std::uint8_t {
  none,
  degraded,
  unready,
  read_only,
  no_leader,
  unresponsive,
  starting,
  restarting,
  stopping,
};

const char* status_of(impact highest) {
  constexpr std::array statuses{"serving",      "degraded", "degraded", "read_only", "starting",
                                "unresponsive", "starting", "degraded", "stopping"};
  return statuses.at(static_cast<std::size_t>(highest));
}

using status_values = member_report::values;

/// Returns 0 for a missing value.
std::int64_t amount_in(const status_values& values, std::string_view name) {
  return number_in(values, name).value_or(0);
}

/// The status of the first component with this role; empty if it has not answered.
const status_values& status_of_role(const member_report& report, std::string_view role) {
  static const status_values none;
  const auto found = std::ranges::find(report.components, role, &member_report::component::role);
  return found != report.components.end() && found->answered ? found->status : none;
}

/// Reads the id from the name of a fact such as `learner_lag:2`.
server_id member_in(std::string_view fact) {
  fact.remove_prefix(fact.find(':') + 1);
  server_id member;
  std::from_chars(fact.data(), fact.data() + fact.size(), member.value);
  return member;
}

enum class disk_state : std::uint8_t { working, full, stalled };

disk_state disk_state_of(const member_report& report) {
  const auto& broadcast = status_of_role(report, "broadcast");
  const auto space = text_in(broadcast, "space_available");
  if (space == "false") return disk_state::full;
  // A member of release 0.3.0 does not say why it cannot log.
  if (text_in(broadcast, "logging") == "false")
    return space.empty() ? disk_state::full : disk_state::stalled;
  return amount_in(status_of_role(report, "storage"), "sync_pending_ms") >= stall_ms
             ? disk_state::stalled
             : disk_state::working;
}

finding finding_named(std::string_view name, severity level, std::string message,
                      std::string advice) {
  const auto kind = std::ranges::find(finding_kinds, name, &finding_kind::name);
  TROUPE_CHECK(kind != finding_kinds.end(), "every finding is in the list of kinds");
  return {std::string{name}, std::string{kind->check}, level, std::move(message),
          std::move(advice)};
}

class member_judge {
public:
  member_judge(const member_report& report, const circumstances& known)
      : report_(report), known_(known), broadcast_(status_of_role(report, "broadcast")),
        storage_(status_of_role(report, "storage")), tree_(status_of_role(report, "tree")) {}

  verdict run() && {
    if (known_.stopping) raise(impact::stopping, "the server is stopping");
    check_service();
    check_followers();
    check_members();
    check_disk();
    check_process();
    check_clock();
    check_budgets();
    check_deployment();
    for (const auto& component : report_.components) {
      check_state(component);
      check_warnings(component);
      check_certificate(component);
      check_exposure(component);
      check_refusals(component.status);
      check_application(component);
    }
    result_.status = status_of(highest_);
    result_.ready = highest_ < impact::unready;
    return std::move(result_);
  }

private:
  /// The reference is valid until the next call.
  finding& add(std::string_view name, severity level, std::string message, std::string advice,
               impact effect = impact::none) {
    return add(finding_named(name, level, std::move(message), std::move(advice)), effect);
  }

  finding& add(finding found, impact effect) {
    if (effect != impact::none) raise(effect, found.message);
    return result_.findings.emplace_back(std::move(found));
  }

  /// The cause of the status comes first in the reason.
  void raise(impact effect, const std::string& cause) {
    auto& reason = result_.reason;
    if (reason.empty())
      reason = cause;
    else
      reason = effect > highest_ ? cause + "; " + reason : reason + "; " + cause;
    highest_ = std::max(highest_, effect);
  }

  void check_service() {
    if (text_in(broadcast_, "mode") == "starting") {
      const auto awaited = text_in(broadcast_, "waiting_for");
      add("not_serving", severity::warning,
          "the server is recovering its data or has no leader" +
              (awaited.empty() ? "" : ", and waits for " + awaited),
          "if it is still starting, wait. Otherwise run `troupe doctor`. See "
          "docs/operate/troubleshooting.md#no-leader",
          impact::no_leader);
    } else if (amount_in(broadcast_, "commit_pending_ms") >= stall_ms && can_store(report_)) {
      add("writes_stalled", severity::critical,
          "writes hang, because no quorum of the voters acknowledges them",
          "repair the other voters, whose disks may be full or hanging; `troupe doctor` names them",
          impact::degraded);
    }
  }

  /// Only a leader has these facts.
  void check_followers() {
    if (text_in(broadcast_, "mode") != "leader") return;
    const auto self = text_in(broadcast_, "leader");
    for (const auto& [name, value] : broadcast_) {
      if (name.starts_with("member_weight:") && value != "0") {
        const auto id = std::to_string(member_in(name).value);
        if (id == self || text_in(broadcast_, "learner_synced:" + id) == "true") continue;
        add("voter_missing", severity::warning, "is a voter, but does not follow the leader",
            "return it to service before you stop any other member")
            .member = member_in(name);
      } else if (name.starts_with("learner_lag:")) {
        const auto lag = amount_in(broadcast_, name);
        if (lag <= max_lag_transactions) continue;
        add("member_lagging", severity::warning,
            "is " + count_text(lag, "transaction") + " behind the leader",
            "check its disk and its network; `slow_sync` in its log points to the disk")
            .member = member_in(name);
      }
    }
  }

  void check_members() {
    for (const auto& fact : report_.status) {
      if (!fact.first.starts_with("member_unlinked:")) continue;
      add("link_down", severity::warning, "has no link to this server",
          "run `troupe doctor`. If that member runs, check the network; an election may need the "
          "link")
          .member = member_in(fact.first);
    }
    if (const auto count = amount_in(report_.status, "member_differences"); count > 0) {
      add("members_differ", severity::warning,
          "the members differ in " + count_text(count, "point"),
          "run `troupe doctor`, which names each difference, and finish the rollout");
    }
    // An older release or an option holds the level on purpose. An absent member may be forgotten.
    if (const auto absent = number_in(tree_, "level_awaits")) {
      add("level_blocked", severity::warning,
          "is absent, and keeps the feature level at " + text_in(tree_, "feature_level"),
          "start it with the release of the other members, or remove it from the ensemble. See "
          "docs/operate/operations.md#feature-level")
          .member = {static_cast<std::uint32_t>(*absent)};
    }
  }

  void check_disk() {
    const auto mode = text_in(broadcast_, "mode");
    // No write needs the disk of an observer.
    const auto effect = mode == "observer" ? impact::degraded : impact::unready;
    switch (disk_state_of(report_)) {
    case disk_state::full:
      add(full_disk(known_.data_dir), mode == "standalone" ? impact::read_only : effect);
      return;
    case disk_state::stalled:
      add("disk_stalled", severity::critical,
          "cannot write its transaction log, because its disk hangs",
          "read the kernel's log, and check the disk or volume of its data directory. The server "
          "resumes when the disk does. See docs/operate/troubleshooting.md#slow-server",
          effect);
      return;
    case disk_state::working:
      break;
    }
    if (const auto slow_ms = amount_in(storage_, "last_slow_sync_ms"); slow_ms > 0) {
      add("disk_slow", severity::warning,
          "has a slow disk: a sync of its log took " + std::to_string(slow_ms) +
              " ms within the last minute",
          "give the data directory a disk of its own. See "
          "docs/operate/troubleshooting.md#slow-server");
    }
    if (!number_in(storage_, "free_bytes")) return;
    // A snapshot is no larger than the tree's estimate of its memory.
    const auto needed = static_cast<double>(amount_in(storage_, "log_reserve_bytes")) +
                        static_cast<double>(amount_in(tree_, "size_bytes"));
    const auto free = static_cast<double>(amount_in(storage_, "free_bytes"));
    if (free >= needed + disk_margin_bytes) return;
    add("disk_low", free < needed ? severity::critical : severity::warning,
        "has " + size_text(free) +
            " of free disk space; the log and the next snapshot need up to " + size_text(needed),
        free_space_advice);
  }

  /// A `limit` of 0 is none.
  static severity severity_of_share(std::int64_t used, std::int64_t limit) {
    const auto reaches = [&](double share) {
      return static_cast<double>(used) >= static_cast<double>(limit) * share;
    };
    if (limit <= 0 || !reaches(warning_share)) return severity::ok;
    return reaches(critical_share) ? severity::critical : severity::warning;
  }

  void check_bytes(std::string_view name, const std::string& subject, std::int64_t bytes,
                   std::int64_t limit, const std::string& effect, std::string advice,
                   std::string detail = {}) {
    const auto level = severity_of_share(bytes, limit);
    if (level == severity::ok) return;
    add(name, level,
        subject + " " + size_text(static_cast<double>(bytes)) + " of " +
            size_text(static_cast<double>(limit)) + "; at the limit, " + effect,
        std::move(advice))
        .detail = std::move(detail);
  }

  void check_process() {
    const auto& status = report_.status;
    check_bytes("memory_low", "the process uses", amount_in(status, "memory_resident_bytes"),
                amount_in(status, "memory_limit_bytes"), "it is killed or stalls",
                "give it more memory. `troupe top` shows the busiest clients and mounts");
    const auto files = amount_in(status, "open_files");
    const auto usable = amount_in(status, "usable_files");
    if (const auto level = severity_of_share(files, usable); level != severity::ok) {
      add("files_low", level,
          "has " + count_text(files, "open file") + "; from " + std::to_string(usable) +
              " on, its limit of open files makes it refuse connections",
          "raise LimitNOFILE or `ulimit -n`, or close unused clients; `troupe sessions` lists "
          "them");
    }
    const auto dropped = amount_in(status, "log_lines_dropped_recent");
    if (dropped <= 0 && amount_in(status, "log_stalled_ms") < stall_ms) return;
    add("log_stalled", severity::warning,
        "the reader of its log has stalled" +
            (dropped > 0
                 ? ", and it has dropped " + count_text(dropped, "line") + " within five minutes"
                 : ""),
        "check the program or file that takes its standard error, such as journald");
  }

  void check_clock() {
    const auto period = [](std::int64_t ms) { return period_text(std::abs(ms / 1000)); };
    const auto skew = amount_in(tree_, "clock_skew_ms");
    if (skew > max_clock_skew_ms || skew < -max_clock_skew_ms) {
      add("clock_skew", severity::warning,
          "its clock is " + period(skew) + (skew > 0 ? " ahead of" : " behind") +
              " the ensemble's time",
          "correct this machine's clock, and check its time synchronisation. The ensemble follows "
          "a step that most voters show for a minute");
    }
    if (const auto step = amount_in(tree_, "clock_step_ms"); step != 0) {
      add("clock_stepped", severity::warning,
          "the ensemble's time has followed the clocks " + period(step) +
              (step > 0 ? " forwards" : " backwards") + " within the last hour",
          "check that the machines' clocks are right now. Schedules and the expiry of tokens "
          "follow the new time; durations are not affected");
    }
  }

  void check_budgets() {
    const std::string more_room =
        "provide more memory and a higher `tree.max_bytes` for all members. "
        "See docs/operate/troubleshooting.md#full-tree";
    const auto largest = text_in(tree_, "largest_subtree");
    check_bytes("tree_nearly_full", "the tree takes", amount_in(tree_, "size_bytes"),
                amount_in(tree_, "max_bytes"), "writes that make it grow are refused",
                "ask the owners of large subtrees to delete unused znodes, or " + more_room,
                largest.empty() ? "" : "the largest subtree is " + largest);
    check_bytes(
        "bulk_nearly_full", "the messages of all mounts take", amount_in(tree_, "bulk_bytes"),
        amount_in(tree_, "bulk_max_bytes"), "new messages can be refused",
        "check the consumers of the largest mounts in `troupe recipe list`, or " + more_room);
    for (const auto& component : report_.components) {
      const auto& mount = component.mount;
      if (mount.empty()) continue;
      check_bytes("mount_nearly_full", "the mount " + mount + " takes",
                  amount_in(tree_, "mount_bytes:" + mount),
                  amount_in(tree_, "mount_max_bytes:" + mount), "new work is refused",
                  "consume or delete data in the mount, or raise `" + component.name +
                      ".max_mount_bytes` on all members and run `troupe reload` on each");
    }
  }

  void check_deployment() {
    if (auto errors = text_in(report_.status, "deployment_errors"); !errors.empty()) {
      add("deployment_invalid", severity::warning,
          "its last reload found the deployment file invalid, so it could not restart",
          "correct the file, and run `troupe reload`. Do not restart the server before that")
          .detail = std::move(errors);
    }
    // Only the member knows its paths, so it words these findings itself.
    constexpr std::string_view prefix = "zookeeper_package:";
    for (const auto& [name, message] : report_.status) {
      if (!name.starts_with(prefix)) continue;
      add("zookeeper_package", severity::warning, message,
          text_in(report_.status, "zookeeper_package_advice:" + name.substr(prefix.size())))
          .needs_restart = true;
    }
  }

  void check_state(const member_report::component& component) {
    if (const auto alarm = text_in(component.status, "alarm"); !alarm.empty()) {
      add("history_conflict", severity::critical, alarm,
          "take the steps that this finding names, and do not delete any data directory. See "
          "docs/internals/history-checks.md#between-members",
          impact::degraded);
    }
    if (component.ready && component.answered) return;
    const auto subject = "component '" + component.name + "' (" + component.type + ")";
    auto effect = component.ready          ? impact::unresponsive
                  : component.restarts > 0 ? impact::restarting
                                           : impact::starting;
    if (known_.dispensable.contains(component.name)) effect = impact::none;
    const auto failure = text_in(component.status, "last_failure");
    if (!component.ready && !failure.empty()) {
      add("component_down", severity::critical, subject + " has failed: " + failure,
          "remove that cause; the server keeps restarting the component. `component_failed` in its "
          "log has the details",
          std::max(effect, impact::degraded));
    } else if (!component.answered) {
      add("component_stalled", severity::warning, subject + " does not answer",
          "check the machine for swapping and processor load. See "
          "docs/operate/troubleshooting.md#slow-server",
          effect);
    } else if (text_in(broadcast_, "waiting_for").empty()) {
      // Without a leader, components wait for a reason that has its own finding.
      const auto reason = text_in(component.status, "warning");
      add("component_down", severity::warning,
          subject + " is not ready" + (reason.empty() ? "" : ": " + reason),
          "let it start. If this lasts, read the member's log", effect);
    }
  }

  /// The tree's warnings repeat its budgets, and `check_state` has those of a starting component.
  void check_warnings(const member_report::component& component) {
    const bool has_quarantine = !text_in(component.status, "quarantine:1").empty();
    if (component.role == "tree" || (!component.ready && !has_quarantine)) return;
    for (const auto& [name, text] : component.status) {
      if (name != "warning") continue;
      if (has_quarantine) {
        add("quarantine", severity::warning, text,
            "get a fixed version of the plugin. See docs/extend/plugin-faults.md");
      } else {
        add("component_warning", severity::info, text,
            "check the options of component " + component.name + ", and read the member's log");
      }
    }
  }

  void check_certificate(const member_report::component& component) {
    if (text_in(component.status, "tls_reload_failing") == "true") {
      add("tls_reload_failing", severity::warning,
          "component " + component.name + " cannot load its TLS files, and uses the previous ones",
          "correct the files before the member restarts; `tls_reload_failed` in its log has the "
          "reason");
    }
    const auto expired = text_in(component.status, "tls_expired");
    const auto left =
        expired.empty() ? number_in(component.status, "tls_expiry_seconds") : std::int64_t{0};
    if (!left || *left >= warning_expiry_seconds) return;
    add("certificate_expiring",
        *left < critical_expiry_seconds ? severity::critical : severity::warning,
        "the certificate, CA or revocation list of component " + component.name +
            (*left > 0 ? " expires in " + period_text(*left) : " has expired") +
            (expired.empty() ? "" : " (" + expired + ")"),
        "renew the file; the server loads it without a restart. See "
        "docs/operate/security.md#rotation",
        expired.empty() ? impact::none : impact::degraded);
  }

  void check_exposure(const member_report::component& component) {
    if (const auto path = text_in(component.status, "open_znode"); !path.empty()) {
      add("open_acl", severity::warning,
          "the ACL of a znode lets all clients read it, although its parent's ACL does not",
          "ask its owner to give it and its siblings the parent's ACL with `troupe setacl -R`. If "
          "it is meant to be open, pass --ignore open_acl to `troupe doctor`")
          .detail = "the znode is " + path;
    }
    const auto address = text_in(component.status, "open_port");
    if (address.empty() || (known_.has_access_control && component.role != "peer")) return;
    add("open_port", severity::warning,
        "other hosts can use " + address + " (" + component.name + ") without authentication",
        component.role == "peer"
            ? "let only the members reach the port, and set up a shared secret or TLS: see "
              "docs/operate/peers.md"
            : "give the port's clients credentials, and only then require them: see "
              "docs/operate/security.md. If a firewall protects the port, pass --ignore open_port "
              "to `troupe doctor`")
        .needs_restart = true;
  }

  void check_refusals(const status_values& status) {
    const auto client = [&](const char* fact) {
      const auto name = text_in(status, fact);
      return name.empty() ? name : "the client is " + name;
    };
    if (const auto count = amount_in(status, "watch_refusals_recent"); count > 0) {
      add("watches_refused", severity::warning,
          "has refused " + count_text(count, "watch request") +
              " within five minutes, because watches have used up their memory",
          "make the client with the most watches use fewer, or raise `tree.max_watch_bytes`")
          .detail = client("largest_watcher");
    }
    if (const auto count = amount_in(status, "waiting_refusals_recent"); count > 0) {
      add("waiting_refused", severity::warning,
          "has refused " + count_text(count, "waiting HTTP request") +
              " within five minutes, because their slots were taken",
          "make the client with the most watches and waiting calls use fewer, or raise "
          "`max_connections` of gateway.http")
          .detail = client("largest_waiter");
    }
  }

  void check_application(const member_report::component& component) {
    const auto owner =
        component.mount.empty() ? "component " + component.name : "the mount " + component.mount;
    for (const auto& [fact, count] : component.status) {
      if (!fact.starts_with(recipe_finding_prefix) || count == "0") continue;
      const auto name = fact.substr(recipe_finding_prefix.size());
      add({name, "recipe", severity::info,
           owner + " has " + text_in(component.status, "finding_subject:" + name) + ": " + count,
           text_in(component.status, "finding_advice:" + name)},
          impact::none);
    }
  }

  const member_report& report_;
  const circumstances& known_;
  const status_values &broadcast_, &storage_, &tree_;
  impact highest_ = impact::none;
  verdict result_;
};

}  // namespace

verdict judge(const member_report& report, const circumstances& known) {
  return member_judge{report, known}.run();
}

bool can_store(const member_report& report) { return disk_state_of(report) == disk_state::working; }

finding full_disk(const std::string& data_dir) {
  return finding_named(
      "disk_full", severity::critical,
      "cannot write its transaction log" + (data_dir.empty() ? "" : ": no space in " + data_dir),
      std::string{
          "its log event `no_space` or `disk_lags` gives the cause. If the disk is full, "} +
          free_space_advice);
}

}  // namespace troupe::health
