#include <future>
#include <memory>
#include <utility>

#include <caf/actor_system.hpp>

#include <troupe/client/actor.hpp>
#include <troupe/embed/actor_thread.hpp>

#include "client/actor/remote_actor.hpp"

namespace troupe::client {

struct remote::state {
  explicit state(caf::actor_system& system) : thread(system) {}

  embed::actor_thread thread;
  caf::strong_actor_ptr actor;
  std::future<void> over;
};

remote::remote(caf::actor_system& system, settings how) {
  state_ = std::make_unique<state>(system);
  auto& loop = state_->thread;
  state_->actor = sdk::spawn_pinned<remote_actor>(loop.unit(), loop.ports(), std::move(how));
  const auto told = std::make_shared<std::promise<void>>();
  state_->over = told->get_future();
  state_->actor->get()->attach_functor([told](const caf::error&) { told->set_value(); });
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
