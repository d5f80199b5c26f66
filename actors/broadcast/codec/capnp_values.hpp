/// Values that several messages hold, to and from Cap'n Proto.
#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>

#include <capnp/blob.h>
#include <zab.capnp.h>

#include <troupe/base/request.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/txn.hpp>

#include "actors/broadcast/core/zab/messages.hpp"

namespace troupe::broadcast::codec {

/// Thrown within the codec only, beside the library's exceptions.
struct not_understood : std::runtime_error {
  using std::runtime_error::runtime_error;
};

inline capnp::Data::Reader bytes_of(std::string_view text) {
  return {reinterpret_cast<const kj::byte*>(text.data()), text.size()};
}
inline std::string_view view_of(capnp::Data::Reader data) {
  return {reinterpret_cast<const char*>(data.begin()), data.size()};
}
inline std::string text_of(capnp::Data::Reader data) { return std::string{view_of(data)}; }

/// An enumerant that exists in this version.
template <class To, class From>
To enumerant(From value, To last, const char* what) {
  if (static_cast<std::uint16_t>(value) > static_cast<std::uint16_t>(last))
    throw not_understood{formatted("unknown {} {}", what, static_cast<std::uint16_t>(value))};
  return static_cast<To>(value);
}

void put(wire::Origin::Builder into, const origin& from);
origin get(wire::Origin::Reader from);

void put(wire::Verdict::Builder into, const verdict& from);
verdict get(wire::Verdict::Reader from);

void put(wire::WriteRequest::Builder into, const write_request& from);
/// Shares the identities of `previous` if they are the same, as in most requests of a message.
write_request get(wire::WriteRequest::Reader from, const write_request* previous = nullptr);

void put(wire::WatchQuery::Builder into, const zab::watch_query& from);
zab::watch_query get(wire::WatchQuery::Reader from);
void put(wire::WatchAnswer::Builder into, const zab::watch_answer& from);
zab::watch_answer get(wire::WatchAnswer::Reader from);

void put(wire::ZabMessage::Builder into, const zab::leader_accepted& message);
void put(wire::ZabMessage::Builder into, const zab::pong& message);
void put(wire::ZabMessage::Builder into, const zab::ping& message);
zab::leader_accepted get_leader_accepted(wire::ZabMessage::Reader from);
zab::pong get_pong(wire::ZabMessage::Reader from);
zab::ping get_ping(wire::ZabMessage::Reader from);

}  // namespace troupe::broadcast::codec
