/// The directory of `troupe init`: a CA and the shared secrets, as `init-security` writes them, one
/// directory for each member, and the administrator's login.
#pragma once

#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "runtime/cli/security/new_files.hpp"

namespace troupe::cli::security {

/// The texts of member.yaml, install.sh and the package's unit.
extern const char* const member_deployment;
extern const char* const member_installer;
extern const char* const member_unit;

/// Records the members. It is written last, so a site without it has not been handed out yet.
inline constexpr const char* site_record = "site.json";

using site_members = std::map<int, std::string>;  ///< The hosts by member id.

struct site_plan {
  site_members earlier;  ///< Empty for a new site.
  site_members members;
  std::string expires;  ///< The day on which the new certificates expire.
  /// In the order of writing, in which a later call can complete an interrupted one.
  std::vector<new_file> files;
};

/// Returns the hosts of a list such as `db-1,10.0.0.2,[fd00::3]`, each in its canonical spelling.
/// @throws std::invalid_argument
std::vector<std::string> parse_member_hosts(const std::string& list);

bool is_loopback_host(const std::string& host);

/// Reads `directory`, and returns the files that complete it and renew its certificates. None of
/// them replaces a secret. Empty `members` or `aliases` stand for those of the previous call.
/// @param aliases further names by which clients reach every member.
/// @throws std::invalid_argument if the directory and the arguments do not fit together.
site_plan plan_site(const std::filesystem::path& directory, const std::vector<std::string>& members,
                    const std::vector<std::string>& aliases);

}  // namespace troupe::cli::security
