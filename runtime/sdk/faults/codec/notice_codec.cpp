#include <algorithm>
#include <cstring>

#include <capnp/message.h>

#include "peer.capnp.h"
#include "runtime/sdk/faults/notice_view.hpp"

namespace troupe::sdk {
namespace {

capnp::Data::Reader bounded_data(std::string_view text) {
  return {reinterpret_cast<const kj::byte*>(text.data()),
          std::min(text.size(), faults::max_text_bytes)};
}

std::string bounded_text(capnp::Data::Reader data) {
  return {data.asChars().begin(), std::min(data.size(), faults::max_text_bytes)};
}

kj::ArrayPtr<capnp::word> words_in(faults::notice_buffer& buffer) {
  return {reinterpret_cast<capnp::word*>(buffer.data()), buffer.size()};
}

std::optional<fault_notice> read_notice(wire::HandlerFault::Reader in) {
  if (in.getId() == 0 || in.getOutcome() > static_cast<std::uint8_t>(fault_outcome::slow) ||
      in.getKind() > static_cast<std::uint8_t>(handler_kind::message))
    return std::nullopt;
  return fault_notice{in.getId(),
                      server_id{in.getServer()},
                      static_cast<fault_outcome>(in.getOutcome()),
                      wall_time{in.getTimeMs()},
                      bounded_text(in.getPlugin()),
                      bounded_text(in.getVersion()),
                      bounded_text(in.getMount()),
                      static_cast<handler_kind>(in.getKind()),
                      bounded_text(in.getName()),
                      bounded_text(in.getTimer()),
                      {session_id{in.getSession()}, in.getRequest()},
                      bounded_text(in.getCause())};
}

}  // namespace

std::string_view faults::encode_into(notice_buffer& buffer, const notice_view& notice) {
  buffer.fill(0);
  capnp::FlatMessageBuilder message{words_in(buffer)};
  auto out = message.initRoot<wire::HandlerFault>();
  out.setId(notice.id);
  out.setServer(notice.server.value);
  out.setOutcome(static_cast<std::uint8_t>(notice.outcome));
  out.setTimeMs(notice.time.ms);
  out.setPlugin(bounded_data(notice.plugin));
  out.setVersion(bounded_data(notice.version));
  out.setMount(bounded_data(notice.mount));
  out.setKind(static_cast<std::uint8_t>(notice.kind));
  out.setName(bounded_data(notice.name));
  out.setTimer(bounded_data(notice.timer));
  out.setSession(notice.call.session.value);
  out.setRequest(notice.call.number);
  out.setCause(bounded_data(notice.cause));
  const auto bytes = message.getSegmentsForOutput()[0].asChars();
  return {bytes.begin(), bytes.size()};
}

std::string encode(const fault_notice& notice) {
  faults::notice_buffer buffer;
  return std::string{faults::encode_into(
      buffer, {notice.id, notice.server, notice.outcome, notice.time, notice.plugin, notice.version,
               notice.mount, notice.kind, notice.name, notice.timer, notice.call, notice.cause})};
}

std::optional<fault_notice> decode_fault_notice(std::string_view bytes) {
  faults::notice_buffer buffer;
  if (bytes.empty() || bytes.size() > sizeof buffer || bytes.size() % sizeof(capnp::word) != 0)
    return std::nullopt;
  std::memcpy(buffer.data(), bytes.data(), bytes.size());
  const kj::ArrayPtr<const capnp::word> segment =
      words_in(buffer).slice(0, bytes.size() / sizeof(capnp::word));
  try {
    capnp::SegmentArrayMessageReader message{kj::arrayPtr(&segment, 1)};
    return read_notice(message.getRoot<wire::HandlerFault>());
  } catch (const kj::Exception&) {
    return std::nullopt;
  }
}

}  // namespace troupe::sdk
