#include "client/worker/interpreter.hpp"

#include <iterator>
#include <sstream>

namespace scheduler::worker {

std::vector<std::string> interpreter_of(std::string_view command) {
  if (!command.starts_with("#!")) return {};
  const std::string line{command.substr(0, command.find_first_of("\r\n")).substr(2)};
  // Linux would pass all arguments as one, which `#!/bin/bash -e -u` does not survive.
  std::istringstream stream{line};
  std::vector<std::string> words{std::istream_iterator<std::string>{stream},
                                 std::istream_iterator<std::string>{}};
  if (words.empty()) return {};
  // With this option, `env` splits the line itself, and knows quotes.
  const bool is_env = words[0] == "env" || words[0].ends_with("/env");
  if (is_env && words.size() > 1 && words[1].starts_with("-S"))
    words = {words[0], line.substr(line.find("-S", line.find(words[0]) + words[0].size()))};
  // `env` searches the task's PATH, which may differ from the worker's.
  if (!words[0].contains('/')) words.insert(words.begin(), "/usr/bin/env");
  return words;
}

}  // namespace scheduler::worker
