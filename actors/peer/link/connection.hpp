/// One connection with another server, as a pure state machine between bytes and messages.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/blob.hpp>
#include <troupe/base/client_info.hpp>
#include <troupe/base/member_report.hpp>
#include <troupe/base/time.hpp>

#include "actors/peer/core/keep_alive.hpp"
#include "actors/peer/link/chunk_backlog.hpp"
#include "actors/peer/link/handshake.hpp"
#include "actors/peer/link/output_queue.hpp"

namespace troupe::peer {

struct link_limits {
  std::size_t message_bytes = 0;  ///< of one message
  std::size_t unsent_bytes = 0;   ///< that the other end has not taken, beside its longest message
  keep_alive::periods periods;
};

/// Bytes from the socket come in, messages for the link's client come out, and the other way round.
/// Owns no socket, reads no clock.
class connection {
public:
  enum class phase : std::uint8_t {
    greeting,  ///< until both ends are sure of each other
    up,
    closing,  ///< nothing is delivered any more; what is in `output` may still leave
    closed,   ///< the socket is to be closed now
  };

  /// `own`, `rules` and `limits` outlive it. See `handshake` for `first`.
  connection(std::uint64_t number, const identity& own, const gate& rules,
             const link_limits& limits, side end, hello first, monotonic_time now);

  /// See `handshake::restrict_to`.
  void restrict_to(std::set<server_id> certified) { handshake_.restrict_to(std::move(certified)); }

  /// The link's number, once it is up.
  [[nodiscard]] std::uint64_t number() const noexcept { return number_; }
  [[nodiscard]] phase where() const noexcept { return phase_; }
  [[nodiscard]] server_id server() const noexcept { return handshake_.server(); }
  [[nodiscard]] channel on() const noexcept { return handshake_.on(); }
  [[nodiscard]] std::uint64_t instance() const noexcept { return handshake_.other().instance; }
  [[nodiscard]] const hello& other() const noexcept { return handshake_.other(); }
  [[nodiscard]] bool is_probe() const noexcept { return handshake_.is_probe(); }
  [[nodiscard]] const evidence::member& finding() const noexcept { return handshake_.finding(); }
  [[nodiscard]] bool carries_fault() const noexcept { return handshake_.carries_fault(); }
  [[nodiscard]] bool has_passed_fault() const noexcept { return handshake_.has_passed_fault(); }
  [[nodiscard]] bool has_proven_secret() const noexcept { return handshake_.has_proven_secret(); }
  [[nodiscard]] side end() const noexcept { return side_; }
  [[nodiscard]] bool is_dialed_by_higher_id() const noexcept {
    return handshake_.is_dialed_by_higher_id();
  }

  // ------------------------------------------------------------ from the socket

  void receive(std::string_view bytes, monotonic_time now);
  void input_ended();
  void broken(std::string_view why);

  // ------------------------------------------------------------ from this server

  /// Appends messages to the output. Only while it is up; may end it. See `role::peer::send`
  /// for `tails`.
  void send(std::span<const blob> messages, monotonic_time now,
            std::span<const std::vector<blob>> tails = {});
  /// Like `send`, for `role::peer::send::is_urgent`.
  void send_urgent(std::span<const blob> messages, monotonic_time now);
  /// Sends a report, or without one a request.
  void send_report(const std::optional<member_report>& report);
  void send_clients(const client_exchange& exchange);
  /// Asks the other end for a sign of life, because the process `second` claims its id. An
  /// end that is too old for pings keeps the link with its heartbeats.
  void send_ping(std::uint64_t second, monotonic_time now);
  /// Call after a change of the secrets or of `trusts_network`. A link that began without a secret
  /// proves it now, or closes if this server demands it.
  void review_secret();
  /// Called regularly. @param listens whether this end reads at all now.
  void tick(monotonic_time now, bool listens);
  /// What is in the output may still leave.
  void close(std::string why);
  /// Ends what is `closing`.
  void abort() noexcept { phase_ = phase::closed; }

  // ------------------------------------------------------------ to the socket

  /// The next contiguous bytes to send; empty only if nothing waits.
  [[nodiscard]] std::string_view output() const noexcept { return output_.front(); }
  /// See `output_queue::offer`.
  [[nodiscard]] std::string_view offer(std::size_t max_bytes) { return output_.offer(max_bytes); }
  [[nodiscard]] std::size_t unsent_bytes() const noexcept {
    return output_.size() + backlog_.size();
  }
  void sent(std::size_t bytes);

  // ------------------------------------------------------------ to this server

  /// The messages that have arrived since the last call.
  [[nodiscard]] std::vector<blob> take_messages();
  /// The newest report that has arrived since the last call.
  [[nodiscard]] std::optional<member_report> take_report() { return std::exchange(report_, {}); }
  [[nodiscard]] bool take_report_request() noexcept { return std::exchange(report_wanted_, false); }
  [[nodiscard]] std::vector<client_exchange> take_clients() { return std::exchange(clients_, {}); }
  /// The argument of each `send_ping` that the other end has answered since the last call.
  [[nodiscard]] std::vector<std::uint64_t> take_pongs() { return std::exchange(pongs_, {}); }
  /// Why it is closing or closed, for people.
  [[nodiscard]] const std::string& why() const noexcept { return why_; }
  /// Set if it was the greeting that failed.
  [[nodiscard]] const std::optional<handshake::failure>& refused() const noexcept {
    return refused_;
  }
  [[nodiscard]] bool was_up() const noexcept { return was_up_; }

  struct counts {
    std::uint64_t messages_in = 0, messages_out = 0, bytes_in = 0, bytes_out = 0;
  };
  /// Those since the last call.
  counts take_counts() noexcept { return std::exchange(counts_, {}); }

private:
  void take_frame(frame_kind kind, std::string_view payload);
  void take_chunk(std::string_view payload, bool is_last);
  void greet(frame_kind kind, std::string_view payload);
  void put(frame_kind kind, std::string_view payload);
  void put_urgent(frame_kind kind, std::string_view payload);
  void put_header(frame_kind kind, std::size_t payload_bytes);
  /// Ends the link, and returns false, if the other end takes no message of this size.
  [[nodiscard]] bool admit_message(std::size_t size);
  void put_message(const blob& head, std::span<const blob> tail);
  /// Ends the link if too many bytes wait after a payload of this size.
  void bound_output(std::size_t appended);
  void fail(std::string why);
  void fail_greeting(std::string why);
  void finish(phase how, std::string why);

  const std::uint64_t number_;
  const link_limits& limits_;
  const side side_;
  handshake handshake_;
  frame_reader frames_;
  keep_alive alive_;
  const monotonic_time began_;
  phase phase_ = phase::greeting;
  bool was_up_ = false;
  std::string why_;
  std::optional<handshake::failure> refused_;
  output_queue output_;
  chunk_backlog backlog_;  ///< Follows `output_`, and is empty whenever that is.
  std::string received_chunks_;  ///< The beginning of the next message that is not urgent.
  std::size_t longest_ = 0;  ///< message in output_
  std::vector<blob> messages_;
  std::optional<member_report> report_;
  bool report_wanted_ = false;
  std::vector<client_exchange> clients_;
  std::vector<std::uint64_t> pongs_;
  counts counts_;
};

}  // namespace troupe::peer
