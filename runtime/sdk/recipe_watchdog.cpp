#include "runtime/sdk/recipe_watchdog.hpp"

#include <utility>

#include <troupe/sdk/hung_calls.hpp>

namespace troupe::sdk {
namespace {

class guard_with_watchdog final : public mount_guard {
public:
  guard_with_watchdog(std::shared_ptr<const mount_guard> inner, const component_context& recipe)
      : inner_(std::move(inner)), watchdog_(recipe_watchdog(recipe)) {}

  std::optional<std::string> objection(tree_view& tree, const write& what) const override {
    const watchdog::watched running{watchdog_, "its guard's objection"};
    return inner_->objection(tree, what);
  }
  std::optional<bool> is_holder(tree_view& tree, std::string_view path, zxid token) const override {
    const watchdog::watched running{watchdog_, "its guard's is_holder"};
    return inner_->is_holder(tree, path, token);
  }
  std::optional<remnant> remains(tree_view& tree, std::string_view path) const override {
    const watchdog::watched running{watchdog_, "its guard's remains"};
    return inner_->remains(tree, path);
  }
  bool receive(decision_tree& tree, const recipe_message& message) const override {
    const watchdog::watched running{watchdog_, "its guard's receive"};
    return inner_->receive(tree, message);
  }
  std::vector<std::string> elsewhere() const override {
    const watchdog::watched running{watchdog_, "its guard's elsewhere"};
    return inner_->elsewhere();
  }
  std::string_view name() const noexcept override { return inner_->name(); }

private:
  const std::shared_ptr<const mount_guard> inner_;
  mutable watchdog watchdog_;
};

}  // namespace

std::string recipe_title(const component_context& recipe) {
  return recipe.name + " at " + recipe.options.text("mount");
}

watchdog recipe_watchdog(const component_context& recipe) {
  const std::vector<log::field> who{{"plugin", recipe.plugin},
                                    {"component", recipe.name},
                                    {"mount", recipe.options.text("mount")}};
  return {recipe.options.duration("watchdog"),
          [who, title = recipe_title(recipe),
           &disk = recipe.ports.disk](const std::string& place, const call_identity& asked_by) {
            auto about = who;
            about.emplace_back("in", title_of(place, asked_by));
            about.push_back(hung_calls::note(disk, title, asked_by));
            watchdog::end_process("recipe_hangs", std::move(about),
                                  "the option watchdog of this component");
          }};
}

std::shared_ptr<const mount_guard> watched_guard(std::shared_ptr<const mount_guard> inner,
                                                 const component_context& recipe) {
  return std::make_shared<guard_with_watchdog>(std::move(inner), recipe);
}

}  // namespace troupe::sdk
