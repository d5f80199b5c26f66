/// The directory of `troupe init`: a CA and the shared secrets, as `init-security` writes them, the
/// shared options, one directory for each member, and the administrator's login.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "runtime/program/cli/security/new_files.hpp"
#include "runtime/program/cli/security/site_layout.hpp"

namespace troupe::cli::security {

/// The texts of member.yaml, install.sh and the package's unit.
extern const char* const member_deployment;
extern const char* const member_installer;
extern const char* const member_unit;

/// Records the members. It is written last, so a site without it has not been handed out yet.
inline constexpr const char* site_record = "site.json";

/// The copy of the backup, in the directory of the member that restores it.
inline constexpr const char* site_backup = "restore.backup";

/// Makes each member's install.sh replace its data once, so that they found a new ensemble.
struct site_restore {
  std::string survivor = {};  ///< The host whose data is the source; empty for a backup.
  std::string ensemble = {};  ///< The id of the backup's ensemble, if it has one.
  bool run_missed = false;
  std::uint32_t min_epoch = 0;      ///< The operator's choice, or 0.
  std::uint32_t source_epoch = 0;   ///< That of the backup; 0 for a survivor.
  std::int64_t backup_time_ms = 0;  ///< 0 if the backup records none, and for a survivor.
  std::uint64_t backup_bytes = 0;   ///< 0 for a survivor.
};

/// A field without a value stands for that of the previous call.
struct site_change {
  std::vector<std::string> members = {};
  std::optional<std::vector<std::string>> observers = {};
  std::vector<std::string> aliases = {};
  bool rotates_secret = false;  ///< Takes the next of the rotation's two steps.
  std::optional<site_restore> restore = {};
};

struct site_plan {
  site_layout earlier;  ///< Empty for a new site.
  site_layout layout;
  std::string founder;  ///< The host that restores; empty without a restore.
  /// For `troupe backup restore`, each after a space.
  std::string restore_options;
  std::string expires;  ///< The day on which the new certificates expire.
  /// In the order of writing, in which a later call can complete an interrupted one.
  std::vector<new_file> files;
  std::vector<std::string> obsolete;  ///< The files to delete afterwards, if they exist.
  std::vector<std::string> warnings;
};

/// Returns the hosts of a list such as `db-1,10.0.0.2,[fd00::3]`, each in its canonical spelling.
/// @throws std::invalid_argument, which names `option`.
std::vector<std::string> parse_member_hosts(const std::string& option, const std::string& list);

/// Reads `directory`, and returns the files that complete it and renew its certificates. Only a
/// rotation replaces a secret.
/// @throws std::invalid_argument if the directory and the change do not fit together.
site_plan plan_site(const std::filesystem::path& directory, const site_change& change);

}  // namespace troupe::cli::security
