/// The results of recent calls, kept in znodes so that every later leader can answer a retry.
#pragma once

#include <cstdint>
#include <optional>

#include <troupe/sdk/txn.hpp>

namespace troupe::sdk::typed {

/// The batch that removes an old generation. Its key is the generation's number.
inline constexpr const char* forget_calls_batch = "sdk.forget_calls";

/// Results live in numbered generations below `.sdk/calls`. When the newest one is full, another
/// begins and the one before the previous is removed. A call is therefore remembered until later
/// calls have filled at least one generation.
class call_memory {
public:
  call_memory(txn& in, std::uint64_t request_id);

  [[nodiscard]] std::optional<blob> recall();
  void remember(const blob& results, std::uint64_t generation_bytes);

  /// One step of `forget_calls_batch`. Returns true when the generation is gone.
  static bool forget(txn& in, const std::string& generation);
  /// Removes some results that are older than a retry usually is. Returns false if it finds none.
  static bool shed(txn& in);

private:
  txn& txn_;
  znode calls_;
  std::string name_;              ///< Of this call's znode.
  std::uint64_t generation_ = 0;  ///< The newest.
  std::uint64_t bytes_ = 0;       ///< In that generation.
};

}  // namespace troupe::sdk::typed
