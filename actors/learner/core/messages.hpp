/// The messages between an observer and a ZooKeeper leader, independent of their encoding.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/base/request.hpp>

namespace troupe::zk_learner {

/// The numbers of ZooKeeper's class `Leader`.
enum class packet_type : std::int32_t {
  request = 1,
  proposal = 2,
  ack = 3,
  commit = 4,
  ping = 5,
  revalidate = 6,
  sync = 7,
  inform = 8,
  new_leader = 10,
  up_to_date = 12,
  diff = 13,
  trunc = 14,
  snap = 15,
  observer_info = 16,
  leader_info = 17,
  ack_epoch = 18,
  inform_and_activate = 19,
};

/// A packet of the leader.
struct packet {
  packet_type type = packet_type::ping;
  troupe::zxid zxid = {};
  std::string_view data = {};  ///< A transaction, or the member list of `new_leader`.
  session_id session = {};     ///< Of `revalidate`.
  bool is_valid = false;       ///< Of `revalidate`.
};

/// The observer's actions on its link. No message can vote, or acknowledge a proposal.
namespace to_leader {
struct connect {
  std::string address;
};
struct disconnect {};
struct observer_info {
  std::int64_t sid = 0;
};
struct ack_epoch {
  zxid last;  ///< Zero asks for a snapshot.
};
/// Acknowledges NEWLEADER or UPTODATE.
struct ack {
  std::uint32_t epoch = 0;
};
struct ping {
  std::vector<std::pair<session_id, milliseconds>> sessions = {};
};
struct revalidate {
  session_id session;
  milliseconds timeout{0};
};
struct request {
  session_id session;
  std::int32_t xid = 0;
  write_op op;
  identities caller = {};
};
}  // namespace to_leader

using link_action = std::variant<to_leader::connect, to_leader::disconnect,
                                 to_leader::observer_info, to_leader::ack_epoch, to_leader::ack,
                                 to_leader::ping, to_leader::revalidate, to_leader::request>;

}  // namespace troupe::zk_learner
