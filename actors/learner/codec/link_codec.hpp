/// The bytes of one connection to ZooKeeper's quorum port.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "actors/learner/codec/digest_md5.hpp"
#include "actors/learner/core/observer.hpp"
#include "actors/learner/live_copy.hpp"
#include "actors/learner/readers/snapshot_file.hpp"

namespace troupe::zk_learner {

/// Logs in, passes packets to the observer, and streams a snapshot into the copy. It does no I/O.
/// Destroy it when the observer disconnects.
class link_codec {
public:
  /// The connection is open.
  link_codec(observer& core, live_copy& copy, std::optional<digest_login> login);

  /// Takes any bytes, cut anywhere. It keeps at most one incomplete record.
  void receive(std::string_view bytes);
  /// Appends to `output`. `connect` and `disconnect` have no bytes.
  void send(const link_action& action);
  /// The owner removes what it has written.
  [[nodiscard]] std::string& output() noexcept { return output_; }

private:
  /// Each of these has no effect if `input` fails.
  void read_login(zk::jute_reader& input);
  void read_snapshot(zk::jute_reader& input);
  void read_packet(zk::jute_reader& input);
  void send_token(std::string_view token);

  observer& core_;
  live_copy& copy_;
  const std::optional<digest_login> login_;
  std::string server_proof_;  ///< Empty until the challenge is answered.
  std::optional<zk_data::snapshot_body> snapshot_;
  std::string input_, output_;
};

}  // namespace troupe::zk_learner
