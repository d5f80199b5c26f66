/// Carries the leader's questions about watches to the other members, and their answers back.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include <troupe/roles/watches.hpp>

#include "actors/broadcast/core/zab/member.hpp"

namespace troupe::broadcast {

/// A lost query or answer is not repeated: the leader's tree asks again.
class watch_relay {
public:
  using sender = std::function<void(server_id to, zab::message&&)>;
  explicit watch_relay(sender send) : send_(std::move(send)) {}

  void attach(role::watches::tree tree) { tree_ = std::move(tree); }
  /// From the leader's tree. It replaces the previous query.
  void ask(const zab::member& core, const role::watches::query& query);
  /// From a learner's tree.
  void answer(const zab::member& core, role::watches::answer answer);
  /// Returns false if the message is for the core.
  bool receive(const zab::member& core, server_id from, zab::body& body);
  /// Notifies the leader's tree of the members that have left since the last tick.
  void tick(const zab::member& core);

private:
  void finish_if_complete();

  const sender send_;
  role::watches::tree tree_;
  std::uint64_t round_ = 0;
  std::set<server_id> awaited_;
  std::set<std::uint32_t> watched_;
  std::map<server_id, nanoseconds> synced_for_;  ///< Of the serving learners, at the last tick.
};

}  // namespace troupe::broadcast
