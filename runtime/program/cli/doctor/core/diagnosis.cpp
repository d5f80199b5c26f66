#include "runtime/program/cli/doctor/core/diagnosis.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <tuple>
#include <utility>

#include <troupe/base/text.hpp>

#include "runtime/program/cli/doctor/core/quorum_checks.hpp"
#include "runtime/program/cli/doctor/core/report_checks.hpp"
#include "runtime/program/cli/doctor/core/wording.hpp"

namespace troupe::cli::doctor {
namespace {

constexpr const char* report_contents =
    "disk, memory, certificates, open ports, components and budgets";
constexpr const char* credentials_advice =
    "pass an administrator's identity with --auth, TROUPE_AUTH_TOKEN or --tls-certificate. See "
    "docs/operate/access-control.md#administrators";

finding unchecked(check source, const std::string& subject, const gap& missing) {
  constexpr std::array advice_by_cause{
      credentials_advice, "run `troupe doctor` again when the server serves clients",
      "run `troupe doctor` again, or ask another member with --server"};
  return {severity::unknown,
          source,
          {},
          formatted("not checked: {} ({})", subject, missing.reason),
          advice_by_cause.at(static_cast<std::size_t>(missing.why))};
}

/// A server closes a connection that is over one of its limits, and sends nothing.
bool was_closed_by_server(const std::string& reason) {
  constexpr std::array texts{"Peer disconnected", "Connection reset by peer", "Broken pipe"};
  return std::ranges::any_of(
      texts, [&](const char* text) { return reason.find(text) != std::string::npos; });
}

const char* connection_advice(const gap& missing, bool has_answered) {
  if (has_answered) {
    return "the server answers, but opening a session is a write. See the other findings, or its "
           "/health";
  }
  if (was_closed_by_server(missing.reason)) {
    return "the server closes new connections, as it does at its limit of open files or at "
           "`max_connections`. `connection_refused` in its log names the limit, and its /health "
           "still answers. List all members in --server, so that another one can answer";
  }
  return "check that the server runs, and that --server and the TLS options match its "
         "`gateway.rpc`. List all members in --server, so that another one can answer";
}

finding no_session(const gap& missing, bool has_answered) {
  if (missing.why == gap::cause::not_permitted) {
    return {severity::unknown,
            check::connection,
            {},
            "nothing was checked: " + missing.reason,
            credentials_advice};
  }
  return {severity::critical,
          check::connection,
          {},
          missing.reason,
          connection_advice(missing, has_answered)};
}

finding missing_report(const member_state& member) {
  return {severity::unknown,
          check::report,
          {member.id},
          formatted("has sent no current report, so its {} were not checked", report_contents),
          "run `troupe doctor` again. If this persists, read the member's /health and its log"};
}

finding quarantine_finding(const quarantine& entry) {
  const auto handler = handler_text(entry);
  const auto member = members_text({entry.member});
  const auto effect = entry.state == "call_refused"
                          ? formatted("one call to {} is refused", handler)
                          : formatted("{} is {}", handler, entry.state);
  const auto report =
      formatted("send the log of {} to the author of {}", member, plugin_text(entry));
  const auto advice =
      entry.expires
          ? "wait: this ends by itself. If it happens again, check that member's load, and " +
                report
          : report + ", and get a fixed version. Resuming the same version can crash or stall a "
                     "member again";
  return {entry.state == "quarantined" ? severity::critical : severity::warning,
          check::quarantine,
          {},
          formatted("{} after a {} on {} ({})", effect, entry.cause, member, plugin_text(entry)),
          advice + ". See docs/extend/plugin-faults.md"};
}

/// Takes the leader's level, or another member's if the leader's report is missing.
void add_level(const ensemble_state& state, diagnosis& result) {
  const auto* const leader = state.leader();
  for (const auto& member : state.members) {
    if (member.status("broadcast", "follows") == "zookeeper") continue;  // A trial has no level.
    const auto* const tree = member.component("tree");
    const auto level = tree != nullptr ? number_in(tree->status, "feature_level") : std::nullopt;
    if (!level || (result.ensemble_level && &member != leader)) continue;
    const auto obstacle = text_in(tree->status, "level_obstacle");
    result.ensemble_level = level;
    result.level_text = formatted("feature level {}{}", *level,
                                  obstacle.empty() ? "" : formatted(" ({})", obstacle));
  }
}

/// Returns whether it is safe to restart a member.
bool check_ensemble(const ensemble_state& state, std::vector<finding>& findings) {
  const auto& asked = *state.asked;
  const bool may_restart = check_quorum(state, findings);
  const bool lacks_quorum = std::ranges::count(findings, severity::critical, &finding::level) > 0;
  // Without a quorum, the lack of a session needs no finding of its own.
  if (!lacks_quorum && asked.waiting_for.empty()) {
    if (asked.mode == "standalone" && !asked.writable)
      findings.push_back(unwritable_log(asked.id));
    else if (state.session_gap)
      findings.push_back(no_session(*state.session_gap, true));
  }
  if (state.members_gap) {
    findings.push_back(unchecked(
        check::report, formatted("members, differences, {}", report_contents), *state.members_gap));
  }
  for (const auto& member : state.members) {
    if (member.report)
      check_report(state, member, findings);
    else if (member.connected)
      findings.push_back(missing_report(member));
  }
  for (const auto& [message, advice] : state.differences)
    findings.push_back(
        {severity::warning, check::difference, {}, message, advice, true, "members_differ"});
  if (state.quarantines_gap)
    findings.push_back(unchecked(check::quarantine, "quarantines", *state.quarantines_gap));
  for (const auto& entry : state.quarantines)
    findings.push_back(quarantine_finding(entry));
  return may_restart;
}

std::vector<finding> merge_members(std::vector<finding> findings) {
  std::vector<finding> merged;
  for (auto& next : findings) {
    const auto same = std::ranges::find_if(merged, [&](const finding& earlier) {
      return std::tie(earlier.level, earlier.source, earlier.message, earlier.advice) ==
             std::tie(next.level, next.source, next.message, next.advice);
    });
    if (same == merged.end())
      merged.push_back(std::move(next));
    else if (same->members != next.members)
      same->members.insert(same->members.end(), next.members.begin(), next.members.end());
  }
  return merged;
}

std::string summary_without_findings(const ensemble_state& state,
                                     const std::vector<std::string>& ignored,
                                     const std::string& level_text) {
  std::string summary = "no findings";
  if (state.members.size() > 1) summary += " on " + count_text(std::ssize(state.members), "member");
  if (const auto* const leader = state.leader()) {
    summary += state.members.size() > 1 ? formatted("; {} leads", members_text({leader->id}))
                                        : " on the single server";
  }
  if (!level_text.empty()) summary += "; " + level_text;
  for (const auto& name : ignored)
    summary += (&name == &ignored.front() ? "; ignored: " : ", ") + name;
  return summary;
}

}  // namespace

diagnosis diagnose(const ensemble_state& state, const std::vector<std::string>& ignored) {
  std::vector<finding> findings;
  if (!state.asked) {
    findings.push_back(no_session(state.session_gap.value_or(gap{}), false));
  } else if (!check_ensemble(state, findings)) {
    for (auto& problem : findings)
      if (problem.needs_restart) problem.advice.insert(0, "wait until all voters work. Then ");
  }
  std::erase_if(findings, [&](const finding& problem) {
    return std::ranges::find(ignored, name_of(problem.source)) != ignored.end();
  });
  findings = merge_members(std::move(findings));
  std::ranges::stable_sort(findings, [](const finding& a, const finding& b) {
    return a.level != b.level ? a.level > b.level : a.source < b.source;
  });
  diagnosis result;
  add_level(state, result);
  if (findings.empty()) {
    result.summary = summary_without_findings(state, ignored, result.level_text);
    return result;
  }
  if (findings.front().level != severity::info) result.level = findings.front().level;
  result.findings = std::move(findings);
  result.summary = summary_of(result, headline_of(result.findings.front()));
  return result;
}

std::string summary_of(const diagnosis& result, const std::string& headline) {
  const auto more = std::ssize(result.findings) - 1;
  return (result.level == severity::ok ? "the servers are healthy, but this needs attention: "
                                       : "") +
         headline + (more > 0 ? formatted(" (and {})", count_text(more, "more finding")) : "");
}

std::string_view name_of(check source) { return check_names.at(static_cast<std::size_t>(source)); }

int exit_code_of(severity level) {
  constexpr std::array codes{0, 0, 3, 1, 2};
  return codes.at(static_cast<std::size_t>(level));
}

std::string headline_of(const finding& problem) {
  if (problem.members.empty()) return problem.message;
  // A message has one member as its subject.
  return members_text(problem.members) + (problem.members.size() > 1 ? " (each): " : ": ") +
         problem.message;
}

}  // namespace troupe::cli::doctor
