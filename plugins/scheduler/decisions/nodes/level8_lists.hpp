/// Writes a job's lists as release 0.8.0 reads them. Only feature level 8 needs this file.
#pragma once

#include <string>

#include <troupe/base/decision.hpp>

namespace scheduler {

/// Creates the znode `list`/`key`, unless it exists. A missing `list` gets the ACL of `acl_source`.
/// Returns false if the parent of `list` is missing.
bool create_level8_entry(troupe::decision_tree& tree, const std::string& list,
                         const std::string& key, const std::string& value,
                         const std::string& acl_source);

}  // namespace scheduler
