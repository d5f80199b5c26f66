#include <string>
#include <variant>

#include <troupe/base/check.hpp>

#include "core/cron/schedule.hpp"
#include "core/cron/schedule_rules.hpp"
#include "targets.hpp"

void scheduler_tests::fuzz_schedule(std::string_view input) {
  using namespace scheduler;
  constexpr instant now = 1'766'000'000'000;
  std::string text{input}, zone;
  if (move_zone_prefix(text, zone)) return;
  const auto parsed = parse_schedule(text, time_zone{}, false);
  if (!parsed) return;
  const auto next = next_after(*parsed, now);
  const bool is_refused = !why_schedule_misleads(text).empty();
  TROUPE_CHECK(!is_refused || !std::holds_alternative<interval_schedule>(*parsed),
               "an interval means what it says");
  if (!next) return;
  TROUPE_CHECK(*next > now, "fire times go forward");
  TROUPE_CHECK(next_after(*parsed, *next - 1) == next, "a fire time does not depend on the start");
}
