#include "idle_services.hpp"

#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <troupe/sdk/idle_objects.hpp>
#include <troupe/sdk/log.hpp>

#include "service_store.hpp"

namespace services {
namespace {

constexpr std::string_view abandoned_mark = "abandoned";

sdk::znode service_marks(sdk::txn& txn) { return txn.private_data() / "marks"; }

/// It has the service's czxid if a call has created the service. A write to the service's own znode
/// would reach its watchers.
sdk::znode service_mark(sdk::txn& txn, const sdk::znode& service) {
  return existing_child(service_marks(txn), service.name());
}

/// Ends the finding of a vacant service that was not retired.
void abandon_service(sdk::txn& txn, const sdk::znode& service) {
  if (is_retired(txn.find(service).value()) || is_abandoned(txn, service)) return;
  txn.put(service_mark(txn, service), abandoned_mark);
  txn.after_commit([name = service.name()] {
    sdk::log::warning("service_expired",
                      {{"service", name},
                       {"reason", "its last instance was lost, and none has returned"},
                       {"do", "start an instance if the service is still needed; the finding "
                              "discovery_service_down no longer covers it"}});
  });
}

void expire_service(sdk::txn& txn, const sdk::znode& service) {
  abandon_service(txn, service);
  txn.remove_some(service_mark(txn, service));
  txn.remove(service);
}

bool is_foreign_service(sdk::txn& txn, const sdk::znode& service, const troupe::stat& stat) {
  const auto mark = txn.find(service_mark(txn, service));
  return !mark || mark->stat.czxid != stat.czxid;
}

bool is_removable(sdk::txn& txn, const sdk::znode& service,
                  const troupe::tree_view::node_facts& found) {
  return is_vacant(found) && !sdk::has_own_acl(txn, service) && !sdk::has_own_quota(txn, service);
}

/// Removes the caller's service that has been vacant for the longest time, if there is one.
/// Services with known watches go last.
bool evict_service(sdk::txn& txn) {
  auto* const room = txn.room();
  std::optional<std::pair<std::tuple<bool, bool, troupe::zxid>, sdk::znode>> oldest;
  for (const auto& name : txn.children(txn.mount(), max_listed_services)) {
    const auto service = existing_child(txn.mount(), name);
    const auto found = txn.find(service).value();
    if (!is_vacant(found)) continue;
    const std::tuple order{room != nullptr && room->is_watched(service.path()),
                           is_foreign_service(txn, service, found.stat), found.stat.pzxid};
    if ((!oldest || order < oldest->first) &&
        txn.allows(service, troupe::permission_delete, txn.caller()) &&
        is_removable(txn, service, found))
      oldest.emplace(order, service);
  }
  if (!oldest) return false;
  expire_service(txn, oldest->second);
  if (room != nullptr) {
    room->note_removal(oldest->second.path(), "the number of objects in " + txn.mount().path(),
                       txn.elapsed());
    room->withdraw(oldest->second.path());
  }
  sdk::record_expired(txn, {oldest->second});
  return true;
}

/// Each new leader writes the service's znode, so only changes of the instances count as a use.
std::optional<troupe::reclaimable> inspect_service(sdk::txn& txn, const settings& options,
                                                   const sdk::znode& service,
                                                   sdk::idle_clock& idle) {
  // The clock learns the age of zxids from these znodes.
  for (const auto& dated : {service, service_mark(txn, service)})
    static_cast<void>(idle.is_idle(txn, dated));
  const auto found = txn.find(service);
  if (!found || found->kind != troupe::node_kind::persistent || !idle.is_old(found->stat.pzxid) ||
      !is_removable(txn, service, *found))
    return std::nullopt;
  if (idle.period() == options.idle.period) abandon_service(txn, service);
  troupe::reclaimable data{.last_used = found->stat.pzxid,
                           .is_foreign = is_foreign_service(txn, service, found->stat)};
  data.size.add(service.path(), found->stat.data_length);
  return data;
}

/// Removes the marks of the services that ZooKeeper clients have deleted.
std::string remove_stray_marks(sdk::txn& txn, std::string position) {
  for (const auto& mark : sdk::list_children(service_marks)(txn, position))
    if (!txn.find(existing_child(txn.mount(), mark.name()))) txn.remove_some(mark);
  return position;
}

}  // namespace

void create_service(sdk::txn& txn, const settings& options, const sdk::znode& service) {
  const auto limit = service_limit(txn, options);
  const bool expires = options.idle.period.count() != 0;
  if (!sdk::has_share(txn, limit) && !(expires && evict_service(txn)))
    sdk::require_share(txn, limit);
  txn.ensure(service);
  if (options.idle.is_timed) return;
  // A few services are no reason to create `.sdk`, which keeps clients from deleting the mount.
  if (!txn.find(txn.private_root(false)) && sdk::count_objects(txn, limit) <= limit.max / 10)
    return;
  txn.remove_some(service_mark(txn, service));
  txn.ensure(service_mark(txn, service));
}

bool forget_service(sdk::txn& txn, const sdk::znode& service) {
  txn.remove_some(service_mark(txn, service));
  return sdk::forget_expired(txn, service);
}

bool is_abandoned(sdk::txn& txn, const sdk::znode& service) {
  const auto mark = txn.find(service_mark(txn, service));
  return mark && mark->data.view() == abandoned_mark &&
         mark->stat.mzxid > txn.find(service).value().stat.pzxid;
}

void remove_idle_services(sdk::recipe& recipe, const shared_settings& options) {
  const auto inspect = [options](sdk::txn& txn, const sdk::znode& service, sdk::idle_clock& idle) {
    return inspect_service(txn, *options, service, idle);
  };
  const auto remove = [](sdk::txn& txn, const sdk::znode& service, sdk::idle_clock&) {
    expire_service(txn, service);
    return 1;
  };
  sdk::remove_idle_objects(recipe, options->idle, {inspect, remove, [options](sdk::txn& txn) {
                                                     return service_limit(txn, *options);
                                                   }});
  recipe.patrol(std::chrono::minutes{1}, remove_stray_marks);
}

}  // namespace services
