#include "runtime/server/compose/members/core/quorum_risk.hpp"

#include <algorithm>
#include <cstdint>
#include <string_view>

#include <troupe/base/membership.hpp>
#include <troupe/base/text.hpp>

namespace troupe::compose {
namespace {

member_report::values broadcast_status(const member_report& report) {
  const auto found =
      std::ranges::find(report.components, "broadcast", &member_report::component::role);
  return found == report.components.end() ? member_report::values{} : found->status;
}

std::uint32_t status_number(std::string_view text) {
  return take_number<std::uint32_t>(text).value_or(0);
}

quorum_system reported_voters(const member_report& report) {
  member_list list;
  for (const auto& [name, value] : broadcast_status(report)) {
    const server_id member{status_number(std::string_view{name}.substr(name.find(':') + 1))};
    if (name.starts_with("member_weight:")) list.members[member].weight = status_number(value);
    if (name.starts_with("member_group:")) list.members[member].group = status_number(value);
  }
  return list.voters();
}

}  // namespace

bool acknowledges_writes(const member_report& report) {
  const auto status = broadcast_status(report);
  const auto has = [&](const char* name, const char* value) {
    return std::ranges::count(status, member_report::values::value_type{name, value}) > 0;
  };
  return has("serving", "true") && !has("logging", "false");
}

std::string quorum_risk(const member_report& own, const std::vector<server_id>& working) {
  const auto quorum = reported_voters(own);
  if (quorum.voters().empty()) return "the server cannot tell whether enough members are running";
  auto present = working;
  std::erase_if(present, [&](server_id member) { return !quorum.is_voter(member); });
  const auto missing = quorum.voters().size() - present.size();
  const auto is_dispensable = [&](server_id member) {
    auto others = present;
    std::erase(others, member);
    return quorum.is_quorum(others);
  };
  if (missing == 0 || (!present.empty() && std::ranges::all_of(present, is_dispensable))) return {};
  std::vector<std::uint32_t> absent;
  for (const auto voter : quorum.voters()) {
    if (std::ranges::count(present, voter) == 0) absent.push_back(voter.value);
  }
  const auto ids = joined(absent, ", ");
  return (missing == 1 ? formatted("member {} does", ids) : formatted("members {} do", ids)) +
         " not serve, and one more failure can stop the ensemble";
}

}  // namespace troupe::compose
