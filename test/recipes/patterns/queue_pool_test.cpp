#include <set>

#include <troupe/patterns/queue_pool.hpp>

#include "test/recipes/patterns/pattern_world.hpp"

namespace troupe::test {
namespace {

struct queue_pool_world : pattern_world {
  queue_pool_world(int messages, queues::pool_options options)
      : pattern_world("queue", "/troupe/queues") {
    for (int i = 0; i < messages; ++i)
      call(queues::put{.queue = "orders", .data = std::to_string(i)});
    options.queue = "orders";
    pool = keep(queues::spawn_pool(app.system, servers, std::move(options),
                                   workers<queues::handled>(started)));
  }

  queues::stats_result stats() { return call(queues::stats{"orders"}); }
  void await_empty_queue() {
    call_until(queues::stats{"orders"},
               [](const auto& now) { return now.ready + now.in_flight + now.delayed == 0; });
  }

  using deliveries = channel<started_job<queues::message>>;
  std::shared_ptr<deliveries> started = std::make_shared<deliveries>();
  caf::actor pool;
};

}  // namespace

TEST_CASE("queue pool: the failure of its deployment is its exit reason", "[embed]") {
  queue_pool_world world{1, {}};
  world.started->pop();
  world.check_exit_after_failure(world.pool);
}

TEST_CASE("queue pool: it takes a message only for a free worker", "[embed]") {
  queue_pool_world world{5, {.concurrency = 2}};
  const auto slow = world.started->pop();
  std::set<std::string> seen{slow.job.data};
  for (std::uint32_t ready = 4; ready-- > 0;) {
    const auto next = world.started->pop();
    const auto stats = world.stats();
    CHECK(stats.in_flight == 2);
    CHECK(stats.ready == ready);
    CHECK(next.worker != slow.worker);
    seen.insert(next.job.data);
    caf::anon_send(next.worker, queues::handled{});
  }
  caf::anon_send(slow.worker, queues::handled{});
  world.await_empty_queue();
  CHECK(seen.size() == 5);
  CHECK(world.started->is_empty());
}

TEST_CASE("queue pool: prefetched messages wait for a worker, and return uncharged", "[embed]") {
  queue_pool_world world{6, {.concurrency = 2, .prefetch = 3}};
  const auto first = world.started->pop(), second = world.started->pop();
  CHECK(world.stats().in_flight == 5);

  caf::anon_send_exit(world.pool, caf::exit_reason::user_shutdown);
  world.call_until(queues::stats{"orders"}, [](const auto& now) { return now.ready == 4; });
  for (const auto& left : world.call(queues::peek{"orders"}).messages)
    CHECK(left.deliveries == 0);
  caf::anon_send(first.worker, queues::handled{});
  caf::anon_send(second.worker, queues::handled{});
  CHECK(exit_reason_of(world.pool) == caf::exit_reason::user_shutdown);
  CHECK(world.stats().in_flight == 0);
  CHECK(world.started->is_empty());
}

TEST_CASE("queue pool: an error or the end of a worker returns the message", "[embed]") {
  queue_pool_world world{1, {.retry_delay = milliseconds{0}}};
  const auto first = world.started->pop();
  caf::anon_send(first.worker, std::string{"out of stock"});

  const auto second = world.started->pop();
  CHECK(second.job.reason == "out of stock");
  CHECK(second.worker == first.worker);
  caf::anon_send_exit(second.worker, caf::exit_reason::kill);

  const auto third = world.started->pop();
  CHECK(third.job.deliveries == 3);
  CHECK(third.worker != first.worker);
  caf::anon_send(third.worker, queues::handled{});
  world.await_empty_queue();
}

TEST_CASE("queue pool: the text of a worker's exception is the message's reason", "[embed]") {
  queue_pool_world world{1, {.retry_delay = milliseconds{0}}};
  caf::anon_send(world.started->pop().worker, std::int32_t{7});
  CHECK_THAT(world.started->pop().job.reason, Catch::Contains(late_exception_reason));
}

TEST_CASE("queue pool: a slow worker keeps its message until the receipt is stale", "[embed]") {
  queue_pool_world world{1, {.visibility = milliseconds{1'500}}};
  const auto first = world.started->pop();
  CHECK(world.call(queues::take{.queue = "orders", .wait = milliseconds{2'500}}).messages.empty());

  world.call(queues::nack{"orders", first.job.receipt});
  CHECK(exit_reason_of(first.worker) == caf::exit_reason::user_shutdown);
  CHECK(world.started->pop().job.deliveries == 2);
}

TEST_CASE("queue pool: the answer timeout fails a message whose worker never answers", "[embed]") {
  queue_pool_world world{1, {.retry_delay = milliseconds{0}, .answer_timeout = milliseconds{100}}};
  CHECK(exit_reason_of(world.started->pop().worker) == caf::exit_reason::user_shutdown);
  CHECK_THAT(world.started->pop().job.reason, Catch::Contains("answer_timeout of 100 ms"));
}

TEST_CASE("queue pool: the reason explains a handler that returns nothing", "[embed]") {
  pattern_world world{"queue", "/troupe/queues"};
  world.call(queues::put{.queue = "orders", .data = "tea"});
  const auto reasons = std::make_shared<channel<std::string>>();
  const auto worker = [reasons]() -> caf::behavior {
    return {[reasons](const queues::message& order) { reasons->push(order.reason); }};
  };
  world.keep(queues::spawn_pool(
      world.app.system, world.servers, {.queue = "orders", .retry_delay = milliseconds{0}},
      [&system = world.app.system, worker] { return system.spawn(worker); }));
  CHECK(reasons->pop().empty());
  CHECK_THAT(reasons->pop(), Catch::Contains("must return queues::handled"));
}

TEST_CASE("queue pool: a queue name that is too long is the pool's exit reason", "[embed]") {
  pattern_world world{"queue", "/troupe/queues"};
  const auto pool =
      world.keep(queues::spawn_pool(world.app.system, world.servers,
                                    {.queue = std::string(256, 'q')}, [] { return caf::actor{}; }));
  const auto error = to_call_error(exit_reason_of(pool));
  CHECK(error.is(client::fault::limit_exceeded));
  CHECK_THAT(error.message, Catch::Contains("use a shorter name"));
}

TEST_CASE("queue pool: an exit message lets the workers finish, and takes no more", "[embed]") {
  queue_pool_world world{2, {}};
  const auto first = world.started->pop();
  caf::anon_send_exit(world.pool, caf::exit_reason::user_shutdown);
  caf::anon_send(first.worker, queues::handled{});
  CHECK(exit_reason_of(world.pool) == caf::exit_reason::user_shutdown);
  const auto stats = world.stats();
  CHECK(stats.ready == 1);
  CHECK(stats.in_flight + stats.delayed == 0);
}

TEST_CASE("queue pool: a worker that outlasts the stop timeout loses its message", "[embed]") {
  queue_pool_world world{1, {.stop_timeout = milliseconds{100}}};
  const auto first = world.started->pop();
  caf::anon_send_exit(world.pool, caf::exit_reason::user_shutdown);
  CHECK(exit_reason_of(first.worker) == caf::exit_reason::kill);
  CHECK(world.call(queues::take{.queue = "orders", .wait = pattern_deadline}).messages.size() == 1);
}

}  // namespace troupe::test
