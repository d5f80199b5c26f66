/// The stored messages that one member is delivering. The servers repeat a message until it is
/// removed, so a slow entity would otherwise collect copies of it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <unordered_map>

namespace troupe::groups::routing {

/// Has each key's newest message. The ids of a key's messages grow.
class inbox {
public:
  /// Returns false if this message, or a later one, is being delivered.
  [[nodiscard]] bool begin(const std::string& key, std::uint64_t message) {
    const auto [entry, is_new] = messages_.try_emplace(key, message);
    if (!is_new && entry->second >= message) return false;
    entry->second = message;
    return true;
  }
  /// The key's next message may have begun already.
  void end(const std::string& key, std::uint64_t message) {
    const auto entry = messages_.find(key);
    if (entry != messages_.end() && entry->second == message) messages_.erase(entry);
  }
  [[nodiscard]] std::size_t size() const noexcept { return messages_.size(); }

private:
  std::unordered_map<std::string, std::uint64_t> messages_;
};

}  // namespace troupe::groups::routing
