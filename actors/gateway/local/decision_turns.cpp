#include "actors/gateway/local/decision_turns.hpp"

#include <troupe/base/check.hpp>

namespace troupe::local {
namespace {

/// Bounds the decisions that are skipped again in each slice. It exceeds what the write window
/// admits, so a fast recipe catches up at full speed.
constexpr std::size_t max_resubmitted = 128;
/// Less time stays in the slice, so that fast decisions seldom pay for a timer.
constexpr std::int64_t min_ms_to_renew = time_slice::length.count() / 5;
constexpr milliseconds index_check_period{1};

}  // namespace

void decision_turns::add(request& asked) {
  auto& recipe = recipes_[asked.client];
  if (!recipe.meter) recipe.meter = std::make_shared<recipe_meter>(slice_);
  const auto number = next_number_++;
  asked.decision =
      std::make_shared<const metered_decision>(std::move(asked.decision), recipe.meter, number);
  if (recipe.resting || !recipe.waiting.empty()) return hold(recipe, number, asked);
  ++recipe.in_flight;
  submit_(asked);
}

std::optional<error_code> decision_turns::finished(request& answered, error_code error) {
  using enum metered_decision::run_result;
  const auto& metered = static_cast<const metered_decision&>(*answered.decision);
  const bool was_skipped = error == error_code::ok && metered.last_run() == skipped;
  const auto found = recipes_.find(answered.client);
  if (found == recipes_.end() || found->second.meter != metered.meter())
    return was_skipped ? error_code::not_leader : error;

  auto& recipe = found->second;
  TROUPE_CHECK(recipe.in_flight > 0, "each submitted decision is answered once");
  --recipe.in_flight;
  if (metered.last_run() == used_up_slice) {
    if (!std::exchange(recipe.resting, true)) resting_.push_back(answered.client);
    start_rest();
  }
  if (was_skipped && !metered.awaited_index().expired())
    await_index(recipe, metered.awaited_index());
  if (was_skipped) hold(recipe, metered.number(), answered);
  schedule_next_slice();
  advance(recipe);
  return was_skipped ? std::nullopt : std::optional{error};
}

void decision_turns::remove(std::uint64_t client) {
  const auto gone = recipes_.extract(client);
  if (gone.empty()) return;
  waiting_ -= gone.mapped().waiting.size();
  std::erase(resting_, client);
}

std::vector<decision_turns::request> decision_turns::reset() {
  std::vector<request> dropped;
  for (auto& [client, recipe] : std::exchange(recipes_, {})) {
    for (auto& [number, asked] : recipe.waiting)
      dropped.push_back(std::move(asked));
  }
  resting_.clear();
  waiting_ = 0;
  next_slice_.reset();
  rest_.reset();
  slice_->used_ms = 0;
  return dropped;
}

void decision_turns::hold(recipe_queue& recipe, std::uint64_t number, request& asked) {
  recipe.waiting.emplace(number, std::move(asked));
  ++waiting_;
}

void decision_turns::advance(recipe_queue& recipe) {
  if (recipe.resting || recipe.index_check || slice_->used_up()) return;
  if (recipe.meter->skipping) {
    if (recipe.in_flight > 0) return;
    recipe.meter->skipping = false;
  }
  while (!recipe.waiting.empty() && recipe.in_flight < max_resubmitted) {
    auto next = recipe.waiting.extract(recipe.waiting.begin());
    --waiting_;
    ++recipe.in_flight;
    submit_(next.mapped());
  }
}

void decision_turns::await_index(recipe_queue& recipe, index_wait wait) {
  recipe.index_check = timers_.after(index_check_period, [this, &recipe, wait = std::move(wait)] {
    recipe.index_check.reset();
    if (!wait.expired()) return await_index(recipe, wait);
    advance(recipe);
  });
}

/// A timer fires only after the loop has polled its sockets. Time that decisions use while the
/// timer is set may come after that poll, and so stays for the next timer.
void decision_turns::schedule_next_slice() {
  const std::int64_t used_ms = slice_->used_ms;
  if (used_ms < min_ms_to_renew || next_slice_) return;
  next_slice_ = timers_.after(nanoseconds{0}, [this, used_ms] {
    next_slice_.reset();
    slice_->used_ms -= used_ms;
    schedule_next_slice();
    for (auto& [client, recipe] : recipes_)
      advance(recipe);
  });
}

void decision_turns::start_rest() {
  rest_ = timers_.after(time_slice::length, [this] { end_rest(); });
}

void decision_turns::end_rest() {
  if (resting_.empty()) return;
  // If the slice is used up, another recipe has had the time that was meant for other clients.
  if (!slice_->used_up()) {
    auto& recipe = recipes_.at(resting_.front());
    resting_.pop_front();
    recipe.resting = false;
    advance(recipe);
  }
  schedule_next_slice();
  if (!resting_.empty()) start_rest();
}

}  // namespace troupe::local
