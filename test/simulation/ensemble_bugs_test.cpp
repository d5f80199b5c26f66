#include <catch2/catch.hpp>

#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <functional>
#include <iostream>

#include <kj/io.h>

#include "test/simulation/ensemble_bugs.hpp"
#include "test/simulation/ensemble_world.hpp"
#include "test/simulation/world.hpp"

using namespace troupe;

namespace {

constexpr int planted_steps = 14;
constexpr std::uint64_t within = 1000;

/// The first of its violations that gives the bug away; empty if there is none.
std::string found(const test::ensemble_bug& bug, const std::vector<std::string>& violations) {
  for (const auto& one : violations) {
    const auto fits = [&](const auto& word) { return one.find(word) != std::string::npos; };
    if (std::any_of(bug.findings.begin(), bug.findings.end(), fits)) return one;
  }
  return {};
}

/// Returns what `run` returns in a child process. A planted bug can also break an assertion of a
/// member before the checkers see anything; the result is then empty.
std::string in_child(const std::function<std::string()>& run) {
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

}  // namespace

TEST_CASE("simulation: bugs planted in ensembles are found", "[long]") {
  for (const auto& bug : test::ensemble_bugs()) {
    DYNAMIC_SECTION(bug.name) {
      std::uint64_t found_by = 0;
      std::string what;
      for (auto seed = bug.first_seed; seed <= within && found_by == 0; ++seed) {
        auto types = test::builtin_catalog();
        for (const auto& part : bug.parts())
          types = test::catalog_with(part, types);
        // A full disk discards transactions. If a planted bug has reported them as durable, an
        // assertion of the member ends the run before the checkers see anything.
        what = in_child([&] {
          test::ensemble_world world{seed, {.full_disks = false}, types};
          return found(bug, world.run(planted_steps));
        });
        if (!what.empty()) found_by = seed;
      }
      std::cout << "bug planted in an ensemble, " << bug.name << ": found by seed " << found_by
                << ": " << what << '\n';
      CHECK(found_by != 0);
    }
  }
}
