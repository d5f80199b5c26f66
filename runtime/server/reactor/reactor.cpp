#include "runtime/server/reactor/reactor.hpp"

#include <sched.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <mutex>
#include <system_error>

#include <kj/debug.h>

#include <troupe/sdk/log.hpp>

#include "runtime/server/reactor/io_threads/io_pool.hpp"
#include "runtime/server/reactor/thread_manners.hpp"

#include <troupe/client/unfiltered_network.hpp>

namespace troupe::reactor {
namespace {

/// Events in a row before the loop looks for new input. Without it a loop that arms itself would
/// never look again.
constexpr kj::uint events_between_polls = 64;

/// Whether the calling thread interrupts others on its processor when it is woken. The threads that
/// write the log always do: many wait for them, and they are done soon.
void let_others_finish(processor_sharing sharing, bool yes) {
  if (set_manners(yes ? manners::lets_others_finish : manners::prompt)) return;
  // A sandbox may forbid the change. Only an operator who asked for it needs a warning.
  if (sharing != processor_sharing::with_all_clients) return;
  static std::once_flag told;
  std::call_once(told, [reason = errno] {
    sdk::log::warning(
        "scheduling_not_changed",
        {{"reason", std::generic_category().message(reason)},
         {"do", "allow sched_setscheduler(2), or leave out runtime.scheduling: batch"}});
  });
}

/// The default leaves a scheduling policy alone that the operator has given the process.
processor_sharing effective(processor_sharing sharing) {
  if (sharing != processor_sharing::with_local_clients) return sharing;
  const int policy = ::sched_getscheduler(0) & ~SCHED_RESET_ON_FORK;
  return policy == SCHED_OTHER ? sharing : processor_sharing::none;
}

kj::AutoCloseFd make_wake_fd() {
  const int fd = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  KJ_REQUIRE(fd >= 0, "eventfd failed; check the limit of open files (ulimit -n)");
  return kj::AutoCloseFd{fd};
}

}  // namespace

reactor::reactor(caf::actor_system& system, sdk::disk& disk, const reactor_settings& how)
    : io_(kj::setupAsyncIo()), socket_provider_(io_.unixEventPort, *io_.lowLevelProvider),
      provider_(kj::newAsyncIoProvider(socket_provider_)),
      network_(client::unfiltered_network(provider_->getNetwork(), socket_provider_)),
      wake_fd_(make_wake_fd()),
      wake_observer_(io_.unixEventPort, wake_fd_, kj::UnixEventPort::FdObserver::OBSERVE_READ),
      sharing_(effective(how.sharing)),
      scheduling_([this](bool yes) { let_others_finish(sharing_, yes); }),
      polling_(io_.unixEventPort, clock_, how.busy_poll), workers_([this] { wake(); }),
      timers_(io_.provider->getTimer(), kj::systemPreciseMonotonicClock()),
      sockets_(
          io_.unixEventPort, how.io_uring, [this](std::size_t others) { served(others); },
          sharing_ == processor_sharing::with_local_clients),
      queue_(system, [this] { wake(); }),
      ports_{clock_,   entropy_, timers_, workers_, disk, *network_, io_.provider->getTimer(),
             &sockets_},
      wake_watch_(watch_wake_ups().eagerlyEvaluate([](kj::Exception&& error) {
        KJ_LOG(FATAL, "the event loop cannot receive wake-ups; restart the server", error);
      })) {
  io_.waitScope.setBusyPollInterval(events_between_polls);
  queue_.poll_while_busy(clock_, [&port = io_.unixEventPort] {
    // Only the loop's own poll takes the events of other threads, so their wake-up is repeated.
    if (port.poll()) port.wake();
  });
  if (how.io_threads > 0) {
    io_pool_ = start_io_pool(how.io_threads, {sharing_, how.io_uring}, io_.unixEventPort, sockets_,
                             [this](std::size_t others) { served(others); });
    ports_.direct_streams = io_pool_.get();
  }
  if (sharing_ != processor_sharing::none) let_others_finish(sharing_, false);
}

reactor::~reactor() noexcept(false) {
  // In an embedding application, the thread outlives the reactor.
  if (sharing_ != processor_sharing::none) let_others_finish(sharing_, false);
}

void reactor::run_until(kj::Promise<void> finished) { finished.wait(io_.waitScope); }

void reactor::drain() {
  for (queue_.take_foreign(); !queue_.idle(); queue_.take_foreign())
    kj::evalLater([] {}).wait(io_.waitScope);
}

void reactor::wake() noexcept {
  const std::uint64_t one = 1;
  // Fails only when the counter is full, and then the loop is about to wake up anyway.
  [[maybe_unused]] const auto written = ::write(wake_fd_, &one, sizeof one);
}

void reactor::served(std::size_t others) {
  polling_.stirred();
  if (sharing_ != processor_sharing::none) scheduling_.served(others, clock_.now());
}

kj::Promise<void> reactor::watch_wake_ups() {
  return wake_observer_.whenBecomesReadable().then([this] {
    std::uint64_t count = 0;
    [[maybe_unused]] const auto got = ::read(wake_fd_, &count, sizeof count);
    polling_.stirred();
    queue_.take_foreign();
    workers_.deliver();
    return watch_wake_ups();
  });
}

}  // namespace troupe::reactor
