/// Writes the JSON of a `role::members::document`.
#pragma once

#include <string>
#include <vector>

#include <troupe/base/blob.hpp>
#include <troupe/base/time.hpp>

#include "runtime/server/compose/members/core/differences.hpp"

namespace troupe::compose {

struct listed_member {
  server_id id;
  bool connected = false;
  milliseconds report_age{0};
  const member_report* report = nullptr;  ///< Null if the member has sent none.
};

blob reports_document(server_id self, const std::vector<listed_member>& members,
                      const std::vector<member_difference>& differences,
                      const std::string& quorum_risk);

}  // namespace troupe::compose
