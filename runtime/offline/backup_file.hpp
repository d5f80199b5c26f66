/// Writes and checks a backup file, and restores a data directory from it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include <troupe/base/ids.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>

#include "actors/storage/core/key_ring.hpp"
#include "actors/storage/core/snapshot_format.hpp"
#include "runtime/offline/machine_ports.hpp"

namespace troupe::offline {

/// A restore raises the epoch by this much. A deployment uses about one epoch per start or
/// election, so the original has not got this far since the backup.
inline constexpr std::uint32_t restore_epoch_gap = 10'000;
/// ZooKeeper's clients compare zxids as signed numbers.
inline constexpr std::uint32_t max_restore_epoch = 2'000'000'000;

class stored_tree;

struct backup_source {
  std::uint64_t instance = 0;  ///< Identifies the data directory.
  storage::backup_stamp stamp = {};
};

struct backup_info {
  zxid last;
  backup_source source = {};
  bool encrypted = false;
  /// The remaining fields are 0 unless the tree was loaded.
  std::uint64_t znodes = 0;
  std::uint64_t sessions = 0;
};

backup_info info_of_header(const storage::snapshot_header& header);
/// Reads only the header.
result<backup_info> read_backup_info(const std::string& file);

/// Says why `newer` cannot stand in for `older`, which the text calls "it". Empty if it can.
std::string reason_to_keep(const backup_info& older, const backup_info& newer);

/// Writes `tree` into `file`, and syncs it. `keys` is null without encryption. `written` gets the
/// size of the file as it grows.
std::optional<failure> write_backup(stored_tree& tree, const backup_source& source,
                                    const storage::shared_keys& keys, const std::string& file,
                                    const std::function<void(std::uint64_t)>& written);

/// Checks every checksum, with constant memory and without a key.
result<backup_info> verify_backup_checksums(const std::string& file);

/// Loads the tree and compares it with its digest. `key_file` is empty without encryption.
result<backup_info> verify_backup(const std::string& file, const std::string& key_file);

struct restore_options {
  std::string file;
  std::string directory;
  std::string key_file;  ///< Decrypts the backup. May be empty.
  /// Encrypts the directory, unless it is empty. The default is `key_file`.
  std::optional<std::string> directory_key_file = {};
  bool compress = false;
  server_id server{1};
  std::uint32_t min_epoch = 0;
  std::uint64_t supersedes = 0;  ///< The ensemble that the restored history replaces, or 0.
  wall_time now = {};            ///< For the directory's record of the restore.
  machine_ports machine = system_machine();  ///< For `directory`; `file` is a real file.
};

struct restored_backup {
  backup_info backup;
  std::uint32_t epoch = 0;  ///< Every new transaction has a later epoch.
};

/// Creates the directory of a server that has run alone, and so may found an ensemble. The tree
/// gets a new session secret: no client can resume a session whose later writes are lost.
result<restored_backup> restore_backup(const restore_options& options);

}  // namespace troupe::offline
