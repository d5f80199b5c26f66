#include "runtime/sdk/faults/scoped_guard.hpp"

#include <functional>
#include <utility>

namespace troupe::sdk::faults {
namespace {

/// A guard's fault is blamed on the path, so that a repeated write is recognised.
quarantine::handler_run guard_run(std::string_view name, std::string_view path) {
  return {handler_kind::guard, name, {{}, std::hash<std::string_view>{}(path)}};
}

class scoped_guard final : public mount_guard {
public:
  scoped_guard(std::shared_ptr<const mount_guard> inner, std::shared_ptr<const handler_owner> owner,
               std::shared_ptr<const quarantine::recipe_gate> gate, bool checks_senders)
      : inner_(std::move(inner)), owner_(std::move(owner)), gate_(std::move(gate)),
        checks_senders_(checks_senders), elsewhere_(inner_->elsewhere()) {}

  std::optional<std::string> objection(tree_view& tree, const write& what) const override {
    const auto run = guard_run("objection", what.path);
    if (auto denied = gate_->check(run)) {
      if (what.what == write::kind::remove) return std::nullopt;
      if (denied->is_stall) throw decision_refused{error_code::throttled, denied->reason};
      return std::move(denied->reason);
    }
    const handler_scope running{*owner_, run.kind, run.name, run.call};
    return inner_->objection(tree, what);
  }
  std::optional<bool> is_holder(tree_view& tree, std::string_view path, zxid token) const override {
    const auto run = guard_run("is_holder", path);
    gate_->admit(run);
    const handler_scope running{*owner_, run.kind, run.name, run.call};
    return inner_->is_holder(tree, path, token);
  }
  std::optional<remnant> remains(tree_view& tree, std::string_view path) const override {
    const auto run = guard_run("remains", path);
    gate_->admit(run);
    const handler_scope running{*owner_, run.kind, run.name, run.call};
    return inner_->remains(tree, path);
  }
  bool receive(decision_tree& tree, const recipe_message& message) const override {
    const handler_scope running{*owner_, handler_kind::hook, "receive"};
    const auto& call = running.handler().call;
    gate_->admit({handler_kind::hook, "receive", call, {}, call == call_identity{}});
    if (!checks_senders_) tree.require(owner_->mount, {}, grant_write, message.sender);
    return inner_->receive(tree, message);
  }
  std::vector<std::string> elsewhere() const override { return elsewhere_; }
  std::string_view name() const noexcept override { return inner_->name(); }

private:
  const std::shared_ptr<const mount_guard> inner_;
  const std::shared_ptr<const handler_owner> owner_;
  const std::shared_ptr<const quarantine::recipe_gate> gate_;
  const bool checks_senders_;  ///< Otherwise a message needs a grant on the whole mount.
  /// The recipe's actor asks for these, so that an exception fails the recipe and not the tree.
  const std::vector<std::string> elsewhere_;
};

}  // namespace

std::shared_ptr<const mount_guard> with_scopes(std::shared_ptr<const mount_guard> inner,
                                               std::shared_ptr<const handler_owner> owner,
                                               std::shared_ptr<const quarantine::recipe_gate> gate,
                                               bool checks_senders) {
  return std::make_shared<scoped_guard>(std::move(inner), std::move(owner), std::move(gate),
                                        checks_senders);
}

}  // namespace troupe::sdk::faults
