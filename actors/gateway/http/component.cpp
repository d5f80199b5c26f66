#include "actors/gateway/http/component.hpp"

#include <chrono>

#include <troupe/base/text.hpp>
#include <troupe/roles/admin.hpp>
#include <troupe/roles/broadcast.hpp>
#include <troupe/roles/recipe.hpp>
#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/gateway_auditor.hpp>
#include <troupe/sdk/tls_options.hpp>

#include "actors/gateway/http/http_actor.hpp"

namespace troupe::http {

using namespace std::chrono_literals;
using sdk::option_spec;

namespace {

std::vector<option_spec> options() {
  return {
      option_spec::address("listen",
                           "Address and port; port 0 takes any free port. Unless `admins` is set, "
                           "`admin_routes` is false or access control is on, every client may "
                           "use /status, /commands and the pages of recipes.")
          .by_default("127.0.0.1:2180"),
      option_spec::integer(
          "max_connections",
          "Maximum number of connections. At the limit, a new one replaces the one that has been "
          "idle the longest, or is refused if all are busy. Watches and waiting calls may use "
          "three quarters of the limit, which clients share fairly.")
          .counted_in("connections")
          .by_default(1024)
          .between(1, 10'000)
          .reloadable(),
      option_spec::duration("request_timeout",
                            "A client that takes longer to send a request's headers, or to "
                            "transfer the next 32KiB of a body or a response, is disconnected.")
          .by_default(5s)
          .between(10ms, 1h),
      option_spec::duration("idle_timeout", "Maximum idle time between two requests.")
          .by_default(30s)
          .between(10ms, 24h),
      option_spec::integer("max_list_entries",
                           "Maximum number of list entries in a response from /commands. A longer "
                           "response is cut and marked \"truncated\".")
          .counted_in("entries")
          .by_default(1000)
          .between(1, 100'000)
          .reloadable(),
      option_spec::boolean("api", "Serve the JSON API below /v1, through which callers read and "
                                  "write znodes and call recipes. It needs a gateway.rpc.")
          .by_default(false),
      option_spec::list("allowed_hosts",
                        "Host names, without ports, by which clients may reach every route but "
                        "/health and /metrics; \"*\" allows all. IP addresses and localhost are "
                        "always allowed.")
          .by_default(std::vector<std::string>{}),
      option_spec::text("public_url",
                        "The URL at which a proxy serves this port. Pages of its origin may use "
                        "the API, and no client of the port counts as a loopback client.")
          .not_required()
          .for_example("https://example.com/troupe"),
      option_spec::bytes("max_body_bytes", "Maximum size of the body of a request to the API.")
          .by_default(2 << 20)
          .between(1 << 10, 64 << 20)
          .reloadable(),
      option_spec::bytes(
          "max_held_bytes",
          "Memory for the API's transfers: half for large request bodies, which wait for it up to "
          "request_timeout, and half for unsent output, whose slowest readers are disconnected. If "
          "left out, an eighth of the available memory, from 16MiB to 512MiB.")
          .not_required()
          .between(1 << 20, std::int64_t{1} << 40)
          .for_example("64MiB"),
      option_spec::bytes("max_data_bytes", "Maximum size of a znode's data in an API request.")
          .must_agree()
          .by_default(0xfffff)
          .between(1 << 10, 32 << 20)
          .reloadable()};
}

sdk::declarations declare_http(const sdk::option_values& values, server_id /*self*/) {
  sdk::port_use port{"listen", values.address("listen")};
  if (!sdk::tls_options::of(values).is_mutual()) {
    port.anonymous = values.list("admins").empty();
    if (values.boolean("api")) port.forwards_to = "recipes";
  }
  sdk::declarations declared{.ports = {port}};
  if (values.boolean("api")) {
    declared.roles.push_back(
        {role::recipe::host_name,
         {"api", "the API needs a gateway.rpc; without one, it answers with 501",
          "add `native: { type: gateway.rpc, listen: \"127.0.0.1:2190\" }`, or remove api"}});
  }
  return declared;
}

}  // namespace

sdk::component_type gateway_type() {
  sdk::component_type type;
  type.name = "gateway.http";
  type.summary = "Metrics, health, status, ZooKeeper's admin commands and the JSON API over HTTP.";
  type.gives = {"monitor", 1};
  type.needs = {{"broadcast", {role::broadcast::name, role::broadcast::version}, true},
                {"admin", {role::admin::name, role::admin::version}, true},
                {"recipes", {role::recipe::host_name, role::recipe::host_version}, true}};
  type.needs.push_back(sdk::gateway_auditor::wire());
  type.options = options();
  for (auto& option : access_options())
    type.options.push_back(std::move(option));
  sdk::tls_options::declare(type.options);
  type.check = [](const sdk::option_values& values) {
    auto problems = check_access_options(values);
    sdk::tls_options::check(values, problems);
    for (const std::string name : {"all_commands", "commands_for_any_host"}) {
      if (values.boolean(name) && !values.boolean("admin_routes"))
        problems.push_back({name, name + " has no effect without admin_routes",
                            "set admin_routes to true, or remove " + name});
    }
    if (!values.has("public_url")) return problems;
    if (const auto url = public_url::parse(values.text("public_url")); !url) {
      problems.push_back({"public_url", "this is not a valid http:// or https:// base URL",
                          "write a URL such as https://example.com/troupe, without a query"});
    } else if (url->prefix.ends_with("/ui")) {
      problems.push_back(
          {"public_url", "this URL ends in /ui, which Troupe adds for the console",
           formatted("write {}{}", url->origin, url->prefix.substr(0, url->prefix.rfind('/')))});
    }
    return problems;
  };
  type.declare = declare_http;
  type.on_failure = sdk::failure_policy::dispensable;
  type.factory = [](sdk::component_context& context) {
    return sdk::component_instance{sdk::spawn_pinned<http_actor>(context.unit, context)};
  };
  return type;
}

}  // namespace troupe::http
