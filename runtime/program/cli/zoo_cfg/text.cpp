#include "runtime/program/cli/zoo_cfg/text.hpp"

#include <algorithm>

namespace troupe::cli::zoo_cfg {

result<std::string> normalise_text(std::string_view bytes) {
  if (bytes.size() > max_file_bytes)
    return failure{"the file is larger than 1 MiB; check that this is the right file"};
  if (bytes.find('\0') != std::string_view::npos)
    return failure{"the file is UTF-16 or binary; save it as plain ASCII text"};
  bytes = without_byte_order_mark(bytes);
  std::string text;
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    if (bytes.substr(i, 2) == "\r\n") continue;
    text += bytes[i] == '\r' ? '\n' : bytes[i];
  }
  return text;
}

std::string_view trim(std::string_view text) {
  const auto is_blank = [](unsigned char c) { return c <= ' '; };
  while (!text.empty() && is_blank(static_cast<unsigned char>(text.front())))
    text.remove_prefix(1);
  while (!text.empty() && is_blank(static_cast<unsigned char>(text.back())))
    text.remove_suffix(1);
  return text;
}

std::string lower_case(std::string_view text) {
  std::string lower{text};
  for (auto& c : lower)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  return lower;
}

std::optional<std::int64_t> to_integer(std::string_view text) {
  if (text.starts_with('+') && !text.starts_with("+-")) text.remove_prefix(1);
  return parse_number<std::int64_t>(text);
}

bool is_ascii(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return static_cast<unsigned char>(c) < 0x80; });
}

}  // namespace troupe::cli::zoo_cfg
