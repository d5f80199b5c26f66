// Typed actors, in the syntax of CAF 0.17.
#include <string>

#include <caf/typed_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

#include <troupe/patterns/queue_pool.hpp>
#include <troupe/patterns/singleton.hpp>
#include <troupe/patterns/task_pool.hpp>

#include "test/clients/actors/actor_fixture.hpp"

namespace troupe::test {
namespace {

using typed_clerk =
    caf::typed_actor<caf::replies_to<queues::message>::with<queues::handled>,
                     caf::reacts_to<embed::role_changed>, caf::reacts_to<embed::health_report>>;

typed_clerk::behavior_type report_to(const caf::actor& observer) {
  return {[=](const queues::message& order) {
            caf::anon_send(observer, order);
            return queues::handled{};
          },
          [=](const embed::role_changed& change) { caf::anon_send(observer, change); },
          [](const embed::health_report&) {}};
}

TEST_CASE("typed actors: a deployment and the patterns take them without a cast") {
  recipe_server host{route::embedded};
  test_actor actor{host};
  const auto observer = caf::actor_cast<caf::actor>(actor.self.ptr());
  const auto spawn = [&system = host.system, observer] {
    return system.spawn(report_to, observer);
  };
  host.deployment.subscribe(spawn());
  actor.receive<embed::role_changed>();

  queues::spawn_pool(host.system, host.servers, {.queue = "q"}, spawn);
  actor.expect(queues::put{.queue = "q", .data = "tea"});
  CHECK(actor.receive<queues::message>().data == "tea");

  locks::spawn_singleton(host.system, host.servers, {.path = "/troupe/locks/a"},
                         [=](const locks::term& term) {
                           caf::anon_send(observer, term.path);
                           return spawn();
                         });
  CHECK(actor.receive<std::string>() == "/troupe/locks/a");
  CHECK_THROWS(tasks::spawn_pool(host.system, host.servers, {.size = 0}, spawn));
}

}  // namespace
}  // namespace troupe::test
