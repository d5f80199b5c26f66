#include <vector>

#include <troupe/sdk/plugin.hpp>

#include "seats.hpp"

namespace seats_recipe {

namespace sdk = troupe::sdk;

void register_types(sdk::catalog& types) {
  using sdk::option_spec;
  const std::vector options{
      option_spec::text("queue", "The queue that gets each expiry.").by_default("expired-holds"),
      option_spec::text("queues", "The mount of that queue.").by_default("/troupe/queues"),
      option_spec::text("job", "The job that runs for each expiry.").by_default("expired-hold"),
      option_spec::text("tasks", "The mount of that job.").by_default("/troupe/tasks"),
  };
  types.add(sdk::recipe_type({
      .name = "recipe.seats",
      .summary = "Pools of seats, with holds that expire and a waiting line.",
      .options = options,
      .define = define,
      .mounts = {{"queues", "recipe.queue"}, {"tasks", "recipe.scheduler"}},
  }));
}

}  // namespace seats_recipe

TROUPE_PLUGIN(TROUPE_PLUGIN_NAME, TROUPE_PLUGIN_VERSION, "Recipe for seat reservations",
              seats_recipe::register_types)
