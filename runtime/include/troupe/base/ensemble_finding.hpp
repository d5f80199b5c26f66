/// A finding as every member shows it (docs/operate/health.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/health.hpp>

namespace troupe::health {

/// A job, queue or other object that a finding names. Its ACL must be open.
struct named_object {
  std::string path;           ///< A caller needs the grant `read` on it to see the texts.
  std::string text;           ///< Its entry in a list, such as "mail (2 ready)".
  std::string sentence = {};  ///< Such as "The queue mail has 3 dead letters."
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
  std::string mount = {};        ///< Of the recipe that reports it.
  std::size_t more_objects = 0;  ///< The objects that have the trouble, but are not named.
  bool is_truncated = false;     ///< A limit has left out an object with an open ACL.
};

/// Returns the member, the message and the detail as one line, for administrators.
std::string full_text(const ensemble_finding& found);

/// The status fact `finding_object:NAME:PATH` has the text of a `named_object`, and
/// `finding_object:NAME.sentence:PATH` its sentence.
inline constexpr std::string_view object_fact_prefix = "finding_object:";
inline constexpr std::size_t max_named_objects = 100;

/// Adds the objects of the finding `name` to a component's status facts, after `add_finding`.
void add_objects(std::vector<std::pair<std::string, std::string>>& facts, const std::string& name,
                 const std::vector<named_object>& objects);
/// `objects` may exceed `max_named_objects`. `unnamed` counts those with a closed ACL or no name.
void add_objects(std::vector<std::pair<std::string, std::string>>& facts, const std::string& name,
                 const std::vector<named_object>& objects, std::size_t unnamed);
/// Returns "1 message" or "3 messages".
std::string quantity(std::uint64_t count, std::string_view noun);
/// Lists the first five objects.
std::string objects_text(const std::vector<named_object>& objects);

}  // namespace troupe::health
