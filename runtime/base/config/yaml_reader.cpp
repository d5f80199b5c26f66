#include <troupe/config/yaml_reader.hpp>

#include <algorithm>
#include <string>
#include <string_view>

#include <yaml-cpp/exceptions.h>
#include <yaml-cpp/parser.h>

#include <troupe/base/text.hpp>

#include "runtime/base/config/text_lines.hpp"
#include "runtime/base/config/tree_builder.hpp"
#include "runtime/base/config/yaml_repairs.hpp"
#include "runtime/base/internal/classic_stream.hpp"

namespace troupe::config {

namespace {

place place_of_byte(std::string_view text, std::size_t position, const text_lines& lines) {
  const auto before = text.substr(0, position);
  return lines.at(static_cast<int>(std::ranges::count(before, '\n')),
                  static_cast<int>(position - (before.rfind('\n') + 1)));
}

/// The parser reports an open quote at the end of the file. That quote is the last of its kind, and
/// stands at the start of a value.
std::size_t find_open_quote(std::string_view text) {
  auto found = text.size();
  for (const char quote : {'"', '\''}) {
    const auto last = text.rfind(quote);
    if (last == 0 || (last != text.npos && std::string_view{" \n[{,:"}.contains(text[last - 1])))
      found = std::min(found, last);
  }
  return found;
}

/// Returns the hint for one of the parser's messages, which do not say what to change.
const char* syntax_hint(std::string_view message) {
  namespace known = YAML::ErrorMsg;
  if (message == known::MAP_VALUE)
    return "check the indentation and the colons, also in the previous line; text with a colon "
           "and a space needs quotes";
  if (message == known::END_OF_MAP || message == known::END_OF_SEQ)
    return "indent the line like the other entries of its block, remove stray text, or close a "
           "quote in an earlier line";
  if (message == known::UNKNOWN_ANCHOR || message == known::ALIAS_NOT_FOUND)
    return "a value that starts with * needs quotes; an alias needs an earlier &anchor";
  if (message == known::UNKNOWN_TOKEN)
    return "a value that starts with @, % or ` needs quotes; remove a Markdown code fence";
  if (message == known::INVALID_HEX || message.starts_with(known::INVALID_ESCAPE))
    return "in double quotes, write a backslash as \\\\, or use single quotes";
  return "correct the syntax at or before this place";
}

/// Replaces the parser's message or position only where it would mislead.
diagnostic explain_syntax(const YAML::Exception& problem, std::string_view text,
                          const tree_builder& builder, const text_lines& lines) {
  const auto& mark = problem.mark;
  if (problem.msg == YAML::ErrorMsg::EOF_IN_SCALAR)
    return {place_of_byte(text, find_open_quote(text), lines), "a quote is not closed",
            "add the closing quote"};
  // Text from a web page has these. No excerpt shows them, and the parser fails in a later line.
  for (const auto* const pasted : {":\u00A0", "\n\u00A0", "-\u00A0"})
    if (const auto found = text.find(pasted); found != text.npos)
      return {place_of_byte(text, found + 1, lines), "there is a no-break space (U+00A0)",
              "type an ordinary space"};
  // Users type the manual's addresses and variables without quotes, and YAML sees brackets.
  const auto where = lines.at(mark);
  if (problem.msg != YAML::ErrorMsg::MAP_VALUE && lines.text_through(mark).ends_with("]:"))
    return {where, "an IPv6 address needs quotes, because [ starts a list",
            "write it like \"[::1]:2181\""};
  const bool open_map = problem.msg == YAML::ErrorMsg::END_OF_MAP_FLOW;
  if (open_map || problem.msg == YAML::ErrorMsg::END_OF_SEQ_FLOW) {
    if (lines.text_through(mark).ends_with("${"))
      return {lines.at(mark.line, mark.column - 1, 2),
              "a value with ${ needs quotes inside { } and [ ]", "write \"${NAME}\""};
    return {builder.unfinished().value_or(where),
            formatted("the {} is not closed properly", open_map ? "{" : "["),
            formatted("look for a missing bracket, comma or quote up to line {}", where.line)};
  }
  return {where, problem.msg,
          lines.indented_with_tab(mark) ? "the line is indented with a tab; indent with spaces"
                                        : syntax_hint(problem.msg)};
}

}  // namespace

std::optional<located_value> read_yaml(std::uint32_t source, report& errors,
                                       const yaml_limits& limits) {
  const std::string text = errors.source_at(source).text;
  const text_lines lines(source, text);
  if (text.size() > limits.max_bytes) {
    errors.error({source, 0, 0, 0}, formatted("the file is larger than {} bytes", limits.max_bytes),
                 "check that this is the right file, or shorten it");
    return std::nullopt;
  }
  if (const auto decoded = decode_text(text); !decoded) {
    errors.error(lines.at(static_cast<int>(decoded.error().line) - 1, 0, text.size()),
                 std::string{encoding_error::message});
    return std::nullopt;
  }
  tree_builder builder(lines, errors, limits);
  try {
    internal::text_input stream(repair_for_parser(text));
    YAML::Parser parser(stream);
    if (!parser.HandleNextDocument(builder)) {
      errors.error({source, 0, 0, 0}, "the file is empty or has only comments",
                   "check that this is the right file; for a deployment, begin with `troupe: 1`");
      return std::nullopt;
    }
    parser.HandleNextDocument(builder);  // refuses a second document
  } catch (const gave_up&) {
    if (!builder.finished()) return std::nullopt;
  } catch (const YAML::Exception& problem) {
    const auto error = explain_syntax(problem, text, builder, lines);
    errors.error(error.where, "this is not valid YAML: " + error.message, error.hint);
    return std::nullopt;
  }
  return std::move(builder).take();
}

}  // namespace troupe::config
