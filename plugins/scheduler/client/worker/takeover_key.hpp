/// The secret with which a worker's new session takes the name from its lost one.
#pragma once

#include <random>
#include <string>

namespace scheduler::worker {

/// Returns 128 random bits as text.
inline std::string random_takeover_key() {
  std::random_device source;
  std::string key;
  for (int word = 0; word < 4; ++word)
    key += std::to_string(source()) + ".";
  return key;
}

}  // namespace scheduler::worker
