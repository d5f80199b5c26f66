/// What members report about their entities, and the findings that follow from it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/sdk/findings.hpp>

#include "group_store.hpp"

namespace groups {

/// A key may have any bytes, but a finding is text. `?` replaces each other byte.
[[nodiscard]] std::string printable_prefix(std::string_view bytes);

void store_report(sdk::txn& txn, const group_reader& group,
                  api::Groups::ReportParams::Reader report);
/// Leaves the fields empty if the member has no valid report.
void write_report(sdk::txn& txn, const group_reader& group, std::uint64_t incarnation,
                  api::MemberStatus::Builder status);

[[nodiscard]] std::optional<sdk::object_trouble> unreachable_member(sdk::txn& txn,
                                                                    const group_store& group);
[[nodiscard]] std::optional<sdk::object_trouble> stuck_key(sdk::txn& txn, const group_store& group);

}  // namespace groups
