/// Decides which changes of the ensemble's findings become messages.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace triggers {

struct seen_finding {
  std::string key;
  std::string name = {}, severity = {}, text = {}, advice = {};
  std::map<std::string, std::string> objects = {};  ///< The sentence for each path.
  std::size_t more_objects = 0;
  bool is_truncated =
      false;  ///< An object that is missing from `objects` may still have the trouble.
};

/// What one leader has seen. A new leader starts without it, which can only delay a message.
class finding_sightings {
public:
  explicit finding_sightings(std::int64_t now_ms) : start_ms_(now_ms), now_ms_(now_ms) {}

  void observe(std::int64_t now_ms, const std::vector<seen_finding>& findings);

  [[nodiscard]] std::int64_t now_ms() const { return now_ms_; }
  [[nodiscard]] const std::vector<seen_finding>& present() const { return present_; }
  /// Whether a part of a finding, such as an object's path, is present and has lasted a minute,
  /// also with short interruptions.
  [[nodiscard]] bool lasts(const std::string& key, const std::string& part) const;
  [[nodiscard]] std::int64_t absent_ms(const std::string& key, const std::string& part) const;

private:
  struct sighting {
    std::int64_t last_ms = 0, present_ms = 0;
  };

  std::int64_t start_ms_, now_ms_;
  std::vector<seen_finding> present_;
  std::map<std::pair<std::string, std::string>, sighting> sightings_;
};

struct finding_message {
  /// A finding begins with its first object, and ends with its last.
  enum class change : std::uint8_t { began, changed, ended };
  change what = change::began;
  seen_finding finding;                             ///< Its text is that of the message.
  std::vector<std::string> began = {}, ended = {};  ///< Paths.
};

/// What the receiver has been told. It is stored in the transaction that queues the messages.
///
/// Each object begins and ends on its own. One that returns must stay away four times as long
/// before it counts as ended, up to an hour. Flapping thus ends at two messages an hour.
class finding_ledger {
public:
  /// A corrupt text gives an empty ledger, so that the present findings are sent again.
  [[nodiscard]] static finding_ledger decode(std::string_view text);
  [[nodiscard]] std::string encode() const;

  [[nodiscard]] std::vector<finding_message> advance(const finding_sightings& seen);

private:
  struct episode {
    std::string text;
    bool is_open = false;       ///< The last message was not an end.
    std::uint32_t returns = 0;  ///< How often it has begun again soon after an end.
    std::int64_t sent_ms = 0;
  };
  struct entry {
    std::string name, severity;
    std::set<std::string> severities;  ///< Those that were sent since the beginning.
    /// By path. The empty path stands for a finding without objects, or for its unnamed ones.
    std::map<std::string, episode> episodes;
    std::size_t more_objects = 0;
    std::int64_t updated_ms = 0;  ///< The last message about a new severity or number.

    [[nodiscard]] bool is_open() const;
    [[nodiscard]] episode newest() const;
  };
  class round;

  std::map<std::string, entry> entries_;
};

}  // namespace triggers
