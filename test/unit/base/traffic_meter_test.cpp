#include <catch2/catch.hpp>

#include <troupe/base/traffic_meter.hpp>

namespace {

troupe::monotonic_time meter_time(std::int64_t ms) { return {troupe::milliseconds{ms}}; }

}  // namespace

TEST_CASE("traffic meter: rates cover the last ten seconds") {
  troupe::traffic_meter meter;
  meter.add(meter_time(0), {1'000'000, 0, 0}, "a");
  for (std::int64_t ms = 0; ms < 25'500; ms += 100)
    meter.add(meter_time(ms), {1, 20, 300}, "a");
  const auto steady = meter.busiest(meter_time(25'500), 1).at(0);
  CHECK(steady.requests == Approx(10));
  CHECK(steady.bytes_in == Approx(200));
  CHECK(steady.bytes_out == Approx(3000));
  meter.add(meter_time(100'000), {19, 0, 0}, "a");
  CHECK(meter.busiest(meter_time(100'500), 1).at(0).requests == Approx(2));
  CHECK(meter.busiest(meter_time(110'000), 1).empty());
}

TEST_CASE("traffic meter: a crowd neither grows it nor hides a new busy client") {
  troupe::traffic_meter meter;
  for (std::int64_t ms = 0; ms < 15'000; ms += 1000) {
    if (ms >= 9000) {
      meter.add(meter_time(ms), {30, 0, 0}, "frequent");
      meter.add(meter_time(ms), {0, 0, 300}, "large");
    }
    for (std::uint64_t id = 1; id <= 5000; ++id)
      meter.add(meter_time(ms), {10, 100, 0}, "crowd", {id});
    CHECK(meter.size() <= troupe::traffic_meter::max_sources);
  }
  const auto rates = meter.busiest(meter_time(15'000), 1);
  REQUIRE(rates.size() == 2);
  CHECK(rates[0].name == "frequent");
  CHECK(rates[1].name == "large");
}
