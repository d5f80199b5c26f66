#include "runtime/program/cli/doctor/core/report_checks.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "runtime/server/compose/health/judge.hpp"

namespace troupe::cli::doctor {
namespace {

/// One member sees only a part of these. Doctor words them from the reports of all members.
constexpr auto compared_findings = std::to_array<std::string_view>(
    {"not_serving", "voter_missing", "voters", "link_down", "members_differ", "quarantine"});

finding finding_about(server_id reporter, health::finding found) {
  const auto source = std::ranges::find(check_names, std::string_view{found.check});
  TROUPE_CHECK(source != check_names.end(), "doctor knows the check of every finding");
  return {found.level,
          static_cast<check>(source - check_names.begin()),
          {found.member.value != 0 ? found.member : reporter},
          found.message + (found.detail.empty() ? "" : "; " + found.detail),
          std::move(found.advice),
          found.needs_restart,
          std::move(found.name)};
}

std::string object_sentences(const health::ensemble_finding& found) {
  constexpr std::size_t max_sentences = 5;
  const auto shown = std::min(found.objects.size(), max_sentences);
  const auto text = joined(std::span{found.objects}.first(shown), " ",
                           [](const auto& object) { return object.sentence; });
  const auto rest = found.objects.size() - shown + found.more_objects;
  return shown == 0 || rest == 0 ? text : formatted("{} And {} more.", text, rest);
}

/// Returns an empty text unless `wanted` is a recipe's finding that names objects.
std::string sentences_in(const member_report& report, const health::finding& wanted) {
  for (const auto& component : report.components) {
    for (const auto& found : health::application_findings(component))
      if (found.name == wanted.name && found.message == wanted.message)
        return object_sentences(found);
  }
  return {};
}

/// The verdict takes a missing fact for no trouble, but doctor says what it could not check.
void add_gaps(const member_state& member, std::vector<finding>& findings) {
  const auto add = [&](check source, const char* message, const char* advice) {
    findings.push_back({severity::unknown, source, {member.id}, message, advice});
  };
  const auto& report = *member.report;
  if (report.truncated) {
    add(check::report, "has too many components, plugins or options for one report",
        "check what the report leaves out in its /health and /status");
  }
  if (member.lacks_disk_measurement() && health::can_store(report)) {
    add(check::disk, "has no current measurement of its free disk space",
        "run `troupe doctor` again. If this persists, the disk may be hanging: read the kernel's "
        "log");
  }
  if (number_in(report.status, "memory_resident_bytes").value_or(0) <= 0 ||
      number_in(report.status, "memory_limit_bytes").value_or(0) <= 0) {
    add(check::memory, "does not report its memory",
        "monitor the process's memory in another way, and pass --ignore memory");
  }
}

/// Returns nothing without the report of a leader, which knows the voters.
std::optional<bool> quorum_shares_skew(const ensemble_state& state, int direction) {
  const auto* const leader = state.leader();
  const auto* const broadcast = leader != nullptr ? leader->component("broadcast") : nullptr;
  if (broadcast == nullptr) return std::nullopt;
  std::vector<server_id> sharing;
  for (const auto& member : state.members)
    if (member.report && health::skew_direction(*member.report) == direction)
      sharing.push_back(member.id);
  return health::voters_in(broadcast->status).is_quorum(sharing);
}

}  // namespace

void check_report(const ensemble_state& state, const member_state& member,
                  std::vector<finding>& findings) {
  const auto verdict = health::judge(
      *member.report,
      {.has_access_control = state.asked && state.asked->has_access_control,
       .quorum_shares_skew = quorum_shares_skew(state, health::skew_direction(*member.report))});
  for (const auto& found : verdict.findings) {
    if (std::ranges::count(compared_findings, std::string_view{found.name}) > 0) continue;
    findings.push_back(finding_about(member.id, found));
    findings.back().sentences = sentences_in(*member.report, found);
  }
  add_gaps(member, findings);
}

finding unwritable_log(server_id member) { return finding_about(member, health::full_disk()); }

}  // namespace troupe::cli::doctor
