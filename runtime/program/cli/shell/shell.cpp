#include "runtime/program/cli/shell/shell.hpp"

#include <algorithm>
#include <iterator>
#include <ostream>
#include <sstream>

#include <troupe/base/text.hpp>

#include "runtime/program/cli/access/commands.hpp"
#include "runtime/program/cli/commands.hpp"
#include "runtime/program/cli/help/completion.hpp"
#include "runtime/program/cli/help/help_commands.hpp"
#include "runtime/program/cli/history/changes_command.hpp"
#include "runtime/program/cli/interrupt.hpp"
#include "runtime/program/cli/shell/multi_words.hpp"
#include "runtime/program/cli/shell/du_verb.hpp"
#include "runtime/program/cli/shell/top_verb.hpp"
#include "runtime/program/cli/shell/verbs.hpp"
#include "runtime/program/cli/shell/words.hpp"
#include "runtime/program/cli/undo/undo_command.hpp"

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

/// Only the command's name must be text, because its arguments may be binary data.
bool has_unreadable_command(const std::string& line) {
  const auto text = trim_blanks(line);
  return !has_no_command(line) && !decode_text(text.substr(0, text.find_first_of(" \t")));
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

void add_verbs(command_spec& app, const take_job& take) {
  add_reading_verbs(app, take);
  add_watch_verbs(app, take);
  add_writing_verbs(app, take);
  add_access_verbs(app, take);
  add_quota_verbs(app, take);
  add_session_verbs(app, take);
  add_call_verb(app, take);
}

bool is_secret(const std::string& line) { return line.find("addauth") != std::string::npos; }

shell::shell(begin_session begin, printer& show, std::ostream& out, std::ostream& err)
    : begin_(std::move(begin)), show_(show), out_(out), err_(err), with_(begin_(servers_)) {}

int shell::run(const ask_line& ask, bool keeps_going) {
  line_outcome last;
  for (std::size_t number = 1; !last.quit && !show_.failed(); ++number) {
    const auto typed = ask();
    if (!typed) break;
    // Concatenated scripts have byte order marks on later lines too.
    const std::string line{without_byte_order_mark(*typed)};
    if (has_unreadable_command(line)) {
      err_ << formatted("troupe: stdin:{}: {}\n", number, encoding_error::message);
      last.code = exit_usage;
    } else {
      const auto before = last.code;
      last = run_line(line);
      if (last.quit || has_no_command(line)) last.code = before;
      say_changes();
      out_.flush();
    }
    if (last.code != exit_ok && !keeps_going) {
      err_ << formatted("troupe: stdin:{}: the script stops at this failed line; `troupe shell "
                        "--keep-going` would continue\n",
                        number);
      break;
    }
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
  step chosen;
  const auto commands = new_parser(chosen);
  const auto result = commands->parse(words);
  switch (result.what) {
  case parse_result::kind::parsed:
    return {chosen ? chosen() : exit_ok};
  case parse_result::kind::help:
    out_ << result.report;
    return {exit_ok};
  case parse_result::kind::unknown_command:
  case parse_result::kind::invalid:
    err_ << result.report;
    break;
  }
  return {exit_usage};
}

void shell::add_modules(std::vector<command_module> modules, find_settings settings) {
  modules_ = std::move(modules);
  settings_ = std::move(settings);
}

void shell::declare_names(command_spec& app) {
  add_verbs(app, {});
  add_own_verbs(nullptr, app, {});
}

std::unique_ptr<parser> shell::new_parser(step& chosen) {
  auto made = std::make_unique<parser>("The shell runs commands in one session", "");
  const auto take = [this, &chosen](job wanted) {
    chosen = [this, wanted = std::move(wanted)] { return work(wanted); };
  };
  const auto take_standalone = [this, &chosen](standalone_job wanted) {
    chosen = [this, wanted = std::move(wanted)] {
      standalone_workplace here{[this] { return settings_(servers_); }, show_, err_};
      return wanted(here);
    };
  };
  add_verbs(made->root(), take);
  command_host host{made->root(), take, take_standalone, [](const file_checker&) {}};
  for (const auto& declare : modules_)
    declare(host);
  add_top_verb(made->root(), take);
  add_du_verb(made->root(), take);
  history::add_changes_verb(made->root(), take);
  undo::declare_undo(made->root(), take);
  access_control::declare_commands(made->root(), take);
  const take_step defer = [&chosen](step wanted) { chosen = std::move(wanted); };
  add_own_verbs(this, made->root(), defer);
  declare_help(*made, defer, out_, err_);
  return made;
}

int shell::work(const job& wanted) {
  if (!with_) {
    err_ << "troupe: there is no session; open one with `connect`\n";
    return exit_unreachable;
  }
  try {
    workplace here{*with_, show_, err_, true};
    return wanted(here);
  } catch (const usage_error& mistake) {
    err_ << "troupe: " << harmless(mistake.what()) << '\n';
    return exit_usage;
  } catch (const interrupted&) {
    return exit_interrupted;
  } catch (const not_connected&) {
    with_->throw_if_rejected();
    // A command that waits for a lock leaves the queue by closing the session.
    if (!take_interrupt()) throw;
  }
  err_ << "troupe: interrupted; the session has ended, with its ephemeral znodes and watches, and "
          "the shell continues in a new one\n";
  with_ = begin_(servers_);
  return exit_interrupted;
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
    const auto first = line.substr(0, line.size() - word.size());
    std::istringstream before{first};  // not `words_of`: a quote may be open
    const auto commands = new_parser(ignored);
    const auto root = commands->describe();
    found = complete_word(read_typed_line(root, {std::istream_iterator<std::string>{before}, {}}),
                          word, with_.get());
    add_multi_names(first, word, found);
    return found;
  }
  return with_ ? complete_path(*with_, word) : found;
}

}  // namespace troupe::cli
