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

/// A pass offers the mount's empty objects to the tree. Between passes, the sweeper removes those
/// that the tree says are due. The next pass makes up for a step that was rolled back.
/// Use it only inside transactions.
class idle_sweeper {
public:
  /// The pause between two checks for due objects, and after a step that has failed.
  static constexpr milliseconds poll_pause{1000};

  idle_sweeper(idle_policy policy, idle_kind kind);

  /// Does the work of one transaction, and returns the pause before the next.
  [[nodiscard]] milliseconds step(txn& in);

private:
  struct pass {
    std::string position = {};
    std::deque<znode> listed = {};
    bool has_listed_all = false;
    zxid newest_use = {};       ///< Among the old objects.
    std::uint64_t undated = 0;  ///< The objects that are not known to be old.
    bool lacks_room = false;    ///< One of them is under a limit that is above nine tenths.
  };
  struct step_work;

  void begin_term(txn& in);
  void load_ages(txn& in);
  void begin_pass(txn& in);
  void continue_pass(txn& in, step_work& work);
  void offer(txn& in, const znode& object, reclaimable data);
  void end_pass(txn& in);
  /// Stores what a later leader needs to tell the age of the objects.
  void store_ages(txn& in, const pass& ended);
  /// Returns false if no object was due.
  bool remove_due(txn& in, step_work& work);
  [[nodiscard]] std::optional<reclaimable> inspect(txn& in, const znode& object, step_work& work);
  void remove(txn& in, const znode& object, step_work& work, idle_age age);
  [[nodiscard]] room_access::object_count count(txn& in) const;
  [[nodiscard]] znode record(const txn& in) const;

  const idle_policy policy_;
  const idle_kind kind_;
  idle_clock clock_;
  std::optional<idle_clock> short_clock_;  ///< Exists if the short period is shorter.
  std::optional<std::uint32_t> epoch_;
  std::uint64_t passes_ = 0;  ///< Those that have ended in this epoch.
  std::optional<pass> pass_;
  wall_time next_pass_;
};

}  // namespace troupe::sdk
