#include "actors/storage/files/history_rewrite.hpp"

#include <cerrno>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/check.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/log_walk.hpp"
#include "actors/storage/files/log_writer.hpp"
#include "actors/storage/files/removal.hpp"
#include "actors/storage/files/snapshot_reader.hpp"
#include "actors/storage/files/snapshot_writer.hpp"
#include "actors/storage/files/tail_note.hpp"

namespace troupe::storage {
namespace {

constexpr std::size_t rewritten_batch_bytes = std::size_t{1024} * 1024;

/// The part of the log that a start replays.
log_extent replayed_extent(const scanned_log& log) {
  log_extent extent{{}, log.end, log.last.zxid};
  for (const auto& segment : std::span{log.segments}.subspan(log.first)) {
    const auto& header = segment.header;
    extent.segments.push_back({header.number, {header.previous, header.history_hash}});
  }
  return extent;
}

sdk::io_result<std::vector<encoded_txn>> read_batch(log_walk& walk) {
  std::vector<encoded_txn> txns;
  for (std::size_t bytes = 0; bytes < rewritten_batch_bytes;) {
    const auto next = walk.next();
    if (!next) return next.error();
    const auto& txn = *next;
    if (!txn) break;
    txns.push_back({txn->zxid, blob{txn->body}});
    bytes += size_in_log(txns.back());
  }
  return txns;
}

/// Writes the segment `number` under a temporary name.
sdk::io_status copy_log(sdk::disk& disk, std::uint64_t instance, const file_format& format,
                        const scanned_log& log, std::uint64_t number) {
  auto opened = disk.open(unfinished_base, sdk::disk::mode::create);
  if (!opened) return opened.error();
  const std::shared_ptr<sdk::file> file = std::move(*opened);
  log_walk walk{disk, instance, replayed_extent(log), format.keys};
  log_writer writer{disk, instance, {}, walk.place().point, false, nullptr, format};
  position end;
  do {
    auto txns = read_batch(walk);
    if (!txns) return txns.error();
    if (txns->empty() && !walk.at_end()) break;
    batch next{std::move(*txns), log.committed, std::nullopt};
    if (end == position{}) next.next = prepared_segment{number, 0, file};
    const auto written = writer.commit(next);
    if (!written) return written.error();
    if (!written->no_space.empty()) return sdk::io_error{ENOSPC, written->no_space};
    end = written->end;
  } while (!walk.at_end());
  if (walk.place().point != log.last)
    return sdk::io_error{EBADMSG, disk.full_path(log_directory) + " changed while it was read"};
  std::string last;
  record_codec{instance, number}.add_end(last, log.last.zxid);
  if (auto bad = file->write_at(end.offset, std::as_bytes(std::span{last}))) return bad;
  return file->sync();
}

sdk::io_status copy_chunks(snapshot_reader& from, snapshot_writer& to) {
  if (auto bad = to.begin()) return bad;
  while (true) {
    const auto next = from.next();
    if (!next) return sdk::io_error{EBADMSG, next.error().message};
    const auto& chunk = *next;
    if (!chunk) return to.finish(from.header().history_hash);
    if (chunk->size() > largest_chunk)
      return sdk::io_error{EBADMSG,
                           "a block of the snapshot is too large; please report this as a bug"};
    if (auto bad = to.add(chunk->view())) return bad;
  }
}

sdk::io_status rewrite_snapshot(sdk::disk& disk, std::uint64_t instance, const file_format& format,
                                zxid at) {
  const auto from = snapshot_reader::open(disk, instance, at, format.keys);
  if (!from) return sdk::io_error{EBADMSG, from.error().message};
  snapshot_writer to{disk, instance, at, (*from)->header().tree_digest, own_snapshot(at), format};
  auto bad = copy_chunks(**from, to);
  // The first error is the one to report; the next start removes what remains.
  if (bad) static_cast<void>(to.abandon());
  return bad;
}

/// Removes the files of `directory` with that suffix, except for the number `kept`.
sdk::io_status remove_others(sdk::disk& disk, const std::string& directory, std::string_view suffix,
                             std::optional<std::uint64_t> kept) {
  const auto names = disk.list(directory);
  if (!names) return names.error();
  const auto prefix = directory + "/";
  std::vector<std::string> paths;
  for (const auto& name : *names) {
    const auto number = number_in(name, suffix);
    if (number && number != kept) paths.push_back(prefix + name);
  }
  if (auto bad = retire(disk, directory, paths)) return bad;
  return disk.sync_directory(directory);
}

}  // namespace

sdk::io_status rewrite_history(sdk::disk& disk, std::uint64_t instance, const file_format& format,
                               const scanned_log& log, std::optional<zxid> snapshot) {
  TROUPE_CHECK(!log.segments.empty(), "there is a log to rewrite");
  const auto number = log.highest + 1;
  if (auto bad = copy_log(disk, instance, format, log, number)) {
    static_cast<void>(disk.remove(unfinished_base));
    return bad;
  }
  // A start reads from the newest segment that begins at or before the snapshot: now this one. The
  // log goes first because its version stops release 0.1.0, which merely skips a newer snapshot.
  if (auto bad = disk.rename(unfinished_base, segment_path(number))) return bad;
  if (auto bad = disk.sync_directory(log_directory)) return bad;
  if (auto bad = move_tail(disk, {number, segment_header_size})) return bad;
  std::optional<std::uint64_t> kept;
  if (snapshot) {
    kept = snapshot->value;
    if (auto bad = rewrite_snapshot(disk, instance, format, *snapshot)) return bad;
  }
  if (auto bad = remove_others(disk, snapshot_directory, ".snapshot", kept)) return bad;
  return remove_others(disk, log_directory, ".log", number);
}

}  // namespace troupe::storage
