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
/// The time that descendants get to finish after the command's normal exit.
constexpr std::chrono::seconds descendants_linger{5};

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
      : command_(command), grace_ms_(how.grace_ms), tree_(how.detached), orders_(orders),
        signals_(signals) {}

  [[nodiscard]] bool is_orphaned() const { return orders_ < 0; }

  /// Until the command has ended by itself, or nothing is left of it. Returns its code.
  int run() {
    while (reap()) {
      if (status_ && !kill_at_) {
        if (!tree_ && !was_disturbed()) {
          report_survivors();
          break;
        }
        if (draining_)
          kill_in(grace_ms_);
        else
          tree_ && !WIFSIGNALED(*status_) ? linger() : end_all();
      }
      if (kill_at_ && patience_ms() == 0) kill_all();
      wait();
    }
    return exit_code_in(status_.value_or(0));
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

  /// A signal to the whole group waits here before the program can tell of it.
  [[nodiscard]] bool was_disturbed() const {
    return signalled_ || signals_.any_waits() || WIFSIGNALED(status_.value_or(0));
  }

  /// A command under a lock has exited normally, and its descendants may go on.
  static void report_survivors() {
    if (const auto names = describe_descendants(); !names.empty())
      warn(formatted("the command has exited, so these processes continue without the lock: {}; to "
                     "keep the lock for them, make the command wait for them",
                     names));
  }

  /// The command has exited normally, and descendants still run.
  void linger() {
    if (!linger_until_) {
      linger_until_ = end_of_lingering();
      notify(process_tree_event::kind::descendants_remain, {});
    }
    if (now() < *linger_until_) return;
    const auto names = describe_descendants();
    end_all();
    if (!names.empty())
      notify(process_tree_event::kind::descendants_terminated,
             "terminated the processes that outlived the command: " + names);
  }

  [[nodiscard]] clock::time_point end_of_lingering() const {
    if (tree_->waits_for_descendants) return clock::time_point::max();
    const clock::time_point usual = now() + descendants_linger;
    if (!tree_->max_lifetime_ms) return usual;
    return std::min(usual, started_ + std::chrono::milliseconds{*tree_->max_lifetime_ms});
  }

  /// Never blocks, because the keeper must still send SIGKILL if the reader has stalled or gone.
  static void warn(const std::string& message) {
    pollfd errors{STDERR_FILENO, POLLOUT, 0};
    if (::poll(&errors, 1, 0) <= 0) return;
    ::signal(SIGPIPE, SIG_IGN);
    ::dprintf(STDERR_FILENO, "troupe: %s\n", message.c_str());
  }

  /// Never blocks either.
  void notify(process_tree_event::kind what, const std::string& message) const {
    if (tree_->reports_events) {
      const auto packet = static_cast<char>(what) + message;
      ::send(orders_, packet.data(), packet.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    } else if (!message.empty()) {
      warn(message + "; to let them finish, make the command wait for them");
    }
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
      signalled_ = true;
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
    const auto deadline = kill_at_ ? kill_at_ : linger_until_;
    if (!deadline) return -1;
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(*deadline - now());
    return static_cast<int>(std::clamp(left, {}, client::suspend_meter::check_interval).count());
  }

  const pid_t command_;
  const int grace_ms_;
  const std::optional<process_tree_options>& tree_;
  int orders_;
  const ending_signals& signals_;
  const kj::AutoCloseFd ends_{ends_of_children()};
  client::suspend_meter suspended_;
  const clock::time_point started_ = now();
  std::optional<clock::time_point> linger_until_;  ///< Set at the command's normal exit.
  bool signalled_ = false, draining_ = false;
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

/// Runs `command` and then each requested one. Between two commands, the keeper has no descendant.
[[noreturn]] void serve_pool(kept_command& command, kj::AutoCloseFd orders, int control,
                             const ending_signals& signals) {
  // Stands in for the streams while the keeper is idle, so that their pipes reach end of file.
  const int placeholder = or_throw(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK), "eventfd");
  for (;;) {
    command_process process{command, signals.before()};
    const int code = supervise(process.start_in_new_group(), command, orders.get(), signals);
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
