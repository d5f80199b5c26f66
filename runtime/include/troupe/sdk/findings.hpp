/// Findings that name a recipe's objects, and the findings of the whole ensemble.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <troupe/base/ensemble_finding.hpp>
#include <troupe/sdk/typed_recipe.hpp>

namespace troupe::sdk {

struct object_trouble {
  std::string note = {};    ///< Follows the object's name in parentheses, such as "HTTP 500".
  std::uint64_t count = 1;  ///< What the object adds to the finding's number.
  /// The znode whose name is shown, to its readers. The default is the child.
  std::string path = {};
  /// The trouble counts once it has lasted this long with the same `state`. Trouble that a new
  /// leader finds at its start counts at once, so that an election ends no finding.
  milliseconds grace{0};
  std::string state = {};
  /// For the console, `troupe doctor` and chats, such as "The queue mail has 3 dead letters."
  std::string sentence = {};
};
using object_check = std::function<std::optional<object_trouble>(txn&, const std::string& child)>;

/// Reports a finding while `check` returns trouble for a child of the mount, or of `parent`. The
/// leader checks all children every few seconds. A caller sees the names that it may read.
void report_objects(recipe& owner, health::recipe_finding kind, object_check check,
                    std::function<znode(txn&)> parent = {});

/// Like `report_objects`, but the finding is a warning, so `troupe doctor` exits with 1. Use it for
/// an outage that only an operator can end.
void warn_of_objects(recipe& owner, health::recipe_finding kind, object_check check,
                     std::function<znode(txn&)> parent = {});

/// Returns the elapsed time since a znode was created or last changed.
milliseconds time_since_change(txn& in, const stat& node);

/// Gets the findings of all members, the most severe first. `then` runs within three seconds on the
/// recipe's thread, unless this server stops leading. A new leader's recipes need several seconds
/// to report their findings again.
void read_findings(leader_context& context,
                   std::function<void(std::vector<health::ensemble_finding>)> then);

}  // namespace troupe::sdk
