#include "component.hpp"

#include <chrono>

#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/plugin.hpp>

#include "dns_actor.hpp"

namespace dns {
namespace {

using namespace std::chrono_literals;

std::vector<sdk::option_problem> check_options(const sdk::option_values& options) {
  std::vector<sdk::option_problem> problems;
  const auto& domain = options.text("domain");
  if (domain.size() > 60 || ("." + domain + ".").find("..") != std::string::npos ||
      domain.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-.") != std::string::npos)
    problems.push_back({"domain", "this domain name is not allowed",
                        "write up to 60 lower-case letters, digits, hyphens and dots, with a dot "
                        "only between labels"});
  if (!troupe::is_valid_path(options.text("services")) || options.text("services") == "/")
    problems.push_back(
        {"services", "this is not the path of a mount", "write one such as /troupe/services"});
  if (options.address("listen").port == 0)
    problems.push_back({"listen", "the port cannot be 0, because UDP and TCP need the same port",
                        "write an address such as 127.0.0.1:2153"});
  return problems;
}

}  // namespace

void register_types(sdk::catalog& types) {
  namespace role = troupe::role;
  using sdk::option_spec;
  sdk::component_type type;
  type.name = "gateway.dns";
  type.summary = "Answers DNS queries (SRV, A and AAAA) for the services of recipe.discovery.";
  type.gives = {"resolver", 1};
  type.needs = {{"tree", {role::tree::name, role::tree::version}},
                {"broadcast", {role::broadcast::name, role::broadcast::version}}};
  type.options = {
      option_spec::address("listen",
                           "Address and port on which to answer DNS queries over UDP and TCP.")
          .by_default("127.0.0.1:2153"),
      option_spec::text("domain", "The DNS domain. A service's DNS name is NAME.service.DOMAIN.")
          .by_default("troupe"),
      option_spec::text(
          "services", "Mount path of the recipe.discovery component whose services are published.")
          .by_default("/troupe/services"),
      option_spec::duration("ttl", "How long resolvers may keep a record, in whole seconds.")
          .by_default(0s)
          .between(0s, 24h),
      option_spec::integer("weight_scale",
                           "Factor by which instance weights are multiplied in SRV records, up to "
                           "a weight of 65535. Use 256 for HAProxy, which divides them by 256.")
          .by_default(1)
          .between(1, 65535)};
  type.check = check_options;
  type.declare = [](const sdk::option_values& options, troupe::server_id) {
    return sdk::declarations{.ports = {{"listen", options.address("listen")}},
                             .mounts = {{"services", "recipe.discovery"}}};
  };
  type.on_failure = sdk::failure_policy::dispensable;
  type.factory = [](sdk::component_context& context) {
    return sdk::component_instance{sdk::spawn_pinned<dns_actor>(context.unit, context)};
  };
  types.add(std::move(type));
}

}  // namespace dns

TROUPE_PLUGIN(TROUPE_PLUGIN_NAME, TROUPE_PLUGIN_VERSION, "Service discovery over DNS",
              dns::register_types)
