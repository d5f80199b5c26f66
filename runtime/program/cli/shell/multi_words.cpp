#include "runtime/program/cli/shell/multi_words.hpp"

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "runtime/program/cli/parser.hpp"
#include "runtime/program/cli/plugin_defaults.hpp"
#include "runtime/program/cli/shell/operation_words.hpp"
#include <troupe/base/text.hpp>
#include <troupe/config/diagnostic.hpp>

namespace troupe::cli {
namespace {

/// Of the words that shape a choice, those that do not begin one.
bool ends_part(std::string_view word) { return word == "then" || word == "else" || word == "end"; }

bool is_condition(std::string_view word) { return word == "check" || word == "guard"; }

/// They are the program's, and the parser leaves everything behind `multi` to us.
bool is_common_option(std::string_view word) {
  word = word.substr(0, word.find('='));
  return word == "--json" || word == "--server" || word == "--timeout" || word == "--auth";
}

std::vector<std::string> operation_names() {
  parser steps{"", ""};
  add_steps(steps.root(), {});
  auto names = steps.root().subcommand_names();
  names.emplace_back("if");
  return names;
}

std::string no_such_operation() {
  return "there is no such operation; write one of " + joined(operation_names(), ", ");
}

/// Takes the words from the first to the last, and counts the commas to say where a mistake is.
class multi_reader {
public:
  explicit multi_reader(const std::vector<std::string>& words) : ahead_(words) {}

  std::vector<script_step> whole() {
    auto all = steps(0);
    if (!ahead_.empty()) fail("no `if` is open here; add one, or remove this word");
    return all;
  }

private:
  /// At least one, up to the next word that ends a part of a choice.
  std::vector<script_step> steps(std::size_t depth) {
    std::vector<script_step> all;
    do
      all.push_back(next() == "if" ? choice(depth) : operation());
    while (comma() && !ends_part(next()));
    return all;
  }

  std::vector<script_step> conditions() {
    std::vector<script_step> all;
    do {
      if (!is_condition(next()))
        fail("only check and guard are conditions; write `if CONDITION , then OPERATION , end`");
      all.push_back(operation());
    } while (comma() && !ends_part(next()));
    return all;
  }

  script_step choice(std::size_t depth) {
    if (depth == script_op::deepest)
      fail(formatted("`if` can be nested at most {} deep; use fewer levels", depth));
    const auto begun = std::to_string(number_);
    choose_op made;
    take("if");
    made.when = conditions();
    if (take("then")) made.then = steps(depth + 1);
    if (take("else")) made.otherwise = steps(depth + 1);
    if (!take("end"))
      fail(formatted("the `if` of operation {} is not closed; write its parts in the order `, "
                     "then`, `, else` (optional), `, end`",
                     begun));
    return {std::move(made)};
  }

  script_step operation() {
    const auto words = ahead_.first(
        static_cast<std::size_t>(std::find(ahead_.begin(), ahead_.end(), ",") - ahead_.begin()));
    if (words.empty()) fail("an operation is missing; add one, or remove any extra comma");
    if (ends_part(next())) fail("an operation is missing before this word; add one");
    auto made = parsed(words);
    ahead_ = ahead_.subspan(words.size());
    return made;
  }

  [[nodiscard]] script_step parsed(std::span<const std::string> words) const {
    script_step made;
    parser steps{"An operation", "multi"};
    add_steps(steps.root(), [&](script_step one) { made = std::move(one); });
    const auto result = steps.parse({words.begin(), words.end()});
    if (result.what == parse_result::kind::parsed) return made;
    if (result.what == parse_result::kind::help) throw help_requested{};
    if (const auto option = std::find_if(words.begin(), words.end(), is_common_option);
        option != words.end())
      fail(formatted("write {} before `multi` (or before `shell`)",
                     option->substr(0, option->find('='))));
    fail(result.what == parse_result::kind::unknown_command ? no_such_operation() : result.detail);
  }

  /// False at the end of the words.
  bool comma() {
    if (ahead_.empty()) return false;
    if (!take(",")) fail("write a comma before this word");
    ++number_;
    return true;
  }
  bool take(std::string_view word) {
    if (next() != word) return false;
    ahead_ = ahead_.subspan(1);
    return true;
  }
  [[nodiscard]] std::string_view next() const {
    return ahead_.empty() ? std::string_view{} : ahead_.front();
  }

  [[noreturn]] void fail(const std::string& why) const {
    const auto where = ahead_.empty()
                           ? "at its end"
                           : formatted("operation {}, at {}", number_, config::quoted(next()));
    throw usage_error("troupe: multi, " + where, why);
  }

  std::span<const std::string> ahead_;
  std::size_t number_ = 1;  ///< of the operation that is next
};

}  // namespace

std::string multi_help() {
  const auto guard_defaults =
      formatted(" (default:\n{}${} and ${}, set by `troupe {}`)", std::string(32, ' '),
                guard_path_variable, guard_token_variable, guard_plugin);
  return R"(Separate the operations with a comma that has a space on each side:
  create [-s] [-e] [-c] [-t MS] PATH [DATA] [ACL]
    -p,--parents                Also create missing ancestors
    --if-absent                 Leave an existing znode unchanged
  set [-v VERSION] PATH DATA
    --file FILE                 For create and set: read DATA from this file, or - for stdin
  delete [-v VERSION] PATH
  deleteall --most NODES PATH   Delete a subtree; fail if it has more than NODES znodes
  setacl [-v VERSION] PATH ACL
  add PATH AMOUNT               Add to the number in the znode, and print the sum
  check [-v VERSION] PATH       Fail unless the znode exists
  check --absent PATH           Fail if the znode exists
  guard [PATH [TOKEN]]          Fail unless the token holds the lock)" +
         (*guard_plugin == '\0' ? "" : guard_defaults) + R"(
  if CONDITION , ... , then OPERATION , ... , else OPERATION , ... , end
                                A condition is a check or a guard. Prints `then` or `else`

Write --json, --server, --timeout and --auth before `multi` (or before `shell`).)";
}

script_op read_multi(const std::vector<std::string>& words) {
  return {multi_reader{words}.whole()};
}

std::vector<std::string> multi_names_behind(const std::vector<std::string>& words) {
  const std::string last = words.empty() ? "" : words.back();
  if (last == "if") return {"check", "guard"};
  if (!words.empty() && last != "," && last != "then" && last != "else") return {};
  auto names = operation_names();
  const bool in_choice =
      std::count(words.begin(), words.end(), "if") > std::count(words.begin(), words.end(), "end");
  if (in_choice && last == ",") names.insert(names.end(), {"then", "else", "end"});
  return names;
}

}  // namespace troupe::cli
