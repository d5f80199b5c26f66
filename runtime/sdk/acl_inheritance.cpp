#include "runtime/sdk/acl_inheritance.hpp"

#include <utility>

namespace troupe::sdk {
namespace {

bool is_open_acl(const acl& list) {
  return list.size() == 1 && list.front() == acl_entry{permission_all, {"world", "anyone"}};
}

/// Forwards every call, and changes only the ACL of new znodes.
class inheriting_tree final : public decision_tree {
public:
  explicit inheriting_tree(decision_tree& tree) : tree_(tree) {}

  created create(create_op op, session_id owner) override {
    // The tree gives the parent's ACL to a znode that a decision creates without one.
    if (is_open_acl(op.acl)) op.acl.clear();
    return tree_.create(std::move(op), owner);
  }

  std::optional<node_facts> node(std::string_view path) override { return tree_.node(path); }
  std::vector<std::string> children(std::string_view path) override { return tree_.children(path); }
  std::vector<std::string> sample_children(std::string_view path) override {
    return tree_.sample_children(path);
  }
  std::vector<std::string> children_after(std::string_view path, std::string_view after,
                                          std::size_t limit) override {
    return tree_.children_after(path, after, limit);
  }
  bool is_open(session_id session) override { return tree_.is_open(session); }
  bool allows(std::string_view path, std::int32_t wanted, const identities& caller) override {
    return tree_.allows(path, wanted, caller);
  }
  bool allows_object(std::string_view object, std::string_view node, std::int32_t wanted,
                     const identities& caller) override {
    return tree_.allows_object(object, node, wanted, caller);
  }
  acl acl_of(std::string_view path) override { return tree_.acl_of(path); }
  [[nodiscard]] const access_policy& policy() const override { return tree_.policy(); }
  [[nodiscard]] zxid next_zxid() const override { return tree_.next_zxid(); }
  [[nodiscard]] wall_time now() const override { return tree_.now(); }
  [[nodiscard]] milliseconds clock_offset(zxid at) const override { return tree_.clock_offset(at); }
  error_code remove(std::string_view path, std::int32_t version) override {
    return tree_.remove(path, version);
  }
  error_code set_data(std::string_view path, blob data, std::int32_t version) override {
    return tree_.set_data(path, std::move(data), version);
  }
  void let_linger() noexcept override { tree_.let_linger(); }
  void send(const recipe_message& message) override { tree_.send(message); }
  void spare_reserve() noexcept override { tree_.spare_reserve(); }
  void respect_quotas() noexcept override { tree_.respect_quotas(); }
  quota_capacity quota_at(std::string_view path) override { return tree_.quota_at(path); }
  bool is_quota_full(std::string_view path) override { return tree_.is_quota_full(path); }
  bool has_room(std::string_view path, std::size_t bytes) override {
    return tree_.has_room(path, bytes);
  }
  room_access* room() noexcept override { return tree_.room(); }
  retry_access* retries() noexcept override { return tree_.retries(); }
  level_status levels() override { return tree_.levels(); }

private:
  decision_tree& tree_;
};

class inheriting_decision final : public decision {
public:
  explicit inheriting_decision(std::shared_ptr<const decision> inner) : inner_(std::move(inner)) {}

  [[nodiscard]] blob decide(decision_tree& tree) const override {
    inheriting_tree inheriting{tree};
    return inner_->decide(inheriting);
  }
  [[nodiscard]] std::string_view name() const noexcept override { return inner_->name(); }
  [[nodiscard]] call_identity asked_by() const noexcept override { return inner_->asked_by(); }
  void refused(const refusal_facts& about) const override { inner_->refused(about); }

private:
  const std::shared_ptr<const decision> inner_;
};

}  // namespace

std::shared_ptr<const decision> with_inherited_acls(std::shared_ptr<const decision> inner) {
  return std::make_shared<const inheriting_decision>(std::move(inner));
}

}  // namespace troupe::sdk
