/// What the capabilities of one connection have in common with it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include <absl/container/flat_hash_map.h>
#include <kj/debug.h>

#include <troupe/base/fifo.hpp>
#include <troupe/sdk/pacer.hpp>

#include "actors/gateway/rpc/router/call_router.hpp"
#include "actors/gateway/rpc/codec/releases.hpp"
#include "actors/gateway/rpc/desk.hpp"
#include "actors/gateway/rpc/limits.hpp"

namespace troupe::rpc {
class backup_service;
class reload_relay;
class session_admin;
}  // namespace troupe::rpc

namespace troupe::rpc::codec {

class session_server;

/// Capabilities, calls and messages hold it, and some of them outlive their connection: then
/// `board` is null, and nothing of the gateway may be touched.
struct link_context : std::enable_shared_from_this<link_context> {
  /// A batch of the connection. The desk lets go of it before the connection is gone.
  class batch : public pending_batch {
  public:
    void done(std::unique_ptr<pending_batch> self) final {
      static_cast<void>(self.release());
      link_.answer(std::unique_ptr<batch>{this});
    }
    /// There is room for the answer. `self` is this batch, which may be used again.
    virtual void answer(std::unique_ptr<batch> self) = 0;

  protected:
    explicit batch(link_context& link) : link_(link) {}
    link_context& link_;
  };

  // What every call looks at is together.
  desk* board = nullptr;
  const link_limits* limits = nullptr;
  /// The sessions of which the connection has a capability, by the numbers that the RPC system gave
  /// them, small ones; null: it is another capability.
  std::vector<session_server*> exported;
  std::size_t outstanding_operations = 0;
  std::size_t outstanding_bytes = 0;  ///< messages that somebody still holds
  std::size_t recipe_bytes = 0;       ///< parameters of calls that wait for a recipe
  std::size_t capability_bytes = 0;   ///< recipes and leases that the client has
  std::size_t event_bytes = 0;        ///< the client has not taken
  std::size_t unsent_bytes = 0;       ///< the connection has not taken
  std::size_t promised_bytes = 0;     ///< of answers that are being written
  std::size_t paced_bytes = 0;        ///< Results of recipe calls that wait for `pacer`.
  /// Answers that wait until the client has taken others.
  fifo<std::unique_ptr<batch>> waiting;
  std::size_t waiting_bytes = 0;
  std::uint32_t leases = 0;     ///< capabilities of recipes' answers that the client has
  std::uint32_t sessions = 0;   ///< capabilities given
  std::uint32_t streams = 0;    ///< the same, and those that are being opened
  bool ending = false;          ///< what goes from now on goes with the connection
  std::uint64_t lease_era = 0;  ///< in which the oldest of the leases was given
  releases dropped;             ///< of the leases, and of calls that were given up

  std::shared_ptr<call_router> recipes;
  backup_service* backups = nullptr;  ///< May be null. Valid as long as `board` is.
  session_admin* administration = nullptr;  ///< May be null. Valid as long as `board` is.
  reload_relay* reloads = nullptr;          ///< May be null. Valid as long as `board` is.
  std::uint32_t open_reloads = 0;           ///< They keep a connection without a session open.
  traffic_counts unreported;                ///< The traffic that `troupe top` does not show yet.
  session_id newest_session;                ///< All traffic of the connection counts for it.
  identities newest_login;
  sdk::pacer* pacer = nullptr;        ///< May be null. Valid as long as `board` is.
  std::span<std::uint64_t> answer_buffer;  ///< see link_owner
  std::uint64_t number = 0;
  std::string address;  ///< of the client, an identity
  bool is_local_admin = false;  ///< As in `admin_policy::decide`.
  std::string client_name;  ///< From `hello`.
  std::string certificate_subject;  ///< Empty without a verified client certificate.
  std::vector<std::string> certificate_ids;  ///< For `with_certificates`.
  std::string waiting_for;          ///< For `hello`. Empty unless the connection is turned away.
  /// The sessions again, by the desk's numbers.
  absl::flat_hash_map<std::uint64_t, session_server*> servers;

  /// @throws kj::Exception if the connection is gone.
  desk& live() const {
    if (!board)
      kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "the connection is closed; reconnect"));
    return *board;
  }
  /// Answers now, or when there is room.
  void answer(std::unique_ptr<batch> one);
  /// There may be room again.
  void answer_waiting();

  /// To be told what becomes of something that the client has dropped now.
  [[nodiscard]] std::shared_ptr<recipe_release> new_release();

private:
  [[nodiscard]] bool has_room() const noexcept {
    return unsent_bytes + promised_bytes < limits->unsent_bytes;
  }
  void answer_now(std::unique_ptr<batch> one);
};

}  // namespace troupe::rpc::codec
