/// Finds the CAs whose certificates a server rejects for lack of a revocation list.
#pragma once

#include <string>
#include <vector>

#include <troupe/base/tls.hpp>

namespace troupe::tls {

/// Describes each valid CA of the CA file that has signed none of the revocation lists. A CA that
/// has signed another CA of these files needs no list. Empty without lists, or if a file is faulty.
std::vector<std::string> authorities_without_crl(const files& from, wall_time now);

}  // namespace troupe::tls
