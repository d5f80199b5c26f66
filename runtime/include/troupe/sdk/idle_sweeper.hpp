/// The steps behind `remove_idle_objects`, for a recipe with an actor of its own.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/sdk/idle_objects.hpp>

namespace troupe::sdk {

/// A pass offers the mount's idle objects to the tree. Between passes, the sweeper removes those
/// that the tree says are due. The next pass makes up for a step that was rolled back.
/// Use it only inside transactions.
class idle_sweeper {
public:
  /// The pause between two checks for due objects, and after a step that has failed.
  static constexpr milliseconds poll_pause{1000};

  idle_sweeper(idle_policy policy, idle_kind kind)
      : policy_(policy), kind_(std::move(kind)), clock_(policy.period) {}

  /// Does the work of one transaction, and returns the pause before the next.
  [[nodiscard]] milliseconds step(txn& in);

private:
  struct pass {
    std::string position = {};
    std::deque<znode> listed = {};
    bool has_listed_all = false;
    zxid newest_use = {};  ///< Among the offered objects.
  };
  struct step_work;

  void begin_term(txn& in);
  void continue_pass(txn& in, step_work& work);
  void end_pass(txn& in);
  /// Returns false if no object was due.
  bool remove_due(txn& in, step_work& work);
  [[nodiscard]] std::optional<reclaimable> inspect(txn& in, const znode& object, step_work& work);
  void remove(txn& in, const znode& object, step_work& work);
  [[nodiscard]] std::uint64_t surplus(txn& in) const;
  [[nodiscard]] znode record(const txn& in) const;

  const idle_policy policy_;
  const idle_kind kind_;
  idle_clock clock_;
  std::optional<std::uint32_t> epoch_;
  std::uint64_t passes_ = 0;  ///< Those that have ended in this epoch.
  std::optional<pass> pass_;
  wall_time next_pass_;
};

}  // namespace troupe::sdk
