#include <string>

#include <troupe/base/check.hpp>

#include "core/cron/schedule_warnings.hpp"
#include "targets.hpp"

void scheduler_tests::fuzz_schedule(std::string_view input) {
  using namespace scheduler;
  constexpr instant now = 1'766'000'000'000;
  std::string text{input}, zone;
  if (move_zone_prefix(text, zone)) return;
  const auto parsed = parse_schedule(text, time_zone{}, false);
  if (!parsed) return;
  const auto next = next_after(*parsed, now);
  const auto warnings = schedule_warnings(text, *parsed, now);
  TROUPE_CHECK(next || !warnings.empty(), "a schedule that never fires has a warning");
  if (!next) return;
  TROUPE_CHECK(*next > now, "fire times go forward");
  TROUPE_CHECK(next_after(*parsed, *next - 1) == next, "a fire time does not depend on the start");
}
