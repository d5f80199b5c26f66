/// Connects a recipe's `on_message`, its guards and its `before_deletion` to the tree.
#pragma once

#include <algorithm>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "runtime/sdk/faults/scoped_guard.hpp"
#include "runtime/sdk/leader/restore_mark.hpp"
#include "runtime/sdk/versions/mount_versions.hpp"

namespace troupe::sdk::typed {

/// Lets a txn read what a guard sees.
class read_only_tree final : public decision_tree {
public:
  explicit read_only_tree(tree_view& view) : view_(view) {}

  std::optional<node_facts> node(std::string_view path) override { return view_.node(path); }
  std::vector<std::string> children(std::string_view path) override { return view_.children(path); }
  bool is_open(session_id session) override { return view_.is_open(session); }
  bool allows(std::string_view path, std::int32_t wanted, const identities& caller) override {
    return view_.allows(path, wanted, caller);
  }
  bool allows_object(std::string_view object, std::string_view node, std::int32_t wanted,
                     const identities& caller) override {
    return view_.allows_object(object, node, wanted, caller);
  }
  acl acl_of(std::string_view path) override { return view_.acl_of(path); }
  [[nodiscard]] const access_policy& policy() const override { return view_.policy(); }
  [[nodiscard]] zxid next_zxid() const override { return view_.next_zxid(); }
  [[nodiscard]] wall_time now() const override { return view_.now(); }
  [[nodiscard]] milliseconds clock_offset(zxid at) const override { return view_.clock_offset(at); }
  [[nodiscard]] level_status levels() override { return view_.levels(); }
  created create(create_op /*op*/, session_id /*owner*/) override {
    return {error_code::not_read_only, {}};
  }
  error_code remove(std::string_view /*path*/, std::int32_t /*version*/) override {
    return error_code::not_read_only;
  }
  error_code set_data(std::string_view /*path*/, blob /*data*/, std::int32_t /*version*/) override {
    return error_code::not_read_only;
  }

private:
  tree_view& view_;
};

/// The tree finds a recipe's code by the guard of its mount.
class mount_hooks final : public faults::selective_guard {
public:
  mount_hooks(std::shared_ptr<const recipe::handlers> handlers,
              std::shared_ptr<const versions::mount_versions> rules,
              std::shared_ptr<const leader::line_place> last_place)
      : handlers_(std::move(handlers)), versions_(std::move(rules)), mount_(versions_->mount()),
        last_place_(std::move(last_place)) {}

  [[nodiscard]] bool checks_writes() const noexcept override {
    return handlers_->message_handler || handlers_->child_guard || handlers_->descendant_guard ||
           handlers_->deletion_observer || handlers_->data_guard || handlers_->write_authorizer;
  }

  std::optional<std::string> objection(tree_view& tree, const write& what) const override {
    authorize(tree, what);
    if (what.what == write::kind::create || what.what == write::kind::set_data)
      check_data(tree, what);
    if (what.what != write::kind::remove || what.path == mount_) return std::nullopt;
    // An administrator can drop timers, whatever the recipe's code does.
    if (parent_path(what.path) == private_znodes::child(mount_, private_znodes::timers))
      return std::nullopt;
    // An administrator must be able to delete a version that a client has forged.
    if (what.path == versions_->path()) return std::nullopt;
    versions_->admit(tree);
    read_only_tree view{tree};
    txn in{view, mount_};
    if (handlers_->deletion_observer)
      handlers_->deletion_observer(in, znode{std::string{what.path}});
    if (handlers_->descendant_guard && parent_path(what.path) != mount_)
      return handlers_->descendant_guard(in, znode{std::string{what.path}});
    if (!handlers_->child_guard || parent_path(what.path) != mount_ ||
        base_name(what.path).size() > znode::max_name_bytes || private_znodes::is_root(what.path))
      return std::nullopt;
    return handlers_->child_guard(in, std::string{base_name(what.path)});
  }

  std::optional<bool> is_holder(tree_view& tree, std::string_view path, zxid token) const override {
    if (!handlers_->token_check) return std::nullopt;
    read_only_tree view{tree};
    txn in{view, mount_};
    try {
      if (!handlers_->token_check(in, path, token.value)) return std::nullopt;
      // A restored token is stale, even before the restore hook has replaced it.
      if (handlers_->restore_handler) leader::require_restores_handled(view, mount_);
    } catch (const decision_refused&) {
      return std::nullopt;
    }
    return true;
  }

  bool receive(decision_tree& tree, const recipe_message& message) const override {
    if (!handlers_->message_handler) return false;
    versions_->admit(tree);
    detail::mount_tree inside{tree, mount_};
    txn in{inside, mount_, {}, message.sender};
    in.set_place(*last_place_);
    in.run_for_caller([&] { handlers_->message_handler(in, message); }, true);
    if (message.after_commit != nullptr)
      std::ranges::move(in.take_after_commit(), std::back_inserter(*message.after_commit));
    return true;
  }

  std::string_view name() const noexcept override { return mount_; }

private:
  void authorize(tree_view& tree, const write& what) const {
    if (!handlers_->write_authorizer) return;
    read_only_tree view{tree};
    txn in{view, mount_, {}, what.writer};
    handlers_->write_authorizer(in, what);
  }

  /// The tree passes the reason of a refusal with `no_auth` on to the client.
  void check_data(tree_view& tree, const write& what) const {
    if (!handlers_->data_guard || what.path == mount_ || what.path == versions_->path()) return;
    versions_->admit(tree);
    read_only_tree view{tree};
    txn in{view, mount_};
    try {
      handlers_->data_guard(in, znode{std::string{what.path}}, what.data);
    } catch (const decision_refused& refusal) {
      throw decision_refused{error_code::no_auth, refusal.what()};
    }
  }

  const std::shared_ptr<const recipe::handlers> handlers_;
  const std::shared_ptr<const versions::mount_versions> versions_;
  const std::string mount_;
  const std::shared_ptr<const leader::line_place> last_place_;
};

}  // namespace troupe::sdk::typed
