#include "runtime/sdk/faults/scoped_guard.hpp"

#include <exception>
#include <functional>
#include <set>
#include <utility>

#include <troupe/base/health.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

#include "runtime/sdk/leader/restore_mark.hpp"

namespace troupe::sdk::faults {
namespace {

constexpr const char* advice = "fix the plugin, and restart the server";
constexpr const char* sender_advice =
    "set the message's `sender` to the caller (`txn.caller()`, or `txn.acting_caller` for a stored "
    "one) or to `sdk::as_server`";

/// A guard's fault is blamed on the path, so that a repeated write is recognised.
quarantine::handler_run guard_run(std::string_view name, std::string_view path) {
  return {handler_kind::guard, name, {{}, std::hash<std::string_view>{}(path)}};
}

/// A quarantined guard cannot tell whether a deletion destroys an object. A session may still
/// release its own ephemeral znodes.
std::optional<std::string> admit_unjudged_deletion(tree_view& tree,
                                                   const mount_guard::write& what) {
  const auto node = tree.node(what.path);
  if (node && node->stat.ephemeral_owner != what.session)
    tree.require(what.path, {}, grant_admin, what.writer);
  return std::nullopt;
}

class scoped_guard final : public mount_guard {
public:
  scoped_guard(std::shared_ptr<const mount_guard> inner, std::shared_ptr<const handler_owner> owner,
               std::shared_ptr<const quarantine::recipe_gate> gate, bool checks_senders,
               bool has_restore_hook)
      : inner_(std::move(inner)), owner_(std::move(owner)), gate_(std::move(gate)),
        checks_senders_(checks_senders), has_restore_hook_(has_restore_hook),
        name_(inner_->name()) {
    if (const auto* selective = dynamic_cast<const selective_guard*>(inner_.get()))
      checks_writes_ = selective->checks_writes();
    try {
      elsewhere_ = inner_->elsewhere();
    } catch (const std::exception& error) {
      quarantine_for(error.what());
    } catch (...) {
      quarantine_for("an object that is not a std::exception");
    }
  }

  [[nodiscard]] bool has_failed() const noexcept { return !failure_.empty(); }

  std::optional<std::string> objection(tree_view& tree, const write& what) const override {
    if (!checks_writes_) return std::nullopt;
    if (has_failed()) {
      if (what.what == write::kind::remove) return admit_unjudged_deletion(tree, what);
      return formatted("{}; {}", failure_, advice);
    }
    const auto run = guard_run("objection", what.path);
    if (auto denied = gate_->check(run)) {
      if (what.what == write::kind::remove) return admit_unjudged_deletion(tree, what);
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
    if (!message.type.empty() && message.type != owner_->type) return false;
    const handler_scope running{*owner_, handler_kind::hook, "receive"};
    const auto& call = running.handler().call;
    gate_->admit({handler_kind::hook, "receive", call, {}, call == call_identity{}});
    if (message.sender) return deliver(tree, message);
    const auto sending_mount = running.outer() ? running.outer()->handler().owner->mount : "";
    note_anonymous(sending_mount);
    try {
      return deliver(tree, message);
    } catch (const decision_refused& refusal) {
      if (refusal.error() != error_code::no_auth) throw;
      throw decision_refused{
          error_code::no_auth,
          formatted("the message from {} has no sender, so {} refuses it; {} ({})", sending_mount,
                    owner_->mount, sender_advice, refusal.what()),
          refusal.about()};
    }
  }
  std::vector<std::string> elsewhere() const override { return elsewhere_; }
  std::string_view name() const noexcept override { return name_; }

private:
  bool deliver(decision_tree& tree, const recipe_message& message) const {
    if (!checks_senders_) tree.require(owner_->mount, {}, grant_write, message.sender);
    if (has_restore_hook_ && !message.check_only)
      leader::require_restores_handled(tree, owner_->mount);
    return inner_->receive(tree, message);
  }

  /// Such a message works only until access control is switched on, so the log names it earlier.
  void note_anonymous(const std::string& sending_mount) const {
    if (!anonymous_senders_.insert(sending_mount).second) return;
    log::warning("recipe_message_anonymous",
                 {{"mount", sending_mount},
                  {"receiver", owner_->mount},
                  {"effect", "with access control, the receiver refuses such messages"},
                  {"do", sender_advice}});
  }

  /// A restart of the recipe would throw again, and repeated failures stop the server.
  void quarantine_for(const std::string& thrown) {
    failure_ = formatted("the guard of {} is quarantined, because its elsewhere() threw: {}",
                         owner_->mount, thrown);
    log::error("recipe_guard_quarantined",
               {{"plugin", owner_->plugin},
                {"component", owner_->component},
                {"mount", owner_->mount},
                {"reason", failure_},
                {"effect", "clients cannot create or update znodes below the mount, and the guard "
                           "checks no other subtree"},
                {"do", advice}});
  }

  const std::shared_ptr<const mount_guard> inner_;
  bool checks_writes_ = true;
  const std::shared_ptr<const handler_owner> owner_;
  const std::shared_ptr<const quarantine::recipe_gate> gate_;
  const bool checks_senders_;  ///< Otherwise a message needs a grant on the whole mount.
  const bool has_restore_hook_;
  // The recipe's actor asks for these once, so that a fault has an owner and spares the tree.
  const std::string name_;
  std::vector<std::string> elsewhere_;
  std::string failure_;  ///< Empty unless `elsewhere` has thrown.
  /// The mounts that the log has named. Only the tree's thread uses it.
  mutable std::set<std::string> anonymous_senders_;
};

}  // namespace

std::shared_ptr<const mount_guard> with_scopes(std::shared_ptr<const mount_guard> inner,
                                               std::shared_ptr<const handler_owner> owner,
                                               std::shared_ptr<const quarantine::recipe_gate> gate,
                                               bool checks_senders, bool has_restore_hook) {
  return std::make_shared<scoped_guard>(std::move(inner), std::move(owner), std::move(gate),
                                        checks_senders, has_restore_hook);
}

void add_guard_finding(const mount_guard* guard,
                       std::vector<std::pair<std::string, std::string>>& facts) {
  const auto* scoped = dynamic_cast<const scoped_guard*>(guard);
  if (scoped == nullptr || !scoped->has_failed()) return;
  health::add_finding(
      facts, {.name = "guard_quarantined", .subject = "quarantined guards", .advice = advice}, 1);
}

}  // namespace troupe::sdk::faults
