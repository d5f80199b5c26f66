/// A recipe that is called like the lock's, and hangs in the handler or in the decision.

#include <chrono>
#include <cstdlib>
#include <memory>
#include <optional>
#include <string>

#include <unistd.h>

#include <troupe/sdk/plugin.hpp>
#include <troupe/sdk/recipe.hpp>

namespace {

using namespace troupe;

constexpr std::uint64_t locks_interface = 0xa48da9a454ba067e;  // of schemas/lock.capnp
constexpr std::uint16_t acquire = 0;

[[noreturn]] int hang() {
  for (;;)
    pause();
}

/// Keeps the leader busy: a write to MOUNT/5-a takes 5 ms.
class slow_guard final : public mount_guard {
public:
  std::optional<std::string> objection(tree_view&, const write& what) const override {
    const auto name = what.path.substr(what.path.rfind('/') + 1);
    const std::chrono::milliseconds cost{std::atoi(std::string{name}.c_str())};
    const auto end = std::chrono::steady_clock::now() + cost;
    while (std::chrono::steady_clock::now() < end) {
    }
    return std::nullopt;
  }
  std::string_view name() const noexcept override { return "slow"; }
};

class hanging_recipe final : public sdk::recipe_actor {
public:
  hanging_recipe(caf::actor_config& config, sdk::reactor_unit& home,
                 sdk::component_context& context)
      : recipe_actor(config, home, context) {
    if (mount() == "/slow") guard(std::make_shared<slow_guard>());
    serve(locks_interface, acquire, "acquire", [this](const sdk::recipe_call& call) {
      if (mount() == "/handler") hang();
      transact(
          "acquire", [](decision_tree&) { return hang(); },
          [this, number = call.number](const auto& outcome) {
            refuse(number, outcome.error, outcome.why);
          });
    });
  }
};

void register_types(sdk::catalog& types) {
  types.add({.name = "recipe.hanging",
             .summary = "Hangs.",
             .gives = {role::recipe::name, role::recipe::version},
             .needs = sdk::recipe_needs(),
             .options = sdk::recipe_options(),
             .factory = [](sdk::component_context& context) {
               return sdk::component_instance{
                   sdk::spawn_pinned<hanging_recipe>(context.unit, context)};
             }});
}

}  // namespace

TROUPE_PLUGIN("hanging", "1.0.0", "A recipe that hangs", register_types)
