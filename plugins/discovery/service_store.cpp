#include "service_store.hpp"

#include <algorithm>
#include <chrono>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/sdk/foreign_znodes.hpp>
#include <troupe/sdk/leases.hpp>
#include <troupe/sdk/log.hpp>

#include "idle_services.hpp"

namespace services {
namespace {

constexpr std::uint32_t max_ejection_factor = 10;
constexpr std::size_t max_readmissions_at_once = 2;
constexpr troupe::milliseconds expiry_retry{5000};
/// How often a drain checks that its instance still exists.
constexpr troupe::milliseconds drain_check_period = std::chrono::minutes{10};
/// A drain outlasts its instance by this time, which covers a long repair.
constexpr troupe::milliseconds drain_memory = std::chrono::days{7};
constexpr std::string_view retired_data = R"({"unavailable":[],"retired":true})";

struct ejection_census {
  std::size_t healthy = 0;  ///< Available or ejected.
  std::vector<const instance*> ejected;
};

ejection_census census_of(const service_view& view) {
  ejection_census counted;
  for (const auto& [id, cached] : view.entries()) {
    const auto current = cached.decoded.current_state();
    if (current == state::ejected) counted.ejected.push_back(&cached.decoded);
    if (current == state::ejected || current == state::available) ++counted.healthy;
  }
  return counted;
}

}  // namespace

sdk::shared_limit service_limit(const sdk::txn& txn, const settings& options) {
  return {"max_services", options.max_services, txn.mount(), txn.mount()};
}

bool is_vacant(const troupe::tree_view::node_facts& service) {
  return service.stat.num_children == 0 && service.stat.cversion != 0 &&
         (service.data.view() == encode_unavailable({}) || service.data.view() == retired_data);
}

bool is_retired(const troupe::tree_view::node_facts& service) {
  // A ZooKeeper client's instance comes and goes without a write of the service's data.
  return service.data.view() == retired_data && service.stat.pzxid <= service.stat.mzxid;
}

std::optional<instance> service_store::find(const std::string& id) {
  const auto found = txn_.find(existing_child(root_, id));
  if (!found) return std::nullopt;
  auto decoded = decode_instance(id, found->data.view());
  decoded.token = found->stat.czxid.value;
  return decoded;
}

instance service_store::open(std::string_view id, troupe::permission wanted) {
  const auto node = root_ / id;
  txn_.require(node, wanted);
  auto found = find(node.name());
  if (!found) {
    sdk::txn::refuse(
        troupe::error_code::no_node,
        troupe::formatted("the service {} has no instance {}; list the instances, or register it",
                          root_.name(), node.name()));
  }
  if (!found->valid) {
    sdk::txn::refuse(troupe::error_code::marshalling_error,
                     node.path() + " holds no valid instance record; deregister it");
  }
  return *std::move(found);
}

void service_store::inherit_state(instance& added) {
  const auto& id = added.endpoint.id;
  const auto old = find(id);
  added.draining = old ? old->draining : remembers_drain(id);
  if (old && old->health == state::available && old->check == added.check &&
      old->endpoint.address == added.endpoint.address && old->endpoint.port == added.endpoint.port)
    added.health = state::available;
}

void service_store::add(instance added) {
  inherit_state(added);
  const auto node = root_ / added.endpoint.id;
  if (!txn_.find(root_)) create_service(txn_, options_, root_);
  sdk::remove_leaf(txn_, node);
  sdk::txn::check_limit("max_instances", txn_.child_count(root_) + 1, options_.max_instances,
                        root_);
  const auto data = encode_instance(curator_document(root_.name(), added, txn_.now().ms), added);
  if (added.ttl_ms == 0)
    txn_.create_ephemeral(node, data);
  else
    txn_.create(node, data);
  publish(added.endpoint.id, added.is_withheld());
  restart_timers(added);
  if (added.draining) remember_drain(added.endpoint.id, true);
  txn_.count(options_.registered);
}

void service_store::save(const instance& changed) {
  const auto node = existing_child(root_, changed.endpoint.id);
  const auto found = txn_.find(node);
  if (!found) return;
  const auto data = encode_instance(found->data.view(), changed);
  if (data == found->data.view()) return;
  txn_.put(node, data);
  publish(changed.endpoint.id, changed.is_withheld());
}

void service_store::remove(const std::string& id) {
  if (sdk::remove_leaf(txn_, existing_child(root_, id))) publish(id, false);
  for (const auto* timer : {expiry_timer, silence_timer})
    sdk::cancel_lease(txn_, timer, timer_key(id));
}

void service_store::deregister(const std::string& id) {
  remove(id);
  if (txn_.child_count(root_) == 0) txn_.put(root_, retired_data);
}

void service_store::publish(const std::string& id, bool withheld) {
  const auto found = txn_.find(root_);
  auto ids = decode_unavailable(found ? found->data.view() : "");
  if (withheld)
    ids.insert(id);
  else
    ids.erase(id);
  txn_.put(root_, encode_unavailable(ids));
  cache_.invalidate(root_, id);
}

// ---------------------------------------------------------------- health

void service_store::heartbeat(instance beating) {
  restart_timers(beating);
  if (std::exchange(beating.expired, false)) save(beating);
  if (beating.check != "ttl" || beating.health == state::available) return;
  if (++beating.passes < options_.check_rise) return save(beating);
  set_health(std::move(beating), state::available, {});
}

void service_store::set_health(instance checked, state health, const std::string& reason) {
  const auto before = std::exchange(checked.health, health);
  checked.passes = 0;
  checked.failure = reason;
  if (before != health) checked.failing_since_ms = health == state::failing ? txn_.now().ms : 0;
  save(checked);
  if (before == health) return;
  if (before == state::failing) txn_.count(options_.recovered);
  if (health != state::failing) return;
  txn_.count(options_.failed);
  txn_.after_commit([service = root_.name(), id = checked.endpoint.id, reason] {
    sdk::log::warning("service_check_failed",
                      {{"service", service},
                       {"instance", id},
                       {"reason", reason},
                       {"do", "fix the instance or its check; it is unavailable until then"}});
  });
}

bool service_store::report_failure(instance failed, const service_view& view) {
  if (failed.current_state() != state::available) return failed.ejected;
  const auto now = txn_.elapsed().ms, period = options_.eject_time.count();
  if (failed.failures == 0 || now - failed.first_failure_ms > period) {
    failed.failures = 0;
    failed.first_failure_ms = now;
  }
  failed.failures = std::min(failed.failures + 1, options_.eject_after);
  const auto census = census_of(view);
  if (failed.failures == options_.eject_after &&
      2 * (census.ejected.size() + 1) <= census.healthy) {
    if (now - failed.ejected_until_ms > max_ejection_factor * period) failed.ejections = 0;
    failed.ejections = std::min(failed.ejections + 1, max_ejection_factor);
    failed.ejected = true;
    failed.ejected_until_ms = now + failed.ejections * period;
    failed.failures = 0;
    failed.first_failure_ms = 0;
    txn_.set_elapsed_timer(readmit_timer, timer_key(failed.endpoint.id), {failed.ejected_until_ms});
    txn_.count(options_.ejected);
  }
  save(failed);
  return failed.ejected;
}

void service_store::reconcile(const service_view& view) {
  const auto found = txn_.find(root_);
  if (!found) return;
  std::set<std::string> withheld;
  for (const auto& [id, cached] : view.entries())
    if (cached.decoded.is_withheld()) withheld.insert(id);
  if (view.needs_new_version() || withheld != decode_unavailable(found->data.view()))
    txn_.put(root_, is_retired(*found) ? std::string{retired_data} : encode_unavailable(withheld));

  // Other instances may have left or failed since an ejection. Each write can be 1 MiB, and it
  // causes another run.
  auto census = census_of(view);
  const auto allowed = std::min(census.ejected.size(), census.healthy / 2);
  std::ranges::stable_sort(census.ejected, {}, &instance::ejected_until_ms);
  census.ejected.resize(std::min(census.ejected.size() - allowed, max_readmissions_at_once));
  for (const auto* ejected : census.ejected) {
    auto readmitted = *ejected;
    readmitted.ejected = false;
    save(readmitted);
  }
}

// ---------------------------------------------------------------- timers

std::string service_store::timer_key(const std::string& id) const {
  return root_.name() + "/" + id;
}

troupe::milliseconds service_store::lease_length(std::string_view timer, const instance& of) const {
  if (timer == expiry_timer) return troupe::milliseconds{std::min(of.ttl_ms, max_interval_ms)};
  const bool applies = timer == silence_timer && of.check == "ttl";
  return troupe::milliseconds{applies ? of.interval_ms * options_.check_fall : 0};
}

void service_store::restart_timers(const instance& of) {
  for (const auto* timer : {expiry_timer, silence_timer})
    if (const auto length = lease_length(timer, of); length.count() != 0)
      sdk::renew_lease(txn_, timer, timer_key(of.endpoint.id), length);
}

bool service_store::remembers_drain(const std::string& id) {
  return sdk::has_lease(txn_, drain_timer, timer_key(id)) ||
         sdk::has_lease(txn_, drain_end_timer, timer_key(id));
}

void service_store::remember_drain(const std::string& id, bool draining) {
  sdk::cancel_lease(txn_, drain_end_timer, timer_key(id));
  if (draining)
    sdk::renew_lease(txn_, drain_timer, timer_key(id), drain_check_period);
  else
    sdk::cancel_lease(txn_, drain_timer, timer_key(id));
}

/// A timer has no caller whose permissions could justify deleting other clients' znodes.
void service_store::expire(instance due) {
  const auto id = due.endpoint.id;
  if (!due.expired) txn_.count(options_.expired);
  if (txn_.child_count(existing_child(root_, id)) == 0) return remove(id);
  sdk::renew_lease(txn_, expiry_timer, timer_key(id), expiry_retry);
  due.expired = true;
  save(due);
}

/// The timer may stem from an earlier registration with the same id.
void service_store::fire(std::string_view timer, const std::string& id) {
  auto found = find(id);
  if (!found && timer == drain_timer)
    sdk::renew_lease(txn_, drain_end_timer, timer_key(id), drain_memory);
  if (!found || !found->valid) return;
  if (timer == drain_timer) {
    remember_drain(id, found->draining);
  } else if (timer == expiry_timer && found->ttl_ms != 0) {
    expire(*std::move(found));
  } else if (timer == silence_timer && found->check == "ttl") {
    set_health(*found, state::failing,
               "the instance has stopped sending heartbeats, or has sent none; with a ttl check, "
               "the service itself must send them, for example with `troupe service heartbeat`");
  } else if (timer == readmit_timer && found->ejected &&
             found->ejected_until_ms <= txn_.elapsed().ms) {
    found->ejected = false;
    save(*found);
  }
}

}  // namespace services
