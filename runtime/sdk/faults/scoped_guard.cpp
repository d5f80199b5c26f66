#include "runtime/sdk/faults/scoped_guard.hpp"

#include <utility>

namespace troupe::sdk::faults {
namespace {

class scoped_guard final : public mount_guard {
public:
  scoped_guard(std::shared_ptr<const mount_guard> inner, std::shared_ptr<const handler_owner> owner)
      : inner_(std::move(inner)), owner_(std::move(owner)) {}

  std::optional<std::string> objection(tree_view& tree, const write& what) const override {
    const handler_scope running{*owner_, handler_kind::guard, "objection"};
    return inner_->objection(tree, what);
  }
  std::optional<bool> is_holder(tree_view& tree, std::string_view path, zxid token) const override {
    const handler_scope running{*owner_, handler_kind::guard, "is_holder"};
    return inner_->is_holder(tree, path, token);
  }
  std::optional<remnant> remains(tree_view& tree, std::string_view path) const override {
    const handler_scope running{*owner_, handler_kind::guard, "remains"};
    return inner_->remains(tree, path);
  }
  bool receive(decision_tree& tree, const recipe_message& message) const override {
    const handler_scope running{*owner_, handler_kind::hook, "receive"};
    return inner_->receive(tree, message);
  }
  std::vector<std::string> elsewhere() const override {
    const handler_scope running{*owner_, handler_kind::guard, "elsewhere"};
    return inner_->elsewhere();
  }
  std::string_view name() const noexcept override { return inner_->name(); }

private:
  const std::shared_ptr<const mount_guard> inner_;
  const std::shared_ptr<const handler_owner> owner_;
};

}  // namespace

std::shared_ptr<const mount_guard> with_scopes(std::shared_ptr<const mount_guard> inner,
                                               std::shared_ptr<const handler_owner> owner) {
  return std::make_shared<scoped_guard>(std::move(inner), std::move(owner));
}

}  // namespace troupe::sdk::faults
