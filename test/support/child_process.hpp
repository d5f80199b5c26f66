/// For what ends its process, or is only told by the log.
#pragma once

#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <string>

#include <catch2/catch.hpp>

namespace troupe::test {

struct child_outcome {
  bool aborted = false;
  std::string said;  ///< on both streams

  [[nodiscard]] bool says(const std::string& text) const {
    return said.find(text) != std::string::npos;
  }
};

/// Runs `body` in a copy of this process, until it returns or ends that.
template <class Body>
child_outcome in_child(Body body) {
  int ends[2];
  REQUIRE(pipe(ends) == 0);
  const auto child = fork();
  REQUIRE(child >= 0);
  if (child == 0) {
    (void)dup2(ends[1], STDERR_FILENO);
    (void)dup2(ends[1], STDOUT_FILENO);
    (void)std::signal(SIGABRT, SIG_DFL);  // the test's own handler would report it
    [&]() noexcept { body(); }();         // the copy must not go on with other tests
    _exit(0);
  }
  close(ends[1]);
  child_outcome outcome;
  char piece[4096];
  for (ssize_t size = 0; (size = read(ends[0], piece, sizeof piece)) > 0;)
    outcome.said.append(piece, static_cast<std::size_t>(size));
  close(ends[0]);
  int status = 0;
  REQUIRE(waitpid(child, &status, 0) == child);
  outcome.aborted = WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT;
  return outcome;
}

}  // namespace troupe::test
