#include "actors/peer/link/connection.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include <troupe/base/text.hpp>

#include "actors/peer/codec/report_codec.hpp"

namespace troupe::peer {
namespace {

/// Payloads before the link is up. A probe may carry the notice of a fault.
constexpr std::size_t most_greeting_bytes = 8 * 1024;

std::string milliseconds_of(nanoseconds time) {
  return formatted("{} ms", std::chrono::duration_cast<milliseconds>(time).count());
}

}  // namespace

connection::connection(std::uint64_t number, const identity& own, const gate& rules,
                       const link_limits& limits, side end, hello first, monotonic_time now)
    : number_(number), limits_(limits), side_(end), handshake_(own, rules, end, std::move(first)),
      frames_(most_greeting_bytes), alive_(limits.periods, now), began_(now) {
  output_.append(stream_magic);
  if (side_ == side::dialed) output_.append(handshake_.begin());
}

void connection::receive(std::string_view bytes, monotonic_time now) {
  counts_.bytes_in += bytes.size();
  alive_.heard(now);
  if (phase_ > phase::up) return;
  frames_.push(bytes);
  while (phase_ <= phase::up) {
    const auto next = frames_.next();
    if (next.what == frame_reader::outcome::incomplete) break;
    if (next.what == frame_reader::outcome::broken) {
      if (phase_ == phase::greeting) return fail_greeting(next.why);
      return fail("the other server sent invalid data: " + next.why);
    }
    take_frame(next.kind, next.payload);
  }
  frames_.keep_rest();
}

void connection::take_frame(frame_kind kind, std::string_view payload) {
  if (phase_ == phase::greeting) return greet(kind, payload);
  if (kind == frame_kind::message) {
    ++counts_.messages_in;
    messages_.emplace_back(payload);
  } else if (kind == frame_kind::chunk || kind == frame_kind::last_chunk) {
    take_chunk(payload, kind == frame_kind::last_chunk);
  } else if (kind == frame_kind::report && payload.empty()) {
    report_wanted_ = true;
  } else if (kind == frame_kind::report) {
    // The member then counts as one without a new report; replication must not suffer for that.
    if (auto report = decode_report(payload)) report_ = std::move(report);
  } else if (kind == frame_kind::clients) {
    if (auto exchange = decode_clients(payload)) clients_.push_back(*std::move(exchange));
  } else if (kind == frame_kind::ping || kind == frame_kind::pong) {
    if (payload.size() != sizeof(std::uint64_t))
      return fail("the other server sent invalid data: a ping or pong does not have 8 bytes");
    if (kind == frame_kind::ping) return put_urgent(frame_kind::pong, payload);
    std::memcpy(&pongs_.emplace_back(), payload.data(), payload.size());
  } else if (const auto answer = handshake_.step_late(kind, payload)) {
    output_.append(*answer);
  } else if (kind != frame_kind::keep_alive) {
    fail("the other server sent a handshake on an established link");
  }
}

void connection::take_chunk(std::string_view payload, bool is_last) {
  if (received_chunks_.size() + payload.size() > limits_.message_bytes) {
    return fail(formatted("the other server sent invalid data: a message exceeds the limit of {}",
                          limits_.message_bytes));
  }
  received_chunks_.append(payload);
  if (!is_last) return;
  ++counts_.messages_in;
  messages_.emplace_back(std::string_view{received_chunks_});
  std::string{}.swap(received_chunks_);
}

void connection::greet(frame_kind kind, std::string_view payload) {
  output_.append(handshake_.step(kind, payload));
  switch (handshake_.where()) {
  case handshake::state::going_on:
    return;
  case handshake::state::done:
    frames_.allow(limits_.message_bytes);
    phase_ = phase::up;
    was_up_ = true;
    return output_.append(handshake_.late_proof());
  case handshake::state::refused:
    refused_ = handshake_.why();
    return finish(phase::closing, refused_->why);
  }
}

void connection::input_ended() {
  if (phase_ == phase::greeting)
    return fail("the other side closed the connection during the handshake");
  if (phase_ == phase::up) return fail("the other server closed the connection");
  phase_ = phase::closed;
}

void connection::broken(std::string_view why) {
  if (phase_ == phase::greeting) {
    fail(formatted("the connection broke during the handshake: {}", why));
  } else {
    fail(formatted("the connection broke: {}", why));
  }
}

void connection::send(std::span<const blob> messages, monotonic_time now,
                      std::span<const std::vector<blob>> tails) {
  for (std::size_t i = 0; i < messages.size(); ++i) {
    if (phase_ != phase::up) return;
    put_message(messages[i], i < tails.size() ? std::span{tails[i]} : std::span<const blob>{});
  }
  if (!messages.empty()) alive_.said(now);
}

void connection::send_urgent(std::span<const blob> messages, monotonic_time now) {
  for (const auto& message : messages) {
    if (phase_ != phase::up || !admit_message(message.size())) return;
    put_urgent(frame_kind::message, message.view());
    alive_.said(now);
  }
}

void connection::put_urgent(frame_kind kind, std::string_view payload) {
  const auto header = frame_header(kind, payload.size());
  output_.append_urgent({header.data(), header.size()}, payload);
  bound_output(payload.size());
}

void connection::send_ping(std::uint64_t second, monotonic_time now) {
  if (phase_ != phase::up) return;
  alive_.doubt(now);
  if (other().level < feature_level::v0_9) return;
  // Only this end reads the number, so its byte order does not matter.
  put_urgent(frame_kind::ping, {reinterpret_cast<const char*>(&second), sizeof second});
}

void connection::review_secret() {
  if (phase_ != phase::up) return;
  output_.append(handshake_.late_proof());
  if (handshake_.lacks_demanded_secret())
    close("the other server has not proven the secret, which this server now demands");
}

bool connection::admit_message(std::size_t size) {
  if (size <= limits_.message_bytes) {
    ++counts_.messages_out;
    return true;
  }
  fail(formatted("a message has {} bytes, but the peer protocol allows only {}", size,
                 limits_.message_bytes));
  return false;
}

void connection::put_message(const blob& head, std::span<const blob> tail) {
  auto size = head.size();
  for (const auto& chunk : tail)
    size += chunk.size();
  if (!admit_message(size)) return;
  // A small message must not overtake the backlog.
  if (!backlog_.empty() ||
      (size > chunk_backlog::max_chunk_bytes && other().level >= feature_level::v0_9)) {
    backlog_.add(head, tail);
    backlog_.refill(output_);
    return bound_output(size);
  }
  put_header(frame_kind::message, size);
  output_.append(head);
  for (const auto& chunk : tail)
    output_.append(chunk);
  output_.end_frame();
  bound_output(size);
}

void connection::send_report(const std::optional<member_report>& report) {
  if (phase_ != phase::up) return;
  const auto payload = report ? encode_report(*report) : std::string{};
  put(frame_kind::report, payload);
  bound_output(payload.size());
}

void connection::send_clients(const client_exchange& exchange) {
  if (phase_ != phase::up) return;
  const auto payload = encode_clients(exchange);
  put(frame_kind::clients, payload);
  bound_output(payload.size());
}

void connection::bound_output(std::size_t appended) {
  longest_ = std::max(longest_, appended);
  if (unsent_bytes() <= limits_.unsent_bytes + longest_) return;
  fail(formatted("the other server reads too slowly: {} unsent bytes exceed max_unsent_bytes ({})",
                 unsent_bytes(), limits_.unsent_bytes));
}

void connection::tick(monotonic_time now, bool listens) {
  alive_.tick(now, listens);
  if (phase_ == phase::greeting && now - began_ >= alive_.silence()) {
    return fail("the handshake took longer than " + milliseconds_of(alive_.silence()));
  }
  if (phase_ != phase::up) return;
  if (alive_.is_silent(now)) {
    if (alive_.is_doubted())
      return fail("the other server did not answer a ping, and a new process has its id");
    return fail("the other server was silent for " + milliseconds_of(alive_.silence()));
  }
  if (alive_.must_speak(now)) {
    // Bytes that wait already are as good.
    if (output().empty()) put(frame_kind::keep_alive, {});
    alive_.said(now);
  }
}

void connection::close(std::string why) {
  if (phase_ <= phase::up) finish(phase::closing, std::move(why));
}

void connection::put(frame_kind kind, std::string_view payload) {
  put_header(kind, payload.size());
  output_.append(payload);
}

void connection::put_header(frame_kind kind, std::size_t payload_bytes) {
  const auto header = frame_header(kind, payload_bytes);
  output_.append(std::string_view{header.data(), header.size()});
}

void connection::sent(std::size_t bytes) {
  counts_.bytes_out += bytes;
  output_.consume(bytes);
  backlog_.refill(output_);
  if (output_.size() == 0) longest_ = 0;
}

std::vector<blob> connection::take_messages() {
  // What came before the end of a link belongs to it; nothing comes behind.
  return std::exchange(messages_, {});
}

void connection::fail(std::string why) { finish(phase::closed, std::move(why)); }

void connection::fail_greeting(std::string why) {
  refused_ = handshake::failure{
      why + "; check that only Troupe servers use the peer port, and that their TLS options match",
      true, false};
  finish(phase::closed, std::move(why));
}

void connection::finish(phase how, std::string why) {
  if (phase_ <= phase::up) why_ = std::move(why);
  phase_ = std::max(phase_, how);
}

}  // namespace troupe::peer
