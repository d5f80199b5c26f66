#include "component.hpp"

#include <chrono>
#include <memory>
#include <utility>

#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/idle_objects.hpp>
#include <troupe/sdk/plugin.hpp>

#include "empty_parents.hpp"
#include "methods.hpp"

namespace configuration {
namespace {

constexpr std::chrono::minutes min_idle{10};

std::vector<sdk::option_spec> option_specs() {
  using sdk::option_spec;
  return {option_spec::integer("max_keys",
                               "Maximum number of keys in this mount, including deleted ones.")
              .must_agree()
              .by_default(10'000)
              .between(1, 1'000'000),
          option_spec::bytes("max_value_bytes", "Maximum size of one value.")
              .must_agree()
              .by_default(std::int64_t{256} << 10U)
              .between(1, std::int64_t{512} << 10U),
          option_spec::integer("max_revisions", "Maximum number of revisions that each key keeps. "
                                                "A lowered limit takes effect over the next "
                                                "changes of a key.")
              .must_agree()
              .by_default(100)
              .between(2, revisions_limit),
          option_spec::integer("max_subscribers", "Maximum number of subscribers of one key.")
              .must_agree()
              .by_default(1000)
              .between(1, subscribers_limit),
          sdk::idle_policy_option("the empty parent znode of a purged key", min_idle)};
}

shared_settings settings_of(sdk::recipe& recipe) {
  const auto& given = recipe.options();
  const auto events = [&](const char* event) {
    return recipe.metrics().counter("config_events_total", "Events of configuration keys, by kind.",
                                    {{"event", event}});
  };
  return std::make_shared<const settings>(
      settings{.max_keys = static_cast<std::uint64_t>(given.integer("max_keys")),
               .max_value_bytes = given.bytes("max_value_bytes"),
               .max_revisions = static_cast<std::uint64_t>(given.integer("max_revisions")),
               .max_subscribers = static_cast<std::uint64_t>(given.integer("max_subscribers")),
               .revised = events("revised"),
               .trimmed = events("trimmed"),
               .promoted = events("promoted"),
               .aborted = events("aborted"),
               .adopted = events("adopted"),
               .reverted = events("reverted"),
               .idle = sdk::idle_policy_of(given, min_idle).when_full_after()});
}

/// Reconciles a page of keys. It ends at the first change, to stay within a transaction's budget.
std::string reconcile_page(sdk::txn& txn, const settings& options, const std::string& after) {
  std::string last;
  for (const auto& key : keys_after(txn, after, 100)) {
    key_store{txn, options, key}.reconcile();
    last = key;
    if (txn.has_changes()) break;
  }
  return last;
}

/// The writes of one multi share a budget, as the keys of a release do. Used only on the tree's
/// thread.
class direct_write_checker {
public:
  explicit direct_write_checker(shared_settings options) : options_(std::move(options)) {}

  void operator()(sdk::txn& txn, const sdk::znode& node, std::string_view data) {
    const auto key = key_at(txn, node.path());
    if (!key) return;
    // A transaction that fails may leave its zxid to the next one.
    const transaction current{txn.id(), txn.now().ms};
    if (std::exchange(charged_, {}) != current) budget_ = {};
    key_store{txn, *options_, *key}.check_direct_write(data, budget_);
    charged_ = current;
  }

private:
  using transaction = std::pair<troupe::zxid, std::int64_t>;

  shared_settings options_;
  transaction charged_;  ///< The one that has used `budget_`. Empty after a refusal.
  work_budget budget_;
};

void define(sdk::recipe& recipe) {
  const auto options = settings_of(recipe);
  recipe.support_quotas({{.parent = troupe::private_znodes::relative_data("*"), .slash = '|'}});
  serve_methods(recipe, options);
  define_pruning(recipe, options);
  sdk::report_limits(recipe, "reached max_keys",
                     [options](sdk::txn& txn) { return std::vector{key_limit(txn, *options)}; });
  recipe.on_change(
      [options](sdk::txn& txn, const sdk::change& change) {
        if (const auto key = key_at(txn, change.path)) key_store{txn, *options, *key}.reconcile();
      },
      [options](sdk::txn& txn) { reconcile_page(txn, *options, {}); });
  recipe.guard_data(direct_write_checker{options});
  recipe.before_deletion([options](sdk::txn& txn, const sdk::znode& node) {
    const auto key = key_at(txn, node.path());
    if (key && key_store{txn, *options, *key}.has_znode())
      options->deleted_acls[*key] = txn.acl_of(node);
  });
  // Finds the remaining direct writes that were missed during a leader change.
  recipe.patrol(std::chrono::seconds{30}, [options](sdk::txn& txn, const std::string& after) {
    return reconcile_page(txn, *options, after);
  });
}

}  // namespace

void register_types(sdk::catalog& types) {
  types.add(sdk::recipe_type({.name = "recipe.config",
                              .summary = "Configuration values with history and staged rollouts.",
                              .options = option_specs(),
                              .define = define}));
}

}  // namespace configuration

TROUPE_PLUGIN(TROUPE_PLUGIN_NAME, TROUPE_PLUGIN_VERSION, "Configuration",
              configuration::register_types)
