#include "worker/interpreter.hpp"

#include <unistd.h>

#include <cstddef>
#include <filesystem>
#include <iterator>
#include <sstream>
#include <system_error>

#include <troupe/base/text.hpp>

namespace scheduler::worker {
namespace {

/// Returns the path of an executable file, or "".
std::string locate_interpreter(const std::string& name, const std::string& search_path,
                               const std::filesystem::path& directory) {
  std::istringstream entries{name.find('/') == std::string::npos ? search_path + ":" : ":"};
  for (std::string entry; std::getline(entries, entry, ':');) {
    std::error_code error;
    const auto path = std::filesystem::absolute(directory / entry / name, error);
    if (std::filesystem::is_regular_file(path, error) && ::access(path.c_str(), X_OK) == 0)
      return path.string();
  }
  return {};
}

/// Returns the program in `env [-S] PROGRAM`, or "" if only `env` can tell which it is.
std::string program_after_env(const std::vector<std::string>& words) {
  const std::size_t index = words.size() > 1 && words[1] == "-S" ? 2 : 1;
  if (index >= words.size() || words[index].starts_with('-')) return {};
  return words[index].find_first_of("=$'\"\\") == std::string::npos ? words[index] : "";
}

troupe::failure missing_interpreter(const std::string& name) {
  return {troupe::formatted("the interpreter \"{}\" is not installed on the worker",
                            name.substr(0, 80))};
}

}  // namespace

troupe::result<std::vector<std::string>> find_interpreter(std::string_view command,
                                                          const std::string& search_path,
                                                          const std::string& directory) {
  const std::string line{command.substr(0, command.find_first_of("\r\n")).substr(2)};
  // Linux would pass all arguments as one, which `#!/bin/bash -e -u` does not survive.
  std::istringstream stream{line};
  std::vector<std::string> words{std::istream_iterator<std::string>{stream},
                                 std::istream_iterator<std::string>{}};
  if (words.empty()) return troupe::failure{"the #! line names no interpreter"};
  const auto path = locate_interpreter(words.front(), search_path, directory);
  if (path.empty()) return missing_interpreter(words.front());
  if (path.ends_with("/env")) {
    const auto program = program_after_env(words);
    if (!program.empty() && locate_interpreter(program, search_path, directory).empty())
      return missing_interpreter(program);
    // With this option, `env` splits the line itself, and knows quotes.
    if (words.size() > 1 && words[1].starts_with("-S"))
      words = {path, line.substr(line.find("-S", line.find(words[0]) + words[0].size()))};
  }
  words.front() = path;
  return words;
}

}  // namespace scheduler::worker
