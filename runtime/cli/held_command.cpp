#include "runtime/cli/held_command.hpp"

#include <poll.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "runtime/cli/keeper.hpp"

extern char** environ;  // NOLINT: POSIX says so

namespace troupe::cli {
namespace {

std::vector<std::string>
environment_with(const std::vector<std::pair<std::string, std::string>>& added) {
  std::vector<std::string> all;
  for (char** one = environ; *one != nullptr; ++one) {
    const std::string line = *one;
    if (std::none_of(added.begin(), added.end(),
                     [&](const auto& mine) { return line.starts_with(mine.first + "="); }))
      all.push_back(line);
  }
  for (const auto& [name, value] : added)
    all.push_back(name + "=" + value);
  return all;
}

/// A keeper that has ended meanwhile needs no orders.
void tell_keeper(int line, const keeper_order& order) {
  ::send(line, &order, sizeof order, MSG_NOSIGNAL);
}

void pass_on_signal(const ending_signals& signals, int line) {
  signalfd_siginfo info{};
  if (::read(signals.told(), &info, sizeof info) != sizeof info) return;
  // A terminal that hangs up tells only the leader of its session.
  const bool typed = info.ssi_code == SI_KERNEL && info.ssi_signo != SIGHUP;
  tell_keeper(line, {typed ? keeper_order::kind::typed : keeper_order::kind::pass_on,
                     static_cast<int>(info.ssi_signo)});
}

/// Until the keeper has ended, which closes the `line` to it. True if the lock was lost before.
bool attend_keeper(int line, const ending_signals& signals, int lost) {
  bool was_lost = false;
  pollfd watched[] = {{signals.told(), POLLIN, 0}, {line, POLLIN, 0}, {lost, POLLIN, 0}};
  for (;;) {
    const int ready = ::poll(watched, std::size(watched), -1);
    if (ready < 0 && errno == EINTR) continue;
    or_throw(ready, "poll");
    if (watched[0].revents != 0) pass_on_signal(signals, line);
    if (watched[1].revents != 0) return was_lost;
    if (watched[2].revents != 0) {
      was_lost = true;
      tell_keeper(line, {keeper_order::kind::end_all});
      watched[2].fd = -1;  // once
    }
  }
}

int code_of(pid_t child) {
  int status = 0;
  while (::waitpid(child, &status, 0) < 0)
    if (errno != EINTR) or_throw(-1, "waitpid");
  return exit_code_in(status);
}

}  // namespace

held_outcome run_held(const std::vector<std::string>& words,
                      const std::vector<std::pair<std::string, std::string>>& added, int lost,
                      int grace_ms) {
  kept_command command{words, environment_with(added), grace_ms};
  const ending_signals signals;
  int ends[2];
  or_throw(::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends), "socketpair");
  kj::AutoCloseFd ours{ends[0]}, theirs{ends[1]};
  const auto child = or_throw(::fork(), "fork");
  if (child == 0) {
    ours = nullptr;
    be_keeper(std::move(command), theirs.get(), signals);
  }
  theirs = nullptr;
  const bool was_lost = attend_keeper(ours.get(), signals, lost);
  return {code_of(child), was_lost};
}

}  // namespace troupe::cli
