#include "actors/storage/files/small_file.hpp"

#include <cerrno>
#include <utility>

#include <troupe/base/text.hpp>

#include "actors/storage/core/crc32c.hpp"
#include "actors/storage/core/file_names.hpp"

namespace troupe::storage {
namespace {

constexpr std::size_t largest = 4096;

/// Takes one line off the front of `text`.
std::string_view take_line(std::string_view& text) {
  const auto line = text.substr(0, text.find('\n'));
  text.remove_prefix(std::min(text.size(), line.size() + 1));
  return line;
}

std::optional<std::uint64_t> read_number(std::string_view text, bool hexadecimal) {
  if (!hexadecimal) return parse_number<std::uint64_t>(text);
  if (!text.starts_with("0x")) return std::nullopt;
  return parse_number<std::uint64_t>(text.substr(2), 16);
}

}  // namespace

std::string encode_facts(std::string_view title, const std::vector<fact>& facts,
                         std::string_view version) {
  std::string text{title};
  text.append(" ").append(version).append("\n");
  for (const auto& one : facts) {
    text.append(one.key).append(" ");
    text += one.hexadecimal ? "0x" + hex16(one.value) : std::to_string(one.value);
    text += '\n';
  }
  return formatted("{}check {}\n", text, hex16(crc32c(text)).substr(8));
}

std::optional<std::string> decode_facts(std::string_view text, std::string_view title,
                                        std::vector<fact>& facts, std::string_view version) {
  auto rest = text;
  const auto first = take_line(rest);
  if (first.starts_with(formatted("{} ", title)) && first.substr(title.size() + 1) != version) {
    return formatted("it has format version {}, which this release cannot read (if a newer release "
                     "wrote it, it is not corrupt; run that release instead)",
                     first.substr(title.size() + 1));
  }
  for (auto& one : facts) {
    auto line = take_line(rest);
    if (!line.starts_with(formatted("{} ", one.key)))
      return formatted("the line with the key {} is missing", one.key);
    line.remove_prefix(one.key.size() + 1);
    const auto value = read_number(line, one.hexadecimal);
    if (!value) return formatted("the value of {} is not a number", one.key);
    one.value = *value;
  }
  if (encode_facts(title, facts, version) != text) return "its checksum does not match";
  return {};
}

sdk::io_result<std::optional<std::string>> read_small_file(sdk::disk& disk,
                                                           const std::string& path) {
  auto file = disk.open(path, sdk::disk::mode::read);
  if (!file) {
    if (file.error().code == ENOENT) return std::optional<std::string>{};
    return file.error();
  }
  std::string text(largest, '\0');
  const auto got = (*file)->read_at(0, std::as_writable_bytes(std::span{text}));
  if (!got) return got.error();
  text.resize(*got);
  return std::optional{std::move(text)};
}

}  // namespace troupe::storage
