#include <troupe/commands/ending_signals.hpp>

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>

#include <iterator>
#include <utility>

namespace troupe::cli {
namespace {

constexpr int ending_numbers[] = {SIGHUP, SIGINT, SIGQUIT, SIGTERM};

sigset_t those_not_ignored() {
  sigset_t all;
  ::sigemptyset(&all);
  for (const int number : ending_numbers) {
    struct sigaction now {};
    ::sigaction(number, nullptr, &now);
    if (now.sa_handler != SIG_IGN) ::sigaddset(&all, number);
  }
  return all;
}

}  // namespace

ending_signals::ending_signals()
    : taken_(those_not_ignored()),
      told_(or_throw(::signalfd(-1, &taken_, SFD_CLOEXEC), "signalfd")) {
  ::pthread_sigmask(SIG_BLOCK, &taken_, &before_);
}

ending_signals::~ending_signals() { ::pthread_sigmask(SIG_SETMASK, &before_, nullptr); }

int ending_signals::pending() const {
  sigset_t waiting;
  ::sigpending(&waiting);
  for (const int number : ending_numbers)
    if (::sigismember(&waiting, number) == 1) return number;
  return 0;
}

before_ending::before_ending(std::function<void()> tidy)
    : over_(or_throw(::eventfd(0, EFD_CLOEXEC), "eventfd")),
      thread_([this, tidy = std::move(tidy)] {
        pollfd watched[] = {{signals_.told(), POLLIN, 0}, {over_.get(), POLLIN, 0}};
        while (::poll(watched, std::size(watched), -1) < 0 && errno == EINTR) {
        }
        if (watched[0].revents != 0) tidy();
      }) {}

before_ending::~before_ending() {
  ::eventfd_write(over_.get(), 1);
  thread_.join();
}

}  // namespace troupe::cli
