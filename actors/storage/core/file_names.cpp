#include "actors/storage/core/file_names.hpp"

#include <troupe/base/text.hpp>

namespace troupe::storage {

std::string hex16(std::uint64_t value) { return hex_number(value, 16); }

std::string to_text(zxid value) { return "0x" + hex_number(value.value); }

std::string segment_path(std::uint64_t number) {
  return std::string{log_directory} + "/" + hex16(number) + ".log";
}

std::string snapshot_path(zxid at) {
  return std::string{snapshot_directory} + "/" + hex16(at.value) + ".snapshot";
}

std::string unfinished_snapshot_path(zxid at) {
  return std::string{snapshot_directory} + "/" + hex16(at.value) + ".tmp";
}

std::string received_snapshot_path(zxid at) {
  return std::string{snapshot_directory} + "/" + hex16(at.value) + received_suffix;
}

std::string unfinished_received_path(zxid at) { return received_snapshot_path(at) + ".tmp"; }

std::optional<std::uint64_t> number_in(std::string_view name, std::string_view suffix) {
  if (name.size() != 16 + suffix.size() || !name.ends_with(suffix)) return {};
  const auto digits = name.substr(0, 16);
  // Upper-case digits would name the same segment twice.
  if (!is_lower_hex(digits)) return {};
  return parse_number<std::uint64_t>(digits, 16);
}

}  // namespace troupe::storage
