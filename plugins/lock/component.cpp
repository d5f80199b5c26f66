#include "component.hpp"

#include <chrono>

#include <troupe/base/text.hpp>
#include <troupe/sdk/idle_objects.hpp>
#include <troupe/sdk/plugin.hpp>

#include "core/subtrees.hpp"
#include "lock_actor.hpp"
#include "token_key.hpp"

namespace locks {

namespace {

std::vector<troupe::sdk::option_problem> check_options(const troupe::sdk::option_values& options) {
  auto problems = troupe::sdk::check_recipe_options(options);
  if (!problems.empty()) return problems;
  const auto& mount = options.text("mount");
  const auto& guards = options.list("guards");
  for (std::size_t i = 0; i < guards.size(); ++i)
    if (const auto read = parse_subtree(mount, guards[i]); !read)
      problems.push_back(
          {"guards[" + std::to_string(i) + "]", read.error().message,
           troupe::formatted("write SUBTREE=LOCK, such as /data/orders={}/orders", mount)});
  if (auto problem = check_token_key(options)) problems.push_back(*std::move(problem));
  return problems;
}

troupe::sdk::component_instance make_component(troupe::sdk::component_context& context) {
  const auto& options = context.options;
  const auto key = options.has("token_key_file") ? read_token_key(options.text("token_key_file"))
                                                 : std::string{};
  return {troupe::sdk::spawn_pinned<lock_actor>(context.unit, context, key)};
}

}  // namespace

troupe::sdk::component_type component_type() {
  using troupe::sdk::option_spec;
  auto options = troupe::sdk::recipe_options();
  options.push_back(
      option_spec::choice("dialect", {"curator", "kazoo", "native"},
                          "The naming scheme of lock znodes. Clients of the chosen library can "
                          "share the locks; lock znodes with other names are rejected. `native`: "
                          "only callers of the recipe can share them.")
          .must_agree()
          .by_default("curator"));
  options.push_back(
      option_spec::integer("max_claims",
                           "Maximum holders and waiters of one lock. Further calls to acquire it "
                           "are refused; ZooKeeper clients are not limited.")
          .must_agree()
          .by_default(5'000)
          .between(1, 5'000)
          .counted_in("claims")
          .reloadable());
  options.push_back(option_spec::integer("max_permits", "Maximum permits that a call may specify "
                                                        "for one semaphore.")
                        .must_agree()
                        .by_default(1'000)
                        .between(1, 5'000)
                        .counted_in("permits")
                        .reloadable());
  using namespace std::chrono_literals;
  options.push_back(
      option_spec::duration("lock_delay",
                            "How long a lock stays unavailable after its holder's session has "
                            "expired, so that a paused holder has time to notice.")
          .must_agree()
          .by_default(0s)
          .between(0s, 1h)
          .reloadable());
  options.push_back(
      option_spec::list("guards",
                        "Subtrees outside of the mount that a client may write only as a lock's "
                        "exclusive holder, or in a transaction guarded by the holder's token. Each "
                        "entry is `SUBTREE=LOCK`, such as `/data/orders=/locks/orders`.")
          .must_agree()
          .by_default(std::vector<std::string>{})
          .reloadable());
  options.push_back(
      option_spec::text("token_key_file",
                        "A file with the key that signs fencing tokens, so that an external store "
                        "can verify them. Use the same key on all members.")
          .not_required()
          .for_example("/etc/troupe/lock.key")
          .reloadable());
  options.push_back(
      troupe::sdk::idle_policy_option("a free semaphore that `acquire_permits` has created",
                                      min_idle));
  return {.name = "recipe.lock",
          .summary = "Locks, semaphores and elections that native and ZooKeeper clients share.",
          .gives = {troupe::role::recipe::name, troupe::role::recipe::version},
          .needs = troupe::sdk::recipe_needs(),
          .options = std::move(options),
          .on_failure = troupe::sdk::failure_policy::dispensable,
          .factory = make_component,
          .check = check_options};
}

void register_types(troupe::sdk::catalog& types) { types.add(component_type()); }

}  // namespace locks

TROUPE_PLUGIN(TROUPE_PLUGIN_NAME, TROUPE_PLUGIN_VERSION,
              "Locks, semaphores and elections in the server", locks::register_types)
