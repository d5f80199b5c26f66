#include <troupe/base/restore_info.hpp>

#include <algorithm>
#include <optional>

#include <troupe/base/text.hpp>

namespace troupe {
namespace {

/// Removes `key` and the number behind it from the front of `line`.
template <class Number>
bool take_restore_field(std::string_view& line, std::string_view key, Number& to, int base = 10) {
  if (!line.starts_with(key)) return false;
  line.remove_prefix(key.size());
  const auto number = take_number<Number>(line, base);
  if (number) to = *number;
  return number.has_value();
}

/// A later release may append fields.
std::optional<restore_info> decode_restore_line(std::string_view line) {
  restore_info found;
  unsigned run_missed = 0;
  const bool is_valid = take_restore_field(line, "epoch=", found.epoch) &&
                        take_restore_field(line, " source_zxid=0x", found.source_zxid.value, 16) &&
                        take_restore_field(line, " source_time_ms=", found.source_time.ms) &&
                        take_restore_field(line, " time_ms=", found.time.ms) &&
                        take_restore_field(line, " run_missed=", run_missed);
  if (!is_valid || !(line.empty() || line.starts_with(' '))) return std::nullopt;
  found.run_missed = run_missed != 0;
  unsigned holds_ids = 0;
  found.holds_ids = take_restore_field(line, " holds_ids=", holds_ids) && holds_ids != 0;
  return found;
}

std::string encode_restore_line(const restore_info& restore) {
  return formatted("epoch={} source_zxid={} source_time_ms={} time_ms={} run_missed={}{}\n",
                   restore.epoch, to_string(restore.source_zxid), restore.source_time.ms,
                   restore.time.ms, restore.run_missed ? 1 : 0,
                   restore.holds_ids ? " holds_ids=1" : "");
}

}  // namespace

std::vector<restore_info> decode_restores(std::string_view text) {
  std::vector<restore_info> all;
  while (!text.empty()) {
    const auto line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    const auto found = decode_restore_line(line);
    if (found && found->epoch > (all.empty() ? 0 : all.back().epoch)) all.push_back(*found);
  }
  return all;
}

std::string append_restore(std::string_view text, const restore_info& newest) {
  auto all = decode_restores(text);
  std::erase_if(all, [&](const restore_info& listed) { return listed.epoch >= newest.epoch; });
  all.push_back(newest);
  std::string encoded;
  for (auto i = all.size() - std::min(all.size(), max_listed_restores); i < all.size(); ++i)
    encoded += encode_restore_line(all[i]);
  return encoded;
}

}  // namespace troupe
