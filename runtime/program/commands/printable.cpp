#include <algorithm>

#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>

namespace troupe::cli {
namespace {

/// Returns the length of the UTF-8 control character at the start of `text`, or 0.
std::size_t control_bytes(std::string_view text) {
  const auto byte = [&](std::size_t i) { return static_cast<unsigned char>(text[i]); };
  if (byte(0) < 0x20 || byte(0) == 0x7f) return 1;
  return text.size() > 1 && byte(0) == 0xc2 && byte(1) >= 0x80 && byte(1) < 0xa0 ? 2 : 0;
}

}  // namespace

std::string harmless(std::string_view text) {
  std::string shown;
  while (!text.empty()) {
    const auto length = control_bytes(text);
    if (length == 0) shown += text.front();
    for (std::size_t i = 0; i < length; ++i)
      shown += "\\x" + to_hex(text.substr(i, 1));
    text.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return shown;
}

std::string aligned_table(const std::vector<std::string>& columns, const table_rows& rows) {
  table_rows lines{columns};
  lines.insert(lines.end(), rows.begin(), rows.end());
  std::vector<std::size_t> widths;
  for (auto& cells : lines) {
    widths.resize(std::max(widths.size(), cells.size()));
    for (std::size_t i = 0; i < cells.size(); ++i) {
      cells[i] = harmless(cells[i]);
      widths[i] = std::max(widths[i], cells[i].size());
    }
  }
  std::string text;
  for (const auto& cells : lines) {
    for (std::size_t i = 0; i + 1 < cells.size(); ++i)
      text.append(cells[i]).append(widths[i] - cells[i].size() + 2, ' ');
    if (!cells.empty()) text.append(cells.back()).append("\n");
  }
  return text;
}

std::optional<std::string> base64_if_binary(std::string_view bytes) {
  if (is_utf8(bytes)) return std::nullopt;
  return to_base64(bytes);
}

}  // namespace troupe::cli
