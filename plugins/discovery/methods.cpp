#include "methods.hpp"

#include <algorithm>
#include <vector>

#include <capnp/schema.h>

#include <troupe/base/json_keys.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/foreign_znodes.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "deregistrations.hpp"
#include "health_checker.hpp"
#include "idle_services.hpp"
#include "schemas/discovery.capnp.h"

namespace services {
namespace {

namespace api = troupe::api::discovery;
using api::Services;
using sdk::view_of;
using troupe::error_code;

/// The ids of 10,000 unavailable instances must fit into the service's znode.
constexpr std::size_t max_id_bytes = 100;
constexpr std::size_t max_label_bytes = 64, max_tags = 16, max_excluded = 100;

void expect(bool holds, const char* advice) {
  if (!holds) sdk::txn::refuse(error_code::bad_arguments, advice);
}

bool consists_of(std::string_view text, std::string_view punctuation) {
  return std::ranges::all_of(text, [&](char character) {
    return troupe::ascii::is_alnum(character) ||
           punctuation.find(character) != std::string_view::npos;
  });
}

std::string label_of(capnp::Text::Reader given, const sdk::znode& service) {
  sdk::txn::check_limit("the maximum length of a zone or tag", given.size(), max_label_bytes,
                        service);
  expect(consists_of(view_of(given), "._-:=/"),
         "a zone or tag may contain only ASCII letters, digits and . _ - : = /");
  return given;
}

void write_instance(const instance& from, api::Instance::Builder to) {
  to.setId(from.endpoint.id);
  to.setAddress(from.endpoint.address);
  to.setPort(from.endpoint.port);
  to.setWeight(from.endpoint.weight);
  to.setZone(from.endpoint.zone);
  auto tags = to.initTags(static_cast<unsigned>(from.endpoint.tags.size()));
  for (unsigned i = 0; i < tags.size(); ++i)
    tags.set(i, from.endpoint.tags[i]);
  to.setLoad(from.endpoint.load);
  to.setState(static_cast<api::State>(from.current_state()));
  to.setReason(from.reason());
  to.setFailingSinceMs(from.failing_since_ms);
}

// ---------------------------------------------------------------- instances

instance instance_of(Services::RegisterParams::Reader params, const sdk::znode& service) {
  instance made;
  made.valid = true;
  auto& endpoint = made.endpoint;
  endpoint.address = view_of(params.getAddress());
  endpoint.port = params.getPort();
  expect(parse_ip(endpoint.address) ||
             (is_host(endpoint.address) && consists_of(endpoint.address, "._-")),
         "address must be an IP address or a host name, without a port");
  expect(endpoint.port != 0, "port must be from 1 to 65535");
  endpoint.id =
      params.getId().size() == 0 ? host_and_port(endpoint) : std::string{view_of(params.getId())};
  sdk::txn::check_limit(params.getId().size() == 0
                            ? "the maximum length of HOST:PORT as the default id"
                            : "the maximum length of an id",
                        endpoint.id.size(), max_id_bytes, service);
  endpoint.weight = params.getWeight();
  sdk::txn::check_limit("the maximum weight", endpoint.weight, max_weight, service);
  endpoint.zone = label_of(params.getZone(), service);
  sdk::txn::check_limit("the maximum number of tags of an instance", params.getTags().size(),
                        max_tags, service);
  for (const auto tag : params.getTags())
    expect(!endpoint.tags.emplace_back(label_of(tag, service)).empty(), "a tag must not be empty");
  const auto in_range = [](std::int64_t ms) {
    return ms >= min_interval_ms && ms <= max_interval_ms;
  };
  made.ttl_ms = params.getTtlMs();
  expect(made.ttl_ms == 0 || in_range(made.ttl_ms), "a TTL must be from 100ms to 24h");
  made.check = view_of(params.getCheck());
  made.interval_ms = params.getIntervalMs();
  expect(in_range(made.interval_ms), "the interval of a check must be from 100ms to 24h");
  if (made.is_probed()) made.health = state::starting;
  return made;
}

/// Judges a call that resumes the registration `token`. Returns the token to answer with if the
/// znode must stay, and nothing if the id is vacant or still has the caller's old registration.
std::optional<std::uint64_t> token_without_change(sdk::txn& txn, const sdk::znode& node,
                                                  std::uint64_t token) {
  if (token == 0) return std::nullopt;
  if (is_deregistered(txn, node, token))
    sdk::txn::refuse(error_code::no_node,
                     node.path() +
                         " has been deregistered; to add it again, start a new registration");
  const auto found = txn.find(node);
  if (!found) return std::nullopt;
  // The caller may have missed the answer to an earlier call.
  if (txn.session() && found->stat.ephemeral_owner == txn.session()) return found->stat.czxid.value;
  if (found->stat.czxid.value == token) return std::nullopt;
  return token;
}

/// A server listens on such an address, but a client that connects to it reaches its own host.
bool is_wildcard_address(const std::string& address) {
  const auto ip = parse_ip(address);
  if (!ip) return address.find_first_not_of("0.") == std::string::npos;
  return ip == parse_ip("::") || ip == parse_ip("0.0.0.0");
}

/// No host name consists of digits and dots only.
bool is_mistyped_ipv4(const std::string& address) {
  return address.find_first_not_of("0123456789.") == std::string::npos && !parse_ip(address);
}

/// An instance that was registered with an unusable address can renew its registration.
void check_new_address(sdk::txn& txn, service_store& service, const instance& added) {
  const auto& address = added.endpoint.address;
  const bool is_wildcard = is_wildcard_address(address);
  if (!is_wildcard && !is_mistyped_ipv4(address)) return;
  if (!txn.has_level(troupe::feature_level::v0_9)) return;
  if (const auto stored = service.find(added.endpoint.id);
      stored && stored->endpoint.address == address)
    return;
  if (!is_wildcard)
    sdk::txn::refuse(error_code::bad_arguments,
                     troupe::formatted("clients cannot connect to {}, which is no IP address; "
                                       "write four numbers from 0 to 255, without leading zeros",
                                       address));
  sdk::txn::refuse(
      error_code::bad_arguments,
      troupe::formatted("clients cannot connect to {}, which only makes a server "
                        "listen on all interfaces; register the host's address or name",
                        address));
}

void register_instance(sdk::txn& txn, const registry& shared,
                       Services::RegisterParams::Reader params,
                       Services::RegisterResults::Builder results) {
  service_store service{txn, shared, txn.mount() / params.getService()};
  txn.require(service.root(), troupe::permission_create);
  const auto added = instance_of(params, service.root());
  const auto node = service.root() / added.endpoint.id;
  results.setId(added.endpoint.id);
  if (const auto token = token_without_change(txn, node, params.getResumes()))
    return results.setToken(*token);
  if (params.getResumes() == 0) {
    txn.require_trimmed_name(service.root());
    check_new_address(txn, service, added);
  }
  txn.require_room();
  if (const auto objection =
          added.is_probed() ? check_objection(*shared.options, added) : std::nullopt)
    sdk::txn::refuse(error_code::bad_arguments, *objection);
  expect(added.ttl_ms != 0 || txn.session(),
         "an instance needs a session or a TTL; register in a session, or pass ttl_ms");
  if (txn.find(node)) txn.require(service.root(), troupe::permission_delete);
  service.add(added);
  results.setToken(txn.id().value);
}

void deregister(sdk::txn& txn, const registry& shared, Services::DeregisterParams::Reader params,
                Services::DeregisterResults::Builder results) {
  service_store service{txn, shared, txn.mount() / params.getService()};
  txn.require(service.root(), troupe::permission_delete);
  const auto id = (service.root() / params.getId()).name();
  const auto found = service.find(id);
  if (found && params.getToken() != 0 && params.getToken() != found->token) return;
  // The registrant of a missing instance may only be paused, so it needs the record and the drain.
  if (params.getToken() == 0 && txn.find(txn.mount()))
    record_deregistration(txn, *shared.options, service.root() / id);
  if (!found) return;
  // A registrant passes its token when it stops, and a restart must not end an operator's drain.
  if (params.getToken() == 0 || !txn.has_level(troupe::feature_level::v0_9))
    service.remember_drain(id, false);
  service.deregister(id);
  results.setRemoved(true);
}

void heartbeat(sdk::txn& txn, const registry& shared, Services::HeartbeatParams::Reader params,
               Services::HeartbeatResults::Builder /*results*/) {
  service_store service{txn, shared, txn.mount() / params.getService()};
  service.heartbeat(service.open(view_of(params.getId()), troupe::permission_write));
}

void update(sdk::txn& txn, const registry& shared, Services::UpdateParams::Reader params,
            Services::UpdateResults::Builder /*results*/) {
  service_store service{txn, shared, txn.mount() / params.getService()};
  auto changed = service.open(view_of(params.getId()), troupe::permission_write);
  const auto weight = params.getWeight(), load = params.getLoad();
  expect(std::min(weight, load) >= -1 && std::max(weight, load) >= 0,
         "pass a weight or a load; neither may be negative");
  if (weight >= 0) changed.endpoint.weight = static_cast<std::uint32_t>(weight);
  if (load >= 0) changed.endpoint.load = static_cast<std::uint32_t>(load);
  sdk::txn::check_limit("the maximum weight", changed.endpoint.weight, max_weight, service.root());
  service.save(changed);
}

void drain(sdk::txn& txn, const registry& shared, Services::DrainParams::Reader params,
           Services::DrainResults::Builder /*results*/) {
  service_store service{txn, shared, txn.mount() / params.getService()};
  if (const auto node = service.root() / params.getId();
      !params.getDraining() && !txn.find(node) && service.remembers_drain(node.name())) {
    txn.require(node, troupe::permission_write);
    return service.remember_drain(node.name(), false);
  }
  auto changed = service.open(view_of(params.getId()), troupe::permission_write);
  changed.draining = params.getDraining();
  service.remember_drain(changed.endpoint.id, changed.draining);
  service.save(changed);
}

void report_failure(sdk::txn& txn, const registry& shared,
                    Services::ReportFailureParams::Reader params,
                    Services::ReportFailureResults::Builder results) {
  service_store service{txn, shared, txn.mount() / params.getService()};
  auto failed = service.open(view_of(params.getId()), troupe::permission_write);
  if (const auto* view = shared.cache->load_for_call(txn, service.root()))
    results.setEjected(service.report_failure(std::move(failed), *view));
}

void get_instance(sdk::txn& txn, const registry& shared, Services::GetParams::Reader params,
                  Services::GetResults::Builder results) {
  service_store service{txn, shared, txn.mount() / params.getService()};
  const auto found = service.open(view_of(params.getId()), troupe::permission_read);
  write_instance(found, results.initInstance());
  results.setToken(found.token);
}

// ---------------------------------------------------------------- services

/// The caller's grant on the service covers its instances, so only their ACLs can hide them.
id_filter readable_instances(sdk::txn& txn, const sdk::znode& service) {
  return [&txn, service](const std::string& id) {
    return txn.acl_allows(existing_child(service, id), troupe::permission_read, txn.caller());
  };
}

troupe::discovery::pick_options options_of(Services::PickParams::Reader params,
                                           const sdk::znode& service) {
  expect(params.getStrategy() <= api::Strategy::HASH,
         "this server does not know the strategy; choose another, or upgrade the server");
  expect(params.getStrategy() != api::Strategy::HASH || params.getKey().size() > 0,
         "the strategy `hash` needs a key");
  expect(params.getCanaryPercent() <= 100, "canary_percent must be from 0 to 100");
  expect(params.getCanaryPercent() == 0 || params.getCanaryTag().size() > 0,
         "canary_percent needs a canary_tag");
  sdk::txn::check_limit("the maximum number of excluded ids", params.getExclude().size(),
                        max_excluded, service);
  troupe::discovery::pick_options options{
      .by = static_cast<troupe::discovery::strategy>(params.getStrategy()),
      .key = view_of(params.getKey()),
      .zone = view_of(params.getZone()),
      .tag = view_of(params.getTag()),
      .canary_tag = view_of(params.getCanaryTag()),
      .canary_percent = params.getCanaryPercent()};
  for (const auto id : params.getExclude())
    options.exclude.push_back(view_of(id));
  return options;
}

void pick(sdk::txn& txn, const registry& shared, Services::PickParams::Reader params,
          Services::PickResults::Builder results) {
  const auto service = txn.mount() / params.getService();
  txn.require(service, troupe::permission_read);
  auto options = options_of(params, service);
  const bool uses_key = params.getStrategy() == api::Strategy::HASH ||
                        !options.canary_tag.empty() || !options.zone.empty();
  expect(options.key.empty() || uses_key || !txn.has_level(troupe::feature_level::v0_9),
         "a key has no effect with this strategy; choose the strategy `hash`, or omit the key");
  auto* view = shared.cache->load_for_call(txn, service);
  if (view == nullptr) return;
  const auto* chosen = view->picker().pick(options);
  // Few services have closed instances, so the first pick checks only its result.
  options.admits = readable_instances(txn, service);
  if (chosen != nullptr && !options.admits(chosen->id)) chosen = view->picker().pick(options);
  if (chosen == nullptr) {
    sdk::txn::refuse(
        error_code::no_node,
        troupe::formatted("the service {} has no available instance that matches ({} registered); "
                          "list the instances to see their states, or register one",
                          service.name(), view->entries().size()));
  }
  write_instance(view->entries().at(chosen->id).decoded, results.initInstance());
  txn.count(shared.options->picked);
}

void list_instances(sdk::txn& txn, const registry& shared, Services::ListParams::Reader params,
                    Services::ListResults::Builder results) {
  const auto service = txn.mount() / params.getService();
  txn.require(service, troupe::permission_read);
  const auto* view = shared.cache->load_for_call(txn, service);
  if (view == nullptr) return;
  const auto changes = view->changes_since(params.getVersion(), params.getMax(), params.getAfter(),
                                           readable_instances(txn, service));
  results.setVersion(view->version());
  results.setComplete(changes.complete);
  results.setNext(changes.next);
  auto instances = results.initInstances(static_cast<unsigned>(changes.instances.size()));
  for (unsigned i = 0; i < instances.size(); ++i)
    write_instance(*changes.instances[i], instances[i]);
  auto removed = results.initRemoved(static_cast<unsigned>(changes.removed.size()));
  for (unsigned i = 0; i < removed.size(); ++i)
    removed.set(i, changes.removed[i]);
  if (view->version() == params.getVersion()) txn.wait_for(service);
}

void list_services(sdk::txn& txn, Services::ServicesParams::Reader params,
                   Services::ServicesResults::Builder results) {
  const auto [names, next] = txn.readable_page(txn.mount(), 100, view_of(params.getAfter()));
  results.setNext(next);
  auto all = results.initServices(static_cast<unsigned>(names.size()));
  for (unsigned i = 0; i < all.size(); ++i) {
    all[i].setService(names[i]);
    const auto found = txn.find(txn.mount() / names[i]);
    if (!found) continue;
    all[i].setInstances(static_cast<std::uint32_t>(found->stat.num_children));
    all[i].setUnavailable(
        static_cast<std::uint32_t>(decode_unavailable(found->data.view()).size()));
  }
}

void delete_service(sdk::txn& txn, Services::DeleteParams::Reader params,
                    Services::DeleteResults::Builder /*results*/) {
  const auto service = txn.mount() / params.getService();
  txn.require(service, troupe::permission_delete);
  txn.require_at_parent(service, troupe::permission_delete);
  for (const auto& id : txn.children(service, 1)) {
    const auto found = txn.find(existing_child(service, id)).value();
    if (id.size() <= sdk::znode::max_name_bytes && decode_instance(id, found.data.view()).valid)
      sdk::txn::refuse(error_code::not_empty, service.path() + " has instances; deregister them");
  }
  const bool has_expired = forget_service(txn, service);
  if (!sdk::remove_leaf(txn, service) && !has_expired)
    sdk::txn::refuse(
        error_code::no_node,
        troupe::formatted("there is no service {}; list the services", service.name()));
}

// ---------------------------------------------------------------- Prometheus

std::string json_text(const std::string& text) {
  if (consists_of(text, "._-:=/,")) return '"' + text + '"';
  return troupe::json_string(text);
}

const char* state_name(state value) {
  const auto enumerants = capnp::Schema::from<api::State>().getEnumerants();
  return enumerants[static_cast<unsigned>(value)].getProto().getName().cStr();
}

void append_targets(std::string& page, const std::string& service, const service_view& view,
                    const id_filter& is_visible, bool with_unavailable) {
  for (const auto& [id, cached] : view.entries()) {
    const auto current = cached.decoded.current_state();
    const bool is_target = with_unavailable ? cached.decoded.valid : current == state::available;
    if (!is_target || !is_visible(id)) continue;
    const auto& endpoint = cached.decoded.endpoint;
    const auto tags = endpoint.tags.empty() ? "" : "," + troupe::joined(endpoint.tags, ",") + ",";
    page.append(page.empty() ? "" : ",")
        .append(R"({"labels":{"__meta_troupe_service":)")
        .append(json_text(service));
    if (with_unavailable) {
      page.append(R"(,"__meta_troupe_state":)").append(json_text(state_name(current)));
    }
    page.append(R"(,"__meta_troupe_tags":)")
        .append(json_text(tags))
        .append(R"(,"__meta_troupe_zone":)")
        .append(json_text(endpoint.zone))
        .append(R"(},"targets":[)")
        .append(json_text(host_and_port(endpoint)))
        .append("]}");
  }
}

/// A missing service has no targets, because Prometheus keeps its old targets after an error.
std::string http_sd_page(sdk::txn& txn, const registry& shared,
                         troupe::role::recipe::page_request request) {
  const auto path = request.path();
  std::vector<std::string> names;
  if (path == txn.mount().path()) {
    sdk::txn::check_limit("the maximum number of services on one page",
                          txn.child_count(txn.mount()), max_listed_services, txn.mount());
    names = txn.readable_children(txn.mount(), max_listed_services);
    // The page of such a service reports the limit.
    std::erase_if(names, [&](const std::string& name) {
      return txn.child_count(txn.mount() / name) > max_cached_instances;
    });
  } else if (troupe::parent_path(path) == txn.mount().path()) {
    names.emplace_back(troupe::base_name(path));
    txn.require(txn.mount() / names.front(), troupe::permission_read);
  } else {
    sdk::txn::refuse(
        error_code::no_node,
        troupe::formatted("this path is not a service; request {} or a service directly below it",
                          txn.mount().path()));
  }
  std::vector<const service_view*> views;
  auto budget = cache_budget;
  for (const auto& name : names) {
    if (views.emplace_back(shared.cache->load(txn, txn.mount() / name, budget)) != nullptr)
      continue;
    txn.run_again();
    return {};
  }
  std::string page;
  for (std::size_t i = 0; i < names.size(); ++i) {
    append_targets(page, names[i], *views[i], readable_instances(txn, txn.mount() / names[i]),
                   request.has_flag("all"));
  }
  return "[" + page + "]";
}

}  // namespace

void serve_methods(sdk::recipe& recipe, const shared_registry& shared) {
  using methods = Services::Client;
  recipe.serve(&methods::registerRequest, shared, register_instance);
  recipe.serve(&methods::deregisterRequest, shared, deregister);
  recipe.on_timer(forget_deregistrations_timer, [shared](sdk::txn& txn, const std::string& key) {
    forget_deregistrations(txn, *shared->options, key);
  });
  recipe.serve(&methods::heartbeatRequest, shared, heartbeat);
  recipe.serve(&methods::updateRequest, shared, update);
  recipe.serve(&methods::drainRequest, shared, drain);
  recipe.serve(&methods::reportFailureRequest, shared, report_failure);
  recipe.serve(&methods::pickRequest, shared, pick);
  recipe.serve(&methods::listRequest, shared, list_instances);
  recipe.serve(&methods::getRequest, shared, get_instance);
  recipe.serve(&methods::servicesRequest, list_services);
  recipe.serve(&methods::deleteRequest, delete_service);
  recipe.serve_page_with_flags([shared](sdk::txn& txn, troupe::role::recipe::page_request request) {
    return http_sd_page(txn, *shared, request);
  });
}

}  // namespace services
