/// Finds ZooKeeper's leader, which is the only member that listens on its quorum port.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/time.hpp>

namespace troupe::zk_learner {

/// A `server.N` line of ZooKeeper's configuration.
struct zookeeper_member {
  std::int64_t id = 0;
  std::string address;  ///< Of the quorum port; the first one, if the member has several.
  std::string client_address;
  bool is_observer = false;
};

/// Tries the configured addresses in turn, and then those that a leader has named.
class leader_search {
public:
  explicit leader_search(std::vector<std::string> configured)
      : configured_(configured.size()), addresses_(std::move(configured)) {}

  /// Takes the text of `/zookeeper/config`. Unlike `parse_members`, it accepts every id and every
  /// form of address, because Troupe does not have to run these members.
  void learn(std::string_view configuration);
  [[nodiscard]] const std::vector<zookeeper_member>& members() const noexcept { return members_; }
  /// The answer to the member request `list`, while `address` is the leader's.
  [[nodiscard]] std::string member_report() const;

  /// The address of the present or next attempt.
  [[nodiscard]] const std::string& address() const { return address_; }
  const std::string& begin_attempt() { return address_ = addresses_.at(next_); }
  [[nodiscard]] bool has_alternatives() const noexcept { return addresses_.size() > 1; }
  /// The leader has become silent, so the search begins with the next member.
  void skip_leader();
  /// The first rounds skip a silent machine soon. Later ones allow for a slow TLS handshake.
  [[nodiscard]] nanoseconds connect_limit() const;

  /// The attempt has ended without serving. `was_accepted`: the port was open. Returns the pause
  /// before the next attempt, which is zero within a round.
  nanoseconds failed(bool was_accepted);
  /// Whether no port of the round that has just ended was open.
  [[nodiscard]] bool found_no_leader() const noexcept { return found_no_leader_; }
  void succeeded();

private:
  const std::size_t configured_;
  std::vector<std::string> addresses_;
  std::vector<zookeeper_member> members_;
  std::string address_;
  std::size_t next_ = 0;
  unsigned rounds_ = 0, rejected_rounds_ = 0;
  bool has_succeeded_ = false;
  bool round_was_accepted_ = false;
  bool found_no_leader_ = false;
};

}  // namespace troupe::zk_learner
