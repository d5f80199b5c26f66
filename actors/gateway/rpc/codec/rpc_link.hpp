/// A connection that speaks Cap'n Proto RPC.
#pragma once

#include <deque>
#include <memory>
#include <string>

#include <absl/container/flat_hash_map.h>
#include <capnp/rpc-twoparty.h>
#include <capnp/serialize-async.h>

#include "actors/gateway/rpc/codec/direct_calls.hpp"
#include "actors/gateway/rpc/codec/link_context.hpp"
#include "actors/gateway/rpc/codec/message_queue.hpp"
#include "actors/gateway/rpc/link.hpp"

namespace troupe::rpc::codec {

/// Between the RPC system and the socket: takes whole messages from the one to the other, counts,
/// and holds up the input while the client has enough to wait for.
class rpc_link final : public link, private sdk::byte_stream_events, private capnp::MessageStream {
public:
  rpc_link(const sdk::ports& ports, kj::Own<kj::AsyncIoStream> socket, link_peer peer, desk& board,
           std::shared_ptr<call_router> recipes, const link_limits& limits, link_owner& owner);
  ~rpc_link() noexcept override;

  [[nodiscard]] std::string_view sendable() const noexcept override;
  [[nodiscard]] sdk::byte_stream& socket() noexcept override { return *socket_; }
  void wrote(const sdk::byte_stream::outcome& what) override;
  void finish_writes() override;
  void advance() override;
  [[nodiscard]] bool done() const noexcept override { return done_; }
  void end(std::string why, bool warn) override;
  void turn_away(const std::string& waiting_for) override;
  void drain() override;
  void tick(monotonic_time now) override;
  void report_traffic(traffic_meter& meter, monotonic_time now) override;
  [[nodiscard]] std::uint64_t number() const noexcept override { return peer_.number; }
  [[nodiscard]] const std::string& peer() const noexcept override { return peer_.name; }
  [[nodiscard]] const std::string& address() const noexcept override { return peer_.address; }
  [[nodiscard]] std::size_t held() const noexcept override;
  [[nodiscard]] const std::string& why() const noexcept override { return why_; }
  [[nodiscard]] bool warns() const noexcept override { return warns_; }

private:
  using read_result = kj::Maybe<capnp::MessageReaderAndFds>;
  enum class admission : std::uint8_t {
    normal,
    hello_only,  ///< Turned away. The first call has not come yet.
    over,        ///< Turned away. The connection ends when the open calls have returned.
  };

  // What the RPC system asks for.
  kj::Promise<read_result> tryReadMessage(kj::ArrayPtr<kj::AutoCloseFd> fds,
                                          capnp::ReaderOptions options,
                                          kj::ArrayPtr<capnp::word> scratch) override;
  kj::Promise<void>
  writeMessage(kj::ArrayPtr<const int> fds,
               kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments) override;
  kj::Promise<void> writeMessages(
      kj::ArrayPtr<kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>>> messages) override;
  kj::Maybe<int> getSendBufferSize() override { return nullptr; }
  kj::Promise<void> end() override;

  // What the socket says.
  void readable() override;
  void writable() override;

  void changed() { owner_.link_changed(*this); }
  void read();
  void append(kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments, bool may_share = false);
  char* room(std::size_t bytes);
  void end_if_due();
  void hand_over();
  kj::Own<capnp::MessageReader> take_message();
  kj::Own<capnp::MessageReader> take(message_words message);
  kj::Own<capnp::MessageReader> take_if_hello(message_words message);
  [[nodiscard]] bool takes_calls() const noexcept;
  [[nodiscard]] bool takes_input() const noexcept;
  [[nodiscard]] bool over_limits(unsigned shift) const noexcept;
  void count_call(capnp::MessageReader& message);
  void count_return(kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments);
  void finish_sending();
  void broken(std::string why);

  const link_peer peer_;
  const link_limits& limits_;
  desk& board_;
  const link_sums& sums_;
  link_owner& owner_;
  sdk::clock& clock_;
  const std::shared_ptr<link_context> context_ = std::make_shared<link_context>();

  std::unique_ptr<sdk::byte_stream> socket_;
  output_buffer output_;
  message_queue input_;
  direct_calls direct_;
  admission admission_ = admission::normal;
  bool paused_ = false;
  bool draining_ = false;
  bool input_ended_ = false;
  bool output_ended_ = false;  ///< the RPC system has written all
  bool waits_to_write_ = false;
  bool own_side_ended_ = false;
  bool done_ = false;
  bool warns_ = false;
  std::string why_;  ///< set when the end begins
  /// Calls that the RPC system has: until they are both answered and finished.
  struct call_state {
    bool returned = false;
    bool finished = false;
  };
  absl::flat_hash_map<std::uint32_t, call_state> open_calls_;
  monotonic_time idle_since_;
  monotonic_time ending_since_;
  monotonic_time turned_away_at_;
  std::size_t drained_bytes_ = 0;

  kj::Own<kj::PromiseFulfiller<read_result>> reader_;  ///< null: nobody waits for a message
  kj::Own<capnp::TwoPartyVatNetwork> network_;
  kj::Own<capnp::RpcSystem<capnp::rpc::twoparty::VatId>> rpc_;  ///< goes before all it uses
};

}  // namespace troupe::rpc::codec
