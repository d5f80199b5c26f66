#include "actors/storage/files/recovery.hpp"

#include <algorithm>
#include <cerrno>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/clean_mark.hpp"
#include "actors/storage/files/foreign_files.hpp"
#include "actors/storage/files/history_rewrite.hpp"
#include "actors/storage/files/housekeeper.hpp"
#include "actors/storage/files/installation.hpp"
#include "actors/storage/files/log_cut.hpp"
#include "actors/storage/files/removal.hpp"
#include "actors/storage/files/replacement.hpp"

namespace troupe::storage {
namespace {

using problem = std::optional<start_failure>;

problem to_problem(sdk::io_status status) {
  if (!status) return {};
  return failure{std::move(status->message)};
}

/// Removes what an interrupted process left unfinished in a directory.
sdk::io_status remove_unfinished(sdk::disk& disk, const std::string& directory) {
  const auto names = disk.list(directory);
  if (!names) return names.error();
  for (const auto& name : *names) {
    if (!is_unfinished_file(directory, name)) continue;
    if (auto bad = disk.remove(directory.empty() ? name : directory + "/" + name)) return bad;
  }
  return {};
}

problem check_clean_end(sdk::disk& disk, const clean_mark& mark, const scanned_log& log) {
  if (mark.end == log.end && mark.last == log.last) return {};
  return log_damage(disk, log.end, log.last.zxid,
                    formatted("the last shutdown was clean and left the log's end at offset {} of "
                              "segment {}, after transaction {}",
                              mark.end.offset, hex16(mark.end.segment), to_text(mark.last.zxid)));
}

/// A member of an ensemble that has lost its directory must not give the origins and session ids of
/// its former life again, which the others remember. So each directory counts its starts from
/// another number, and leaves the upper ones of the 24 bits in a session id for counting.
std::uint32_t starts_before(const directory_identity& identity) {
  return static_cast<std::uint32_t>(identity.instance >> 41U);
}

}  // namespace

namespace {

/// For a directory without `identity`.
problem check_not_interrupted(sdk::disk& disk) {
  if (!disk.open(creating_file, sdk::disk::mode::read)) return {};
  return failure{disk.full_path(identity_file) +
                 " is missing, because a restore or an import into this directory has not "
                 "finished. Nothing was changed. If that command was interrupted, run it again"};
}

/// A snapshot that the server may not read is not corrupt, so the history must stay in place.
problem check_snapshot_access(sdk::disk& disk) {
  const auto all = list_snapshots(disk);
  if (!all) return failure{all.error().message};
  for (const auto at : *all) {
    const auto file = disk.open(snapshot_path(at), sdk::disk::mode::read);
    if (!file && (file.error().code == EACCES || file.error().code == EPERM))
      return failure{file.error().message};
  }
  return {};
}

/// The `tail` file reveals a missing log. Without it, only the missing directory does.
problem check_log_directory(sdk::disk& disk) {
  const auto names = disk.list("");
  if (!names) return {};
  const auto has = [&](std::string_view name) { return std::ranges::count(*names, name) != 0; };
  if (has(log_directory) || has(tail_file) || has(damaged_file)) return {};
  const auto epochs = read_epochs(disk);
  if (!epochs || !*epochs || (*epochs)->current == 0) return {};
  return failure{
      formatted("{} is missing, although this server has had a history. Choices: put it back; {}",
                disk.full_path(log_directory), usual_choices)};
}

}  // namespace

result<std::unique_ptr<recovery>> recovery::open(sdk::disk& disk, server_id server,
                                                 std::uint64_t new_instance, on_damage policy,
                                                 const file_format& format) {
  std::unique_ptr<recovery> made{new recovery{disk, format}};
  if (auto bad = made->identify(server)) return failure{bad->message};
  if (auto bad = check_keys(disk, format.keys)) return *bad;
  if (auto bad = check_log_directory(disk)) return failure{bad->message};
  if (auto bad = made->make_directories()) return failure{bad->message};
  if (made->facts_.first_start) {
    if (auto bad = made->initialise({server, new_instance})) return failure{bad->message};
  }
  const auto finished = finish_setting_aside(disk);
  if (!finished) return finished.error();
  auto damaged = made->examine();
  if (damaged && policy == on_damage::replace) damaged = made->replace(*damaged);
  if (damaged) return failure{damaged->message};
  if (auto bad = made->check_epochs()) return failure{bad->message};
  if (auto bad = made->settle()) return failure{bad->message};
  if (format.keys) made->facts_.outdated = find_outdated_files(disk, format);
  return made;
}

problem recovery::examine() {
  if (auto bad = finish_changes()) return bad;
  if (auto bad = choose_snapshot()) return bad;
  auto bad = scan();
  if (!bad || bad->damage.empty()) return bad;
  auto denied = check_snapshot_access(disk_);
  return denied ? denied : bad;
}

problem recovery::replace(const start_failure& why) {
  if (why.damage.empty()) return why;
  const auto epochs = read_epochs(disk_);
  if (!epochs) return epochs.error();  // nobody else knows what was promised
  if (!*epochs || (*epochs)->current == 0 || !(*epochs)->shared) {
    return failure{why.message + ". The server has not replaced this history, because no other "
                                 "member is known to have a copy; copy this directory before you "
                                 "change it"};
  }
  const auto number = (*epochs)->start_number + 1;
  if (auto bad = to_problem(set_aside(disk_, number))) return bad;
  recovered_facts empty;
  empty.identity = facts_.identity;
  empty.warnings = std::move(facts_.warnings);
  empty.replaced = why.damage;
  facts_ = std::move(empty);
  snapshot_point_ = {};
  return examine();
}

problem recovery::identify(server_id server) {
  const auto found = read_identity(disk_);
  if (!found) return found.error();
  facts_.first_start = !*found;
  if (facts_.first_start) return check_not_interrupted(disk_);
  facts_.identity = **found;
  if (facts_.identity.server == server) return {};
  return failure{formatted("{}: this data directory belongs to server {}, but this is server {}; "
                           "correct node.id or node.data_dir",
                           disk_.full_path(identity_file), facts_.identity.server.value,
                           server.value)};
}

problem recovery::make_directories() {
  for (const auto* directory : {log_directory, snapshot_directory}) {
    if (auto bad = to_problem(disk_.make_directory(directory))) return bad;
  }
  if (facts_.first_start) {
    if (auto bad = check_emptiness()) return bad;
  }
  for (const auto* directory : {"", log_directory, snapshot_directory}) {
    if (auto bad = to_problem(remove_unfinished(disk_, directory))) return bad;
    // A process that was killed may have left names that are not durable yet.
    if (auto bad = to_problem(disk_.sync_directory(directory))) return bad;
  }
  return {};
}

problem recovery::initialise(directory_identity identity) {
  facts_.identity = identity;
  return to_problem(write_identity(disk_, identity));
}

problem recovery::check_emptiness() {
  const std::pair<std::string, std::vector<std::string>> signs[] = {
      {"", {epochs_file, clean_file, tail_file, cut_file, member_file, shared_file, damaged_file}},
      {log_directory, {".log"}},
      {snapshot_directory, {".snapshot", received_suffix}}};
  for (const auto& [directory, endings] : signs) {
    const auto names = disk_.list(directory);
    if (!names) return failure{names.error().message};
    for (const auto& name : *names) {
      const auto ends = [&](const std::string& ending) {
        return ending.starts_with('.') ? name.ends_with(ending) : name == ending;
      };
      if (std::none_of(endings.begin(), endings.end(), ends)) continue;
      return failure{formatted(
          "{} is missing, although {} exists; the missing file identifies the server that owns "
          "this history. Choices: put it back, or name an empty data_dir; {}",
          disk_.full_path(identity_file),
          disk_.full_path(directory.empty() ? name : directory + "/" + name), usual_choices)};
    }
  }
  return {};
}

problem recovery::finish_changes() {
  const auto cut = finish_cut(disk_, facts_.identity.instance);
  if (!cut) return cut.error();
  const auto installation = finish_installation(disk_, facts_.identity.instance, format_);
  if (!installation) return installation.error();
  return {};
}

problem recovery::choose_snapshot() {
  const auto all = list_snapshots(disk_);
  if (!all) return failure{all.error().message};
  for (auto at = all->rbegin(); at != all->rend(); ++at) {
    auto reader = snapshot_reader::open(disk_, facts_.identity.instance, *at, format_.keys);
    auto bad = reader ? (*reader)->verify() : std::optional{reader.error()};
    if (bad) {
      facts_.warnings.push_back(bad->message);
      facts_.newest_unusable = std::max(facts_.newest_unusable, *at);
      continue;
    }
    facts_.snapshot = *at;
    facts_.snapshot_bytes = (*reader)->plain_bytes();
    snapshot_point_ = {*at, (*reader)->header().history_hash};
    return {};
  }
  return {};
}

problem recovery::scan() {
  const auto mark = read_clean_mark(disk_);
  if (!mark) return mark.error();
  auto found = scan_log(disk_, facts_.identity.instance, snapshot_point_, format_.keys);
  if (!found) {
    auto bad = found.error();
    for (const auto& warning : facts_.warnings) {
      bad.message += ". A snapshot is also unusable: " + warning;
      if (!bad.damage.empty()) bad.damage += ". A snapshot is also unusable: " + warning;
    }
    return bad;
  }
  facts_.log = std::move(*found);
  if (facts_.newest_unusable > facts_.log.last.zxid) {
    return start_failure::of_damage(
        formatted(
            "{}. The log ends before this snapshot, with transaction {}, and cannot replace it",
            facts_.warnings.front(), to_text(facts_.log.last.zxid)),
        formatted(". Choices, if the snapshot stays unusable: {}", usual_choices));
  }
  if (*mark) {
    facts_.clean = true;
    facts_.log.committed = std::max(facts_.log.committed, (*mark)->committed);
    if (auto bad = check_clean_end(disk_, **mark, facts_.log)) return bad;
  }
  const auto tail = check_tail(disk_, facts_.log);
  if (!tail) return tail.error();
  found_tail_ = *tail;
  return {};
}

problem recovery::check_epochs() {
  const auto found = read_epochs(disk_);
  if (!found) return found.error();
  const auto path = disk_.full_path(epochs_file);
  const auto last = facts_.log.last.zxid;
  if (!*found) {
    facts_.epochs.start_number = starts_before(facts_.identity);
    const auto lost = read_loss(disk_);
    if (!lost) return lost.error();
    if (last == zxid{} && !*lost) return {};
    return failure{
        formatted("{} is missing, although this server has had a history. Choices: put it back; {}",
                  path, usual_choices)};
  }
  facts_.epochs = **found;
  if (facts_.epochs.incomplete) {
    const auto lost = read_loss(disk_);
    if (!lost) return lost.error();
    facts_.evidence = disk_.full_path(evidence_directory((*lost)->evidence));
  }
  if (facts_.epochs.accepted < facts_.epochs.current || facts_.epochs.accepted < last.epoch()) {
    return failure{formatted(
        "{}: the accepted epoch {} is older than the current epoch, {}, or than the epoch of the "
        "last transaction, {}; this file may be an old copy. Choices: {}",
        path, facts_.epochs.accepted, facts_.epochs.current, to_text(last), usual_choices)};
  }
  return {};
}

problem recovery::settle() {
  if (facts_.clean) {
    if (auto bad = to_problem(remove_clean_mark(disk_))) return bad;
  }
  // `end_log` releases the preallocated space, so the note must stop guaranteeing that space.
  if (found_tail_) {
    if (auto bad = to_problem(move_tail(disk_, found_tail_->durable))) return bad;
  }
  if (auto bad = to_problem(end_log())) return bad;
  if (auto bad = convert()) return bad;
  ++facts_.epochs.start_number;
  // The note comes first: a start counter that is ahead of the note would make the note obsolete.
  auto tail = tail_note::create(disk_, facts_.epochs.start_number, facts_.log.end);
  if (!tail) return failure{tail.error().message};
  facts_.tail = std::move(*tail);
  return to_problem(write_epochs(disk_, facts_.epochs, facts_.epochs));
}

problem recovery::convert() {
  if (facts_.log.segments.empty() || !needs_rewrite(disk_, format_)) return {};
  const auto instance = facts_.identity.instance;
  if (auto bad = rewrite_history(disk_, instance, format_, facts_.log, facts_.snapshot)) {
    return failure{formatted(
        "the history cannot be rewritten for the options encryption_key_file and compression: {}. "
        "The rewrite has lost no transaction. It needs all keys, free space for a copy of the "
        "newest snapshot and the log after it, and a working disk; no other process may write to "
        "the directory. Start the server again when the cause is fixed",
        bad->message)};
  }
  auto log = scan_log(disk_, instance, snapshot_point_, format_.keys);
  if (!log) return log.error();
  if (log->last != facts_.log.last) return changed_meanwhile();
  facts_.log = std::move(*log);
  facts_.rewritten = true;
  return {};
}

sdk::io_status recovery::end_log() {
  auto& log = facts_.log;
  std::vector<std::string> unused;
  for (const auto number : log.unused)
    unused.push_back(segment_path(number));
  if (auto bad = retire(disk_, log_directory, unused)) return bad;
  if (log.segments.empty()) return {};
  auto file = disk_.open(segment_path(log.end.segment), sdk::disk::mode::write_existing);
  if (!file) return file.error();
  // Gives the prepared space back, and whatever is left of a torn batch is out of the way for ever.
  if (auto bad = shorten_in_steps(**file, log.end.offset)) return bad;
  if (auto bad = write_again(**file)) return bad;
  // Also what a killed process wrote and did not sync becomes durable here, before it is handed
  // out, and before the mark says so.
  if (auto bad = (*file)->sync()) return bad;
  std::string mark;
  record_codec{facts_.identity.instance, log.end.segment}.add_end(mark, log.last.zxid);
  if (auto bad = (*file)->write_at(log.end.offset, std::as_bytes(std::span{mark}))) return bad;
  return (*file)->sync();
}

sdk::io_status recovery::write_again(sdk::file& file) {
  const auto& log = facts_.log;
  std::string bytes;
  auto at = log.certain.segment == log.end.segment ? log.certain.offset : 0;
  while (at < log.end.offset) {
    bytes.resize(
        static_cast<std::size_t>(std::min<std::uint64_t>(piece_bytes, log.end.offset - at)));
    const auto got = file.read_at(at, std::as_writable_bytes(std::span{bytes}));
    if (!got) return got.error();
    if (*got == 0) break;  // whoever made it shorter is found out when it is read
    if (auto bad = file.write_at(at, std::as_bytes(std::span{bytes}).first(*got))) return bad;
    at += *got;
  }
  return {};
}

result<std::optional<recovered_piece>> recovery::next() {
  if (!facts_.snapshot) return next_of_log();
  if (!snapshot_begun_) {
    auto reader =
        snapshot_reader::open(disk_, facts_.identity.instance, *facts_.snapshot, format_.keys);
    if (!reader) return reader.error();
    snapshot_begun_ = true;
    snapshot_ = std::move(*reader);
    snapshot_->set_corruption_advice(
        "check the disk, and make sure that no other process writes to this directory");
    return std::optional<recovered_piece>{snapshot_->header()};
  }
  if (snapshot_) {
    auto chunk = snapshot_->next();
    if (!chunk) return chunk.error();
    if (*chunk) return std::optional<recovered_piece>{std::move(**chunk)};
    snapshot_.reset();
  }
  return next_of_log();
}

result<std::optional<recovered_piece>> recovery::next_of_log() {
  recovered_transactions piece;
  std::size_t bytes = 0;
  while (bytes < piece_bytes) {
    const auto found = next_record();
    if (!found) return found.error();
    if (!*found) break;
    const auto& one = **found;
    if (one.kind == record_kind::transaction) {
      const bool committed = one.zxid <= facts_.log.committed;
      const auto size = record_size(one.body.size());
      const bool wanted = one.zxid > snapshot_point_.zxid;
      if (wanted && !piece.txns.empty() &&
          (committed != piece.committed || bytes + size > piece_bytes)) {
        break;  // read again for the next piece
      }
      if (!follows(last_read_, one.zxid)) return changed_meanwhile();
      last_read_ = one.zxid;
      if (wanted) {
        piece.committed = committed;
        piece.txns.push_back({one.zxid, blob{one.body}});
        bytes += size;
      }
    }
    step_over(one, at_, packed_index_);
  }
  if (!piece.txns.empty()) return std::optional<recovered_piece>{std::move(piece)};
  if (last_read_ != facts_.log.last.zxid) return changed_meanwhile();
  return std::optional<recovered_piece>{};
}

failure recovery::changed_meanwhile() const {
  return {formatted(
      "{}: the log was valid when it was checked, but is corrupt after transaction {} on the "
      "second read; check the disk, and make sure that no other process writes to this directory",
      disk_.full_path(log_directory), to_text(last_read_))};
}

result<std::optional<record>> recovery::next_record() {
  const auto& log = facts_.log;
  if (at_ == position{}) {
    segment_index_ = log.first;
    if (!log.segments.empty()) last_read_ = log.segments[log.first].header.previous;
  }
  while (at_ < log.end) {
    if (!segment_) {
      const auto number = log.segments.at(segment_index_++).header.number;
      auto reader = segment_reader::open(disk_, facts_.identity.instance, number, format_.keys);
      if (!reader) return failure{reader.error().message};
      segment_ = std::move(*reader);
      at_ = {number, segment_header_size};
      continue;
    }
    const auto found = segment_->record_at(at_.offset, packed_index_);
    if (!found) return failure{message_with_advice(found.error())};
    if (*found && (*found)->kind != record_kind::end) return *found;
    // The end of this segment; the log's own end was not reached yet.
    if (segment_index_ == log.segments.size()) return changed_meanwhile();
    segment_.reset();
  }
  return std::optional<record>{};
}

}  // namespace troupe::storage
