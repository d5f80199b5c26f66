/// Binds an actor to one thread, on CAF 0.17 and 1.1 alike. Components use sdk/actor.hpp.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstddef>
#include <utility>

#include <caf/actor_cast.hpp>
#include <caf/actor_system.hpp>
#include <caf/attachable.hpp>
#include <caf/config.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/resumable.hpp>
#include <caf/spawn_options.hpp>

#if CAF_MAJOR_VERSION == 0
#include <caf/execution_unit.hpp>
#else
#include <caf/scheduler.hpp>
#endif

namespace troupe::adapter {

/// An actor that is ready to run, with one reference that the holder must release.
using job = caf::resumable;

#if CAF_MAJOR_VERSION == 0

/// CAF's name for the thread that runs an actor.
using run_context = caf::execution_unit;

/// A queue of jobs. A subclass overrides `exec_later(job*)`, which any thread may call.
class executor : public run_context {
public:
  using caf::execution_unit::execution_unit;
};

#else

using run_context = caf::scheduler;

class executor : public run_context {
public:
  explicit executor(caf::actor_system* system) : system_(system) {}

  [[nodiscard]] caf::actor_system& system() const { return *system_; }
  virtual void exec_later(job* ready) = 0;

private:
  void schedule(job* ready) final { exec_later(ready); }
  void delay(job* ready) final { exec_later(ready); }
  // CAF calls these two only on the scheduler that it owns.
  void start() final {}
  void stop() final {}

  caf::actor_system* system_;
};

#endif

/// Releases a job without running it.
inline void release_job(job* ready) { intrusive_ptr_release(ready); }

/// Lets a job handle up to `max_messages`. Returns true if it has more and must be queued again;
/// otherwise the job is released.
[[nodiscard]] inline bool run_job(job* ready, executor& home, std::size_t max_messages) {
  if (ready->resume(&home, max_messages) == job::resume_later) return true;
  release_job(ready);
  return false;
}

/// An actor that runs only on its executor, and never lends that executor to another actor: an
/// unpinned receiver of its messages, responses or down messages runs on CAF's scheduler.
/// `on_exit` returns before its monitors are notified.
class pinned_base : public caf::event_based_actor {
public:
  pinned_base(caf::actor_config& config, executor& home);

  resume_result resume(run_context* caller, std::size_t max_messages) override;

  using caf::event_based_actor::enqueue;
#if CAF_MAJOR_VERSION == 0
  void enqueue(caf::mailbox_element_ptr message, run_context* sender) final;
  bool cleanup(caf::error&& reason, run_context* host) override;
#else
  bool enqueue(caf::mailbox_element_ptr message, run_context* sender) final;
  void run_actions() final;
  void on_cleanup(const caf::error& reason) final;
#endif

protected:
  /// Makes a link one-way: the other actor ends with this one, but its failure, even a kill, sends
  /// no exit message here.
  bool add_backlink(caf::abstract_actor* other) final;

  /// Runs last. CAF refers to monitors weakly, so an actor that holds the only reference to one of
  /// its monitors releases it here, not in `on_exit`.
  virtual void on_monitors_notified() {}

private:
  executor& executor_;
#if CAF_MAJOR_VERSION >= 1
  caf::attachable_ptr monitors_;  ///< The monitors to notify once `on_exit` has returned.
#endif
};

/// Spawns a `T` whose first run is on `home`. The actor system does not count it among the actors
/// that it waits for. `args` follow the configuration in the constructor of `T`.
template <class T, class... Args>
caf::strong_actor_ptr spawn_hidden(executor& home, Args&&... args) {
  caf::actor_config config{&home};
  return caf::actor_cast<caf::strong_actor_ptr>(
      home.system().spawn_class<T, caf::hidden>(config, std::forward<Args>(args)...));
}

}  // namespace troupe::adapter
