#include "decisions/nodes/recent_ends.hpp"

#include <catch2/catch.hpp>

TEST_CASE("a job's rates count the runs that have ended in the last minute", "[rates]") {
  using scheduler::end_counts;
  constexpr scheduler::instant start = 1'700'000'000'000;
  scheduler::recent_ends ends;
  ends.add("a", false, start);
  ends.add("a", true, start + 30'000);
  ends.add("b", false, start + 30'000);
  CHECK(ends.of("a", start + 59'999) == end_counts{1, 1});
  CHECK(ends.of("a", start + 60'000) == end_counts{0, 1});
  ends.add("a", false, start + 60'000);  // It takes the place of the first period.
  CHECK(ends.of("a", start + 60'000) == end_counts{1, 1});
  CHECK(ends.of("a", start + 120'000) == end_counts{});
  ends.forget("b");
  CHECK(ends.of("b", start + 30'000) == end_counts{});
}
