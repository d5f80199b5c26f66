#include "actors/storage/files/tail_note.hpp"

#include <cerrno>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/replace_file.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/server_files.hpp"
#include "actors/storage/files/small_file.hpp"

namespace troupe::storage {
namespace {

constexpr const char* tail_title = "troupe-tail";
/// An update costs a write to the page cache, a few percent of a fast sync.
constexpr unsigned batches_per_update = 8;

/// Hexadecimal values have a fixed width, so every note has the same size, within one sector.
std::vector<fact> tail_facts(const log_tail& tail) {
  return {{"start", tail.start_number, true},
          {"segment", tail.durable.segment, true},
          {"offset", tail.durable.offset, true},
          {"size", tail.segment_bytes, true}};
}

std::string encode_tail(const log_tail& tail) { return encode_facts(tail_title, tail_facts(tail)); }

result<log_tail> decode_tail(std::string_view text) {
  auto facts = tail_facts({});
  if (auto bad = decode_facts(text, tail_title, facts)) return failure{std::move(*bad)};
  return log_tail{
      static_cast<std::uint32_t>(facts[0].value), {facts[1].value, facts[2].value}, facts[3].value};
}

sdk::io_status overwrite_tail(sdk::file& file, const log_tail& tail) {
  const auto text = encode_tail(tail);
  return file.write_at(0, std::as_bytes(std::span{text}));
}

bool is_obsolete(sdk::disk& disk, const log_tail& tail) {
  // The start reports missing or corrupt epochs in a later step.
  const auto epochs = read_epochs(disk);
  return epochs && *epochs && (*epochs)->start_number > tail.start_number;
}

/// Describes how the log falls short of the note; empty if it does not.
sdk::io_result<std::string> find_shortfall(sdk::disk& disk, const log_tail& tail, position end) {
  if (tail.durable.segment == 0 || end.segment > tail.durable.segment) return std::string{};
  const auto file = disk.open(segment_path(tail.durable.segment), sdk::disk::mode::read);
  if (!file && file.error().code == ENOENT) return std::string{"this segment is missing"};
  if (!file) return file.error();
  const auto size = (*file)->size();
  if (!size) return size.error();
  if (*size < tail.segment_bytes) {
    return formatted("this segment was shortened from {} to {} bytes", tail.segment_bytes, *size);
  }
  if (end >= tail.durable) return std::string{};
  return formatted(
      "this segment was durable up to offset {}, but its valid records end before that",
      tail.durable.offset);
}

}  // namespace

sdk::io_result<std::shared_ptr<tail_note>>
tail_note::create(sdk::disk& disk, std::uint32_t start_number, position end) {
  const log_tail tail{start_number, end, end.offset};
  if (auto bad = sdk::replace_file(disk, tail_file, encode_tail(tail))) return *bad;
  auto file = disk.open(tail_file, sdk::disk::mode::write_existing);
  if (!file) return file.error();
  return std::make_shared<tail_note>(std::move(*file), tail);
}

tail_note::tail_note(std::unique_ptr<sdk::file> file, const log_tail& written)
    : file_(std::move(file)), tail_(written) {}

sdk::io_status tail_note::begin_segment(std::uint64_t number, std::uint64_t capacity) {
  TROUPE_CHECK(capacity >= segment_header_size, "a segment has room for its header");
  tail_.durable = {number, segment_header_size};
  tail_.segment_bytes = capacity;
  segment_is_recorded_ = false;
  return raise_bound();
}

sdk::io_status tail_note::advance(position durable) {
  TROUPE_CHECK(durable.segment == tail_.durable.segment && durable >= tail_.durable,
               "the log grows within the segment that the tail file names");
  tail_.durable = durable;
  if (segment_is_recorded_ && ++unrecorded_batches_ < batches_per_update) return {};
  return raise_bound();
}

sdk::io_status tail_note::raise_bound() {
  unrecorded_batches_ = 0;
  // A full copy-on-write file system refuses the write. The older bound stays, and is still true.
  if (auto bad = overwrite_tail(*file_, tail_)) return bad->no_space() ? sdk::io_status{} : bad;
  return std::exchange(segment_is_recorded_, true) ? sdk::io_status{} : file_->sync();
}

sdk::io_status tail_note::end_segment(position end) {
  TROUPE_CHECK(end.segment == tail_.durable.segment && end >= tail_.durable,
               "a segment ends after its durable records");
  tail_.durable = end;
  tail_.segment_bytes = end.offset;
  if (auto bad = overwrite_tail(*file_, tail_)) return bad;
  return file_->sync();
}

sdk::io_status move_tail(sdk::disk& disk, position end) {
  const auto text = read_small_file(disk, tail_file);
  if (!text) return text.error();
  if (!*text) return {};
  const auto before = decode_tail(**text);
  if (!before) return {};
  // Write even if nothing changes: after a failed sync, only the page cache may have this content.
  auto file = disk.open(tail_file, sdk::disk::mode::write_existing);
  if (!file) return file.error();
  if (auto bad = overwrite_tail(**file, {before->start_number, end, end.offset})) return bad;
  return (*file)->sync();
}

result<std::optional<log_tail>, start_failure> check_tail(sdk::disk& disk, const scanned_log& log) {
  const auto text = read_small_file(disk, tail_file);
  if (!text) return start_failure{failure{text.error().message}};
  if (!*text) return std::optional<log_tail>{};
  const auto path = disk.full_path(tail_file);
  const auto last = to_text(log.last.zxid);
  const auto choices = formatted(
      "{}; or, on a single server, remove {} and accept the loss of any transaction after {}",
      usual_choices, path, last);
  const auto tail = decode_tail(**text);
  if (!tail) {
    return start_failure::of_damage(
        formatted("{}: this file is corrupt: {}", path, tail.error().message),
        ". Choices: " + choices);
  }
  if (is_obsolete(disk, *tail)) return std::optional<log_tail>{};
  const auto shortfall = find_shortfall(disk, *tail, log.end);
  if (!shortfall) return start_failure{failure{shortfall.error().message}};
  if (shortfall->empty()) return std::optional{*tail};
  return start_failure::of_damage(
      formatted(
          "{}: the end of the log is corrupt: {}; acknowledged transactions after {} may be lost",
          disk.full_path(segment_path(tail->durable.segment)), *shortfall, last),
      ". Choices: put the intact log back; " + choices);
}

}  // namespace troupe::storage
