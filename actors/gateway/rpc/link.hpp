/// One native connection: bytes on one side, calls on the other.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include <kj/async-io.h>

#include <troupe/sdk/byte_stream.hpp>
#include <troupe/sdk/pacer.hpp>

#include "actors/gateway/rpc/router/call_router.hpp"
#include "actors/gateway/rpc/core/output_buffer.hpp"
#include "actors/gateway/rpc/desk.hpp"
#include "actors/gateway/rpc/limits.hpp"
#include "actors/gateway/rpc/local_links.hpp"

namespace troupe::rpc {

class backup_service;
class link;
class reload_relay;
class session_admin;

/// Whom a link tells that it has something to do in the next turn. Called from the event loop; a
/// link must not be destroyed from inside these calls.
class link_owner {
public:
  /// Also called while the link is being made, and while it goes.
  virtual void link_changed(link& one) = 0;
  /// Where to read to, from a multiple of a word on; empty: there is no room before the next turn.
  virtual std::span<char> read_buffer() = 0;
  /// So many bytes of it hold what came. They stay until the end of the next turn.
  virtual void received(std::size_t bytes) = 0;
  /// Where to build an answer, all zero: zero and free again when it is sent.
  virtual std::span<std::uint64_t> answer_buffer() = 0;
  /// Whether all connections together hold so much that each has to be modest.
  [[nodiscard]] virtual bool under_pressure() const noexcept = 0;
  /// Null if the owner offers no backups.
  virtual backup_service* backups() { return nullptr; }
  /// Null if the owner does not serve `Session.top`.
  virtual session_admin* administration() { return nullptr; }
  /// Null if the owner does not serve `Coordination.reload`.
  virtual reload_relay* reloads() { return nullptr; }
  /// Paces the large results of recipe calls. Null if they are sent at once.
  virtual sdk::pacer* result_pacer() { return nullptr; }

  chunk_pool unsent_chunks;  ///< The large message segments that the links have not sent yet.

protected:
  ~link_owner() = default;
};

/// A connection, from its first byte to its end. Reads when there is something to read and room for
/// what it may cost; once per turn it writes, and looks at what came. These are calls of their own,
/// because after each call of the system a processor has forgotten most of a program: little is
/// done between the reads of many links, and between their writes.
///
/// What is wrong with a connection is told to the client as the reason of Cap'n Proto's abort, and
/// leaves before the connection is closed.
class link {
public:
  virtual ~link() = default;

  /// What the socket takes now, as far as is known, and where to: so that many links can send
  /// together. `wrote` has to follow, and then `advance`.
  [[nodiscard]] virtual std::string_view sendable() const noexcept = 0;
  [[nodiscard]] virtual sdk::byte_stream& socket() noexcept = 0;
  virtual void wrote(const sdk::byte_stream::outcome& what) = 0;
  /// Sends what there is by itself.
  void write() {
    for (auto rest = sendable(); !rest.empty(); rest = sendable())
      wrote(socket().write(rest));
  }
  /// Waits for the writes of an I/O thread, until the socket is full or has taken all output.
  virtual void finish_writes() = 0;
  /// Does all else that can be done. Never from inside a call to the owner.
  virtual void advance() = 0;
  /// Nothing is left to do: the link may be destroyed.
  [[nodiscard]] virtual bool done() const noexcept = 0;
  /// Ends the conversation; `why` is told to the client and logged, `warn` if an operator should
  /// see it.
  virtual void end(std::string why, bool warn) = 0;
  /// For a connection that came while the server does not serve: answers a first call of `hello`
  /// with `waiting_for`, or one of `reload`, and then ends with the reason of `leader_wait`.
  virtual void turn_away(const std::string& waiting_for) = 0;
  /// Takes no more calls; ends when those taken are answered.
  virtual void drain() = 0;
  /// Called regularly: looks at deadlines.
  virtual void tick(monotonic_time now) = 0;
  /// Adds the traffic since the last call to `meter`.
  virtual void report_traffic(traffic_meter& meter, monotonic_time now) = 0;

  [[nodiscard]] virtual std::uint64_t number() const noexcept = 0;
  [[nodiscard]] virtual const std::string& peer() const noexcept = 0;
  [[nodiscard]] virtual const std::string& address() const noexcept = 0;
  /// Bytes held for the client: messages, answers and events that it has not taken.
  [[nodiscard]] virtual std::size_t held() const noexcept = 0;
  [[nodiscard]] virtual const std::string& why() const noexcept = 0;
  [[nodiscard]] virtual bool warns() const noexcept = 0;

  // Notes of the owner.
  bool marked = false;      ///< it is in the list of links with something to do
  std::size_t counted = 0;  ///< bytes that it held when they were counted
};

/// Who is at the other end of a new connection.
struct link_peer {
  std::uint64_t number = 0;  ///< of the connection
  std::string name;          ///< address with port, for logs
  std::string address;       ///< an identity
  std::string certificate_subject = {};  ///< Empty without a verified client certificate.
  std::vector<std::string> certificate_ids = {};
  local_rights rights = local_rights::ordinary;
};

/// `board`, `limits` and `owner` outlive the link.
std::unique_ptr<link> new_link(const sdk::ports& ports, kj::Own<kj::AsyncIoStream> socket,
                               link_peer peer, desk& board, std::shared_ptr<call_router> recipes,
                               const link_limits& limits, link_owner& owner);

}  // namespace troupe::rpc
