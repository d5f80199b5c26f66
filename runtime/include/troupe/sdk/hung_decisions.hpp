/// Decisions and calls of recipes that hung in this server, so that none of them hangs in it twice.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <string_view>

#include <troupe/base/decision.hpp>
#include <troupe/sdk/disk.hpp>

namespace troupe::sdk {

/// Name and call of a decision, as one line for people.
std::string title_of(std::string_view name, const call_identity& asked_by);

/// A call that hangs its leader is made again at the next one, by a gateway that knows only that
/// the leader is lost. So each server that ends because of one writes down which, and
/// refuses that when it is back: one call ends each server at most once.
class hung_decisions {
public:
  static constexpr const char* file = "hung_decisions";

  /// Reads what was written down. A server without such a file, or a directory, has none.
  explicit hung_decisions(disk& disk);

  /// Whether this was written down before the start.
  [[nodiscard]] bool contains(const std::string& title) const { return titles_.contains(title); }
  [[nodiscard]] bool empty() const noexcept { return titles_.empty(); }
  /// A decision that says why this one is refused, if it hung here before for the same call; null
  /// if it may run.
  [[nodiscard]] std::shared_ptr<const decision> refusal_of(const decision& what) const;

  /// Writes one down, behind the others; the oldest are forgotten. For the last moment of a
  /// process, on any thread.
  static io_status note(disk& disk, const std::string& title);

private:
  std::set<std::string> titles_;
};

}  // namespace troupe::sdk
