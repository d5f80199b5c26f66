/// The passwords that ZooKeeper gives its sessions.
#pragma once

#include <cstdint>
#include <string>

#include <troupe/base/ids.hpp>
#include <troupe/base/session_password.hpp>

namespace troupe::session {

/// The first bytes of `java.util.Random`, seeded with the id and a constant. The id alone gives the
/// password away, so it is valid only for a session that was imported from ZooKeeper.
inline std::string zookeeper_password(session_id session) {
  constexpr std::uint64_t multiplier = 0x5deece66d, increment = 11, mask = 0xffff'ffff'ffff;
  constexpr std::uint64_t zookeeper_constant = 0xb3415c00;
  auto seed = session.value ^ zookeeper_constant ^ multiplier;
  std::string password;
  while (password.size() < session_password_size) {
    seed = (seed * multiplier + increment) & mask;
    for (unsigned shift = 16; shift < 48; shift += 8)
      password += static_cast<char>(seed >> shift);
  }
  return password;
}

}  // namespace troupe::session
