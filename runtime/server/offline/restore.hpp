/// Begins a new history from a backup, a survivor's data directory, or a copy of one.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <troupe/base/restore_info.hpp>

#include "runtime/server/offline/backup_file.hpp"
#include "runtime/server/offline/machine_ports.hpp"
#include "runtime/server/offline/revocations.hpp"

namespace troupe::offline {

struct restore_options {
  std::string file;            ///< The backup. Exactly one of the two sources is set.
  std::string from_directory;  ///< A stopped server's data. It may be `directory` itself.
  std::string directory;
  bool replace = false;  ///< `directory` may have a history. `from_directory` implies this.
  std::string key_file;  ///< Decrypts the source. May be empty.
  /// Encrypts the directory, unless it is empty. The default is `key_file`.
  std::optional<std::string> directory_key_file = {};
  bool compress = false;
  /// The default is the id in `directory`, else that in `from_directory`, else 1.
  std::optional<server_id> server = {};
  std::uint32_t min_epoch = 0;
  std::uint64_t supersedes = 0;  ///< The ensemble that the restored history replaces, or 0.
  bool run_missed = false;       ///< As in `restore_info`.
  wall_time now = {};
  machine_ports machine = system_machine();  ///< For `directory`; the source is on the real disk.
};

struct restore_report {
  backup_info source;
  restore_info record;
  server_id server;
  std::string kept = {};  ///< The path of the replaced history, if there was one.
  /// Empty unless the replaced history was readable, and had the source's users.
  std::optional<kept_revocations> revocations = {};
};

/// Makes `directory` that of a server that has run alone, and so may found an ensemble. It checks
/// the whole source first, and can be repeated after an interruption.
///
/// The restore counts as the first transaction of its epoch. Every position in the old history
/// therefore lies before the new snapshot, and a stream that resumes there gets an overrun.
result<restore_report> restore(const restore_options& options);

}  // namespace troupe::offline
