#include "actors/gateway/zookeeper/core/read_only_mode.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>
#include <troupe/base/session_password.hpp>

namespace troupe::zk {
namespace {

/// A local id is 0xff, "RO" and a serial number. Global ids begin with a server id below 0xff,
/// because ZooKeeper reserves that byte for TTL znodes.
constexpr std::uint64_t local_id_prefix = 0xff524f0000000000;
constexpr std::uint64_t local_serial_mask = 0xffffffffff;

}  // namespace

void read_only_mode::set_timeout_bounds(milliseconds min_timeout, milliseconds max_timeout) {
  TROUPE_CHECK(min_timeout <= max_timeout, "the bounds of session timeouts are ordered");
  min_timeout_ = min_timeout;
  max_timeout_ = max_timeout;
}

bool read_only_mode::is_local(session_id session) noexcept {
  return (session.value & ~local_serial_mask) == local_id_prefix;
}

read_only_mode::local_session read_only_mode::open(std::uint64_t serial,
                                                   milliseconds timeout) const {
  return grant(session_id{local_id_prefix | (serial & local_serial_mask)}, timeout);
}

std::optional<read_only_mode::local_session>
read_only_mode::resume(session_id session, std::string_view password, milliseconds timeout) const {
  if (!is_session_password(secret_, session, password)) return std::nullopt;
  return grant(session, timeout);
}

read_only_mode::local_session read_only_mode::grant(session_id session,
                                                    milliseconds timeout) const {
  TROUPE_CHECK(active() && is_local(session), "read-only mode grants only local sessions");
  return {session, std::clamp(timeout, min_timeout_, max_timeout_),
          session_password(secret_, session)};
}

}  // namespace troupe::zk
