#include "runtime/embed/host.hpp"

#include <utility>

#include <troupe/sdk/fault_board.hpp>

#include "runtime/compose/findings.hpp"

namespace troupe::embed {
namespace {

reactor::reactor_settings settings_of(const compose::plan& what) {
  auto sharing = reactor::processor_sharing::with_local_clients;
  if (what.scheduling == config::scheduling_mode::normal)
    sharing = reactor::processor_sharing::none;
  if (what.scheduling == config::scheduling_mode::batch)
    sharing = reactor::processor_sharing::with_all_clients;
  return {sharing, what.io_uring, what.busy_poll};
}

}  // namespace

host::host(caf::actor_system& system, const compose::plan& what, compose::observer owner)
    : disk_(what.data_dir), loop_(system, disk_, settings_of(what)),
      finished_(kj::newPromiseAndFulfiller<void>()) {
  compose::log_warnings(what);
  owner.on_stopped = [this, tell = std::move(owner.on_stopped)](compose::outcome how) {
    outcome_ = std::move(how);
    if (tell) tell(outcome_);
    finished_.fulfiller->fulfill();
  };
  deployment_ = std::make_unique<compose::deployment>(what, places(system, what), std::move(owner));
  deployment_->faults().set_directory(disk_.full_path(""));
}

host::~host() noexcept(false) {
  deployment_.reset();
  // Actors that ended a moment ago leave the queue before the loop goes away.
  loop_.drain();
}

std::vector<compose::place> host::places(caf::actor_system& system, const compose::plan& what) {
  std::vector<compose::place> result{{&loop_.ports(), &loop_.unit()}};
  while (result.size() < what.reactors) {
    others_.push_back(std::make_unique<reactor::reactor_thread>(system, disk_, settings_of(what)));
    auto& other = others_.back()->get();
    result.push_back({&other.ports(), &other.unit()});
  }
  return result;
}

compose::outcome host::run() {
  loop_.run_until(kj::mv(finished_.promise));
  return outcome_;
}

}  // namespace troupe::embed
