/// Decides which changes of the ensemble's findings become messages.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace triggers {

struct seen_finding {
  std::string key;
  std::string name = {}, severity = {}, text = {}, advice = {};
  /// Hashes of the objects that it names, and its severity. A new subject causes another message.
  std::set<std::string> subjects = {};
};

/// What one leader has seen. A new leader starts without it, which can only delay a message.
class finding_sightings {
public:
  explicit finding_sightings(std::int64_t now_ms) : start_ms_(now_ms), now_ms_(now_ms) {}

  void observe(std::int64_t now_ms, const std::vector<seen_finding>& findings);

  [[nodiscard]] std::int64_t now_ms() const { return now_ms_; }
  /// Returns the present findings that have lasted a minute, also with short interruptions.
  [[nodiscard]] std::vector<seen_finding> lasting() const;
  [[nodiscard]] std::int64_t absent_ms(const std::string& key) const;

private:
  struct sighting {
    seen_finding finding;
    std::int64_t last_ms = 0, present_ms = 0;
  };

  std::int64_t start_ms_, now_ms_;
  std::map<std::string, sighting> sightings_;
};

struct finding_message {
  enum class change : std::uint8_t { began, grew, ended };
  change what = change::began;
  seen_finding finding;
};

/// What the receiver has been told. It is stored in the transaction that queues the messages.
///
/// A beginning is never held back. Instead, a finding that returns must stay away four times as
/// long before it counts as ended, up to an hour. Flapping thus ends at two messages an hour.
class finding_ledger {
public:
  /// A corrupt text gives an empty ledger, so that the present findings are sent again.
  [[nodiscard]] static finding_ledger decode(std::string_view text);
  [[nodiscard]] std::string encode() const;

  [[nodiscard]] std::vector<finding_message> advance(const finding_sightings& seen);

private:
  struct entry {
    seen_finding finding;
    bool is_open = false;       ///< The last message was not an end.
    std::uint32_t returns = 0;  ///< How often it has begun again soon after an end.
    std::int64_t sent_ms = 0;
  };

  void note_present(const seen_finding& found, std::int64_t now_ms,
                    std::vector<finding_message>& messages);

  std::map<std::string, entry> entries_;
};

}  // namespace triggers
