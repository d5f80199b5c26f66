#include "runtime/cli/shell/shell.hpp"

#include <algorithm>
#include <iterator>
#include <ostream>
#include <sstream>

#include <CLI/CLI.hpp>

#include "runtime/cli/commands.hpp"
#include "runtime/cli/shell/multi_words.hpp"
#include "runtime/cli/shell/verbs.hpp"
#include "runtime/cli/shell/words.hpp"

namespace troupe::cli {
namespace {

constexpr const char* quit_names[] = {"quit", "exit"};

bool is_quit(const std::string& word) {
  return std::find(std::begin(quit_names), std::end(quit_names), word) != std::end(quit_names);
}

/// It is blank or a comment, in which quotes mean nothing.
bool has_no_command(const std::string& line) {
  const auto first = line.find_first_not_of(" \t\n\r");
  return first == std::string::npos || line[first] == '#';
}

/// Adds the names of commands below `of` that begin so.
void add_names(const CLI::App& of, const std::string& beginning, std::vector<std::string>& to) {
  for (const auto* command : of.get_subcommands([](const CLI::App*) { return true; }))
    if (command->get_name().starts_with(beginning)) to.push_back(command->get_name());
}

/// Adds the names that begin so, and can stand behind `before` if that is the beginning of a multi.
void add_multi_names(const std::string& before, const std::string& beginning,
                     std::vector<std::string>& to) {
  std::istringstream line{before};  // not `words_of`: a quote may be open
  std::string command;
  if (!(line >> command) || command != "multi") return;
  for (auto& name : multi_names_behind({std::istream_iterator<std::string>{line}, {}}))
    if (name.starts_with(beginning)) to.push_back(std::move(name));
}

}  // namespace

bool is_secret(const std::string& line) { return line.find("addauth") != std::string::npos; }

shell::shell(begin_session begin, printer& show, std::ostream& out, std::ostream& err)
    : begin_(std::move(begin)), show_(show), out_(out), err_(err), with_(begin_(servers_)) {}

int shell::run(const ask_line& ask) {
  line_outcome last;
  while (!last.quit && !show_.failed()) {
    const auto line = ask();
    if (!line) break;
    const auto before = last.code;
    last = run_line(*line);
    if (last.quit || has_no_command(*line)) last.code = before;
    say_changes();
    out_.flush();
  }
  return last.code;
}

line_outcome shell::run_line(const std::string& line) {
  if (has_no_command(line)) return {};
  std::vector<std::string> words;
  try {
    words = words_of(line);
  } catch (const bad_line& problem) {
    err_ << "troupe: " << problem.what() << '\n';
    return {exit_usage};
  }
  if (is_quit(words.front())) return {exit_ok, true};
  remember(line, words.front());
  if (words.front() == "help") words = {"--help"};
  step chosen;
  const auto app = parser(chosen);
  try {
    parse_words(*app, words);
  } catch (const CLI::ParseError& problem) {
    const bool unknown = problem.get_exit_code() != 0 && app->get_subcommands().empty() &&
                         words.front() != "lock";  // may be refused before it is parsed
    if (unknown) {
      err_ << "troupe: there is no command " << words.front() << "; `help` lists them\n";
      return {exit_usage};
    }
    return {app->exit(problem, out_, err_) == 0 ? exit_ok : exit_usage};
  }
  return {chosen ? chosen() : exit_ok};
}

std::unique_ptr<CLI::App> shell::parser(step& chosen) {
  auto app = std::make_unique<CLI::App>("Commands; `COMMAND --help` says more about one", "");
  app->require_subcommand(1);
  add_verbs(*app, [this, &chosen](job wanted) {
    chosen = [this, wanted = std::move(wanted)] { return work(wanted); };
  });
  add_own_verbs(*app, [&chosen](step wanted) { chosen = std::move(wanted); });
  return app;
}

int shell::work(const job& wanted) {
  if (!with_) {
    err_ << "troupe: there is no session; `connect` begins one\n";
    return exit_unreachable;
  }
  workplace here{*with_, show_, err_, true};
  return wanted(here);
}

bool shell::say_changes(const std::function<void()>& make_room) {
  bool said = false;
  try {
    while (const auto one = with_ ? with_->next_change(milliseconds{0}) : std::nullopt) {
      if (!prints_watches_) continue;
      if (!said && make_room) make_room();
      said = true;
      show_.change(*one);
    }
  } catch (const not_connected&) {
    return said;  // the next command says that the session is lost
  }
  return said;
}

std::vector<std::string> shell::completions(const std::string& line) {
  const auto space = line.find_last_of(" \t");
  const auto word = space == std::string::npos ? line : line.substr(space + 1);
  std::vector<std::string> found;
  if (!word.starts_with('/')) {
    step ignored;
    const auto app = parser(ignored);
    if (space == std::string::npos) {
      add_names(*app, word, found);
      return found;
    }
    const auto first = line.substr(0, space);
    for (const auto* command : app->get_subcommands([](const CLI::App*) { return true; }))
      if (command->get_name() == first) add_names(*command, word, found);
    add_multi_names(first, word, found);
    return found;
  }
  if (!with_) return found;
  const auto slash = word.rfind('/');
  const auto parent = slash == 0 ? "/" : word.substr(0, slash);
  const auto answer = with_->read(get_children_op{parent});
  if (answer.error != error_code::ok) return found;
  for (const auto& name : answer.names.to_vector())
    if (auto path = child_path(parent, name); path.starts_with(word))
      found.push_back(std::move(path));
  std::sort(found.begin(), found.end());
  return found;
}

}  // namespace troupe::cli
