// Written for release 0.6.0. A job's handle submits orders, a pool of actors runs them, and an
// entity counts the orders of each customer. Usage: shop HOST:PORT, with a job `order` of one task.
//
// The options are initialised by position, so that a reordered member is noticed.
#include <chrono>
#include <cstdint>
#include <iostream>
#include <memory>
#include <string>

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/scoped_actor.hpp>
#include <troupe/client/jobs.hpp>
#include <troupe/patterns/entities.hpp>
#include <troupe/patterns/task_pool.hpp>

namespace groups = troupe::groups;
namespace tasks = troupe::tasks;
using namespace std::chrono_literals;

caf::behavior cart(const groups::entity& id) {
  const auto orders = std::make_shared<std::uint64_t>(0);
  return {[=](const std::string& job) {
    return id.key + ": " + job + " " + std::to_string(++*orders) + " in " + id.path;
  }};
}

caf::behavior clerk(caf::event_based_actor* self, const caf::actor& carts) {
  return {[=](const tasks::work& order) {
    auto answer = self->make_response_promise();
    if (order.parameters.empty()) {
      answer.deliver(tasks::work_result{"no customer", {}, "invalid", false});
      return answer;
    }
    self->request(carts, caf::infinite, order.parameters, order.job)
        .then([=](const std::string& line) mutable { answer.deliver(tasks::work_result{line}); });
    return answer;
  }};
}

void print_result(const tasks::run_handle& run) {
  const auto result = run.result({"", 50s});
  std::cout << run.name() << ": " << (result ? *result : result.error().code) << std::endl;
}

int main(int, char** argv) {
  const std::string server = argv[1];
  tasks::job_client client{{{server}}};
  const auto job = client.job("order");
  const auto cancelled = job.start({"bob", "cancelled"});
  if (!cancelled || !cancelled->wait(1ms).error().is(tasks::run_error::timed_out)) return 1;
  if (cancelled->cancel()) return 1;
  print_result(*cancelled);
  if (!job.start({"ann", "low", 1}) || !job.start({"ann", "high", 9, false})) return 1;
  if (!job.start({.key = "empty"})) return 1;

  caf::actor_system_config config;
  caf::actor_system system{config};
  const auto no_peer = [](const std::string&) -> caf::expected<caf::actor> {
    return caf::make_error(caf::sec::cannot_connect_to_node);
  };
  const auto carts =
      groups::spawn_entities(system, {server}, {"carts", 4, "here", no_peer, 2min, 50s},
                             [&](const groups::entity& id) { return system.spawn(cart, id); });
  const auto pool =
      tasks::spawn_pool(system, {server}, {"shop", 1, 0, {}, {}, 30s, 30s, "", {"order"}},
                        [&] { return system.spawn(clerk, carts); });
  for (const auto* key : {"high", "low", "empty"})
    print_result(job.run(key));
  std::cout << "partition: " << groups::partition_of("ann", 4) << std::endl;

  caf::scoped_actor self{system};
  for (const auto& actor : {pool, carts}) {
    self->send_exit(actor, caf::exit_reason::user_shutdown);
    self->wait_for(actor);
  }
  client.close();
}
