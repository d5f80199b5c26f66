/// Clients of the HTTP and native ports that leave every retry to their user.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "runtime/testing/contract/contract_world.hpp"

namespace troupe::testing {

/// A connection for one attempt. Its destructor closes it.
class port_connection {
public:
  virtual ~port_connection() = default;

  /// Sends the call as soon as the connection is open.
  virtual void send(const contract_call& call) = 0;
  /// Cancels the call. HTTP can do that only by closing the connection.
  virtual void cancel() = 0;

  [[nodiscard]] bool is_open() const noexcept { return is_open_; }
  [[nodiscard]] const std::optional<contract_reply>& reply() const noexcept { return reply_; }

protected:
  bool is_open_ = false;
  std::optional<contract_reply> reply_;
};

/// Has one session, which it uses on all its connections. It must outlive them.
class port_client {
public:
  virtual ~port_client() = default;

  [[nodiscard]] virtual session_id session() const = 0;
  /// Starts to connect the host `from` to a member.
  [[nodiscard]] virtual std::unique_ptr<port_connection> connect(const std::string& from,
                                                                 std::uint32_t member) = 0;
};

/// Makes the calls of the contract's `setup`, unless an earlier client has made them.
/// @throws std::runtime_error if one fails.
void play_setup(contract_world& world);

/// Both functions play the setup, and run the world until the client has its session.
/// @throws std::runtime_error if it gets none.
std::unique_ptr<port_client> make_http_port_client(contract_world& world);
std::unique_ptr<port_client> make_native_port_client(contract_world& world);

}  // namespace troupe::testing
