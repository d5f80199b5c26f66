#include "actors/gateway/zookeeper/core/principal_rules.hpp"

#include <algorithm>
#include <cstddef>
#include <locale>
#include <regex>
#include <stdexcept>

#include <troupe/base/text.hpp>

namespace troupe::zk {
namespace {

/// std::regex recurses once or more per character, both of a pattern and of its subject.
constexpr std::size_t max_pattern_length = 512, max_principal_length = 512;

/// The realm, the name and, if there is one, the host: `$0`, `$1` and `$2` of a rule's format.
using principal_parts = std::vector<std::string_view>;

std::optional<principal_parts> split_principal(std::string_view principal) {
  const auto at = principal.find('@');
  // A backslash escapes a separator, which would make two principals look the same.
  if (at == std::string_view::npos || principal.size() > max_principal_length ||
      principal.find('\\') != std::string_view::npos)
    return std::nullopt;
  const auto local = principal.substr(0, at);
  if (local == "WELLKNOWN/ANONYMOUS") return std::nullopt;
  const auto slash = local.find('/');
  principal_parts parts{principal.substr(at + 1), local.substr(0, slash)};
  if (slash != std::string_view::npos) parts.push_back(local.substr(slash + 1));
  const auto is_invalid = [](std::string_view part) {
    return part.empty() || part.find_first_of("/@") != std::string_view::npos;
  };
  if (std::ranges::any_of(parts, is_invalid)) return std::nullopt;
  return parts;
}

bool skip_prefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

/// Removes the text up to `end` and `end` itself, and returns the former.
std::string_view take_until(std::string_view& text, char end) {
  const auto length = text.find(end);
  if (length == std::string_view::npos)
    throw std::invalid_argument{formatted("lacks a closing '{}'", end)};
  const auto taken = text.substr(0, length);
  text.remove_prefix(length + 1);
  return taken;
}

std::regex compile_pattern(std::string_view pattern) {
  if (pattern.size() > max_pattern_length)
    throw std::invalid_argument{"has a regular expression of more than 512 characters"};
  try {
    std::regex compiled;
    compiled.imbue(std::locale::classic());
    compiled.assign(pattern.begin(), pattern.end());
    return compiled;
  } catch (const std::regex_error&) {
    throw std::invalid_argument{formatted("has the invalid regular expression '{}'", pattern)};
  }
}

/// Checks that every `$` in `text` is followed by one digit that is at most `max`.
void check_references(std::string_view text, std::size_t max) {
  const auto digit_at = [&](std::size_t i) {
    return i < text.size() && text[i] >= '0' && text[i] <= '9';
  };
  for (auto i = text.find('$'); i != std::string_view::npos; i = text.find('$', i + 1)) {
    if (!digit_at(i + 1) || digit_at(i + 2) || static_cast<std::size_t>(text[i + 1] - '0') > max)
      throw std::invalid_argument{
          formatted("has an invalid reference in '{}'; the highest valid one is ${}", text, max)};
  }
}

/// Translates Java's replacement text, where a backslash quotes a character, for std::regex.
std::string translate_replacement(std::string_view java, std::size_t groups) {
  std::string translated;
  for (std::size_t i = 0; i < java.size(); ++i) {
    if (java[i] == '\\') {
      if (++i == java.size()) throw std::invalid_argument{"has a replacement that ends with '\\'"};
      if (java[i] == '$') translated += '$';
    } else if (java[i] == '$') {
      check_references(java.substr(i, 2), groups);
      translated += "$0";  // With two digits, a digit that follows is not part of the reference.
      ++i;
    }
    translated += java[i];
  }
  return translated;
}

}  // namespace

class principal_rules::rule {
public:
  /// Removes one rule from the front of `text`.
  /// @throws std::invalid_argument with the rest of a sentence that begins with "the rule".
  explicit rule(std::string_view& text) {
    if (skip_prefix(text, "DEFAULT")) return;
    if (!skip_prefix(text, "RULE:["))
      throw std::invalid_argument{"does not begin with DEFAULT or RULE:["};
    components_ = skip_prefix(text, "1:") ? 1 : skip_prefix(text, "2:") ? 2 : 0;
    if (components_ == 0) throw std::invalid_argument{"must begin with RULE:[1: or RULE:[2:"};
    format_ = take_until(text, ']');
    check_references(format_, components_);
    if (skip_prefix(text, "(")) filter_ = compile_pattern(take_until(text, ')'));
    if (!skip_prefix(text, "s/")) return;
    pattern_ = compile_pattern(take_until(text, '/'));
    replacement_ = translate_replacement(take_until(text, '/'), pattern_->mark_count());
    if (skip_prefix(text, "g")) flags_ = std::regex_constants::format_default;
  }

  /// Returns the short name, if the rule applies.
  [[nodiscard]] std::optional<std::string> apply(const principal_parts& parts,
                                                 std::string_view default_realm) const {
    if (components_ == 0) {
      if (parts[0] != default_realm) return std::nullopt;
      return std::string{parts[1]};
    }
    if (parts.size() != components_ + 1) return std::nullopt;
    std::string name;
    for (std::size_t i = 0; i < format_.size(); ++i) {
      if (format_[i] == '$')
        name += parts[static_cast<std::size_t>(format_[++i] - '0')];
      else
        name += format_[i];
    }
    if (filter_ && !std::regex_match(name, *filter_)) return std::nullopt;
    return pattern_ ? std::regex_replace(name, *pattern_, replacement_, flags_) : name;
  }

private:
  std::size_t components_ = 0;  ///< Of the principals that it applies to; 0 for DEFAULT.
  std::string format_;
  std::optional<std::regex> filter_;
  std::optional<std::regex> pattern_;
  std::string replacement_;
  std::regex_constants::match_flag_type flags_ = std::regex_constants::format_first_only;
};

result<principal_rules> principal_rules::parse(std::string_view text) {
  principal_rules parsed;
  for (;;) {
    text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
    if (text.empty()) return parsed;
    try {
      parsed.rules_.push_back(std::make_shared<const rule>(text));
    } catch (const std::invalid_argument& error) {
      return failure{formatted("rule {} {}", parsed.rules_.size() + 1, error.what())};
    }
  }
}

std::optional<std::string> principal_rules::map(std::string_view principal,
                                                std::string_view default_realm) const {
  const auto parts = split_principal(principal);
  if (!parts) return std::nullopt;
  for (const auto& candidate : rules_) {
    auto name = candidate->apply(*parts, default_realm);
    if (!name) continue;
    if (name->empty() || name->find_first_of("/@") != std::string::npos) break;
    if (!remove_host && parts->size() > 2) name->append("/").append((*parts)[2]);
    if (!remove_realm) name->append("@").append((*parts)[0]);
    return name;
  }
  return std::string{principal};
}

}  // namespace troupe::zk
