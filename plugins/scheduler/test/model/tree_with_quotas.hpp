/// Adds full quotas, and a mailbox for failure events, to a `memory_tree`. `has_room` stays true,
/// so nothing is evicted: the model has no retention.
#pragma once

#include <troupe/base/znode_path.hpp>
#include <troupe/testing/memory_tree.hpp>

#include "../forwarding_tree.hpp"

namespace scheduler_model {

class tree_with_quotas final : public scheduler_tests::forwarding_tree {
public:
  /// `full_job` is the job whose quota is full, if any.
  tree_with_quotas(troupe::testing::memory_tree& tree, std::string full_job)
      : forwarding_tree(tree), full_job_(std::move(full_job)) {}

  bool is_quota_full(std::string_view path) override {
    return troupe::base_name(path) == full_job_;
  }
  void send(const troupe::recipe_message& message) override {
    const auto event = message.data.substr(message.data.find('\n') + 1);
    if (!event.empty()) failure_events.emplace_back(event);
  }

  std::vector<std::string> failure_events;

private:
  std::string full_job_;
};

}  // namespace scheduler_model
