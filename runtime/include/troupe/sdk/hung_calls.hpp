/// Calls for which a recipe or its decision hung in this server, so that none hangs in it twice.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <string_view>

#include <troupe/base/decision.hpp>
#include <troupe/sdk/disk.hpp>
#include <troupe/sdk/log.hpp>

namespace troupe::sdk {

/// What runs, and for which call, as one line for people.
std::string title_of(std::string_view name, const call_identity& asked_by);

/// Reads and writes the stored notices of <troupe/sdk/fault_board.hpp>, for plugins that have an
/// `sdk::watchdog` of their own. The server does not use it.
class hung_calls {
public:
  static constexpr const char* file = "hung_calls";  ///< Of releases before 0.3.0. It is ignored.

  /// Reads what was written down. A server without such a file, or a directory, has none.
  explicit hung_calls(disk& disk);

  /// Whether it was written down before the start that what has this name hung for this call.
  [[nodiscard]] bool contains(std::string_view name, const call_identity& asked_by) const {
    return !titles_.empty() && titles_.contains(title_of(name, asked_by));
  }
  /// A decision that says why this one is refused, if it hung here before for the same call; null
  /// if it may run.
  [[nodiscard]] std::shared_ptr<const decision> refusal_of(const decision& what) const;

  /// Writes one down, behind the others; the oldest are forgotten. For the last moment of a
  /// process, on any thread. Gives `refused_from_now_on` for the log: "yes", or "no: " and why.
  static log::field note(disk& disk, std::string_view name, const call_identity& asked_by);

private:
  std::set<std::string> titles_;
};

}  // namespace troupe::sdk
