#include "foreman.hpp"

#include <algorithm>
#include <iostream>
#include <set>
#include <syncstream>
#include <utility>

#include <caf/actor_cast.hpp>

namespace client = troupe::client;

namespace {

constexpr const char* lock = "/locks/foreman";
constexpr const char* results = "/foreman/results";
constexpr int workers = 4;

int primes_between(int from, int to) {
  int found = 0;
  for (int n = std::max(from, 2); n < to; ++n) {
    bool prime = true;
    for (int d = 2; d * d <= n && prime; ++d)
      prime = n % d != 0;
    found += prime ? 1 : 0;
  }
  return found;
}

}  // namespace

foreman::foreman(caf::actor_config& config, troupe::role::coordinator::actor coordinator,
                 client::remote::lock_service locks, std::string name, int jobs)
    : coordinated_actor(config, std::move(coordinator)), locks_(std::move(locks)),
      name_(std::move(name)), jobs_(jobs) {}

caf::message_handler foreman::more_messages() {
  return {[this](const client::locks_acquired& m) { locked(m); },
          [this](const client::locks_released&) { ask_for_lock(); },
          [this](const client::locks_lost&) { holds_ = false; },
          [this](int found) { part_done(found); }};
}

void foreman::begin() {
  write(node("/foreman"));
  write(node(results), [this](const auto&) { ask_for_lock(); });
}

void foreman::on_lost() {
  std::osyncstream{std::cout} << name_ << " has lost its session" << std::endl;
  quit();
}

void foreman::ask_for_lock() {
  locks_.send(
      client::acquire_locks{client::lock_client{caf::actor_cast<caf::strong_actor_ptr>(this)},
                            0,
                            session(),
                            "/locks",
                            {{lock}},
                            {.data = name_}});
}

void foreman::locked(const client::locks_acquired& answer) {
  if (!answer.why.ok()) {
    std::osyncstream{std::cout} << name_ << ": " << answer.why.text << std::endl;
    return quit();
  }
  holds_ = true;
  held_ = answer;
  look_for_job();
}

void foreman::look_for_job() {
  read(troupe::get_children_op{results, false}, [this](const auto& found) {
    const std::set<std::string> names{found.names.begin(), found.names.end()};
    for (int i = 1; i <= jobs_; ++i)
      if (!names.contains(std::to_string(i * 1000))) return share_out(i * 1000);
    std::osyncstream{std::cout} << name_ << " sees all jobs done" << std::endl;
    quit();  // with the session the lock is given back
  });
}

void foreman::share_out(int job) {
  job_ = job;
  parts_ = workers;
  found_ = 0;
  const auto me = caf::actor_cast<caf::actor>(this);
  for (int i = 0; i < workers; ++i)
    spawn([me, from = job / workers * i, to = i + 1 < workers ? job / workers * (i + 1) : job](
              caf::event_based_actor* self) { self->send(me, primes_between(from, to)); });
}

void foreman::part_done(int found) {
  found_ += found;
  if (--parts_ == 0) finish();
}

void foreman::finish() {
  if (!holds_) return ask_for_lock();  // somebody took it away, and may do the same job
  const auto token = held_.locks.front().token;
  const auto text = std::to_string(found_) + " by " + name_ + " " + std::to_string(token.value);
  troupe::script_op result;
  result.steps.push_back({troupe::guard_op{held_.locks.front().nodes.front(), token}});
  result.steps.push_back({node(results + ("/" + std::to_string(job_)), text)});
  write(std::move(result), [this](const auto&) { give_back(); });
}

void foreman::give_back() {
  locks_.send(client::release_locks{
      client::lock_client{caf::actor_cast<caf::strong_actor_ptr>(this)}, 0, held_.lease});
}
