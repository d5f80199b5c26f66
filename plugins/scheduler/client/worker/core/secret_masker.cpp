#include "client/worker/core/secret_masker.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>

namespace scheduler::worker {
namespace {

/// Whether a line of a secret is likely to appear in ordinary output, and reveals nothing.
bool is_trivial_line(std::string_view line) {
  constexpr std::size_t min_line_bytes = 6;
  const auto is_symbol = [](char byte) {
    return static_cast<unsigned char>(byte) < 0x80 && !troupe::ascii::is_alnum(byte);
  };
  if (line.size() < min_line_bytes || std::ranges::all_of(line, is_symbol)) return true;
  if (line.starts_with("-----BEGIN ") || line.starts_with("-----END "))
    return line.ends_with("-----") && line.find('-', 5) == line.size() - 5;
  // A heading of YAML, JSON or INI, such as `users:`, `"web": {` or `[default]`.
  constexpr std::string_view heading_bytes =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_- ";
  const auto start = std::min(line.find_first_not_of("\"["), line.size());
  const auto end = line.substr(std::min(line.find_first_not_of(heading_bytes, start), line.size()));
  return end == ":" || end == "\": {" || end == "\": [" || (line.starts_with('[') && end == "]");
}

/// Escaped line ends count too, because a JSON key file holds a whole PEM key in one string.
void add_secret_lines(std::string value, std::set<std::string>& forms) {
  for (std::size_t i = 0; i + 1 < value.size(); ++i)
    if (value[i] == '\\' && (value[i + 1] == 'n' || value[i + 1] == 'r'))
      value[i] = value[i + 1] = '\n';
  for (auto line : troupe::split(value, "\r\n")) {
    line = line.substr(0, line.find_last_not_of(" \t,") + 1);
    line.remove_prefix(std::min(line.find_first_not_of(" \t,"), line.size()));
    if (!is_trivial_line(line)) forms.emplace(line);
  }
}

}  // namespace

void secret_masker::matcher::advance(char byte) {
  while (matched > 0 && value[matched] != byte)
    matched = border[matched];
  if (value[matched] == byte) ++matched;
}

std::set<std::string> printed_forms(const variables& secrets) {
  constexpr std::string_view white_space = " \t\n\r\v\f";
  std::set<std::string> forms;
  for (const auto& [name, value] : secrets) {
    auto trimmed = value.substr(0, value.find_last_not_of(white_space) + 1);
    trimmed.erase(0, trimmed.find_first_not_of(white_space));
    std::string words;
    for (const char byte : trimmed) {
      if (byte != ' ' && byte != '\t' && byte != '\n')
        words += byte;
      else if (!words.ends_with(' '))
        words += ' ';
    }
    forms.insert({value, trimmed, words});
    add_secret_lines(value, forms);
  }
  forms.erase("");
  return forms;
}

secret_masker::secret_masker(const variables& secrets) {
  for (const auto& value : printed_forms(secrets)) {
    matcher automaton{value, std::vector<std::size_t>(value.size() + 1)};
    for (std::size_t i = 1; i < value.size(); ++i) {
      automaton.advance(value[i]);
      automaton.border[i + 1] = automaton.matched;
    }
    automaton.matched = 0;
    matchers_.push_back(std::move(automaton));
    first_bytes_ += value.front();
  }
}

std::string secret_masker::add(std::string_view bytes) {
  if (matchers_.empty()) return std::string{bytes};
  auto end = offset_ + pending_.size();
  pending_ += bytes;
  for (const char byte : bytes)
    advance(byte, ++end);
  std::size_t held = 0;
  for (const auto index : active_)
    held = std::max(held, matchers_[index].matched);
  // After `finish`, a partial match is no longer pending.
  return emit(pending_.size() - std::min(held, pending_.size()));
}

void secret_masker::advance(char byte, std::size_t end) {
  for (auto i = first_bytes_.find(byte); i < first_bytes_.size() && first_bytes_[i] == byte; ++i)
    if (matchers_[i].matched == 0) active_.push_back(i);
  for (const auto index : active_) {
    auto& automaton = matchers_[index];
    automaton.advance(byte);
    if (automaton.matched < automaton.value.size()) continue;
    hide({end - automaton.matched, end});
    automaton.matched = automaton.border[automaton.matched];
  }
  std::erase_if(active_, [this](std::size_t index) { return matchers_[index].matched == 0; });
}

void secret_masker::hide(range occurrence) {
  while (!hidden_.empty() && hidden_.back().end >= occurrence.begin) {
    occurrence.begin = std::min(occurrence.begin, hidden_.back().begin);
    hidden_.pop_back();
  }
  hidden_.push_back(occurrence);
}

std::string secret_masker::emit(std::size_t count) {
  std::string output;
  const auto limit = offset_ + count;
  for (auto position = offset_; position < limit;) {
    const auto next = hidden_.empty() ? range{limit, limit} : hidden_.front();
    const bool is_hidden = next.begin <= position;
    const auto end = std::min(is_hidden ? next.end : next.begin, limit);
    if (!is_hidden) {
      output.append(pending_, position - offset_, end - position);
    } else if (!ends_with_mask_) {
      output += "***";
      has_masked_ = true;
    }
    if (is_hidden && end == next.end) hidden_.pop_front();
    ends_with_mask_ = is_hidden;
    position = end;
  }
  pending_.erase(0, count);
  offset_ = limit;
  return output;
}

masked_text masked(std::string_view text, const variables& secrets) {
  secret_masker masker{secrets};
  const auto start = masker.add(text);
  return {start + masker.finish(), masker.has_masked()};
}

}  // namespace scheduler::worker
