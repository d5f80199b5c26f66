/// Connects a recipe's `on_message` handler to the tree.
#pragma once

#include <algorithm>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <troupe/sdk/typed_recipe.hpp>

namespace troupe::sdk::typed {

/// The tree finds a recipe's code by the guard of its mount. This guard objects to nothing.
class message_receiver final : public mount_guard {
public:
  message_receiver(std::shared_ptr<const recipe::handlers> handlers, std::string mount)
      : handlers_(std::move(handlers)), mount_(std::move(mount)) {}

  std::optional<std::string> objection(tree_view& /*tree*/, const write& /*what*/) const override {
    return std::nullopt;
  }

  bool receive(decision_tree& tree, const recipe_message& message) const override {
    detail::mount_tree inside{tree, mount_};
    txn in{inside, mount_, {}, message.sender};
    handlers_->message_handler(in, message);
    if (message.after_commit != nullptr)
      std::ranges::move(in.take_after_commit(), std::back_inserter(*message.after_commit));
    return true;
  }

  std::string_view name() const noexcept override { return mount_; }

private:
  const std::shared_ptr<const recipe::handlers> handlers_;
  const std::string mount_;
};

}  // namespace troupe::sdk::typed
