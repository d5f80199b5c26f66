#include "leader/nested_wait_server.hpp"

#include <utility>
#include <vector>

#include "decisions/sources/events.hpp"

namespace scheduler {
namespace {

constexpr std::size_t nested_waits_per_decision = 32;
/// For a run that is booked, held or paused, or has no room.
constexpr troupe::milliseconds nested_retry_period{1'000};

}  // namespace

void nested_wait_server::advance() {
  if (is_deciding_) return;
  const auto checks = sets_.take_nested(nested_waits_per_decision);
  if (checks.empty()) return;
  is_deciding_ = true;
  using keys = std::vector<waiter_sets::entry_key>;
  term_.decide(
      "nested_waits",
      [checks](book& with) {
        keys served;
        for (const auto& check : checks)
          if (serve_nested_wait(with, check.wait)) served.push_back(check.key);
        commit_decision(with);
        return served;
      },
      [this, count = checks.size()](const troupe::sdk::decided<keys>& outcome) {
        is_deciding_ = false;
        if (outcome.value != nullptr) sets_.note_served(*outcome.value);
        if (outcome.value == nullptr || outcome.value->size() < count) retry_later();
        advance();
      });
}

void nested_wait_server::retry_later() {
  if (std::exchange(is_retry_planned_, true)) return;
  retry_timer_ = term_.actor.after(nested_retry_period, [this] {
    is_retry_planned_ = false;
    sets_.retry_nested();
    advance();
  });
}

}  // namespace scheduler
