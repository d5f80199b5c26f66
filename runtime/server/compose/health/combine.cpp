#include "runtime/server/compose/health/combine.hpp"

#include <algorithm>
#include <array>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/base/text.hpp>

#include "runtime/server/compose/health/judgement.hpp"
#include "runtime/server/compose/health/wording.hpp"

namespace troupe::health {
namespace {

/// These concern the replicated state or all members, whichever member reports them.
constexpr auto shared_findings = std::to_array<std::string_view>(
    {"writes_stalled", "voters", "members_differ", "clock_stepped", "quarantine", "timers_failing",
     "unserved_mount", "tree_nearly_full", "bulk_nearly_full", "mount_nearly_full", "open_acl",
     "backup_overdue", "backup_copy_failed"});

using findings_by_key = std::map<std::string, ensemble_finding>;

std::string finding_key(const std::string& name, server_id member) {
  return member.value == 0 ? name : name + ":" + std::to_string(member.value);
}

ensemble_finding as_ensemble_finding(server_id reporter, finding found) {
  if (found.member.value == 0 &&
      std::ranges::count(shared_findings, std::string_view{found.name}) == 0)
    found.member = reporter;
  if (found.name == "link_down")
    found.message = formatted("has no link to member {}", reporter.value);
  // The errors can quote a secret from the file, and this list can reach a chat.
  if (found.name == "deployment_invalid") found.detail.clear();
  return {finding_key(found.name, found.member),
          found.name,
          found.check,
          found.level,
          found.member,
          found.message,
          found.advice,
          found.detail};
}

findings_by_key findings_of_member(server_id member, const member_report& report) {
  const auto mode = text_in(status_of_role(report, "tree"), "access_control");
  const auto verdict = judge(report, {.has_access_control = mode == "on", .is_public = true});
  findings_by_key findings;
  for (const auto& found : verdict.findings) {
    if (found.check == "recipe") continue;
    const auto next = as_ensemble_finding(member, found);
    const auto [entry, is_new] = findings.try_emplace(next.key, next);
    if (is_new) continue;
    // Several components or mounts have the same trouble.
    entry->second.level = std::max(entry->second.level, next.level);
    entry->second.message += "; " + next.message;
    ++entry->second.more_objects;
  }
  for (const auto& component : report.components) {
    for (const auto& found : application_findings(component))
      findings.try_emplace(found.key, found);
  }
  return findings;
}

/// A missing voter also lacks its links, its report or its service, and that is the cause.
void explain_missing_voters(findings_by_key& findings) {
  for (auto& [key, voter] : findings) {
    if (voter.name != "voter_missing") continue;
    for (const auto* const name : {"link_down", "report", "not_serving"}) {
      if (const auto cause = findings.extract(finding_key(name, voter.member)))
        voter.message += "; " + cause.mapped().message;
    }
  }
}

}  // namespace

std::vector<ensemble_finding> combine(const current_reports& reports) {
  findings_by_key by_key;
  for (const auto& [member, report] : reports) {
    if (report == nullptr) {
      const auto key = finding_key("report", member);
      by_key[key] = {key,
                     "report",
                     "report",
                     severity::unknown,
                     member,
                     "has sent no current report",
                     "read that member's /health and its log"};
      continue;
    }
    const bool leads = text_in(status_of_role(*report, "broadcast"), "mode") == "leader";
    for (const auto& [key, found] : findings_of_member(member, *report)) {
      auto& kept = by_key.try_emplace(key, found).first->second;
      if (found.level > kept.level || (leads && found.level == kept.level)) kept = found;
    }
  }
  explain_missing_voters(by_key);
  std::vector<ensemble_finding> findings;
  findings.reserve(by_key.size());
  for (auto& entry : by_key)
    findings.push_back(std::move(entry.second));
  std::ranges::stable_sort(findings, std::greater{}, &ensemble_finding::level);
  return findings;
}

}  // namespace troupe::health
