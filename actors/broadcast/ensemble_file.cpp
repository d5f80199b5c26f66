#include "actors/broadcast/ensemble_file.hpp"

#include <array>
#include <cerrno>
#include <charconv>
#include <span>
#include <string_view>

#include <troupe/sdk/replace_file.hpp>

namespace troupe::broadcast {
namespace {

constexpr std::string_view before_id = "troupe-ensemble 1\nid ";

std::string ensemble_file_text(const zab::ensemble_tag& tag) {
  return std::string{before_id} + ensemble_id_text(tag.id) + "\nstrict " +
         (tag.strict ? "1" : "0") + "\n";
}

std::optional<zab::ensemble_tag> parse_ensemble_file(std::string_view text) {
  if (!text.starts_with(before_id)) return std::nullopt;
  zab::ensemble_tag tag{0, text.ends_with("1\n")};
  std::from_chars(text.data() + before_id.size(), text.data() + text.size(), tag.id, 16);
  if (tag.id == 0 || ensemble_file_text(tag) != text) return std::nullopt;
  return tag;
}

}  // namespace

result<std::optional<zab::ensemble_tag>> read_ensemble_file(sdk::disk& disk) {
  const auto file = disk.open(ensemble_file, sdk::disk::mode::read);
  if (!file && file.error().code == ENOENT) return std::optional<zab::ensemble_tag>{};
  if (!file) return failure{file.error().message};
  std::array<char, 256> text{};
  const auto size = (*file)->read_at(0, std::as_writable_bytes(std::span{text}));
  if (!size) return failure{size.error().message};
  if (auto tag = parse_ensemble_file({text.data(), *size})) return tag;
  return failure{disk.full_path(ensemble_file) +
                 " is corrupt or has a newer format than version 1. Copy the file from another "
                 "member of this ensemble, or start this member with an empty data directory"};
}

sdk::io_status write_ensemble_file(sdk::disk& disk, const zab::ensemble_tag& tag) {
  return sdk::replace_file(disk, ensemble_file, ensemble_file_text(tag));
}

}  // namespace troupe::broadcast
