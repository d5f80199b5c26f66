#include <troupe/config/yaml_reader.hpp>

#include <yaml-cpp/exceptions.h>
#include <yaml-cpp/parser.h>

#include <troupe/base/text.hpp>

#include "runtime/base/config/text_lines.hpp"
#include "runtime/base/config/tree_builder.hpp"
#include "runtime/base/config/yaml_causes.hpp"
#include "runtime/base/config/yaml_repairs.hpp"
#include "runtime/base/internal/classic_stream.hpp"

namespace troupe::config {

namespace {

bool is_text(std::string_view text, const text_lines& lines, report& errors) {
  if (text.starts_with("\xFF\xFE") || text.starts_with("\xFE\xFF")) {
    errors.error(lines.at(0, 0), "the file is UTF-16", "save the file as UTF-8");
    return false;
  }
  int line = 0;
  int column = 0;
  for (std::size_t i = 0; i < text.size();) {
    const auto length = decode_utf8(text.substr(i)).bytes;
    if (length == 0 || text[i] == '\0') {
      errors.error(lines.at(line, column), "this is not UTF-8 text",
                   "save the file as UTF-8, without binary data");
      return false;
    }
    column = text[i] == '\n' ? 0 : column + static_cast<int>(length);
    line += text[i] == '\n' ? 1 : 0;
    i += length;
  }
  return true;
}

/// The parser's messages are terse, and name the place where it noticed instead of the cause.
void report_syntax(const YAML::Exception& problem, const tree_builder& builder,
                   const text_lines& lines, report& errors) {
  const std::string_view said = problem.msg;
  const auto where = lines.at(problem.mark);
  const bool open_map = said == YAML::ErrorMsg::END_OF_MAP_FLOW;
  if (open_map || said == YAML::ErrorMsg::END_OF_SEQ_FLOW) {
    if (lines.ends_dollar_bracket(problem.mark)) {
      errors.error(lines.at(problem.mark.line, problem.mark.column - 1, 2),
                   "this is not valid YAML: a value with ${ needs quotes inside { } and [ ]",
                   "write \"${NAME}\"");
      return;
    }
    errors.error(
        builder.unfinished().value_or(where),
        formatted("this is not valid YAML: the {} is not closed properly", open_map ? "{" : "["),
        formatted("look for a missing bracket, comma or quote up to line {}", where.line));
    return;
  }
  std::string hint = "correct the syntax at or before this place";
  if (lines.indented_with_tab(problem.mark)) {
    hint = "the line is indented with a tab; indent with spaces";
  } else if (said == YAML::ErrorMsg::MAP_VALUE) {
    hint = "check the indentation and the colons; text with a colon and a space needs quotes";
  } else if (said == YAML::ErrorMsg::END_OF_MAP || said == YAML::ErrorMsg::END_OF_SEQ) {
    hint = "indent the line like the other entries of its block, or remove stray text";
  }
  errors.error(where, "this is not valid YAML: " + problem.msg, hint);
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
  if (!is_text(text, lines, errors)) return std::nullopt;
  if (text.starts_with("//") || text.starts_with("/*")) {
    errors.error(lines.at(0, 0, 2), "this is not valid YAML: a comment must start with #",
                 "replace or remove the comment");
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
    if (auto cause = find_syntax_cause(problem, text, lines))
      errors.error(cause->where, std::move(cause->message), std::move(cause->hint));
    else
      report_syntax(problem, builder, lines, errors);
    return std::nullopt;
  }
  return std::move(builder).take();
}

}  // namespace troupe::config
