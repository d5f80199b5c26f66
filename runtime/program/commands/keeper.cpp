#include "runtime/program/commands/keeper.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <string_view>

#include <troupe/base/text.hpp>
#include <troupe/client/suspend_meter.hpp>

#include "runtime/program/commands/command_process.hpp"
#include "runtime/program/commands/descendants.hpp"
#include "runtime/program/commands/keeper_request.hpp"

extern char** environ;  // NOLINT: POSIX says so

namespace troupe::cli {
namespace {

/// Between two rounds of SIGKILL: a process may have begun another one meanwhile.
constexpr int kill_again_ms = 50;
/// No event reports that a process has called `setsid`, so the keeper looks, at growing intervals.
constexpr std::chrono::milliseconds min_session_check{5};
/// A longer wait for background processes is reported on the command's stderr.
constexpr std::chrono::seconds background_notice_delay{5};

/// A connection that the program closes must not stay open here.
void close_all_but(int kept) {
  ::syscall(SYS_close_range, STDERR_FILENO + 1, kept - 1, 0);
  ::syscall(SYS_close_range, kept + 1, ~0U, 0);
}

/// The same, but keeps the descriptors that commands inherit. Returns false without /proc.
bool close_private_descriptors(int orders, int control) {
  std::vector<int> numbers;
  std::error_code error;
  for (std::filesystem::directory_iterator entry{"/proc/self/fd", error}, end; entry != end;
       entry.increment(error))
    numbers.push_back(std::stoi(entry->path().filename().string()));
  for (const int number : numbers)
    if (number != orders && number != control && ::fcntl(number, F_GETFD) == FD_CLOEXEC)
      ::close(number);
  return !error;
}

/// A descriptor that is readable when a child has ended from now on.
int ends_of_children() {
  sigset_t one;
  ::sigemptyset(&one);
  ::sigaddset(&one, SIGCHLD);
  ::pthread_sigmask(SIG_BLOCK, &one, nullptr);
  return or_throw(::signalfd(-1, &one, SFD_CLOEXEC), "signalfd");
}

class keeper {
public:
  keeper(pid_t command, const kept_command& how, int orders, const ending_signals& signals)
      : command_(command), grace_ms_(how.grace_ms), is_detached_(how.detached.has_value()),
        orders_(orders), signals_(signals) {}

  [[nodiscard]] bool is_orphaned() const { return orders_ < 0; }

  /// Returns the command's code when no descendant is left, or after the command's normal exit
  /// when all that are left have sessions of their own.
  int run() {
    while (reap()) {
      if (status_ && !kill_at_) {
        if (draining_)
          kill_in(grace_ms_);
        else if (WIFSIGNALED(*status_) || received_signal() != 0)
          end_all();
        else if (are_descendants_detached())
          break;
        else
          note_background_wait();
      }
      if (kill_at_ && patience_ms() == 0) kill_all();
      wait();
    }
    const int code = exit_code_in(status_.value_or(0));
    // The command's success does not cover background work that a later signal has interrupted.
    return code == 0 && background_since_ && received_signal() != 0 ? 128 + received_signal()
                                                                    : code;
  }

private:
  using clock = std::chrono::steady_clock;

  /// False if no child is left.
  bool reap() {
    for (int status = 0;;) {
      const auto ended = ::waitpid(-1, &status, WNOHANG);
      if (ended <= 0) return ended == 0;
      if (ended == command_ && !status_) status_ = status;
    }
  }

  /// Returns the signal that was meant for a command under a lock, or zero. A signal to the whole
  /// group is pending here before the program can forward it.
  [[nodiscard]] int received_signal() const {
    return forwarded_signal_ != 0 || is_detached_ ? forwarded_signal_ : signals_.pending();
  }

  void note_background_wait() {
    if (!background_since_) background_since_ = now();
    if (now() - *background_since_ < background_notice_delay || std::exchange(has_reported_, true))
      return;
    if (const auto names = describe_descendants(); !names.empty())
      warn(formatted("the command has exited; waiting for its background processes: {}; start a "
                     "daemon with `setsid`, so that it is not waited for",
                     names));
  }

  /// Never blocks, because the keeper must still send SIGKILL if the reader has stalled or gone.
  static void warn(const std::string& message) {
    pollfd errors{STDERR_FILENO, POLLOUT, 0};
    if (::poll(&errors, 1, 0) <= 0) return;
    ::signal(SIGPIPE, SIG_IGN);
    ::dprintf(STDERR_FILENO, "troupe: %s\n", message.c_str());
  }

  void wait() {
    pollfd watched[] = {{orders_, POLLIN, 0}, {ends_.get(), POLLIN, 0}};
    if (::poll(watched, std::size(watched), patience_ms()) <= 0) return;
    if (watched[0].revents != 0) obey();
    signalfd_siginfo ignored{};
    if (watched[1].revents != 0)
      or_throw(static_cast<int>(::read(ends_.get(), &ignored, sizeof ignored)), "read");
  }

  void obey() {
    keeper_order order;
    if (::read(orders_, &order, sizeof order) != sizeof order) {
      orders_ = -1;  // the program was killed, and nobody keeps the session alive
      kill_all();
    } else if (order.what == keeper_order::kind::end_all) {
      end_all();
    } else if (order.what == keeper_order::kind::drain) {
      if (!std::exchange(draining_, true) && !kill_at_) signal_all(SIGTERM);
    } else {
      forwarded_signal_ = order.signal;
      const bool has_it =
          order.what == keeper_order::kind::typed && ::getpgid(command_) == ::getpgrp();
      if (!has_it) signal_command(order.signal);
    }
  }

  void end_all() {
    if (kill_at_) return;
    signal_all(SIGTERM);
    kill_in(grace_ms_);
  }
  void kill_all() {
    signal_all(SIGKILL);
    kill_in(kill_again_ms);
  }
  void signal_all(int number) const {
    if (!signal_descendants(number)) signal_command(number);
  }
  /// Its id is its own only until it is reaped.
  void signal_command(int number) const {
    if (!status_) ::kill(command_, number);
  }

  /// Includes the time in suspend, during which the next holder may have started.
  [[nodiscard]] clock::time_point now() const { return clock::now() + suspended_.total(); }
  void kill_in(int ms) { kill_at_ = now() + std::chrono::milliseconds{ms}; }
  /// Negative: for ever.
  [[nodiscard]] int patience_ms() const {
    if (!kill_at_ && !background_since_) return -1;
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(
        kill_at_ ? *kill_at_ - now() : min_session_check + (now() - *background_since_) / 2);
    return static_cast<int>(std::clamp(left, {}, client::suspend_meter::check_interval).count());
  }

  const pid_t command_;
  const int grace_ms_;
  const bool is_detached_;
  int orders_;
  const ending_signals& signals_;
  const kj::AutoCloseFd ends_{ends_of_children()};
  client::suspend_meter suspended_;
  /// Set at the command's normal exit, if descendants remain in the keeper's session.
  std::optional<clock::time_point> background_since_;
  int forwarded_signal_ = 0;
  bool draining_ = false, has_reported_ = false;
  std::optional<int> status_;                 ///< of the command, once it has ended
  std::optional<clock::time_point> kill_at_;  ///< set once everything has to end
};

void use_streams(const std::array<int, 3>& streams) {
  ::signal(SIGPIPE, SIG_DFL);  // An event loop ignores it, and pipelines depend on it.
  std::array<kj::AutoCloseFd, 3> copies;
  for (std::size_t number = 0; number < streams.size(); ++number)
    copies[number] = kj::AutoCloseFd{
        or_throw(::fcntl(streams[number], F_DUPFD_CLOEXEC, STDERR_FILENO + 1), "fcntl")};
  for (std::size_t number = 0; number < streams.size(); ++number)
    or_throw(::dup2(copies[number].get(), static_cast<int>(number)), "dup2");
}

/// Returns the command's exit code.
int supervise(pid_t child, const kept_command& command, int orders, const ending_signals& signals) {
  keeper keeps{child, command, orders, signals};
  const int code = keeps.run();
  std::error_code ignored;  // No process is left that could report it.
  if (keeps.is_orphaned() && command.detached)
    std::filesystem::remove_all(command.detached->scratch_directory, ignored);
  return code;
}

bool has_child_process() {
  siginfo_t ignored{};
  return ::waitid(P_ALL, 0, &ignored, WEXITED | WNOHANG | WNOWAIT) == 0;
}

/// Runs `command` and then each requested one. Between two commands, the keeper has no descendant.
[[noreturn]] void serve_pool(kept_command& command, kj::AutoCloseFd orders, int control,
                             const ending_signals& signals) {
  // Stands in for the streams while the keeper is idle, so that their pipes reach end of file.
  const int placeholder = or_throw(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK), "eventfd");
  for (;;) {
    command_process process{command, signals.before()};
    const int code = supervise(process.start_in_new_group(), command, orders.get(), signals);
    if (has_child_process()) ::_exit(code);  // A daemon must not end with the next command.
    for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO})
      ::dup2(placeholder, stream);
    if (::send(control, &code, sizeof code, MSG_NOSIGNAL) < 0) ::_exit(code);
    orders = nullptr;
    auto request = receive_keeper_request(control);
    if (!request) ::_exit(EXIT_FAILURE);  // An unread request must not count as a success.
    command = detached_command(request->options);
    orders = std::move(request->orders);
    use_streams(request->options.streams);
  }
}

/// @param control negative unless the keeper belongs to a pool.
[[noreturn]] void be_keeper(kept_command command, int orders, int control,
                            const ending_signals& signals) noexcept {
  try {
    if (command.detached) {
      or_throw(::setsid(), "setsid");
      use_streams(command.detached->streams);
    }
    or_throw(::prctl(PR_SET_CHILD_SUBREAPER, 1), "prctl");
    ::signal(SIGCHLD, SIG_DFL);  // if it is ignored, nobody hears of a child's end
    if (control >= 0 && close_private_descriptors(orders, control))
      serve_pool(command, kj::AutoCloseFd{orders}, control, signals);
    command_process process{command, signals.before()};
    const auto child = process.start();
    close_all_but(orders);
    ::_exit(supervise(child, command, orders, signals));
  } catch (const std::system_error& problem) {
    cannot_run(command.words.front(), problem.code().value());
  }
}

}  // namespace

kept_command detached_command(const process_tree_options& options) {
  return {options.words, environment_with(options.variables, options.inherits_environment),
          options.grace_ms, options};
}

kj::AutoCloseFd open_socket_pair(kj::AutoCloseFd& ours) {
  int ends[2];
  or_throw(::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends), "socketpair");
  ours = kj::AutoCloseFd{ends[0]};
  return kj::AutoCloseFd{ends[1]};
}

pid_t start_keeper(kept_command command, const ending_signals& signals, kj::AutoCloseFd& line,
                   kj::AutoCloseFd* control) {
  const auto orders = open_socket_pair(line);
  const auto requests = control != nullptr ? open_socket_pair(*control) : kj::AutoCloseFd{};
  const auto child = or_throw(::fork(), "fork");
  if (child == 0) {
    line = nullptr;
    be_keeper(std::move(command), orders.get(), requests.get(), signals);
  }
  return child;
}

std::vector<std::string>
environment_with(const std::vector<std::pair<std::string, std::string>>& added, bool inherits) {
  std::vector<std::string> all;
  for (char** one = environ; inherits && *one != nullptr; ++one) {
    const std::string_view line = *one;
    if (std::none_of(added.begin(), added.end(), [&](const auto& mine) {
          return line.starts_with(mine.first) && line.substr(mine.first.size()).starts_with('=');
        }))
      all.emplace_back(line);
  }
  for (const auto& [name, value] : added)
    all.push_back(name + "=" + value);
  return all;
}

void tell_keeper(int line, const keeper_order& order) {
  ::send(line, &order, sizeof order, MSG_NOSIGNAL);
}

int code_of(pid_t child) {
  int status = 0;
  while (::waitpid(child, &status, 0) < 0)
    if (errno != EINTR) or_throw(-1, "waitpid");
  return exit_code_in(status);
}

void await_exit(pid_t child) noexcept {
  while (::waitpid(child, nullptr, 0) < 0 && errno == EINTR) {
  }
}

int exit_code_in(int status) noexcept {
  return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status);
}

}  // namespace troupe::cli
