#include <signal.h>

#include <future>
#include <utility>

#include <caf/actor_system.hpp>
#include <caf/attachable.hpp>

#include <troupe/client/actor.hpp>

#include "runtime/client/remote_actor.hpp"
#include "runtime/embed/signals.hpp"
#include "runtime/reactor/posix_disk.hpp"
#include "runtime/reactor/reactor_thread.hpp"

namespace troupe::client {
namespace {

/// While it exists, threads that are made take none of the application's signals.
class quiet_threads {
public:
  quiet_threads() {
    ::pthread_sigmask(SIG_SETMASK, nullptr, &before_);
    embed::refuse_signals();
  }
  ~quiet_threads() { ::pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  quiet_threads(const quiet_threads&) = delete;
  quiet_threads& operator=(const quiet_threads&) = delete;

private:
  sigset_t before_{};
  const embed::keep_sigpipe as_it_is_;
};

/// Tells when an actor has ended.
class ended final : public caf::attachable {
public:
  explicit ended(std::promise<void> told) : told_(std::move(told)) {}
  void actor_exited(const caf::error&, caf::execution_unit*) override { told_.set_value(); }

private:
  std::promise<void> told_;
};

}  // namespace

struct remote::state {
  explicit state(caf::actor_system& system) : thread(system, disk) {}

  reactor::posix_disk disk{"."};  // nothing is written
  reactor::reactor_thread thread;
  caf::strong_actor_ptr actor;
  std::future<void> over;
};

remote::remote(caf::actor_system& system, settings how) {
  const quiet_threads quiet;
  state_ = std::make_unique<state>(system);
  auto& loop = state_->thread.get();
  state_->actor = sdk::spawn_pinned<remote_actor>(loop.unit(), loop.ports(), std::move(how));
  std::promise<void> told;
  state_->over = told.get_future();
  state_->actor->get()->attach(std::make_unique<ended>(std::move(told)));
}

remote::~remote() {
  handle<end_remote>{state_->actor}.send(end_remote{});
  state_->over.wait();
}

role::coordinator::actor remote::coordinator() const {
  return role::coordinator::actor{state_->actor};
}
remote::lock_service remote::locks() const { return lock_service{state_->actor}; }
remote::call_service remote::calls() const { return call_service{state_->actor}; }

}  // namespace troupe::client
