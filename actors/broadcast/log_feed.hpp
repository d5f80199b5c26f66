/// Decides when a member's transactions go to its log.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <troupe/base/time.hpp>
#include <troupe/roles/storage.hpp>

#include "actors/broadcast/core/zab/effects.hpp"
#include "actors/broadcast/core/zab/history.hpp"

namespace troupe::broadcast {

/// Holds changes back while storage truncates, and refills the log after a lack of space.
///
/// A member whose disk is full or hangs keeps serving, because a quorum needs no particular member.
/// It counts in no quorum, since it acknowledges only durable transactions. A leader in that state
/// hands over to a member that can log (core/zab/member.cpp).
class log_feed {
public:
  using change = std::variant<role::storage::append, role::storage::install_begin>;
  /// The work that follows a truncation.
  struct continuation {
    enum class event { none, truncated, space_available };
    std::vector<change> changes;  ///< For storage, in order.
    event for_core = event::none;
  };

  /// `max_kept_bytes` bounds the history in memory while a part of it is not durable.
  explicit log_feed(std::size_t max_kept_bytes) : max_kept_bytes_(max_kept_bytes) {}

  /// Each returns the message for storage, or nothing if the change must wait for a truncation.
  [[nodiscard]] std::optional<role::storage::append> append(zab::effect::append& effect,
                                                            monotonic_time now);
  [[nodiscard]] std::optional<role::storage::install_begin>
  begin_install(const zab::effect::install_begin& effect);
  [[nodiscard]] role::storage::install_abandon abandon_install();
  /// Returns an append without transactions. It records `committed` and the required level.
  [[nodiscard]] role::storage::append marker(zxid committed = {}) const;
  /// Sets the value that all later appends carry. Returns true if it has changed.
  bool require_level(feature_level level) noexcept;
  /// Until `end`, other clients need this thread, so storage must not wait for the disk on it.
  void keep_thread_free_until(monotonic_time end) noexcept { thread_needed_until_ = end; }

  [[nodiscard]] role::storage::truncate truncate(zxid after);
  /// Storage has answered a truncation, and its log ends at `last`.
  [[nodiscard]] continuation truncated(zxid last, const zab::history& history, monotonic_time now);

  void space_changed(const role::storage::space_changed& message);
  /// Whether storage has run out of space, and discards the appends of this epoch since then.
  [[nodiscard]] bool discards() const noexcept { return discards_; }
  /// Returns the message that begins a refill, if the log needs one and has space again.
  [[nodiscard]] std::optional<role::storage::truncate> begin_refill(zxid last);
  /// Returns why the member must stop, if too many transactions wait for the disk.
  [[nodiscard]] std::optional<std::string> overflow(const zab::history& history) const;

private:
  /// Makes every append, because each one sets the data directory's version.
  [[nodiscard]] role::storage::append make_append(std::vector<encoded_txn> txns, zxid committed,
                                                  bool disk_bound) const;

  const std::size_t max_kept_bytes_;
  feature_level required_level_ = feature_level::none;  ///< The newest that storage has been sent.
  monotonic_time thread_needed_until_;
  bool truncating_ = false;  ///< Storage accepts no change until it has answered.
  bool refilling_ = false;  ///< The truncation only asks where the log ends. Implies `truncating_`.
  /// The changes that wait. Empty unless `truncating_`.
  std::vector<std::variant<zab::effect::append, zab::effect::install_begin>> held_;
  bool discards_ = false;
  std::string full_path_;  ///< Where space is missing, or empty. A path implies `discards_`.
};

}  // namespace troupe::broadcast
