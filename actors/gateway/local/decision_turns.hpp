/// Keeps recipes with expensive decisions from occupying the tree's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include <troupe/roles/coordinator.hpp>
#include <troupe/sdk/ports.hpp>

#include "actors/gateway/local/metered_decision.hpp"

namespace troupe::local {

/// The write window admits decisions before their time is known. All recipes therefore share a
/// `time_slice`. When it is used up, the remaining decisions in flight come back without having
/// run, and are submitted again after the event loop has had its turn. The recipe that has used up
/// the slice also *rests* for the length of a slice, and resting recipes continue one at a time.
///
/// A recipe also waits while the tree builds an index for its next decision.
///
/// The decisions of each recipe run in their order. Its reads and other writes can overtake them.
class decision_turns {
public:
  using request = role::coordinator::transact;
  /// Passes a request to the tree. Its answer must be reported to `finished`.
  using submitter = std::function<void(request&)>;

  decision_turns(const sdk::clock& clock, sdk::timers& timers, submitter submit)
      : timers_(timers), submit_(std::move(submit)), slice_(std::make_shared<time_slice>(clock)) {}

  void add(request& asked);
  /// Returns the outcome for the recipe, or nothing if it has taken `answered` to submit it again.
  std::optional<error_code> finished(request& answered, error_code error);
  /// Drops the waiting decisions of a recipe that has ended.
  void remove(std::uint64_t client);
  /// Forgets all recipes, and returns their waiting decisions. Those in flight end with
  /// `not_leader` if they are skipped.
  std::vector<request> reset();

  /// The number of decisions that are not in flight.
  [[nodiscard]] std::size_t waiting() const noexcept { return waiting_; }

private:
  struct recipe_queue {
    std::shared_ptr<recipe_meter> meter;
    std::map<std::uint64_t, request> waiting;  ///< By `metered_decision::number`.
    std::size_t in_flight = 0;
    bool resting = false;    ///< The recipe is in `resting_`.
    sdk::timer index_check;  ///< Set while the first waiting decision needs an index.
  };

  void hold(recipe_queue& recipe, std::uint64_t number, request& asked);
  void advance(recipe_queue& recipe);
  void await_index(recipe_queue& recipe, index_wait wait);
  void schedule_next_slice();
  void start_rest();
  void end_rest();

  sdk::timers& timers_;
  const submitter submit_;
  const std::shared_ptr<time_slice> slice_;
  std::map<std::uint64_t, recipe_queue> recipes_;  ///< By client.
  std::deque<std::uint64_t> resting_;              ///< Clients; the first one continues next.
  std::uint64_t next_number_ = 1;
  std::size_t waiting_ = 0;  ///< The sum over `recipes_`.
  sdk::timer next_slice_;
  sdk::timer rest_;  ///< Runs while `resting_` is not empty.
};

}  // namespace troupe::local
