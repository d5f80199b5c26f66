/// A recipe that is called like the lock's, and hangs in the handler or in the decision.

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

class hanging_recipe final : public sdk::recipe_actor {
public:
  hanging_recipe(caf::actor_config& config, sdk::reactor_unit& home,
                 sdk::component_context& context)
      : recipe_actor(config, home, context) {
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
