#include "runtime/server/offline/stored_history.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <span>
#include <system_error>
#include <utility>

#include <troupe/base/text.hpp>

#include "actors/storage/core/file_format.hpp"
#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/clean_mark.hpp"
#include "actors/storage/files/housekeeper.hpp"
#include "actors/storage/files/segment_reader.hpp"
#include "actors/storage/files/tail_note.hpp"
#include "actors/tree/codec/txn_codec.hpp"
#include "runtime/server/reactor/posix_disk.hpp"

namespace troupe::offline {
namespace {

bool is_locked(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (fd < 0) return false;
  const bool locked = ::flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
  ::close(fd);
  return locked;
}

sdk::io_result<std::string> read_start(sdk::disk& disk, const std::string& path, std::size_t size) {
  const auto file = disk.open(path, sdk::disk::mode::read);
  if (!file) return file.error();
  std::string bytes(size, '\0');
  const auto got = (*file)->read_at(0, std::as_writable_bytes(std::span{bytes}));
  if (!got) return got.error();
  bytes.resize(*got);
  return bytes;
}

}  // namespace

result<storage::shared_keys> read_keys(const std::string& path) {
  if (path.empty()) return storage::shared_keys{};
  reactor::posix_disk disk{"."};
  auto text = read_start(disk, path, storage::max_key_file_bytes + 1);
  if (!text) {
    return failure{
        formatted("the key file {} cannot be read: {}; check the path and its permissions", path,
                  std::generic_category().message(text.error().code))};
  }
  auto keys = storage::key_ring::parse(*text);
  storage::wipe(*text);
  if (keys) return keys;
  return failure{formatted(
      "the key file {} is unusable: {}; name an intact copy of the server's encryption_key_file",
      path, keys.error().message)};
}

bool is_in_use(const std::string& directory) {
  return is_locked(directory) || is_locked(directory + "/lock");
}

std::optional<failure> check_key(sdk::disk& disk, const std::string& file,
                                 const storage::shared_keys& keys) {
  const auto start = read_start(disk, file, storage::inspected_bytes);
  if (!start) return failure{start.error().message};
  const auto info = storage::inspect_file(*start);
  if (!info || !info->key_id || (keys && keys->has(*info->key_id))) return {};
  const auto needs = formatted("{} is encrypted with the key {}", disk.full_path(file),
                               storage::hex16(*info->key_id));
  if (!keys) {
    return failure{needs + "; name the server's key file with --key-file, or for 'troupe export' "
                           "with --encryption-key-file"};
  }
  return failure{
      formatted("{}, but the key file has only {}; add the missing key to it, on a new line", needs,
                keys->list_ids())};
}

result<stored_history> stored_history::open(const std::string& directory,
                                            storage::shared_keys keys) {
  std::error_code ignored;
  if (!std::filesystem::is_directory(directory, ignored))
    return failure{directory +
                   " is not a directory, or is not accessible; name a server's node.data_dir"};
  return open(std::make_unique<reactor::posix_disk>(directory), std::move(keys));
}

result<stored_history> stored_history::open(std::unique_ptr<sdk::disk> disk,
                                            storage::shared_keys keys) {
  stored_history history;
  history.disk_ = std::move(disk);
  history.keys_ = std::move(keys);
  if (auto bad = history.read_small_files()) return *bad;
  if (auto bad = history.check_pending_repairs()) return *bad;
  if (auto bad = history.verify_snapshots()) return *bad;
  if (auto bad = history.verify_log()) return *bad;
  return history;
}

std::optional<failure> stored_history::read_small_files() {
  const auto identity = storage::read_identity(*disk_);
  if (!identity) return identity.error();
  if (!*identity) {
    return failure{formatted(
        "{} is not a data directory of Troupe: it has no file '{}'; name a server's node.data_dir",
        disk_->full_path(""), storage::identity_file)};
  }
  identity_ = **identity;
  const auto epochs = storage::read_epochs(*disk_);
  if (!epochs) return epochs.error();
  epochs_ = epochs->value_or(storage::epoch_facts{});
  return {};
}

std::optional<failure> stored_history::check_pending_repairs() const {
  for (const std::string directory : {"", storage::log_directory, storage::snapshot_directory}) {
    const auto names = disk_->list(directory);
    if (!names && names.error().code == ENOENT && directory == storage::snapshot_directory)
      continue;
    if (!names) return failure{names.error().message};
    for (const auto& name : *names) {
      const auto path = directory.empty() ? name : directory + "/" + name;
      if (path == storage::damaged_file) {
        return failure{disk_->full_path(path) +
                       " exists: the server has quarantined a corrupt history, and no leader has "
                       "replaced it yet. Use another member's data, or a backup"};
      }
      if (path == storage::cut_file || storage::number_in(name, storage::received_suffix)) {
        return failure{disk_->full_path(path) + " exists: the server stopped while it changed its "
                                                "history. Start and stop it once, then try again"};
      }
      if (!storage::number_in(name, ".log") && !storage::number_in(name, ".snapshot")) continue;
      if (auto bad = check_key(*disk_, path, keys_)) return bad;
    }
  }
  return {};
}

result<std::unique_ptr<storage::snapshot_reader>> stored_history::open_snapshot(zxid at) const {
  return storage::snapshot_reader::open(*disk_, identity_.instance, at, keys_);
}

std::optional<failure> stored_history::verify_snapshots() {
  const auto all = storage::list_snapshots(*disk_);
  if (!all && all.error().code == ENOENT) return {};  // A copy can lack an empty directory.
  if (!all) return failure{all.error().message};
  for (const auto at : *all) {
    auto& entry = snapshots_.emplace_back();
    entry.at = at;
    std::error_code error;
    const auto size =
        std::filesystem::file_size(disk_->full_path(storage::snapshot_path(at)), error);
    entry.file_bytes = error ? 0 : size;
    const auto reader = open_snapshot(at);
    if (const auto bad = reader ? (*reader)->verify() : std::optional{reader.error()}) {
      entry.corruption = bad->message;
      continue;
    }
    entry.encrypted = (*reader)->header().encrypted;
    base_ = {at, (*reader)->header().history_hash};
  }
  return {};
}

std::optional<failure> stored_history::verify_log() {
  const auto mark = storage::read_clean_mark(*disk_);
  if (!mark) return failure{mark.error().message};
  std::string unusable;
  for (const auto& snapshot : snapshots_) {
    if (!snapshot.corruption.empty())
      unusable += ". A snapshot is unusable: " + snapshot.corruption;
  }
  auto found = storage::scan_log(*disk_, identity_.instance, base_, keys_);
  if (!found) return failure{found.error().message + unusable};
  log_ = std::move(*found);
  const auto last = log_.last.zxid;
  if (!snapshots_.empty() && snapshots_.back().at > last) {
    return failure{formatted("{}. The log ends before this snapshot, with transaction {}. If the "
                             "snapshot stays unusable, use another member's data, or a backup",
                             snapshots_.back().corruption, storage::to_text(last))};
  }
  if (*mark) {
    clean_ = true;
    log_.committed = std::max(log_.committed, (*mark)->committed);
    if ((*mark)->end != log_.end || (*mark)->last != log_.last) {
      const auto what =
          "the log does not end where it did at the last clean shutdown, after transaction " +
          storage::to_text((*mark)->last.zxid);
      return failure{storage::log_damage(*disk_, log_.end, last, what).message};
    }
  }
  if (const auto tail = storage::check_tail(*disk_, log_); !tail)
    return failure{tail.error().message};
  if (epochs_.accepted < epochs_.current || epochs_.accepted < last.epoch()) {
    return failure{formatted("{} is missing, or older than the log, which ends with transaction "
                             "{}; use another member's data, or a backup",
                             disk_->full_path(storage::epochs_file), storage::to_text(last))};
  }
  return {};
}

std::optional<failure> stored_history::read_log(zxid after, const visitor& visit) const {
  auto segments = log_.history.segments_after(std::max(after, log_after()));
  if (segments.empty()) return {};
  storage::log_walk walk{
      *disk_, identity_.instance, {std::move(segments), log_.end, log_.last.zxid}, keys_};
  return decode_log(*disk_, walk, after,
                    [&](const txn& decided, std::uint64_t) { return visit(decided); });
}

std::optional<failure>
decode_log(const sdk::disk& disk, storage::log_walk& walk, zxid after,
           const std::function<result<bool>(const txn&, std::uint64_t history_hash)>& visit) {
  while (true) {
    const auto record = walk.next();
    if (!record) {
      const auto& error = record.error();
      const bool is_corrupt = error.code == EBADMSG || error.code == storage::invalid_content;
      return failure{
          error.message +
          (is_corrupt ? "; for these transactions, use another member's data, or a backup" : "")};
    }
    if (!*record) return {};
    if ((*record)->zxid <= after) continue;
    const auto decoded = tree::codec::decode(blob{(*record)->body});
    const auto more =
        decoded ? visit(*decoded, walk.place().point.hash) : result<bool>{decoded.error()};
    if (!more) {
      const auto end = walk.place().at;
      return failure{
          formatted("{}: transaction {} near offset {} is invalid: {}. If a newer release wrote "
                    "this data, run that release. Otherwise use another member's data, or a backup",
                    disk.full_path(storage::segment_path(end.segment)),
                    storage::to_text((*record)->zxid), end.offset, more.error().message)};
    }
    if (!*more) return {};
  }
}

}  // namespace troupe::offline
