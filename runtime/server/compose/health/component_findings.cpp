// The findings about the budgets, the deployment file and each component.
#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/removable_metrics.hpp>

#include "runtime/server/compose/health/judgement.hpp"
#include "runtime/server/compose/health/wording.hpp"

namespace troupe::health {
namespace {

constexpr std::int64_t critical_expiry_seconds = 86'400, warning_expiry_seconds = 7 * 86'400;

void check_budgets(judgement& judged) {
  const std::string more_room =
      "provide more memory and a higher `tree.max_bytes` for all members. "
      "See docs/operate/troubleshooting.md#full-tree";
  const auto largest = text_in(judged.tree, "largest_subtree");
  // Data that goes when room is short fills no limit.
  const auto needed = [&judged](const std::string& size, const std::string& reclaimable) {
    return amount_in(judged.tree, size) -
           std::max<std::int64_t>(amount_in(judged.tree, reclaimable), 0);
  };
  check_bytes(judged, "tree_nearly_full", "the tree takes",
              needed("size_bytes", "reclaimable_bytes"), amount_in(judged.tree, "max_bytes"),
              "writes that make it grow are refused",
              "find the large subtrees with `troupe du`, and ask their owners to delete unused "
              "znodes, or " +
                  more_room,
              largest.empty() ? "" : "the largest subtree is " + largest);
  check_bytes(judged, "bulk_nearly_full", "the messages of all mounts take",
              needed("bulk_bytes", "bulk_reclaimable_bytes"),
              amount_in(judged.tree, "bulk_max_bytes"), "new messages can be refused",
              "check the consumers of the largest mounts in `troupe recipe list`, or " + more_room);
  for (const auto& component : judged.report.components) {
    const auto& mount = component.mount;
    if (mount.empty()) continue;
    check_bytes(judged, "mount_nearly_full", formatted("the mount {} takes", mount),
                needed("mount_bytes:" + mount, "mount_reclaimable_bytes:" + mount),
                amount_in(judged.tree, "mount_max_bytes:" + mount), "new work is refused",
                formatted("consume or delete data in the mount, or raise `{}.max_mount_bytes` on "
                          "all members and run `troupe reload` on each",
                          component.name));
  }
}

void check_backups(judgement& judged) {
  if (amount_in(judged.tree, "backup_copy_failed") > 0) {
    judged.add("backup_copy_failed", severity::warning,
               "the last attempt to copy a backup to its remote has failed",
               "read the error of `troupe backup rotate`, as with `journalctl -u troupe-backup`, "
               "and repeat it with --copy-only. If you have ended the copies on purpose, run "
               "`troupe delete /zookeeper/backup-copy-failed`");
  }
  const auto age_ms = amount_in(judged.tree, "backup_age_ms");
  const auto max_age_ms = amount_in(judged.tree, "backup_max_age_ms");
  if (max_age_ms <= 0 || age_ms <= max_age_ms) return;
  judged.add("backup_overdue", severity::warning,
             formatted("the last regular backup was recorded {} ago", period_text(age_ms / 1000)),
             "check the job that runs `troupe backup rotate`, as with `journalctl -u "
             "troupe-backup`. If you have ended it on purpose, run `troupe delete "
             "/zookeeper/backup`");
}

void check_deployment(judgement& judged) {
  if (auto errors = text_in(judged.report.status, "deployment_errors"); !errors.empty()) {
    judged
        .add("deployment_invalid", severity::warning,
             "its last reload found the deployment file invalid, so it could not restart",
             "correct the file, and run `troupe reload`. Do not restart the server before that")
        .detail = std::move(errors);
  }
  // Only the member knows its paths, so it words these findings itself.
  constexpr std::string_view prefix = "zookeeper_package:";
  for (const auto& [name, message] : judged.report.status) {
    if (!name.starts_with(prefix)) continue;
    if (judged.known.is_public) {
      judged.add("zookeeper_package", severity::warning,
                 "the server depends on ZooKeeper's package",
                 "run `troupe doctor` before you remove that package");
      return;
    }
    judged
        .add(
            "zookeeper_package", severity::warning, message,
            text_in(judged.report.status, "zookeeper_package_advice:" + name.substr(prefix.size())))
        .needs_restart = true;
  }
}

void check_state(judgement& judged, const member_report::component& component) {
  if (const auto alarm = text_in(component.status, "alarm"); !alarm.empty()) {
    judged.add("history_conflict", severity::critical, alarm,
               "take the steps that this finding names, and do not delete any data directory. See "
               "docs/internals/history-checks.md#between-members",
               impact::degraded);
  }
  if (component.ready && component.answered) return;
  const auto subject = formatted("component '{}' ({})", component.name, component.type);
  auto effect = component.ready          ? impact::unresponsive
                : component.restarts > 0 ? impact::restarting
                                         : impact::starting;
  if (judged.known.dispensable.contains(component.name)) effect = impact::none;
  const auto failure = text_in(component.status, "last_failure");
  if (!component.ready && !failure.empty()) {
    judged.add(
        "component_down", severity::critical, formatted("{} has failed: {}", subject, failure),
        "remove that cause; the server keeps restarting the component. `component_failed` in its "
        "log has the details",
        std::max(effect, impact::degraded));
  } else if (!component.answered) {
    judged.add("component_stalled", severity::warning, subject + " does not answer",
               "check the machine for swapping and processor load. See "
               "docs/operate/troubleshooting.md#slow-server",
               effect);
  } else if (text_in(judged.broadcast, "waiting_for").empty()) {
    // Without a leader, components wait for a reason that has its own finding.
    const auto reason = text_in(component.status, "warning");
    judged.add("component_down", severity::warning,
               formatted("{} is not ready{}", subject, reason.empty() ? "" : ": " + reason),
               "let it start. If this lasts, read the member's log", effect);
  }
}

/// The tree's warnings repeat its budgets, and `check_state` has those of a starting component.
void check_warnings(judgement& judged, const member_report::component& component) {
  const bool has_quarantine = !text_in(component.status, "quarantine:1").empty();
  if (component.role == "tree" || (!component.ready && !has_quarantine)) return;
  for (const auto& [name, text] : component.status) {
    if (name != "warning") continue;
    if (has_quarantine) {
      judged.add("quarantine", severity::warning, text,
                 "get a fixed version of the plugin. See docs/extend/plugin-faults.md");
    } else {
      judged.add("component_warning", severity::info, text,
                 formatted("check the options of component {}, and read the member's log",
                           component.name));
    }
  }
}

void check_certificate(judgement& judged, const member_report::component& component) {
  if (text_in(component.status, "tls_reload_failing") == "true") {
    judged.add(
        "tls_reload_failing", severity::warning,
        formatted("component {} cannot load its TLS files, and uses the previous ones",
                  component.name),
        "correct the files before the member restarts; `tls_reload_failed` in its log has the "
        "reason");
  }
  const auto expired = text_in(component.status, "tls_expired");
  const auto left =
      expired.empty() ? number_in(component.status, "tls_expiry_seconds") : std::int64_t{0};
  if (!left || *left >= warning_expiry_seconds) return;
  judged.add("certificate_expiring",
             *left < critical_expiry_seconds ? severity::critical : severity::warning,
             formatted("the certificate, CA or revocation list of component {}{}{}", component.name,
                       *left > 0 ? " expires in " + period_text(*left) : " has expired",
                       expired.empty() ? "" : formatted(" ({})", expired)),
             "renew the file; the server loads it without a restart. See "
             "docs/operate/security.md#rotation",
             expired.empty() ? impact::none : impact::degraded);
}

void check_exposure(judgement& judged, const member_report::component& component) {
  if (const auto path = text_in(component.status, "open_znode"); !path.empty()) {
    judged
        .add("open_acl", severity::warning,
             "the ACL of a znode lets all clients read it, although its parent's ACL does not",
             "ask its owner to give it and its siblings the parent's ACL with `troupe setacl -R`. "
             "If "
             "it is meant to be open, pass --ignore open_acl to `troupe doctor`")
        .detail = "the znode is " + path;
  }
  const auto address = text_in(component.status, "open_port");
  if (address.empty() || (judged.known.has_access_control && component.role != "peer")) return;
  if (judged.known.is_public) {
    if (judged.has("open_port")) return;
    judged.add("open_port", severity::warning, "the setup of a port needs a review",
               "run `troupe doctor`, which names the port");
    return;
  }
  judged
      .add("open_port", severity::warning,
           formatted("other hosts can use {} ({}) without authentication", address, component.name),
           component.role == "peer"
               ? "give the members a secret, and then remove `trusted_network`: see "
                 "docs/operate/peers.md#add-a-secret-to-a-running-ensemble"
               : "give the port's clients credentials, and only then require them: see "
                 "docs/operate/security.md. If a firewall protects the port, pass --ignore "
                 "open_port "
                 "to `troupe doctor`")
      .needs_restart = true;
}

void check_refusals(judgement& judged, const status_values& status) {
  const auto client = [&](const char* fact) {
    const auto name = text_in(status, fact);
    return name.empty() ? name : "the client is " + name;
  };
  if (const auto count = amount_in(status, "watch_refusals_recent"); count > 0) {
    judged
        .add("watches_refused", severity::warning,
             formatted(
                 "has refused {} within five minutes, because watches have used up their memory",
                 count_text(count, "watch request")),
             "make the client with the most watches use fewer, or raise `tree.max_watch_bytes`")
        .detail = client("largest_watcher");
  }
  if (const auto count = amount_in(status, "waiting_refusals_recent"); count > 0) {
    judged
        .add("waiting_refused", severity::warning,
             formatted("has refused {} within five minutes, because their slots were taken",
                       count_text(count, "waiting HTTP request")),
             "make the client with the most watches and waiting calls use fewer, or raise "
             "`max_connections` of gateway.http")
        .detail = client("largest_waiter");
  }
}

void check_application(judgement& judged, const member_report::component& component) {
  for (const auto& found : application_findings(component)) {
    judged.add({found.name, found.check, found.level, found.message, found.advice, found.detail},
               impact::none);
  }
}

/// `opening` begins the sentence of an object whose recipe gives none.
void read_objects(const status_values& status, std::string opening, ensemble_finding& found) {
  opening.front() = ascii::to_upper(opening.front());
  const auto stem = std::string{object_fact_prefix} + found.name;
  const auto text_prefix = stem + ":", sentence_prefix = stem + ".sentence:";
  auto& objects = found.objects;
  for (const auto& [fact, text] : status) {
    if (fact.starts_with(text_prefix))
      objects.push_back({fact.substr(text_prefix.size()), text, opening + text + "."});
    else if (!objects.empty() && fact.starts_with(sentence_prefix) &&
             fact.substr(sentence_prefix.size()) == objects.back().path)
      objects.back().sentence = text;
  }
  const auto omitted = std::max<std::int64_t>(
      amount_in(status, "finding_named:" + found.name) - std::ssize(objects), 0);
  found.is_truncated = omitted > 0;
  found.more_objects =
      static_cast<std::size_t>(omitted + amount_in(status, "finding_unnamed:" + found.name));
}

}  // namespace

std::vector<ensemble_finding> application_findings(const member_report::component& component) {
  const auto& status = component.status;
  const auto& mount = component.mount;
  const auto owner = mount.empty() ? "component " + component.name : "the mount " + mount;
  std::vector<ensemble_finding> findings;
  for (const auto& [fact, count] : status) {
    if (!fact.starts_with(recipe_finding_prefix) || count == "0") continue;
    const auto name = fact.substr(recipe_finding_prefix.size());
    const auto opening =
        formatted("{} has {}: ", owner, text_in(status, "finding_subject:" + name));
    const bool is_warning = text_in(status, "finding_severity:" + name) == "warning";
    findings.push_back({.key = name + ":" + (mount.empty() ? component.type : mount),
                        .name = name,
                        .check = "recipe",
                        .level = is_warning ? severity::warning : severity::info,
                        .message = opening + count,
                        .advice = text_in(status, "finding_advice:" + name),
                        .detail = text_in(status, sdk::finding_detail_prefix + name),
                        .mount = mount});
    read_objects(status, opening, findings.back());
  }
  return findings;
}

void judge_components(judgement& judged) {
  check_budgets(judged);
  check_backups(judged);
  check_deployment(judged);
  for (const auto& component : judged.report.components) {
    check_state(judged, component);
    check_warnings(judged, component);
    check_certificate(judged, component);
    check_exposure(judged, component);
    check_refusals(judged, component.status);
    check_application(judged, component);
  }
}

}  // namespace troupe::health
