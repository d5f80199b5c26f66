#include "component.hpp"

#include <chrono>
#include <memory>

#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/idle_objects.hpp>
#include <troupe/sdk/plugin.hpp>

#include "consuming.hpp"
#include "inspection.hpp"
#include "methods.hpp"
#include "purge.hpp"
#include "settings.hpp"
#include "upkeep.hpp"

namespace queues {
namespace {

using namespace std::chrono_literals;

std::vector<sdk::option_spec> option_specs() {
  using sdk::option_spec;
  return {option_spec::choice("format", {"kazoo", "curator"},
                              "The znode format of the queues: that of kazoo's LockingQueue, or of "
                              "Curator's DistributedQueue.")
              .must_agree()
              .by_default("kazoo"),
          option_spec::integer("max_queues", "Maximum number of queues in this mount. ZooKeeper "
                                             "clients are not limited.")
              .must_agree()
              .by_default(10'000)
              .between(1, 1'000'000),
          option_spec::integer("max_messages", "Maximum messages in one queue, including dead "
                                               "letters. ZooKeeper clients are not limited.")
              .must_agree()
              .by_default(2'000'000)
              .between(1, 1'000'000'000),
          option_spec::bytes("max_message_bytes", "Maximum size of one message's data. ZooKeeper "
                                                  "clients are not limited.")
              .must_agree()
              .by_default(std::int64_t{256} << 10U)
              .between(1, std::int64_t{max_data_bytes}),
          option_spec::integer("max_deliveries",
                               "Failed deliveries after which a message becomes a dead letter; 0: "
                               "no limit. Deliveries to ZooKeeper clients do not count.")
              .must_agree()
              .by_default(10)
              .between(0, 1'000'000),
          option_spec::duration(
              "visibility", "Default time for which `take` hides a message from other consumers.")
              .must_agree()
              .by_default(30s)
              .between(1ms, 24h),
          option_spec::duration(
              "dedup_window",
              "How long a put's dedup_id is remembered, so that a repeated put adds nothing.")
              .must_agree()
              .by_default(5min)
              .between(1s, 168h),
          sdk::idle_policy_option("an empty queue that `put` has created", min_idle)};
}

void define(sdk::recipe& recipe) {
  const auto& given = recipe.options();
  const auto number = [&](const char* name) {
    return static_cast<std::uint64_t>(given.integer(name));
  };
  const auto events = [&](const char* event) {
    return recipe.metrics().counter("queue_events_total",
                                    "Operations on queue messages, by kind of event.",
                                    {{"event", event}});
  };
  const auto options = std::make_shared<const settings>(
      settings{.curator = given.text("format") == "curator",
               .max_queues = number("max_queues"),
               .max_messages = number("max_messages"),
               .max_message_bytes = given.bytes("max_message_bytes"),
               .max_deliveries = number("max_deliveries"),
               .visibility = given.milliseconds("visibility"),
               .dedup_window = given.milliseconds("dedup_window"),
               .put = events("put"),
               .duplicate = events("duplicate"),
               .delivered = events("delivered"),
               .acked = events("acked"),
               .returned = events("returned"),
               .released = events("released"),
               .dead = events("dead"),
               .expired = events("expired")});
  recipe.hold_bulk_data();
  recipe.support_quotas({{troupe::private_znodes::relative_data("queues")}});
  serve_methods(recipe, options);
  serve_consumers(recipe, options);
  serve_inspection(recipe, options);
  define_purge(recipe, options);
  define_upkeep(recipe, options);
}

}  // namespace

void register_types(sdk::catalog& types) {
  types.add(
      sdk::recipe_type({.name = "recipe.queue",
                        .summary = "Work queues with priorities, delays, groups and dead letters.",
                        .options = option_specs(),
                        .define = define}));
}

}  // namespace queues

TROUPE_PLUGIN(TROUPE_PLUGIN_NAME, TROUPE_PLUGIN_VERSION, "Work queues", queues::register_types)
