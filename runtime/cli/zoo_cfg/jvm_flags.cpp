#include "runtime/cli/zoo_cfg/jvm_flags.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <optional>
#include <utility>

namespace troupe::cli::zoo_cfg {
namespace {

using certainty = shell_character::certainty;

/// In the order in which the JVM receives them. JAVA_OPTS is Debian's, and KAFKA_OPTS is Kafka's.
constexpr std::array<const char*, 5> flag_variables{"JAVA_TOOL_OPTIONS", "JAVA_OPTS", "KAFKA_OPTS",
                                                    "SERVER_JVMFLAGS", "JVMFLAGS"};
/// Limits the characters that the variable references of one file may produce.
constexpr std::size_t max_expanded_characters = 1 << 20;
constexpr const char* evaluation_hint =
    "Troupe never runs this file; write the flags literally, in a plain assignment";

bool is_flag_variable(std::string_view name) {
  return std::ranges::find(flag_variables, name) != flag_variables.end();
}

bool is_name_character(char c) {
  return c == '_' || std::isalnum(static_cast<unsigned char>(c)) != 0;
}

bool is_one_of(char c, std::string_view set) { return set.find(c) != std::string_view::npos; }

std::string text_of(const shell_value& value) {
  std::string text;
  for (const auto& character : value)
    text += character.value;
  return text;
}

shell_value shell_value_of(std::string_view text, place where) {
  shell_value value;
  for (const char c : text) {
    value.push_back({c, where});
    ++where.column;
  }
  return value;
}

void append_value(shell_value& to, const shell_value& more) {
  to.insert(to.end(), more.begin(), more.end());
}

}  // namespace

/// Reads one file, statement by statement.
class jvm_flags::script {
public:
  script(jvm_flags& owner, std::string_view text, std::uint32_t source)
      : owner_(owner), rest_(text), at_{source, 1, 1} {}

  void run() {
    while (!rest_.empty()) {
      const char c = rest_.front();
      if (rest_.starts_with("\\\n")) {
        skip(2);
      } else if (c == '#') {
        skip(std::min(rest_.find('\n'), rest_.size()));
      } else if (is_one_of(c, " \t")) {
        skip(1);
      } else if (is_one_of(c, "\n;&|()")) {
        end_command(c);
      } else {
        read_command_word();
      }
    }
  }

private:
  shell_character take() {
    const shell_character taken{rest_.front(), at_,
                                is_conditional() ? certainty::conditional : certainty::certain};
    rest_.remove_prefix(1);
    at_.line += taken.value == '\n' ? 1U : 0U;
    at_.column = taken.value == '\n' ? 1 : at_.column + 1;
    return taken;
  }

  void skip(std::size_t count) {
    for (; count > 0 && !rest_.empty(); --count)
      take();
  }

  [[nodiscard]] bool is_conditional() const { return depth_ > 0 || after_operator_; }

  void end_command(char separator) {
    skip(1);
    if (is_one_of(separator, "&|(")) after_operator_ = true;
    // An operator at the end of a line also governs the next line.
    if (is_one_of(separator, "\n;") && has_word_) after_operator_ = false;
    has_word_ = in_arguments_ = false;
  }

  [[nodiscard]] std::string next_name() const {
    return {rest_.begin(), std::ranges::find_if_not(rest_, is_name_character)};
  }

  void read_command_word() {
    has_word_ = true;
    const auto name = next_name();
    const auto after = rest_.substr(name.size());
    if (!in_arguments_ && !name.empty() && (after.starts_with('=') || after.starts_with("+="))) {
      skip(name.size() + (after.starts_with('=') ? 1 : 2));
      assign(name, after.starts_with('+'));
      return;
    }
    const auto start = at_;
    const auto word = text_of(read_word());
    if (!in_arguments_) {
      start_command(word, start);
    } else if (word.find("-Dzookeeper.") != std::string::npos ||
               word.find("-Djava.security.") != std::string::npos) {
      owner_.report_.error(start, "this JVM flag is the argument of a command", evaluation_hint);
    }
  }

  void start_command(const std::string& word, place where) {
    const auto is_any = [&](std::initializer_list<std::string_view> words) {
      return std::ranges::find(words, word) != words.end();
    };
    if (is_any({"if", "case", "for", "while", "until", "{"})) {
      ++depth_;
    } else if (is_any({"fi", "esac", "done", "}"})) {
      depth_ = std::max(depth_ - 1, 0);
    } else if (is_any({".", "source"})) {
      owner_.report_.error(where, "this line includes a file that may hold security settings",
                           "Troupe never runs this file; copy the included assignments here");
    } else if (!is_any({"export", "readonly", "declare", "local", "-x", "then", "else", "do"})) {
      in_arguments_ = true;
    }
  }

  void assign(const std::string& name, bool appends) {
    const auto start = at_;
    // The elements of an array are not read.
    auto value = rest_.starts_with('(') ? unknown_until(')') : read_word();
    auto& variable = owner_.variables_[name];
    if (is_conditional() && is_flag_variable(name)) {
      // The earlier flags stay in force if the condition is false.
      variable.push_back({' ', start});
    } else if (is_conditional()) {
      variable.clear();
      value = {{'?', start, certainty::unknown}};
    } else if (!appends) {
      variable.clear();
    }
    append_value(variable, value);
  }

  shell_value read_word() {
    shell_value word;
    while (!rest_.empty() && !is_one_of(rest_.front(), " \t\n;&|()")) {
      if (is_one_of(rest_.front(), "'\"")) {
        read_quoted(word);
      } else {
        read_part(word, false);
      }
    }
    return word;
  }

  void read_quoted(shell_value& word) {
    const auto quote = take();
    while (!rest_.empty() && !rest_.starts_with(quote.value)) {
      if (quote.value == '"') {
        read_part(word, true);
      } else {
        word.push_back(take());
      }
    }
    if (rest_.empty()) owner_.report_.error(quote.where, "this quote is never closed");
    skip(1);
  }

  /// Reads one character, escape or substitution.
  void read_part(shell_value& word, bool in_quotes) {
    if (rest_.starts_with("\\\n")) {
      skip(2);
    } else if (rest_.starts_with('\\') && rest_.size() > 1) {
      if (!in_quotes || is_one_of(rest_[1], "$`\"\\")) skip(1);
      word.push_back(take());
    } else if (rest_.starts_with('`')) {
      append_value(word, unknown_until('`'));
    } else if (rest_.starts_with("$(")) {
      append_value(word, unknown_until(')'));
    } else if (rest_.starts_with('$') && rest_.size() > 1 &&
               (rest_[1] == '{' || is_name_character(rest_[1]))) {
      append_value(word, read_reference());
    } else {
      word.push_back(take());
    }
  }

  /// Skips a construct that only a shell can evaluate.
  shell_value unknown_until(char end) {
    const auto start = at_;
    skip(rest_.starts_with('$') ? 2 : 1);
    for (int open = 1; open > 0 && !rest_.empty();) {
      const char c = take().value;
      if (c == end) --open;
      if ((end == ')' && c == '(') || (end == '}' && c == '{')) ++open;
    }
    return {{'?', start, certainty::unknown}};
  }

  /// Reads `$NAME`, `${NAME}` or `${NAME:-default}`.
  shell_value read_reference() {
    const auto start = at_;
    const bool braced = rest_[1] == '{';
    const auto body = rest_.substr(braced ? 2 : 1);
    const std::string name{body.begin(), std::ranges::find_if_not(body, is_name_character)};
    const auto after = body.substr(name.size());
    const bool has_default = braced && after.starts_with(":-");
    if (braced && !after.starts_with('}') && (!has_default || in_default_))
      return unknown_until('}');
    skip(name.size() + (braced ? 2 : 1) + (has_default ? 2 : 0));
    shell_value fallback;
    if (has_default) {
      in_default_ = true;
      while (!rest_.empty() && !rest_.starts_with('}'))
        read_part(fallback, true);
      in_default_ = false;
      std::erase_if(fallback, [](const auto& character) { return character.value == '"'; });
    }
    if (braced) skip(1);
    auto value = value_of(name, start);
    if (has_default && (!value || value->empty())) return fallback;
    if (value) return std::move(*value);
    return is_flag_variable(name) ? shell_value{} : shell_value{{'?', start, certainty::unknown}};
  }

  std::optional<shell_value> value_of(const std::string& name, place reference) {
    if (expanded_ > max_expanded_characters) return std::nullopt;
    shell_value value;
    if (const auto found = owner_.variables_.find(name); found != owner_.variables_.end()) {
      value = found->second;
    } else if (const auto inherited = owner_.environment_(name)) {
      value = shell_value_of(*inherited, reference);
    } else {
      return std::nullopt;
    }
    expanded_ += value.size();
    if (expanded_ > max_expanded_characters)
      owner_.report_.error(reference, "the variables of this file expand to more than 1 MiB");
    if (is_conditional() && !is_flag_variable(name))
      for (auto& character : value)
        character.state = std::max(character.state, certainty::conditional);
    return value;
  }

  jvm_flags& owner_;
  std::string_view rest_;
  place at_;                     ///< The place of the first character of `rest_`.
  int depth_ = 0;                ///< The open `if`, `case`, loop and function blocks.
  bool after_operator_ = false;  ///< The command follows `&&`, `||`, `|` or `(`.
  bool has_word_ = false;        ///< The command is not empty so far.
  bool in_arguments_ = false;    ///< The command's name has been read, so no assignment follows.
  bool in_default_ = false;      ///< Inside `${NAME:-`, which may not nest.
  std::size_t expanded_ = 0;     ///< The characters that references have produced.
};

jvm_flags::jvm_flags(config::environment variables, diagnostics& report)
    : environment_(std::move(variables)), report_(report) {
  for (const std::string name : flag_variables) {
    auto text = environment_(name);
    if (!text) continue;
    std::ranges::replace(*text, '\n', ' ');
    variables_[name] = shell_value_of(*text, {report_.add_source('$' + name, *text), 1, 1});
    append_value(inherited_, variables_[name]);
    inherited_.push_back({' ', {}});
  }
}

void jvm_flags::define(const std::string& name, std::string_view value) {
  variables_[name] = shell_value_of(value, whole_source(0));
}

void jvm_flags::read_script(std::string_view text, std::uint32_t source) {
  script{*this, text, source}.run();
}

std::vector<jvm_flag> jvm_flags::collect() {
  std::vector<jvm_flag> flags;
  append_flags(inherited_, flags);
  for (const auto* name : flag_variables)
    append_flags(variables_[name], flags);
  return flags;
}

void jvm_flags::append_flags(const shell_value& value, std::vector<jvm_flag>& flags) {
  const auto is_space = [](const shell_character& c) { return is_one_of(c.value, " \t\n"); };
  auto end = value.begin();
  for (auto start = std::find_if_not(end, value.end(), is_space); start != value.end();
       start = std::find_if_not(end, value.end(), is_space)) {
    end = std::find_if(start, value.end(), is_space);
    const auto word = text_of({start, end});
    const auto equals = std::min(word.find('='), word.size());
    const auto is_unknown = [](const auto& c) { return c.state == certainty::unknown; };
    const auto known = static_cast<std::size_t>(std::find_if(start, end, is_unknown) - start);
    auto where = start->where;
    where.length = static_cast<std::uint32_t>(equals);
    if (known == 0 || word.starts_with('@') || (word.starts_with("-D") && known < equals)) {
      report_.error(where,
                    "these JVM flags come from a command, a file or an unset variable, "
                    "and may hold security settings",
                    evaluation_hint);
    } else if (word.starts_with("-D")) {
      flags.push_back(
          {{word.substr(2, equals - 2), word.substr(std::min(equals + 1, word.size())), where},
           std::all_of(start, end, [](const auto& c) { return c.state == certainty::certain; })});
    }
  }
}

}  // namespace troupe::cli::zoo_cfg
