#include "upkeep.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include <troupe/base/object_owners.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/log.hpp>

#include "health_checker.hpp"

namespace services {
namespace {

using troupe::error_code;
using troupe::milliseconds;

/// A round costs time linear in the number of instances, so a burst of changes shares one.
constexpr milliseconds round_pause{20};
constexpr milliseconds slice_pause{1};
constexpr milliseconds busy_pause{200}, error_pause{10'000};

/// What one transaction has found out about a service.
struct round_result {
  bool loaded = false;  ///< Otherwise the cache needs another transaction.
  bool complete = false;
  std::uint64_t version = 0;
  std::vector<instance> instances;
  std::vector<std::string> removed;
  std::string team = {};  ///< Set if one of `instances` is probed.
};

round_result run_round(sdk::txn& txn, const registry& shared, const std::string& service,
                       const std::set<std::string>& changed, std::uint64_t known) {
  const auto root = existing_child(txn.mount(), service);
  for (const auto& id : changed)
    shared.cache->invalidate(root, id);
  auto budget = cache_budget;
  const auto* view = shared.cache->load(txn, root, budget);
  if (view == nullptr) return {};
  auto changes = view->changes_since(known);
  round_result result{true, changes.complete, view->version(), {}, std::move(changes.removed)};
  for (const auto* current : changes.instances)
    if (!changes.complete || current->is_probed()) result.instances.push_back(*current);
  if (std::ranges::any_of(result.instances, &instance::is_probed))
    result.team = troupe::object_owners{txn.policy(), txn.mount().path()}.of(service);
  service_store{txn, shared, root}.reconcile(*view);
  return result;
}

class upkeep final : public sdk::leader_task {
public:
  upkeep(sdk::leader_context& context, shared_registry shared, const std::string& mount)
      : context_(context), shared_(std::move(shared)), prefix_(mount + "/"),
        checker_(context, *shared_->options,
                 [this](const auto&... verdict) { store(verdict...); }) {
    find_services({});
  }
  /// Only KJ's types could throw.
  ~upkeep() noexcept override {}  // NOLINT(modernize-use-equals-default)

  void changed(const sdk::recipe_change& change) override {
    if (!change.path.starts_with(prefix_)) return;
    const auto rest = std::string_view{change.path}.substr(prefix_.size());
    const auto slash = rest.find('/');
    if (slash != rest.rfind('/') || rest.substr(0, slash) == troupe::private_znodes::root_name)
      return;
    const std::string service{rest.substr(0, slash)};
    if (slash != std::string_view::npos) lanes_[service].changed.emplace(rest.substr(slash + 1));
    request_round(service);
  }

private:
  struct lane {
    bool busy = false;              ///< A round or the pause after it is in progress.
    bool wanted = false;            ///< Something has changed since the last round began.
    std::set<std::string> changed;  ///< The ids that no round has handled yet.
    std::uint64_t version = 0;      ///< What the checker knows; zero for a missing service.
    sdk::timer pause;
  };

  void find_services(const std::string& after) {
    const auto names = std::make_shared<std::vector<std::string>>();
    context_.decide(
        "find services",
        [names, after](sdk::txn& txn) { *names = txn.children(txn.mount(), 100, after); },
        [this, names, after](error_code error, const std::string&) {
          if (error != error_code::ok) {
            finding_ = context_.start_timer(busy_pause, [this, after] { find_services(after); });
            return;
          }
          for (const auto& name : *names)
            request_round(name);
          if (!names->empty()) find_services(names->back());
        });
  }

  void request_round(const std::string& service) {
    auto& own = lanes_[service];
    own.wanted = std::exchange(own.busy, true);
    if (own.wanted) return;
    const auto result = std::make_shared<round_result>();
    const auto ids = std::make_shared<const std::set<std::string>>(std::exchange(own.changed, {}));
    context_.decide(
        "follow service",
        [shared = shared_, service, ids, known = own.version, result](sdk::txn& txn) {
          *result = run_round(txn, *shared, service, *ids, known);
        },
        [this, service, ids, result](error_code error, const std::string& why) {
          if (error == error_code::ok) return round_done(service, *result);
          lanes_.at(service).changed.insert(ids->begin(), ids->end());
          lanes_.at(service).wanted = true;
          if (sdk::is_temporary(error)) return rest_for(service, busy_pause);
          sdk::log::warning(
              "service_upkeep_failed",
              {{"service", service},
               {"reason", why},
               {"do", "if this recurs, fix the cause that the reason names, or report a bug"}});
          rest_for(service, error_pause);
        });
  }

  void round_done(const std::string& service, const round_result& result) {
    auto& own = lanes_.at(service);
    if (result.loaded)
      own.version = result.version;
    else
      own.wanted = true;
    std::set<std::string> ids;
    for (const auto& current : result.instances) {
      checker_.track(service, result.team, current);
      ids.insert(current.endpoint.id);
    }
    if (result.complete) checker_.forget_all_except(service, ids);
    for (const auto& id : result.removed)
      checker_.forget(service, id);
    if (own.version == 0 && !own.wanted)
      lanes_.erase(service);
    else
      rest_for(service, result.loaded ? round_pause : slice_pause);
  }

  void rest_for(const std::string& service, milliseconds pause) {
    lanes_.at(service).pause = context_.start_timer(pause, [this, service] {
      lanes_.at(service).busy = false;
      if (lanes_.at(service).wanted) request_round(service);
    });
  }

  /// After an error, the next probe repeats the verdict.
  void store(const std::string& service, const instance& checked, state health,
             const std::string& reason) {
    context_.decide(
        "store health",
        [shared = shared_, service, id = checked.endpoint.id, token = checked.token, health,
         reason](sdk::txn& txn) {
          service_store stored{txn, *shared, existing_child(txn.mount(), service)};
          const auto found = stored.find(id);
          if (found && found->token == token && found->is_probed())
            stored.set_health(*found, health, reason);
        },
        [service](error_code error, const std::string& why) {
          if (error != error_code::ok && !sdk::is_temporary(error))
            sdk::log::warning(
                "service_upkeep_failed",
                {{"service", service},
                 {"reason", why},
                 {"do", "if this recurs, fix the cause that the reason names, or report a bug"}});
        });
  }

  sdk::leader_context& context_;
  const shared_registry shared_;
  const std::string prefix_;
  health_checker checker_;
  std::map<std::string, lane> lanes_;  ///< By service.
  sdk::timer finding_;
};

}  // namespace

std::unique_ptr<sdk::leader_task> start_upkeep(sdk::leader_context& context, shared_registry shared,
                                               const std::string& mount) {
  return std::make_unique<upkeep>(context, std::move(shared), mount);
}

}  // namespace services
