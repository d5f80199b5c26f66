#include "schema_pattern.hpp"

#include <array>
#include <cstdint>
#include <optional>
#include <utility>

#include <re2/re2.h>

#include <troupe/base/text.hpp>

namespace configuration {
namespace {

/// For the program and the automata of one pattern.
constexpr std::int64_t max_pattern_memory = std::int64_t{2} << 20U;
/// The cost of compiling.
constexpr std::uint64_t steps_per_pattern = 500, steps_per_instruction = 4;
/// Parsing a Unicode class costs this much, even if the pattern then discards it.
constexpr std::uint64_t steps_per_unicode_class = 1000;
/// At worst, RE2 runs each instruction for each byte of the text.
constexpr std::uint64_t instruction_runs_per_step = 16;

using replacement = std::pair<std::string_view, std::string_view>;

#define TROUPE_ECMA_SPACES                                                                         \
  R"(\t-\r \x{a0}\x{1680}\x{2000}-\x{200a}\x{2028}\x{2029}\x{202f}\x{205f}\x{3000}\x{feff})"

constexpr std::array outside_class{replacement{R"(\s)", "[" TROUPE_ECMA_SPACES "]"},
                                   replacement{R"(\S)", "[^" TROUPE_ECMA_SPACES "]"},
                                   replacement{".", R"([^\n\r\x{2028}\x{2029}])"},
                                   replacement{"[^]", R"([\x00-\x{10ffff}])"},
                                   replacement{"[]", R"([^\x00-\x{10ffff}])"}};
constexpr std::array inside_class{replacement{R"(\s)", TROUPE_ECMA_SPACES},
                                  replacement{R"(\b)", R"(\x08)"}, replacement{"[", R"(\[)"}};
constexpr std::array anywhere{
    replacement{R"(\p{Letter})", R"(\p{L})"}, replacement{R"(\p{Number})", R"(\p{N})"},
    replacement{R"(\p{digit})", R"(\p{Nd})"}, replacement{R"(\p{Script=)", R"(\p{)"}};

#undef TROUPE_ECMA_SPACES

class pattern_translator {
public:
  explicit pattern_translator(std::string_view pattern) : rest_(pattern) {}

  std::string translate() && {
    while (!rest_.empty()) {
      const bool replaced = in_class_ ? replace(inside_class) : replace(outside_class);
      if (!replaced && !replace(anywhere) && !replace_code_point() && !drop_group_name()) copy();
    }
    return std::move(result_);
  }

private:
  template <class Table>
  bool replace(const Table& table) {
    for (const auto& [from, to] : table) {
      if (!rest_.starts_with(from)) continue;
      result_ += to;
      rest_.remove_prefix(from.size());
      return true;
    }
    return false;
  }

  /// Returns the number of a `\uXXXX` at the start of `text`.
  static std::optional<std::uint32_t> code_unit(std::string_view text) {
    if (text.size() < 6 || !text.starts_with(R"(\u)")) return std::nullopt;
    return troupe::parse_number<std::uint32_t>(text.substr(2, 4), 16);
  }

  /// Handles `\u{X}`, `\cX`, `\uXXXX`, and a surrogate pair of those.
  bool replace_code_point() {
    if (replace(std::array{replacement{R"(\u{)", R"(\x{)"}})) return true;
    if (rest_.size() > 2 && rest_.starts_with(R"(\c)"))
      return write_code_point(static_cast<unsigned char>(rest_[2]) % 32U, 3);
    const auto first = code_unit(rest_);
    if (!first) return false;
    const auto second = code_unit(rest_.substr(6)).value_or(0);
    if ((*first & 0xfc00U) != 0xd800U || (second & 0xfc00U) != 0xdc00U)
      return write_code_point(*first, 6);
    return write_code_point(0x10000U + ((*first & 0x3ffU) << 10U) + (second & 0x3ffU), 12);
  }

  bool write_code_point(std::uint32_t code_point, std::size_t consumed) {
    result_.append(R"(\x{)").append(troupe::hex_number(code_point)).append("}");
    rest_.remove_prefix(consumed);
    return true;
  }

  bool drop_group_name() {
    if (in_class_ || !rest_.starts_with("(?<")) return false;
    const auto end = rest_.find_first_of(">=!(", 3);
    if (end == std::string_view::npos || rest_[end] != '>') return false;
    result_ += "(?:";
    rest_.remove_prefix(end + 1);
    return true;
  }

  void copy() {
    if (rest_.front() == '[' || rest_.front() == ']') in_class_ = rest_.front() == '[';
    const auto token = rest_.substr(0, rest_.front() == '\\' ? 2 : 1);
    result_ += token;
    rest_.remove_prefix(token.size());
  }

  std::string_view rest_;
  std::string result_;
  bool in_class_ = false;
};

}  // namespace

std::string to_re2_syntax(std::string_view pattern) {
  return pattern_translator{pattern}.translate();
}

schema_pattern::schema_pattern(std::string_view pattern, work_budget& budget) {
  const auto translated = to_re2_syntax(pattern);
  budget.spend(steps_per_pattern + translated.size());
  for (std::size_t i = 1; i < translated.size(); ++i)
    if (translated[i - 1] == '\\' && (translated[i] == 'p' || translated[i] == 'P'))
      budget.spend(steps_per_unicode_class);
  re2::RE2::Options options;
  options.set_log_errors(false);
  options.set_never_capture(true);
  options.set_max_mem(max_pattern_memory);
  compiled_ = std::make_shared<const re2::RE2>(translated, options);
  if (compiled_->error_code() == re2::RE2::ErrorPatternTooLarge)
    throw validation_error{troupe::formatted("the pattern {} is too large; shorten it, or replace "
                                             "its repetition counts with minLength and maxLength",
                                             excerpt(pattern)),
                           true};
  if (!compiled_->ok())
    throw validation_error{
        troupe::formatted("the pattern {} is not supported ({}); check its syntax, and write it "
                          "without lookarounds, backreferences and counts above 1000",
                          excerpt(pattern), excerpt(compiled_->error()))};
  budget.spend(steps_per_instruction * static_cast<std::uint64_t>(compiled_->ProgramSize()));
}

bool schema_pattern::matches(const std::string& text, work_budget& budget) const {
  const auto instructions = static_cast<std::uint64_t>(compiled_->ProgramSize());
  budget.spend(1 + (text.size() + 1) * instructions / instruction_runs_per_step);
  return re2::RE2::PartialMatch(text, *compiled_);
}

}  // namespace configuration
