/// The feature level as the leader sees it: with the members' offers and the writes in flight.
#pragma once

#include <optional>

#include <troupe/base/txn.hpp>

#include "actors/tree/core/state/level_record.hpp"

namespace troupe::tree {

/// Decides the ensemble's level. It is at least `min_level`, whatever the history and the members
/// say, and it never falls. It rises to the lowest offer only when no member is absent. The next
/// transaction records a change.
class pending_level {
public:
  explicit pending_level(const level_record& committed) : committed_(committed) {}

  /// Takes the lowest offer of the connected members. Without a level, the offer says nothing.
  void observe(const level_status& offer) noexcept { offer_ = offer; }
  /// Lets the transaction record a change.
  void proposed(txn& decided);
  void clear() noexcept;

  /// The level for the next transaction, and the member that holds it back.
  [[nodiscard]] level_status status() const noexcept;
  /// The record after the transactions in flight.
  [[nodiscard]] const level_record& recorded() const noexcept {
    return proposed_ ? *proposed_ : committed_;
  }
  [[nodiscard]] bool has_unrecorded_change() const noexcept;

private:
  [[nodiscard]] feature_level decide() const noexcept;

  const level_record& committed_;
  level_status offer_;
  std::optional<level_record> proposed_;  ///< Set once this leader has changed the level.
};

}  // namespace troupe::tree
