/// Role `audit`, version 1: stores the audit records of the gateways.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <vector>

#include <troupe/base/audit_record.hpp>
#include <troupe/roles/handle.hpp>

namespace troupe::role::audit {

/// Has no reply. Gateways send every write and recipe call; the component selects what to keep.
struct append {
  std::vector<audit_record> records;
};

using actor = handle<append>;

inline constexpr const char* name = "audit";
inline constexpr int version = 1;

}  // namespace troupe::role::audit

TROUPE_MESSAGE(troupe::role::audit::append)
