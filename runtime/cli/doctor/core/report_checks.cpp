#include "runtime/cli/doctor/core/report_checks.hpp"

#include <string>
#include <string_view>
#include <utility>

#include "runtime/cli/doctor/core/wording.hpp"

namespace troupe::cli::doctor {
namespace {

// The warnings have the thresholds of configs/monitoring/alerts.yaml.
constexpr double warning_share = 0.8, critical_share = 0.95;
constexpr double disk_margin_bytes = 1e9;
constexpr std::int64_t critical_expiry_seconds = 86'400, warning_expiry_seconds = 7 * 86'400;

constexpr const char* free_space_advice =
    "free up space on the file system of its data directory, or enlarge it. Remove nothing from "
    "that directory. See docs/operate/troubleshooting.md#full-disk";

/// Returns 0 for a missing value.
double bytes_in(const member_report::values& values, std::string_view name) {
  return static_cast<double>(number_in(values, name).value_or(0));
}

class report_judge {
public:
  report_judge(const member_state& member, std::vector<finding>& findings)
      : member_(member), report_(*member.report), findings_(findings) {}

  void run(bool has_access_control) {
    if (report_.truncated) {
      add(severity::unknown, check::report,
          "has too many components, plugins or options for one report",
          "check what the report leaves out in its /health and /status");
    }
    check_disk();
    check_memory();
    check_budgets();
    check_zookeeper_package();
    for (const auto& component : report_.components) {
      check_component(component);
      check_certificate(component);
      check_open_znode(component);
    }
    check_open_ports(has_access_control);
  }

private:
  void add(severity level, check source, std::string message, std::string advice,
           bool needs_restart = false) {
    findings_.push_back(
        {level, source, {member_.id}, std::move(message), std::move(advice), needs_restart});
  }

  void check_disk() {
    if (member_.status("broadcast", "logging") == "false" &&
        member_.component("storage") != nullptr) {
      findings_.push_back(unwritable_log(member_.id));
      return;
    }
    if (member_.lacks_disk_measurement()) {
      add(severity::unknown, check::disk, "has no current measurement of its free disk space",
          "run `troupe doctor` again. If this persists, the disk may be hanging: read the kernel's "
          "log");
      return;
    }
    const auto* const storage = member_.component("storage");
    if (storage == nullptr || !number_in(storage->status, "free_bytes")) return;
    const auto* const tree = member_.component("tree");
    // A snapshot is no larger than the tree's estimate of its memory.
    const auto needed = bytes_in(storage->status, "log_reserve_bytes") +
                        (tree != nullptr ? bytes_in(tree->status, "size_bytes") : 0);
    const auto free = bytes_in(storage->status, "free_bytes");
    if (free >= needed + disk_margin_bytes) return;
    add(free < needed ? severity::critical : severity::warning, check::disk,
        "has " + size_text(free) +
            " of free disk space; the log and the next snapshot need up to " + size_text(needed),
        free_space_advice);
  }

  /// A `limit` of 0 is none.
  void check_share(check source, const std::string& subject, double bytes, double limit,
                   const std::string& effect, std::string advice) {
    if (limit <= 0 || bytes < limit * warning_share) return;
    add(bytes < limit * critical_share ? severity::warning : severity::critical, source,
        subject + " " + size_text(bytes) + " of " + size_text(limit) + "; at the limit, " + effect,
        std::move(advice));
  }

  void check_memory() {
    const auto resident = bytes_in(report_.status, "memory_resident_bytes");
    const auto limit = bytes_in(report_.status, "memory_limit_bytes");
    if (resident <= 0 || limit <= 0) {
      add(severity::unknown, check::memory, "does not report its memory, as in an embedded server",
          "monitor the process's memory in another way, and pass --ignore memory");
      return;
    }
    check_share(check::memory, "the process uses", resident, limit, "it is killed or stalls",
                "give it more memory. `troupe top` shows the busiest clients and mounts");
  }

  void check_budgets() {
    const auto* const tree = member_.component("tree");
    if (tree == nullptr) return;
    const auto& status = tree->status;
    const std::string more_room =
        "provide more memory and a higher `tree.max_bytes` for all members. "
        "See docs/operate/troubleshooting.md#full-tree";
    check_share(check::budget, "the tree takes", bytes_in(status, "size_bytes"),
                bytes_in(status, "max_bytes"), "writes that make it grow are refused",
                "ask the owners of large subtrees to delete unused znodes, or " + more_room);
    check_share(check::budget, "the messages of all mounts take", bytes_in(status, "bulk_bytes"),
                bytes_in(status, "bulk_max_bytes"), "new messages can be refused",
                "check the consumers of the largest mounts in `troupe recipe list`, or " +
                    more_room);
    for (const auto& component : report_.components) {
      const auto& mount = component.mount;
      if (mount.empty()) continue;
      check_share(check::budget, "the mount " + mount + " takes",
                  bytes_in(status, "mount_bytes:" + mount),
                  bytes_in(status, "mount_max_bytes:" + mount), "new work is refused",
                  "consume or delete data in the mount, or raise `" + component.name +
                      ".max_mount_bytes` on all members and run `troupe reload` on each");
    }
  }

  void check_component(const member_report::component& component) {
    const auto subject = "component " + component.name + " (" + component.type + ")";
    if (const auto alarm = text_in(component.status, "alarm"); !alarm.empty()) {
      add(severity::critical, check::history, alarm,
          "take the steps that this finding names, and do not delete any data directory. See "
          "docs/internals/history-checks.md#between-members");
    }
    const auto failure = text_in(component.status, "last_failure");
    if (!component.ready && !failure.empty()) {
      add(severity::critical, check::component, subject + " has failed: " + failure,
          "remove that cause; the server keeps restarting the component. `component_failed` in its "
          "log has the details");
    } else if (!component.answered) {
      add(severity::warning, check::component, subject + " does not answer",
          "check the machine for swapping and processor load. See "
          "docs/operate/troubleshooting.md#slow-server");
    } else if (!component.ready && member_.status("broadcast", "waiting_for").empty()) {
      // Without a leader, components wait for a reason that has its own finding.
      const auto reason = text_in(component.status, "warning");
      add(severity::warning, check::component,
          subject + " is not ready" + (reason.empty() ? "" : ": " + reason),
          "let it start. If this lasts, read the member's log");
    }
  }

  void check_certificate(const member_report::component& component) {
    if (text_in(component.status, "tls_reload_failing") == "true") {
      add(severity::warning, check::certificate,
          "component " + component.name + " cannot load its TLS files, and uses the previous ones",
          "correct the files before the member restarts; `tls_reload_failed` in its log has the "
          "reason");
    }
    const auto left = number_in(component.status, "tls_expiry_seconds");
    if (!left || *left >= warning_expiry_seconds) return;
    add(*left < critical_expiry_seconds ? severity::critical : severity::warning,
        check::certificate,
        "the certificate, CA or revocation list of component " + component.name +
            (*left > 0 ? " expires in " + period_text(*left) : " has expired"),
        "renew the file; the server loads it without a restart. See "
        "docs/operate/security.md#rotation");
  }

  void check_open_znode(const member_report::component& component) {
    const auto path = text_in(component.status, "open_znode");
    if (path.empty()) return;
    add(severity::warning, check::open_acl,
        "the ACL of " + path + " lets all clients read it, although its parent's ACL does not",
        "ask its owner to give it and its siblings the parent's ACL with `troupe setacl -R`. If it "
        "is meant to be open, pass --ignore open_acl");
  }

  /// Only the member knows its paths, so it words these findings itself.
  void check_zookeeper_package() {
    constexpr std::string_view prefix = "zookeeper_package:";
    for (const auto& [name, message] : report_.status) {
      if (!name.starts_with(prefix)) continue;
      add(severity::warning, check::zookeeper_package, message,
          text_in(report_.status, "zookeeper_package_advice:" + name.substr(prefix.size())), true);
    }
  }

  void check_open_ports(bool has_access_control) {
    for (const auto& component : report_.components) {
      const auto address = text_in(component.status, "open_port");
      if (address.empty() || (has_access_control && component.role != "peer")) continue;
      add(severity::warning, check::open_port,
          "other hosts can use " + address + " (" + component.name + ") without authentication",
          component.role == "peer"
              ? "let only the members reach the port, and set up a shared secret or TLS: see "
                "docs/operate/peers.md"
              : "give the port's clients credentials, and only then require them: see "
                "docs/operate/security.md. If a firewall protects the port, pass --ignore "
                "open_port",
          true);
    }
  }

  const member_state& member_;
  const member_report& report_;
  std::vector<finding>& findings_;
};

}  // namespace

void check_report(const member_state& member, bool has_access_control,
                  std::vector<finding>& findings) {
  report_judge{member, findings}.run(has_access_control);
}

finding unwritable_log(server_id member) {
  return {severity::critical,
          check::disk,
          {member},
          "cannot write its transaction log",
          std::string{"its log event `no_space` or `disk_lags` gives the cause. If the "
                      "disk is full, "} +
              free_space_advice};
}

}  // namespace troupe::cli::doctor
