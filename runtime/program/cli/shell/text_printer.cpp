#include <algorithm>
#include <ctime>
#include <ostream>
#include <sstream>
#include <string_view>

#include <troupe/base/text.hpp>

#include "runtime/program/cli/shell/acl_words.hpp"
#include "runtime/program/cli/shell/printer.hpp"
#include "runtime/program/cli/shell/state_colours.hpp"

namespace troupe::cli {
namespace {

using rows = std::vector<std::pair<std::string, std::string>>;

/// "2026-11-22 05:04:09.120 UTC".
std::string time_words(std::int64_t ms) {
  const auto seconds = static_cast<std::time_t>(ms / 1000);
  std::tm parts{};
  char text[64] = "";
  if (gmtime_r(&seconds, &parts) == nullptr) return formatted("{} ms", ms);
  std::strftime(text, sizeof text, "%Y-%m-%d %H:%M:%S", &parts);
  const auto rest = std::to_string(1000 + ms % 1000).substr(1);
  return formatted("{}{} UTC", text, "." + rest);
}

rows rows_of(const stat& s) {
  rows all{{"created", formatted("{}, {}", to_string(s.czxid), time_words(s.ctime_ms))},
           {"modified", formatted("{}, {}", to_string(s.mzxid), time_words(s.mtime_ms))},
           {"children changed", to_string(s.pzxid)},
           {"version", std::to_string(s.version)},
           {"acl version", std::to_string(s.aversion)},
           {"child version", std::to_string(s.cversion)},
           {"data length", std::to_string(s.data_length)},
           {"children", std::to_string(s.num_children)}};
  if (s.ephemeral_owner) all.emplace_back("ephemeral of", to_string(s.ephemeral_owner));
  return all;
}

}  // namespace

const char* word_for(event_kind kind) noexcept {
  switch (kind) {
  case event_kind::node_created:
    return "created";
  case event_kind::node_deleted:
    return "deleted";
  case event_kind::node_data_changed:
    return "data_changed";
  case event_kind::node_children_changed:
    return "children_changed";
  }
  return "unknown";
}

void text_printer::table(const rows& all) {
  table_rows cells;
  for (const auto& [name, value] : all)
    cells.push_back({name, value});
  out_ << aligned_table({}, cells);
}

void text_printer::write(std::string_view text) {
  while (is_terminal_ && !text.empty()) {
    const auto end = std::min(text.find_first_of("\n\t"), text.size());
    out_ << harmless(text.substr(0, end)) << text.substr(end, 1);
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  out_ << text;
}

void text_printer::in_colour(const std::function<void(text_printer&)>& print) {
  std::ostringstream text;
  text_printer plain{text, true};
  print(plain);
  out_ << with_state_colours(text.str()) << std::flush;
}

void text_printer::clear_screen() { out_ << "\x1b[H\x1b[J"; }

void text_printer::node(const std::string&, const blob& data, const stat* about) {
  write(data.view());
  out_ << '\n';
  if (about) table(rows_of(*about));
}

void text_printer::facts(const std::string&, const stat& about) { table(rows_of(about)); }

void text_printer::names(const std::string&, const std::vector<std::string>& all,
                         const stat* about) {
  for (const auto& name : all)
    out_ << name << '\n';
  if (about) table(rows_of(*about));
}

void text_printer::descendant(const std::string& path, std::size_t level) {
  const auto name = level == 0 ? path : path.substr(path.rfind('/') + 1);
  out_ << std::string(2 * level, ' ') << name << '\n';
}

void text_printer::access(const std::string&, const acl& entries, const stat* about) {
  rows all;
  all.reserve(entries.size());
  for (const auto& one : entries)
    all.emplace_back(one.who.scheme + ":" + one.who.id, permission_letters(one.permissions));
  table(all);
  if (about) table(rows_of(*about));
}

void text_printer::created(const std::string& path) { out_ << path << '\n'; }

void text_printer::text(const std::string&, const std::string& value) {
  write(value);
  out_ << (value.ends_with('\n') ? "" : "\n");
}

void text_printer::document(const std::string&, const std::string&, const std::string& yaml) {
  write(yaml);
  out_ << '\n';
}

void text_printer::number(const std::string&, std::int64_t value) { out_ << value << '\n'; }

void text_printer::change(const change_seen& seen) {
  out_ << word_for(seen.kind) << ' ' << seen.path << std::endl;
}

void text_printer::told(const change_told& change) {
  out_ << change.event << ' ' << change.path;
  if (change.data && change.data->size() > 0) out_ << ' ' << harmless(change.data->view());
  out_ << std::endl;
}

void text_printer::record(const std::string& json, const std::string& text) {
  if (has_colour_ && reports_state(json))
    return in_colour([&](text_printer& plain) { plain.write(text); });
  write(text);
  out_ << std::flush;
}

void text_printer::pairs(const rows& facts) {
  if (has_colour_) return in_colour([&](text_printer& plain) { plain.pairs(facts); });
  table(facts);
}

void text_printer::lines(const std::string&, const std::vector<std::string>& columns,
                         const std::vector<std::vector<std::string>>& all) {
  if (has_colour_) return in_colour([&](text_printer& plain) { plain.lines({}, columns, all); });
  out_ << aligned_table(columns, all);
}

bool text_printer::failed() const { return out_.fail(); }

}  // namespace troupe::cli
