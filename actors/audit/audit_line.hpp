/// The text of the audit log. This is the only place that removes secrets from identities and ACLs.
#pragma once

#include <cstdint>
#include <string>

#include <troupe/base/audit_record.hpp>

namespace troupe::audit {

/// All return one JSON object in ASCII, with a final newline.
std::string audit_line(const audit_record& record);
std::string lost_lines_line(wall_time time, std::uint64_t count);
std::string omitted_denials_line(wall_time time, const std::string& address, std::uint64_t count);

}  // namespace troupe::audit
