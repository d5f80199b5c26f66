#include "actors/storage/files/clean_mark.hpp"

#include <troupe/base/text.hpp>
#include <troupe/sdk/replace_file.hpp>

#include "actors/storage/core/file_names.hpp"
#include "actors/storage/files/small_file.hpp"

namespace troupe::storage {
namespace {

constexpr const char* clean_title = "troupe-clean";

std::vector<fact> facts_of(const clean_mark& mark) {
  return {{"segment", mark.end.segment},
          {"offset", mark.end.offset},
          {"last", mark.last.zxid.value, true},
          {"history", mark.last.hash, true},
          {"committed", mark.committed.value, true}};
}

}  // namespace

sdk::io_status write_clean_mark(sdk::disk& disk, const clean_mark& mark) {
  return sdk::replace_file(disk, clean_file, encode_facts(clean_title, facts_of(mark)));
}

result<std::optional<clean_mark>, start_failure> read_clean_mark(sdk::disk& disk) {
  const auto text = read_small_file(disk, clean_file);
  if (!text) return start_failure{failure{text.error().message}};
  if (!*text) return std::optional<clean_mark>{};
  auto facts = facts_of({});
  if (const auto bad = decode_facts(**text, clean_title, facts)) {
    return start_failure::of_damage(
        formatted("{}: the mark of the last clean shutdown is corrupt: {}",
                  disk.full_path(clean_file), *bad),
        formatted(". Choices: {}; or remove this file, and accept that corruption in the log's "
                  "last batch would be mistaken for an interrupted write",
                  usual_choices));
  }
  return std::optional{clean_mark{
      {facts[0].value, facts[1].value}, {{facts[2].value}, facts[3].value}, {facts[4].value}}};
}

sdk::io_status remove_clean_mark(sdk::disk& disk) {
  if (auto bad = disk.remove(clean_file)) return bad;
  return disk.sync_directory("");
}

}  // namespace troupe::storage
