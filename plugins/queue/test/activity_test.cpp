/// A queue's traffic, consumers and messages in flight.
#include <catch2/catch.hpp>

#include "activity_log.hpp"
#include "queue_world.hpp"

namespace queue_tests {
namespace {

using queues::activity_log;

constexpr std::int64_t log_start_ms = 1'000'000;

queues::traffic_counts total_of(const activity_log::report& report) {
  queues::traffic_counts total;
  for (const auto& [start, counts] : report.traffic)
    total += counts;
  return total;
}

}  // namespace

TEST_CASE("the activity log reports complete intervals of one epoch and one window") {
  activity_log log;
  log.add({1, log_start_ms}, "q", {.put = 3}, {});
  CHECK(log.report_of({1, log_start_ms + 1}, "q").traffic.empty());
  log.add({1, log_start_ms + 10'000}, "q", {.delivered = 2}, {"ann", 7});

  const auto report = log.report_of({1, log_start_ms + 15'000}, "q");
  REQUIRE(report.traffic.size() == 3);
  CHECK(report.traffic[0].second.put == 3);
  CHECK(report.traffic[2].second.delivered == 2);
  CHECK(report.consumers.at({"ann", 7}).counts.delivered == 2);

  const auto later = log.report_of({1, log_start_ms + 15'000 + activity_log::window_ms}, "q");
  CHECK(later.traffic.size() == 60);
  CHECK(total_of(later).delivered == 0);
  CHECK(later.consumers.empty());

  log.add({1, 2 * log_start_ms}, "q", {.delivered = 1}, {"ann", 7});
  CHECK(log.report_of({2, 2 * log_start_ms}, "q").consumers.empty());
}

TEST_CASE("a new consumer replaces the one that has been idle longest") {
  activity_log log;
  for (std::uint64_t session = 0; session <= activity_log::max_consumers_per_queue; ++session)
    log.add({1, log_start_ms + static_cast<std::int64_t>(session)}, "q", {}, {"ann", session});
  log.add({1, log_start_ms + 1000}, "q", {.failed = 1}, {"ann", 0});
  const auto consumers = log.report_of({1, log_start_ms + 1000}, "q").consumers;
  CHECK(consumers.size() == activity_log::max_consumers_per_queue);
  CHECK_FALSE(consumers.contains({"ann", 0}));
}

TEST_CASE("activity counts a consumer's deliveries, acknowledgements and timeouts",
          "[simulation]") {
  world test;
  const auto session = test.session(1);
  test.put("a");
  test.put("b");
  CHECK(test.ack(test.take({session})) == error_code::ok);
  test.take({session}, 1000);
  test.run_for(10s);

  const auto activity = test.on_queue(&methods::activityRequest);
  queues::traffic_counts total;
  for (const auto interval : activity->getTraffic())
    total +=
        {interval.getPut(), interval.getDelivered(), interval.getAcked(), interval.getFailed()};
  CHECK(std::vector{total.put, total.delivered, total.acked, total.failed} ==
        std::vector<std::uint64_t>{2, 2, 1, 1});
  REQUIRE(activity->getConsumers().size() == 1);
  const auto consumer = activity->getConsumers()[0];
  CHECK(consumer.getSession() == session.value);
  CHECK(std::vector{consumer.getDelivered(), consumer.getAcked(), consumer.getFailed()} ==
        std::vector<std::int64_t>{2, 1, 1});
}

TEST_CASE("messages in flight come in pages, with their consumer, also from a new leader",
          "[simulation]") {
  world test;
  test.fill(11);
  test.finish(test.begin_take({}, 600'000, 11));
  test.ensemble().crash(test.ensemble().leader().value());
  test.run_for(15s);

  const auto first = test.on_queue(&methods::inFlightRequest);
  REQUIRE(first->getDeliveries().size() == 10);
  const auto delivery = first->getDeliveries()[0];
  CHECK(delivery.getData().size() == 1);
  CHECK(delivery.getConsumer().size() > 0);
  CHECK(delivery.getDeadlineMs() - delivery.getTakenAtMs() == 600'000);
  const auto last = test.call(&methods::inFlightRequest, {}, [&](auto params) {
    params.setQueue("q");
    params.setAfter(first->getNext());
  });
  CHECK(last->getDeliveries().size() == 1);
  CHECK(last->getNext().size() == 0);
  CHECK(test.list_in_flight(delivery.getId(), 20)->getDeliveries().size() == 10);
}

}  // namespace queue_tests
