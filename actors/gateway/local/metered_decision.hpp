/// Measures recipes' decisions on the tree's thread, and skips those that come too late.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include <troupe/base/decision.hpp>
#include <troupe/sdk/log_budget.hpp>
#include <troupe/sdk/ports.hpp>

#include "runtime/base/internal/postponable_decision.hpp"

namespace troupe::local {

/// The time that the decisions of all recipes have taken since the event loop last had its turn.
struct time_slice {
  static constexpr milliseconds length{100};

  explicit time_slice(const sdk::clock& source) : clock(source) {}
  [[nodiscard]] bool used_up() const noexcept { return used_ms >= length.count(); }

  const sdk::clock& clock;
  std::atomic<std::int64_t> used_ms{0};  ///< The tree's thread adds, and the gateway subtracts.
};

/// What the decisions of one recipe share.
struct recipe_meter {
  explicit recipe_meter(std::shared_ptr<time_slice> shared) : slice(std::move(shared)) {}

  const std::shared_ptr<time_slice> slice;
  /// The recipe's decisions are skipped, so that none overtakes an earlier one. The tree's thread
  /// sets it, and the gateway clears it while the recipe has no decision in flight.
  std::atomic<bool> skipping{false};
  /// Until then, runs record their handler. For the tree's thread only.
  monotonic_time probed_until;
  sdk::log_budget warnings{1, std::chrono::minutes{1}};  ///< For the tree's thread only.
};

/// Runs a decision and charges its time to the slice. If the slice is used up, the decision does
/// not run and changes nothing. A run that the tree has postponed also counts as skipped.
class metered_decision final : public postponable_decision {
public:
  enum class run_result : std::uint8_t { ran, used_up_slice, skipped };

  metered_decision(std::shared_ptr<const decision> inner, std::shared_ptr<recipe_meter> meter,
                   std::uint64_t number)
      : inner_(std::move(inner)), meter_(std::move(meter)), number_(number) {}

  [[nodiscard]] blob decide(decision_tree& tree) const override;
  [[nodiscard]] std::string_view name() const noexcept override { return inner_->name(); }
  [[nodiscard]] call_identity asked_by() const noexcept override { return inner_->asked_by(); }
  void refused(const refusal_facts& about) const override { inner_->refused(about); }
  void postponed(index_wait wait) const override;

  [[nodiscard]] const std::shared_ptr<recipe_meter>& meter() const noexcept { return meter_; }
  /// Ascends in the order in which the recipe has asked for its decisions.
  [[nodiscard]] std::uint64_t number() const noexcept { return number_; }
  /// Valid once the tree has answered.
  [[nodiscard]] run_result last_run() const noexcept { return last_run_; }
  /// The index that the last run has needed, if any. Valid once the tree has answered.
  [[nodiscard]] const index_wait& awaited_index() const noexcept { return awaited_index_; }

private:
  [[nodiscard]] blob run(decision_tree& tree, monotonic_time began) const;
  [[nodiscard]] blob run_with_probe(decision_tree& tree, monotonic_time began) const;

  const std::shared_ptr<const decision> inner_;
  const std::shared_ptr<recipe_meter> meter_;
  const std::uint64_t number_;
  mutable run_result last_run_ = run_result::ran;
  mutable index_wait awaited_index_;
};

}  // namespace troupe::local
