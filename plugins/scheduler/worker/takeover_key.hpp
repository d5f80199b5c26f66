/// The secret with which a worker's new session takes the name from its lost one.
#pragma once

#include <random>
#include <string>
#include <string_view>

namespace scheduler::worker {

/// Returns 128 random bits as text.
inline std::string random_takeover_key() {
  std::random_device source;
  std::string key;
  for (int word = 0; word < 4; ++word)
    key += std::to_string(source()) + ".";
  return key;
}

/// Recognises the error of a 0.3.0 leader, which accepts the registration only without the key.
inline bool refuses_takeover_key(std::string_view error) {
  return error.find("the call sets an unknown field") != std::string_view::npos;
}

}  // namespace scheduler::worker
