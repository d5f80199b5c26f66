/// Takes turns with others at jobs, and does them in its own actor system.
#pragma once

#include <string>
#include <vector>

#include <troupe/client/actor.hpp>

#include "coordinated_actor.hpp"

/// Whoever holds the lock /locks/foreman does one job of the list: actors of this process share the
/// work. The result is written only if the lock is still held (`guard`), so a foreman that stood
/// still for too long changes nothing. It quits when all jobs are done.
///
///     /foreman/results/3000        data: "430 by ann 4294967301": primes below, who, with which
///     token
class foreman final : public coordinated_actor {
public:
  foreman(caf::actor_config& config, troupe::role::coordinator::actor coordinator,
          troupe::client::remote::lock_service locks, std::string name, int jobs);

private:
  void begin() override;
  void on_event(const troupe::role::coordinator::event&) override {}  // it watches nothing
  void on_lost() override;
  caf::message_handler more_messages() override;

  void ask_for_lock();
  void locked(const troupe::client::locks_acquired& answer);
  void look_for_job();
  void share_out(int job);
  void part_done(int found);
  void finish();
  void give_back();

  const troupe::client::remote::lock_service locks_;
  const std::string name_;
  const int jobs_;
  bool holds_ = false;
  troupe::client::locks_acquired held_;
  int job_ = 0, parts_ = 0, found_ = 0;
};
