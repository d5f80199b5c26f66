/// The decisions of one recipe that have no outcome yet.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/roles/coordinator.hpp>

namespace troupe::sdk::leader {

/// A decision is no part of a call's record: timers and hooks also make decisions, and the
/// continuation of a decision runs even if its call has been forgotten.
class pending_decisions {
public:
  using continuation = std::function<void(const role::coordinator::transacted&)>;
  struct entry {
    continuation then;
    call_identity asked_by;
  };
  /// The session and the number of a `call_identity`.
  using identity_key = std::pair<std::uint64_t, std::uint64_t>;

  void add(std::uint64_t token, entry pending) {
    const bool is_new = entries_.emplace(token, std::move(pending)).second;
    TROUPE_CHECK(is_new, "each decision has its own token");
  }

  /// Returns nothing for a decision of an earlier term.
  [[nodiscard]] std::optional<entry> take(std::uint64_t token) {
    auto found = entries_.extract(token);
    if (found.empty()) return std::nullopt;
    return std::move(found.mapped());
  }

  /// The calls that have a decision in progress.
  [[nodiscard]] std::set<identity_key> callers() const {
    std::set<identity_key> found;
    for (const auto& [token, pending] : entries_)
      found.emplace(pending.asked_by.session.value, pending.asked_by.number);
    return found;
  }

  /// The lowest token.
  [[nodiscard]] std::optional<std::uint64_t> oldest() const {
    return entries_.empty() ? std::nullopt : std::optional{entries_.begin()->first};
  }
  [[nodiscard]] std::size_t size() const noexcept { return entries_.size(); }
  void clear() { entries_.clear(); }

private:
  std::map<std::uint64_t, entry> entries_;  ///< By token.
};

}  // namespace troupe::sdk::leader
