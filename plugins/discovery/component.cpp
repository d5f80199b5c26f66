#include "component.hpp"

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/findings.hpp>
#include <troupe/sdk/idle_objects.hpp>
#include <troupe/sdk/leases.hpp>
#include <troupe/sdk/plugin.hpp>

#include "idle_services.hpp"
#include "methods.hpp"
#include "upkeep.hpp"

namespace services {
namespace {

using namespace std::chrono_literals;

std::vector<sdk::option_spec> option_specs() {
  using sdk::option_spec;
  return {
      option_spec::integer("max_services", "Maximum number of services in this mount.")
          .must_agree()
          .by_default(1000)
          .between(1, 1000),
      option_spec::integer("max_instances", "Maximum number of instances of one service.")
          .must_agree()
          .by_default(10'000)
          .between(1, 10'000),
      option_spec::list(
          "check_ranges",
          "Address ranges that TCP and HTTP health checks may connect to, each as ADDRESS/BITS.")
          .must_agree()
          .by_default(std::vector<std::string>{"127.0.0.0/8", "::1/128"}),
      option_spec::duration("check_timeout",
                            "A TCP or HTTP health check without an answer fails after this time.")
          .by_default(2s)
          .between(10ms, 1min),
      option_spec::integer("check_fall",
                           "Consecutive failed checks after which an instance gets no traffic.")
          .must_agree()
          .by_default(3)
          .between(1, 100),
      option_spec::integer("check_rise",
                           "Consecutive passed checks after which a failing instance counts as "
                           "healthy again.")
          .must_agree()
          .by_default(2)
          .between(1, 100),
      option_spec::integer("eject_after", "Number of failure reports within eject_time after "
                                          "which an instance is ejected, unless more than half of "
                                          "the service's healthy instances would then be ejected.")
          .must_agree()
          .by_default(3)
          .between(1, 1000),
      option_spec::duration(
          "eject_time",
          "Duration of a first ejection; repeated ones can last longer. An ejection ends early if "
          "more than half of the service's healthy instances are ejected.")
          .must_agree()
          .by_default(30s)
          .between(100ms, 1h),
      sdk::idle_policy_option("a service without instances", min_idle)};
}

std::vector<sdk::option_problem> check_options(const sdk::option_values& options) {
  auto problems = sdk::check_recipe_options(options);
  const auto& ranges = options.list("check_ranges");
  for (std::size_t i = 0; i < ranges.size(); ++i) {
    if (!address_range::parse(ranges[i]))
      problems.push_back({"check_ranges[" + std::to_string(i) + "]", "this is not an address range",
                          "write one such as 10.0.0.0/8, 10.0.0.5/32 or fd00::/8"});
  }
  return problems;
}

shared_settings settings_of(sdk::recipe& recipe) {
  const auto& given = recipe.options();
  const auto count = [&](const char* name) {
    return static_cast<std::uint32_t>(given.integer(name));
  };
  const auto events = [&](const char* event) {
    return recipe.metrics().counter("service_events_total", "Events of service instances, by kind.",
                                    {{"event", event}});
  };
  std::vector<address_range> ranges;
  for (const auto& text : given.list("check_ranges"))
    if (const auto range = address_range::parse(text)) ranges.push_back(*range);
  return std::make_shared<const settings>(
      settings{.max_services = count("max_services"),
               .max_instances = count("max_instances"),
               .check_ranges = std::move(ranges),
               .check_timeout = given.milliseconds("check_timeout"),
               .check_fall = count("check_fall"),
               .check_rise = count("check_rise"),
               .eject_after = count("eject_after"),
               .eject_time = given.milliseconds("eject_time"),
               .registered = events("registered"),
               .expired = events("expired"),
               .failed = events("failed"),
               .recovered = events("recovered"),
               .ejected = events("ejected"),
               .picked = events("picked"),
               .idle = sdk::idle_policy_of(given, min_idle).when_full_after()});
}

void define_gauges(sdk::recipe& recipe, const shared_registry& shared) {
  auto& metrics = recipe.metrics();
  recipe.measure(
      {metrics.gauge("service_instances", "Instances of all services."),
       metrics.gauge("service_unavailable_instances", "Instances that get no traffic."),
       metrics.gauge("service_outages", "Services that have instances, but no available one.")},
      [shared](sdk::txn& txn, const std::string& name, std::span<double> values) {
        const auto* view = shared->cache->peek(existing_child(txn.mount(), name));
        if (view == nullptr || view->entries().empty()) return;
        const auto all = std::ssize(view->entries());
        const auto unavailable = std::ranges::count_if(view->entries(), [](const auto& entry) {
          return entry.second.decoded.current_state() != state::available;
        });
        values[0] += static_cast<double>(all);
        values[1] += static_cast<double>(unavailable);
        values[2] += unavailable == all ? 1 : 0;
      });
}

/// A service gets a minute to replace its last instance, and to pass the first check.
std::optional<sdk::object_trouble> service_outage(sdk::txn& txn, const registry& shared,
                                                  const std::string& name) {
  const auto service = existing_child(txn.mount(), name);
  const auto found = txn.find(service);
  if (!found || found->stat.cversion == 0) return std::nullopt;  // It has never had an instance.
  if (is_retired(*found) || is_abandoned(txn, service)) return std::nullopt;
  if (found->stat.num_children == 0)
    return sdk::object_trouble{.note = "no instances",
                               .grace = 1min,
                               .sentence =
                                   troupe::formatted("The service {} has no instances.", name)};
  const auto* view = shared.cache->peek(service);
  if (view == nullptr || view->entries().empty()) return std::nullopt;
  const auto has = [&](state wanted) {
    return std::ranges::any_of(view->entries(), [&](const auto& entry) {
      return entry.second.decoded.current_state() == wanted;
    });
  };
  if (has(state::available)) return std::nullopt;
  return sdk::object_trouble{
      .note = troupe::formatted("{} unavailable", view->entries().size()),
      .grace = has(state::starting) ? 1min : 0min,
      .sentence = troupe::formatted("No instance of the service {} is available.", name)};
}

void bound_services(sdk::recipe& recipe, const shared_settings& options) {
  sdk::report_limits(recipe, "reached max_services", [options](sdk::txn& txn) {
    return std::vector{service_limit(txn, *options)};
  });
  remove_idle_services(recipe, options);
}

void define_timers(sdk::recipe& recipe, const shared_registry& shared) {
  const auto service_and_id = [shared](sdk::txn& txn, const std::string& key) {
    const auto slash = key.find('/');
    return std::pair{service_store{txn, *shared, existing_child(txn.mount(), key.substr(0, slash))},
                     key.substr(slash + 1)};
  };
  const auto handler_of = [&](const char* timer) {
    return [service_and_id, timer](sdk::txn& txn, const std::string& key) {
      auto [service, id] = service_and_id(txn, key);
      service.fire(timer, id);
    };
  };
  recipe.on_timer(readmit_timer, handler_of(readmit_timer));
  for (const auto* timer : {expiry_timer, silence_timer, drain_timer, drain_end_timer}) {
    const auto length = [service_and_id, timer](sdk::txn& txn, const std::string& key) {
      auto [service, id] = service_and_id(txn, key);
      const auto found = service.find(id);
      return found && found->valid ? service.lease_length(timer, *found) : 0ms;
    };
    sdk::on_lease_end(recipe, timer, length, handler_of(timer));
  }
}

void define(sdk::recipe& recipe) {
  const auto shared = std::make_shared<const registry>(registry{settings_of(recipe)});
  // Curator takes every child of the mount for a service.
  recipe.hide_private_znode();
  recipe.support_quotas({});  // Its private znodes only name timers, which count anyway.
  serve_methods(recipe, shared);
  define_timers(recipe, shared);
  recipe.while_leading(
      [shared, mount = recipe.options().text("mount")](sdk::leader_context& context) {
        return start_upkeep(context, shared, mount);
      });
  define_gauges(recipe, shared);
  bound_services(recipe, shared->options);
  sdk::report_objects(recipe,
                      {"discovery_service_down", "services without an available instance",
                       "run `troupe service list SERVICE`. Repair an instance, or remove a retired "
                       "service with `troupe service delete`"},
                      [shared](sdk::txn& txn, const std::string& name) {
                        return service_outage(txn, *shared, name);
                      });
}

}  // namespace

void register_types(sdk::catalog& types) {
  auto type = sdk::recipe_type({.name = "recipe.discovery",
                                .summary = "Service instances, health checks and load balancing.",
                                .options = option_specs(),
                                .define = define});
  type.check = check_options;
  types.add(std::move(type));
}

}  // namespace services

TROUPE_PLUGIN(TROUPE_PLUGIN_NAME, TROUPE_PLUGIN_VERSION, "Service discovery",
              services::register_types)
