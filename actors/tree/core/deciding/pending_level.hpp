/// The feature level as the leader sees it: with the members' offers and the writes in flight.
#pragma once

#include <optional>

#include <troupe/base/txn.hpp>

#include "actors/tree/core/state/level_record.hpp"

namespace troupe::tree {

/// Decides the ensemble's level. It falls to the lowest offer at once, and rises to it only when
/// no member is absent. The next transaction records a change.
class pending_level {
public:
  explicit pending_level(const level_record& committed) : committed_(committed) {}

  /// Takes the lowest offer of the connected members. Without a level, the offer says nothing.
  void observe(const level_status& offer) noexcept { offer_ = offer; }
  /// Lets the transaction record a change. `founds` is true for the first one of a history.
  void proposed(txn& decided, bool founds);
  void clear() noexcept;

  /// The level for the next transaction, and the member that holds it back.
  [[nodiscard]] level_status status() const noexcept;
  [[nodiscard]] bool has(feature_level level) const noexcept { return status().level >= level; }
  /// The record after the transactions in flight.
  [[nodiscard]] const level_record& recorded() const noexcept {
    return proposed_ ? *proposed_ : committed_;
  }
  [[nodiscard]] bool has_unrecorded_change() const noexcept;

private:
  /// Returns `none` if neither the offer nor the history tells the level.
  [[nodiscard]] feature_level decide() const noexcept;

  const level_record& committed_;
  level_status offer_;
  std::optional<level_record> proposed_;  ///< Set once this leader has changed the level.
};

}  // namespace troupe::tree
