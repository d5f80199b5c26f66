/// Adds full quotas, a shortage of room, and a mailbox for failure events to a `memory_tree`.
#pragma once

#include <troupe/base/znode_path.hpp>
#include <troupe/testing/memory_tree.hpp>

#include "../forwarding_tree.hpp"

namespace scheduler_model {

class tree_with_quotas final : public scheduler_tests::forwarding_tree {
public:
  /// `full_job` is the job whose quota is full, if any. The tree has no room until `excess` znodes
  /// are removed.
  tree_with_quotas(troupe::testing::memory_tree& tree, std::string full_job, std::size_t excess)
      : forwarding_tree(tree), full_job_(std::move(full_job)), excess_(excess) {}

  bool is_quota_full(std::string_view path) override {
    return troupe::base_name(path) == full_job_;
  }
  bool has_room(std::string_view, std::size_t) override { return excess_ == 0; }
  troupe::error_code remove(std::string_view path, std::int32_t version) override {
    if (excess_ > 0) --excess_;
    return forwarding_tree::remove(path, version);
  }
  void send(const troupe::recipe_message& message) override {
    const auto event = message.data.substr(message.data.find('\n') + 1);
    if (!event.empty()) failure_events.emplace_back(event);
  }

  std::vector<std::string> failure_events;

private:
  std::string full_job_;
  std::size_t excess_;
};

}  // namespace scheduler_model
