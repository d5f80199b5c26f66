#include "actors/storage/files/log_cut.hpp"

#include <cerrno>
#include <limits>
#include <string>
#include <vector>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/replace_file.hpp>

#include "actors/storage/core/batch_cut.hpp"
#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/log_reader.hpp"
#include "actors/storage/files/removal.hpp"
#include "actors/storage/files/small_file.hpp"
#include "actors/storage/files/tail_note.hpp"

namespace troupe::storage {
namespace {

constexpr const char* cut_title = "troupe-cut";

std::vector<fact> facts_of(const log_place& place) {
  return {{"segment", place.at.segment},
          {"offset", place.at.offset},
          {"last", place.point.zxid.value, true},
          {"history", place.point.hash, true}};
}

/// `replacement` is a record to put before the end mark, or empty.
sdk::io_status end_segment(sdk::disk& disk, std::uint64_t instance, const log_place& place,
                           std::string_view replacement) {
  auto file = disk.open(segment_path(place.at.segment), sdk::disk::mode::write_existing);
  if (!file) return file.error();
  // The end mark alone would do. But what is not there cannot be found if the mark is damaged.
  if (auto bad = shorten_in_steps(**file, place.at.offset)) return bad;
  std::string mark{replacement};
  record_codec{instance, place.at.segment}.add_end(mark, place.point.zxid);
  if (auto bad = (*file)->write_at(place.at.offset, std::as_bytes(std::span{mark}))) return bad;
  return (*file)->sync();
}

sdk::io_status carry_out(sdk::disk& disk, std::uint64_t instance, const log_place& place,
                         std::uint64_t newest, std::string_view replacement = {}) {
  if (auto bad = move_tail(disk, place.at)) return bad;
  if (auto bad = end_segment(disk, instance, place, replacement)) return bad;
  const auto names = disk.list(log_directory);
  if (!names) return names.error();
  std::vector<std::string> removed;
  for (const auto& name : *names) {
    const auto number = number_in(name, ".log");
    if (number && *number > place.at.segment && *number <= newest)
      removed.push_back(segment_path(*number));
  }
  if (auto bad = retire(disk, log_directory, removed)) return bad;
  // Only now: the next thing that is written must not be taken for something to be cut off.
  if (auto bad = disk.remove(cut_file)) return bad;
  return disk.sync_directory("");
}

/// The note of an unfinished cut inside a packed record, if there is one.
sdk::io_result<std::optional<batch_cut>> read_batch_cut(sdk::disk& disk) {
  const auto file = disk.open(cut_file, sdk::disk::mode::read);
  if (!file && file.error().code == ENOENT) return std::optional<batch_cut>{};
  if (!file) return file.error();
  const auto size = (*file)->size();
  if (!size) return size.error();
  std::string bytes(static_cast<std::size_t>(*size), '\0');
  const auto got = (*file)->read_at(0, std::as_writable_bytes(std::span{bytes}));
  if (!got) return got.error();
  bytes.resize(*got);
  return decode_batch_cut(bytes);
}

sdk::io_result<batch_cut> plan_batch_cut(sdk::disk& disk, std::uint64_t instance,
                                         const file_format& format, const log_place& place) {
  auto reader = segment_reader::open(disk, instance, place.at.segment, format.keys);
  if (!reader) return reader.error();
  // The old record has used the nonce of this offset.
  const auto nonce = format.keys ? random_nonce(format.random(nonce_size)) : std::string{};
  auto replacement = reader->shortened_record(place.at.offset, place.index, nonce);
  if (!replacement) return replacement.error();
  return batch_cut{place.at, place.point, std::move(*replacement)};
}

sdk::io_result<log_place> carry_out(sdk::disk& disk, std::uint64_t instance, const batch_cut& cut,
                                    std::uint64_t newest) {
  if (auto bad = carry_out(disk, instance, {cut.at, cut.last}, newest, cut.replacement))
    return *bad;
  return log_place{{cut.at.segment, cut.at.offset + cut.replacement.size()}, cut.last};
}

}  // namespace

sdk::io_result<log_place> cut_log_after(sdk::disk& disk, std::uint64_t instance,
                                        const file_format& format, const log_extent& extent,
                                        zxid after) {
  const auto newest = extent.end.segment;
  // After a failed attempt, only the note may still have the transactions that stay.
  const auto begun = read_batch_cut(disk);
  if (!begun) return begun.error();
  if (*begun) {
    TROUPE_CHECK((*begun)->last.zxid == after, "a truncation ends before the next one begins");
    if (auto bad = disk.sync_directory("")) return *bad;
    return carry_out(disk, instance, **begun, newest);
  }
  const auto place = log_reader{disk, instance, format.keys}.locate(extent, after);
  if (!place) return place.error();
  if (!*place) {
    return sdk::io_error{EINVAL, formatted("cannot truncate the log after {}, which is not in it; "
                                           "this is a bug in Troupe, please report it",
                                           to_text(after))};
  }
  if ((*place)->index == 0) {
    if (auto bad = cut_log(disk, instance, **place, newest)) return *bad;
    return **place;
  }
  const auto cut = plan_batch_cut(disk, instance, format, **place);
  if (!cut) return cut.error();
  if (auto bad = sdk::replace_file(disk, cut_file, encode(*cut))) return *bad;
  return carry_out(disk, instance, *cut, newest);
}

sdk::io_status cut_log(sdk::disk& disk, std::uint64_t instance, const log_place& place,
                       std::uint64_t newest) {
  TROUPE_CHECK(place.index == 0, "the log is truncated between two records");
  if (auto bad = sdk::replace_file(disk, cut_file, encode_facts(cut_title, facts_of(place))))
    return bad;
  return carry_out(disk, instance, place, newest);
}

result<bool, start_failure> finish_cut(sdk::disk& disk, std::uint64_t instance) {
  const auto text = read_small_file(disk, cut_file);
  if (!text) return start_failure{failure{text.error().message}};
  if (!*text) return false;
  const auto inside = read_batch_cut(disk);
  if (!inside) return start_failure{failure{inside.error().message}};
  auto facts = facts_of(*inside ? log_place{(*inside)->at, (*inside)->last} : log_place{});
  if (const auto bad = *inside ? std::nullopt : decode_facts(**text, cut_title, facts)) {
    return start_failure::of_damage(
        formatted("{}: the record of an unfinished log truncation is corrupt: {}",
                  disk.full_path(cut_file), *bad),
        formatted(". Choices: {}", usual_choices));
  }
  const log_place place{{facts[0].value, facts[1].value}, {{facts[2].value}, facts[3].value}};
  auto bad = carry_out(disk, instance, place, std::numeric_limits<std::uint64_t>::max(),
                       *inside ? (*inside)->replacement : std::string{});
  if (!bad) return true;
  if (bad->code != ENOENT) return start_failure{failure{std::move(bad->message)}};
  return start_failure::of_damage(
      disk.full_path(segment_path(place.at.segment)) +
          ": the end of the log is corrupt: this segment is missing",
      formatted(". Choices: put the intact log back; {}", usual_choices));
}

}  // namespace troupe::storage
