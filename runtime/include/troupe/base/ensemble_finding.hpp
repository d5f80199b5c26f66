/// A finding as every member shows it (docs/operate/health.md).
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/health.hpp>

namespace troupe::health {

/// A job, queue or other object that a finding names. Its ACL must be open.
struct named_object {
  std::string path;  ///< A caller needs the grant `read` on it to see `text`.
  std::string text;
};

struct ensemble_finding {
  /// Unique in a list. It stays the same while the trouble lasts, also across a leader change.
  std::string key;
  std::string name;
  std::string check;
  severity level = severity::warning;
  server_id member = {};     ///< The member with the trouble. Zero for the whole ensemble.
  std::string message = {};  ///< Public. It does not name `member`.
  std::string advice = {};
  std::string detail = {};  ///< Continues the message for administrators.
  std::vector<named_object> objects = {};
};

/// Returns the member, the message and the detail as one line, for administrators.
std::string full_text(const ensemble_finding& found);

/// The status fact `finding_object:NAME:PATH` has the text of a `named_object`.
inline constexpr std::string_view object_fact_prefix = "finding_object:";
inline constexpr std::size_t max_named_objects = 100;

/// Adds the objects of the finding `name` to a component's status facts, after `add_finding`.
void add_objects(std::vector<std::pair<std::string, std::string>>& facts, const std::string& name,
                 const std::vector<named_object>& objects);
/// Lists the first five objects.
std::string objects_text(const std::vector<named_object>& objects);

}  // namespace troupe::health
