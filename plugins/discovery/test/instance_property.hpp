/// What must hold for any data in an instance's znode. The fuzzer and a seeded test share it.
#pragma once

#include <string_view>

#include "instance.hpp"

namespace services {

/// Draining an instance and undoing that keeps its endpoint and its state.
inline bool survives_draining(std::string_view data) {
  const auto before = decode_instance("id", data);
  if (!before.valid) return true;
  auto changed = before;
  changed.draining = true;
  const auto drained = encode_instance(data, changed);
  changed = decode_instance("id", drained);
  if (!changed.is_withheld()) return false;
  changed.draining = before.draining;
  const auto after = decode_instance("id", encode_instance(drained, changed));
  return after.current_state() == before.current_state() &&
         after.endpoint.weight == before.endpoint.weight &&
         host_and_port(after.endpoint) == host_and_port(before.endpoint);
}

}  // namespace services
