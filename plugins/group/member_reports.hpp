/// What members report about their entities, and the findings that follow from it.
#pragma once

#include <cstdint>
#include <optional>

#include <troupe/sdk/findings.hpp>

#include "group_store.hpp"

namespace groups {

void store_report(sdk::txn& txn, const group_reader& group,
                  api::Groups::ReportParams::Reader report);
/// Leaves the fields empty if the member has no valid report.
void write_report(sdk::txn& txn, const group_reader& group, std::uint64_t incarnation,
                  api::MemberStatus::Builder status);

[[nodiscard]] std::optional<sdk::object_trouble> unreachable_member(sdk::txn& txn,
                                                                    const group_store& group);
[[nodiscard]] std::optional<sdk::object_trouble> stuck_key(sdk::txn& txn, const group_store& group);

}  // namespace groups
