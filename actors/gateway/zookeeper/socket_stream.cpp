#include "actors/gateway/zookeeper/socket_stream.hpp"

#include <utility>

namespace troupe::zk {
namespace {

using status = sdk::byte_stream::status;

/// Input that is thrown away at the end of a conversation, at most.
constexpr std::size_t most_drained_bytes = 256 * 1024;
/// Calls of `tick` that sending the rest may take, and that draining may take then. Clients close
/// as soon as they see the end, so the second wait is for broken ones only.
constexpr std::uint8_t most_ticks_of_sending = 10;
constexpr std::uint8_t most_ticks_of_draining = 2;

/// The text of a four-letter word passes for one very long packet.
std::size_t packet_size(std::string_view output) {
  std::size_t length = 0;
  for (const char byte : output.substr(0, 4))
    length = length << 8U | static_cast<unsigned char>(byte);
  return 4 + length;
}

}  // namespace

socket_stream::socket_stream(const sdk::ports& ports, kj::Own<kj::AsyncIoStream> socket,
                             connection& state, stream_owner& owner)
    : state_(state), owner_(owner),
      socket_(sdk::make_client_stream(ports, kj::mv(socket),
                                      static_cast<sdk::byte_stream_events&>(*this))) {
  // kazoo reads one packet each time that its socket is readable. A second packet in the same TLS
  // record would stay in its TLS library until the next ping.
  socket_->separate_messages(packet_size);
}

void socket_stream::advance() {
  if (state_.state() == connection::phase::closed) {
    done_ = true;
    return;
  }
  write();
  if (state_.all_sent() && state_.state() == connection::phase::closing) finish_sending();
  const bool ended = own_side_ended_ && (input_ended_ || drained_bytes_ > most_drained_bytes);
  if (ended) done_ = true;
  if (done_ || !wants_to_read()) return;
  // More than fitted into the buffer, or held up by back-pressure until now. What is left behind
  // this read has to wait for the next turn.
  read();
  if (wants_to_read()) owner_.stream_changed(state_);
}

bool socket_stream::wants_to_read() const noexcept {
  return !input_ended_ && socket_->may_read() && state_.wants_input();
}

void socket_stream::read() {
  if (!wants_to_read()) return;
  const auto buffer = owner_.read_buffer();
  const auto got = socket_->read(buffer);
  switch (got.what) {
  case status::done:
    return have_read({buffer.data(), got.bytes});
  case status::wait:
    return;
  case status::end:
    input_ended_ = true;
    return owner_.input_ended(state_);
  case status::broken:
    input_ended_ = true;
    return owner_.connection_broken(state_, socket_->error());
  }
}

void socket_stream::have_read(std::string_view bytes) {
  unreported_.bytes_in += bytes.size();
  if (state_.state() != connection::phase::closing) {
    owner_.bytes_arrived(state_, bytes);
    if (wants_to_read()) owner_.stream_changed(state_);
    return;
  }
  drained_bytes_ += bytes.size();
  owner_.stream_changed(state_);
}

void socket_stream::write() {
  for (auto bytes = sendable(); !bytes.empty(); bytes = sendable())
    if (!wrote(socket_->write(bytes))) return;
}

void socket_stream::flush() {
  write();
  while (socket_->finish_write()) {
    writable();
    write();
  }
}

std::string_view socket_stream::sendable() const {
  return waits_to_write_ ? std::string_view{} : state_.output();
}

bool socket_stream::wrote(const sdk::byte_stream::outcome& what) {
  if (what.what == status::wait) {
    waits_to_write_ = true;
  } else if (what.what == status::done) {
    state_.sent(what.bytes);
    unreported_.bytes_out += what.bytes;
    // For input held up by the bound of unsent bytes.
    if (state_.wants_turn_after_sending()) owner_.stream_changed(state_);
  } else {
    owner_.connection_broken(state_, socket_->error());
    return false;
  }
  return true;
}

void socket_stream::writable() {
  waits_to_write_ = false;
  owner_.stream_changed(state_);
}

void socket_stream::finish_sending() {
  if (std::exchange(own_side_ended_, true)) return;
  if (state_.said_goodbye() && !socket_->may_read()) {
    done_ = true;
    return;
  }
  ticks_at_end_ = 0;
  if (!socket_->end_output()) done_ = true;  // the peer is gone already, and so is all else
}

void socket_stream::tick() {
  if (state_.state() < connection::phase::closing) return;
  const auto most = own_side_ended_ ? most_ticks_of_draining : most_ticks_of_sending;
  if (++ticks_at_end_ < most) return;
  state_.abort("the client did not read its last replies");
  done_ = true;
  owner_.stream_changed(state_);
}

void socket_stream::report_traffic(traffic_meter& meter, monotonic_time now) {
  const auto packets = state_.past().packets.packets_received;
  if (packets < reported_packets_) reported_packets_ = 0;  // `crst` has reset the count.
  unreported_.requests = packets - std::exchange(reported_packets_, packets);
  const auto session = state_.session();
  meter.add(now, std::exchange(unreported_, {}), session ? state_.peer() : state_.address(),
            session, state_.who());
}

}  // namespace troupe::zk
