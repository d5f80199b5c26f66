// What every recipe needs, and can be told by the deployment file.
#include <chrono>

#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/recipe.hpp>

namespace troupe::sdk {

namespace coordinator = role::coordinator;
using namespace std::chrono_literals;

std::vector<need> recipe_needs() {
  return {{"coordinator", {coordinator::name, coordinator::version}},
          {"broadcast", {role::broadcast::name, role::broadcast::version}},
          {"host", {role::recipe::host_name, role::recipe::host_version}, true}};
}

std::vector<option_spec> recipe_options() {
  return {option_spec::text("mount", "The znode below which the recipe stores its data. Clients "
                                     "address the recipe by this path.")
              .for_example("/troupe/NAME"),
          option_spec::integer("max_calls", "Maximum number of unanswered calls. "
                                            "Further ones fail with `throttled`.")
              .by_default(100'000)
              .between(1, 10'000'000)
              .counted_in("calls")
              .reloadable(),
          option_spec::integer("max_calls_per_session",
                               "Maximum number of unanswered calls of one session, so "
                               "that one client cannot crowd out the others.")
              .by_default(10'000)
              .between(1, 10'000'000)
              .counted_in("calls")
              .reloadable(),
          option_spec::integer("max_decisions",
                               "Maximum number of decisions (recipe transactions) in progress. "
                               "Further ones fail with `throttled`.")
              .by_default(50'000)
              .between(1, 10'000'000)
              .counted_in("decisions")
              .reloadable(),
          option_spec::duration(
              "watchdog", "Time limit for one handler outside a decision (a recipe transaction, "
                          "which decision_watchdog of tree.znode limits). If it is exceeded, "
                          "the process logs the handler and exits, so that another server "
                          "can lead; 0s turns the watchdog off.")
              .by_default(10s)
              .between(0s, 1h),
          option_spec::bytes("max_mount_bytes",
                             "Memory use of the mount's znodes beyond which new work is refused. 0 "
                             "for no limit.")
              .must_agree()
              .by_default(std::int64_t{0})
              .between(0, std::int64_t{1} << 44)
              .reloadable()};
}

std::vector<option_problem> check_recipe_options(const option_values& options) {
  const auto& mount = options.text("mount");
  if (is_valid_path(mount) && mount != "/" && !is_at_or_below(mount, "/zookeeper")) return {};
  return {{"mount", "this path cannot be a recipe's mount",
           "write a path such as /locks or /teams/locks, but not / or a path in /zookeeper"}};
}

}  // namespace troupe::sdk
