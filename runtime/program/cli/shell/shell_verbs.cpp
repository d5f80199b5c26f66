// Commands about the shell itself.
#include <memory>
#include <ostream>
#include <utility>

#include <troupe/version.hpp>

#include "runtime/program/cli/commands.hpp"
#include "runtime/program/cli/shell/shell.hpp"

namespace troupe::cli {
namespace {

constexpr std::size_t longest_history = 1000;

int remove_watches(const std::string& path, watch_selector which, workplace& at) {
  const auto answer = at.with.read(remove_watches_op{path, which});
  if (answer.error != error_code::ok) return refused(at, path, answer.error);
  at.show.done();
  return exit_ok;
}

}  // namespace

void shell::remember(const std::string& line, const std::string& command) {
  if (command == "redo" || is_secret(line)) return;
  lines_.emplace(next_number_++, line);
  if (lines_.size() > longest_history) lines_.erase(lines_.begin());
}

int shell::connect(const std::string& servers) {
  const auto there = servers.empty() ? servers_ : servers;
  try {
    with_ = begin_(there);  // which ends the former one, if there is another
  } catch (const not_connected& problem) {
    err_ << "troupe: " << problem.what() << '\n';
    return exit_unreachable;
  }
  servers_ = there;
  show_.done();
  return exit_ok;
}

int shell::close() {
  with_ = nullptr;
  show_.done();
  return exit_ok;
}

int shell::show_history() {
  std::vector<std::vector<std::string>> all;
  for (const auto& [number, line] : lines_)
    all.push_back({std::to_string(number), line});
  show_.lines("history", {"number", "line"}, all);
  return exit_ok;
}

int shell::redo(std::size_t number) {
  const auto found = lines_.find(number);
  if (found == lines_.end()) {
    err_ << "troupe: there is no line " << number << "; `history` lists them\n";
    return exit_usage;
  }
  return run_line(std::string{found->second}).code;  // a copy: the history may forget it
}

int shell::print_watches(const std::string& wish) {
  if (!wish.empty()) prints_watches_ = wish == "on";
  show_.text("printwatches", prints_watches_ ? "on" : "off");
  return exit_ok;
}

void shell::add_own_verbs(shell* self, command_spec& app, const take_step& take) {
  const auto words = std::make_shared<std::string>();
  auto& connect_command = *app.add_subcommand(
      "connect", "Open a new session. The old one ends, with its watches and ephemeral znodes");
  connect_command.example("connect db-2:2190");
  connect_command.add_option(
      "SERVERS", *words,
      "HOST:PORT, or several separated by commas (default: the previous servers)");
  connect_command.callback([=] { take([=] { return self->connect(*words); }); });
  app.add_subcommand("close", "Close the session, but stay in the shell")
      ->example("close")
      ->callback([=] { take([=] { return self->close(); }); });

  app.add_subcommand("history", "List the earlier commands with their numbers")
      ->example("history")
      ->callback([=] { take([=] { return self->show_history(); }); });
  const auto number = std::make_shared<std::size_t>();
  auto& redo_command = *app.add_subcommand("redo", "Repeat an earlier command");
  redo_command.example("redo 3");
  redo_command.add_option("NUMBER", *number, "The command's number in `history`")->required();
  redo_command.callback([=] { take([=] { return self->redo(*number); }); });

  auto& print_command = *app.add_subcommand("printwatches", "Show or hide the events of watches");
  print_command.example("printwatches off");
  print_command.add_option("MODE", *words, "on or off (default: print the current mode)")
      ->one_of({"on", "off"});
  print_command.callback([=] { take([=] { return self->print_watches(*words); }); });

  const auto which = std::make_shared<watch_selector>(watch_selector::any);
  auto& remove_command =
      *app.add_subcommand("removewatches", "Remove this session's watches from a znode");
  remove_command.example("removewatches /app -d");
  remove_command.add_option("PATH", *words, "The watched znode")->required();
  const auto add_kind = [&](const char* name, watch_selector kind, const char* summary) {
    return remove_command.add_flag_callback(name, [=] { *which = kind; }, summary);
  };
  auto* const data =
      add_kind("-d", watch_selector::data, "Remove only the watches of `get -w` and `stat -w`");
  auto* const children =
      add_kind("-c", watch_selector::children, "Remove only the watches of `ls -w`");
  children->excludes(data);
  add_kind("-a", watch_selector::any, "Remove all watches (default)")
      ->excludes(data)
      ->excludes(children);
  remove_command.add_flag_callback(
      "-l", [] {}, "As in zkCli; the watches always end in this client too");
  remove_command.callback([=] {
    take([=] {
      return self->work([=](workplace& at) { return remove_watches(*words, *which, at); });
    });
  });

  app.add_subcommand("version", "Show the version of this program")
      ->example("version")
      ->callback([=] {
        take([=] {
          self->show_.text("troupe", std::string{troupe::version});
          return exit_ok;
        });
      });
  app.add_subcommand("quit", "Close the session, and leave the shell")
      ->alias("exit")
      ->example("quit");
}

}  // namespace troupe::cli
