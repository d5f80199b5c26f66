/// Adds full quotas, and a mailbox for failure events, to a `memory_tree`. `has_room` stays true,
/// so nothing is evicted: the model has no retention.
#pragma once

#include <troupe/base/znode_path.hpp>
#include <troupe/testing/memory_tree.hpp>

namespace scheduler_model {

class tree_with_quotas final : public troupe::decision_tree {
public:
  /// `full_job` is the job whose quota is full, if any.
  tree_with_quotas(troupe::testing::memory_tree& tree, std::string full_job)
      : tree_(tree), full_job_(std::move(full_job)) {}

  bool is_quota_full(std::string_view path) override {
    return troupe::base_name(path) == full_job_;
  }
  void send(const troupe::recipe_message& message) override {
    const auto event = message.data.substr(message.data.find('\n') + 1);
    if (!event.empty()) failure_events.emplace_back(event);
  }

  std::optional<node_facts> node(std::string_view path) override { return tree_.node(path); }
  std::vector<std::string> children(std::string_view path) override { return tree_.children(path); }
  bool is_open(troupe::session_id session) override { return tree_.is_open(session); }
  bool allows(std::string_view path, std::int32_t wanted,
              const troupe::identities& caller) override {
    return tree_.allows(path, wanted, caller);
  }
  [[nodiscard]] troupe::zxid next_zxid() const override { return tree_.next_zxid(); }
  [[nodiscard]] troupe::wall_time now() const override { return tree_.now(); }
  created create(troupe::create_op op, troupe::session_id owner) override {
    return tree_.create(std::move(op), owner);
  }
  troupe::error_code remove(std::string_view path, std::int32_t version) override {
    return tree_.remove(path, version);
  }
  troupe::error_code set_data(std::string_view path, troupe::blob data,
                              std::int32_t version) override {
    return tree_.set_data(path, std::move(data), version);
  }

  std::vector<std::string> failure_events;

private:
  troupe::testing::memory_tree& tree_;
  std::string full_job_;
};

}  // namespace scheduler_model
