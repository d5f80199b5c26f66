/// What the audit log needs to know of a request: its operations and paths, without data.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/audit_record.hpp>
#include <troupe/base/operation.hpp>

namespace troupe::sdk::audit {

/// One operation of a request.
struct step {
  audit_event event = audit_event::read;  ///< `read` also stands for a check in a transaction.
  const char* operation = "";
  std::string path = {};
  acl new_acl = {};
  std::vector<step> then = {}, otherwise = {};  ///< The branches of a `choose`.
  bool reads_policy = false;                    ///< A query about users, roles or tokens.
};
using request_outline = std::vector<step>;

/// Cuts a path that would let one client fill the log with a few requests.
std::string bounded_path(std::string_view path);

/// Both return an empty outline for a request that is never recorded.
request_outline outline_of(const write_op& op);
request_outline outline_of(const read_op& op);

/// Appends a record for each change of a committed write, or for the step that failed. `common`
/// has the fields that all steps share.
void describe_write(const request_outline& outline, std::span<const write_result> results,
                    const audit_record& common, std::vector<audit_record>& records);
/// Appends a record with an unknown outcome for each change that the write may have made.
void describe_abandoned_write(const request_outline& outline, const audit_record& common,
                              std::vector<audit_record>& records);
/// Appends a record for each denied step.
void describe_read(const request_outline& outline, const read_result& result,
                   const audit_record& common, std::vector<audit_record>& records);

}  // namespace troupe::sdk::audit
