/// Runs a simulation that may abort.
#pragma once

#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <functional>
#include <string>

#include <catch2/catch.hpp>
#include <kj/io.h>

namespace troupe::test {

/// Returns what `run` returns in a child process. A planted bug can also break an assertion of a
/// member before the checkers see anything; the result is then empty.
inline std::string in_child(const std::function<std::string()>& run) {
  int ends[2];
  REQUIRE(::pipe(ends) == 0);
  const pid_t child = ::fork();
  REQUIRE(child >= 0);
  if (child == 0) {
    std::signal(SIGABRT, SIG_DFL);
    const auto text = run();
    kj::FdOutputStream{ends[1]}.write(text.data(), text.size());
    ::_exit(0);
  }
  ::close(ends[1]);
  const auto text = kj::FdInputStream{kj::AutoCloseFd{ends[0]}}.readAllText();
  int status = 0;
  REQUIRE(::waitpid(child, &status, 0) == child);
  REQUIRE((status == 0 || WTERMSIG(status) == SIGABRT));
  return text.cStr();
}

}  // namespace troupe::test
