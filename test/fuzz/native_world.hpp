/// What stands around one fuzzed native connection: the gateway's desk, and a tree that leads.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <kj/async-io.h>
#include <kj/async.h>
#include <kj/timer.h>

#include <troupe/testing/sim_disk.hpp>

#include "actors/gateway/rpc/desk.hpp"
#include "actors/gateway/rpc/link.hpp"
#include "actors/gateway/rpc/router/call_router.hpp"
#include "actors/tree/core/tree.hpp"

namespace troupe::fuzz {

/// A link whose client is a pipe. What the desk asks for is carried out when told to.
class native_world final : private rpc::link_owner {
public:
  native_world();
  ~native_world();

  /// The client writes.
  void send(std::string_view bytes);
  void end_input();
  /// The link and whoever waits for it go on; then what the desk asked for is carried out.
  void turn();
  void pass(nanoseconds time);
  [[nodiscard]] bool ended() const { return !link_ || link_->done(); }
  [[nodiscard]] std::size_t held() const { return link_ ? link_->held() : 0; }
  /// What the client received.
  [[nodiscard]] const std::string& output() const noexcept { return output_; }
  /// Ends the conversation, and looks whether anything is left of it.
  void finish();

private:
  struct clock;
  struct entropy;
  struct timers;
  struct workers;
  struct network;

  void link_changed(rpc::link&) override { changed_ = true; }
  void received(std::size_t bytes) override { read_bytes_ += (bytes + 7) / 8 * 8; }
  std::span<char> read_buffer() override { return std::span{buffer_}.subspan(read_bytes_); }
  std::span<std::uint64_t> answer_buffer() override { return answer_; }
  [[nodiscard]] bool under_pressure() const noexcept override { return false; }

  void carry_out(rpc::desk_turn&& turn);
  void write(std::uint64_t sequence, session_id of, identities who, std::uint64_t request_id,
             write_op op);
  void hand_over();
  kj::Promise<void> listen();

  kj::EventLoop loop_;
  kj::WaitScope scope_{loop_};
  std::unique_ptr<clock> clock_;
  std::unique_ptr<entropy> entropy_;
  std::unique_ptr<timers> timers_;
  std::unique_ptr<workers> workers_;
  std::unique_ptr<network> network_;
  kj::TimerImpl kj_timer_{kj::origin<kj::TimePoint>()};
  testing::sim_disk disk_{1};
  sdk::ports ports_;

  tree::tree tree_;
  wall_time wall_{1'700'000'000'000};
  std::uint64_t last_session_ = 0x100000000000000;

  rpc::link_limits limits_;
  rpc::desk desk_;
  bool changed_ = false;
  std::vector<char> buffer_ = std::vector<char>(4096);
  std::size_t read_bytes_ = 0;  ///< in it, since the last turn began
  std::vector<std::uint64_t> answer_ = std::vector<std::uint64_t>(512);
  std::string output_;
  char piece_[512] = {};
  kj::Own<kj::AsyncIoStream> client_;
  std::unique_ptr<rpc::link> link_;
  kj::Promise<void> writing_ = kj::READY_NOW;
  kj::Promise<void> reading_ = nullptr;
};

}  // namespace troupe::fuzz
