#include "runtime/program/cli/zoo_cfg/jaas.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>

#include "runtime/program/cli/zoo_cfg/text.hpp"

namespace troupe::cli::zoo_cfg {
namespace {

struct jaas_syntax_error {
  place where;
  std::string message;
};

/// A recursive-descent parser with the tokens of Java's StreamTokenizer.
class jaas_parser {
public:
  jaas_parser(std::string_view text, std::uint32_t source) : rest_(text), at_{source, 1, 1} {}

  jaas_sections parse() {
    jaas_sections sections;
    for (skip_space(); !rest_.empty(); skip_space()) {
      const auto name = word("the name of a section");
      if (sections.contains(name.text))
        throw jaas_syntax_error{
            name.where, "an earlier section has the same name; rename or remove one of the two"};
      auto& modules = sections[name.text];
      expect('{');
      while (!accept('}'))
        modules.push_back(read_module());
      expect(';');
    }
    return sections;
  }

private:
  login_module read_module() {
    auto name = word("the class of a login module, or }");
    login_module parsed{std::move(name.text), name.where, {}};
    const auto flag = word("required, requisite, sufficient or optional");
    const auto lower = lower_case(flag.text);
    if (lower != "required" && lower != "requisite" && lower != "sufficient" && lower != "optional")
      throw jaas_syntax_error{flag.where, "expected required, requisite, sufficient or optional"};
    while (!accept(';')) {
      const auto key = word("an option, or the ; that ends the module");
      expect('=');
      parsed.options[key.text] = {word("a value in double quotes").text, key.where};
    }
    return parsed;
  }

  char take() {
    const char c = rest_.front();
    rest_.remove_prefix(1);
    at_.line += c == '\n' ? 1U : 0U;
    at_.column = c == '\n' ? 1 : at_.column + 1;
    return c;
  }

  void skip_through(std::string_view end) {
    while (!rest_.empty() && !rest_.starts_with(end))
      take();
    for (auto left = std::min(end.size(), rest_.size()); left > 0; --left)
      take();
  }

  void skip_space() {
    while (!rest_.empty()) {
      if (rest_.starts_with("/*")) {
        skip_through("/*");
        skip_through("*/");
      } else if (rest_.starts_with('/')) {
        skip_through("\n");
      } else if (static_cast<unsigned char>(rest_.front()) <= ' ') {
        take();
      } else {
        return;
      }
    }
  }

  bool accept(char symbol) {
    skip_space();
    if (!rest_.starts_with(symbol)) return false;
    take();
    return true;
  }

  void expect(char symbol) {
    if (!accept(symbol)) throw jaas_syntax_error{at_, formatted("expected {}", symbol)};
  }

  static bool is_word_character(char c) {
    const auto byte = static_cast<unsigned char>(c);
    return byte >= 0x80 || ascii::is_alnum(byte) ||
           std::string_view{"$_-*."}.find(c) != std::string_view::npos;
  }

  /// A bare word or a quoted string.
  config::located_text word(const std::string& expected) {
    skip_space();
    config::located_text token{{}, at_};
    if (rest_.starts_with('"') || rest_.starts_with('\'')) {
      token.text = read_string();
      return token;
    }
    while (!rest_.empty() && is_word_character(rest_.front()))
      token.text += take();
    if (token.text.empty()) throw jaas_syntax_error{at_, "expected " + expected};
    token.where.length = static_cast<std::uint32_t>(token.text.size());
    return token;
  }

  std::string read_string() {
    const auto start = at_;
    const char quote = take();
    std::string text;
    while (!rest_.starts_with(quote)) {
      if (rest_.empty() || rest_.starts_with('\n'))
        throw jaas_syntax_error{start, "the string has no closing quote on its line"};
      const char c = take();
      text += c == '\\' && !rest_.empty() ? read_escape() : c;
    }
    take();
    return text;
  }

  char read_escape() {
    const auto is_octal = [](char c) { return c >= '0' && c <= '7'; };
    const char first = take();
    if (const auto control = std::string_view{"abfnrtv"}.find(first);
        control != std::string_view::npos)
      return "\a\b\f\n\r\t\v"[control];
    if (!is_octal(first)) return first;
    int code = first - '0';
    for (int more = first <= '3' ? 2 : 1; more > 0 && !rest_.empty() && is_octal(rest_[0]); --more)
      code = code * 8 + (take() - '0');
    return static_cast<char>(code);
  }

  std::string_view rest_;
  place at_;  ///< The place of the first character of `rest_`.
};

}  // namespace

jaas_sections parse_jaas(std::string_view text, std::uint32_t source, diagnostics& report) {
  // Any line may have a password, and a user's name does not mark it as one.
  const auto line_count = static_cast<std::uint32_t>(std::ranges::count(text, '\n')) + 1;
  for (std::uint32_t line = 1; line <= line_count; ++line)
    report.errors().hide_line({source, line, 1});
  try {
    return jaas_parser{text, source}.parse();
  } catch (const jaas_syntax_error& error) {
    report.error(error.where, error.message,
                 "a section has the form Server { CLASS required KEY=\"VALUE\"; };");
    return {};
  }
}

}  // namespace troupe::cli::zoo_cfg
