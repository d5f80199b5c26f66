#include "runtime/server/compose/health/judge.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "runtime/server/compose/health/judgement.hpp"
#include "runtime/server/compose/health/wording.hpp"

namespace troupe::health {
namespace {

constexpr double warning_share = 0.8, critical_share = 0.95;

const char* status_of(impact highest) {
  constexpr std::array statuses{"serving",      "degraded", "degraded", "read_only", "starting",
                                "unresponsive", "starting", "degraded", "stopping"};
  return statuses.at(static_cast<std::size_t>(highest));
}

}  // namespace

std::int64_t amount_in(const status_values& values, std::string_view name) {
  return number_in(values, name).value_or(0);
}

const status_values& status_of_role(const member_report& report, std::string_view role) {
  static const status_values none;
  const auto found = std::ranges::find(report.components, role, &member_report::component::role);
  return found != report.components.end() && found->answered ? found->status : none;
}

finding finding_named(std::string_view name, severity level, std::string message,
                      std::string advice) {
  const auto kind = std::ranges::find(finding_kinds, name, &finding_kind::name);
  TROUPE_CHECK(kind != finding_kinds.end(), "every finding is in the list of kinds");
  return {std::string{name}, std::string{kind->check}, level, std::move(message),
          std::move(advice)};
}

severity severity_of_share(std::int64_t used, std::int64_t limit) {
  const auto reaches = [&](double share) {
    return static_cast<double>(used) >= static_cast<double>(limit) * share;
  };
  if (limit <= 0 || !reaches(warning_share)) return severity::ok;
  return reaches(critical_share) ? severity::critical : severity::warning;
}

void check_bytes(judgement& judged, std::string_view name, const std::string& subject,
                 std::int64_t bytes, std::int64_t limit, const std::string& effect,
                 std::string advice, std::string detail) {
  const auto level = severity_of_share(bytes, limit);
  if (level == severity::ok) return;
  judged
      .add(name, level,
           formatted("{} {} of {}; at the limit, {}", subject,
                     size_text(static_cast<double>(bytes)), size_text(static_cast<double>(limit)),
                     effect),
           std::move(advice))
      .detail = std::move(detail);
}

judgement::judgement(const member_report& facts, const circumstances& context)
    : report(facts), known(context), broadcast(status_of_role(facts, "broadcast")),
      storage(status_of_role(facts, "storage")), tree(status_of_role(facts, "tree")) {
  if (known.stopping) raise(impact::stopping, "the server is stopping");
}

finding& judgement::add(std::string_view name, severity level, std::string message,
                        std::string advice, impact effect) {
  return add(finding_named(name, level, std::move(message), std::move(advice)), effect);
}

finding& judgement::add(finding found, impact effect) {
  if (effect != impact::none) raise(effect, found.message);
  return result_.findings.emplace_back(std::move(found));
}

/// The cause of the status comes first in the reason.
void judgement::raise(impact effect, const std::string& cause) {
  auto& reason = result_.reason;
  if (reason.empty())
    reason = cause;
  else
    reason =
        effect > highest_ ? formatted("{}; {}", cause, reason) : formatted("{}; {}", reason, cause);
  highest_ = std::max(highest_, effect);
}

bool judgement::has(std::string_view name) const {
  return std::ranges::count(result_.findings, name, &finding::name) > 0;
}

verdict judgement::finish() && {
  result_.status = status_of(highest_);
  result_.ready = highest_ < impact::unready;
  return std::move(result_);
}

verdict judge(const member_report& report, const circumstances& known) {
  judgement judged{report, known};
  judge_ensemble(judged);
  judge_machine(judged);
  judge_components(judged);
  judge_mounts(judged);
  return std::move(judged).finish();
}

}  // namespace troupe::health
