#include "actors/gateway/http/api/recipe_catalog.hpp"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/version.hpp>

#include "actors/gateway/http/api/errors.hpp"
#include "actors/gateway/http/api/headers.hpp"
#include "actors/gateway/http/api/json.hpp"
#include "actors/gateway/http/api/openapi.hpp"
#include "actors/gateway/http/api/routes.hpp"
#include "actors/gateway/http/console/assets.hpp"

namespace troupe::http {
namespace {

constexpr std::string_view call_prefix = "/v1/recipes/";

/// Returns the component and the method of a path that begins with `call_prefix`.
std::pair<std::string_view, std::string_view> call_target(const api_request& request) {
  const auto rest = std::string_view{request.target.path}.substr(call_prefix.size());
  const auto slash = rest.find('/');
  return {rest.substr(0, slash), slash == rest.npos ? "" : rest.substr(slash + 1)};
}

/// Whether the request only asks which component a type stands for.
bool asks_for_choice(const api_request& request) {
  const auto& path = request.target.path;
  return request.headers.recipe_type && request.method == "GET" && path.starts_with(call_prefix) &&
         path.find('/', call_prefix.size()) == std::string::npos;
}

/// Returns the job of Troupe-Task, which is JOB.RUN.TASK, or an empty name.
std::string_view calling_job(const api_request& request) {
  if (!request.headers.task) return {};
  const std::string_view task = *request.headers.task;
  return task.substr(0, task.find('.'));
}

api_error mapping_error(const sdk::json_error& cause) {
  api_error error{400, cause.code, cause.message, {}, cause.limit, cause.size, cause.field};
  if (cause.from_recipe) {
    if (cause.code != "bad_path" && cause.code != "bad_request") error.status = 409;
  } else if (cause.code == "unknown_method") {
    error.status = 404;
  } else if (cause.code == "limit_exceeded") {
    error.status = 413;
  } else if (cause.code == "invalid_results") {
    error.status = 500;
    error.code = "internal";
  }
  return error;
}

/// Returns how long the gateway lets a call wait.
milliseconds checked_wait(std::int64_t wait_ms, bool may_be_unlimited) {
  constexpr milliseconds unlimited = std::chrono::days{365};
  const milliseconds wait{wait_ms};
  if (may_be_unlimited) return wait_ms < 0 ? unlimited : std::min(wait, unlimited);
  if (wait_ms >= 0 && wait <= api_limits::wait) return wait;
  const auto limit = static_cast<std::uint64_t>(api_limits::wait.count());
  const auto message = formatted(
      "wait_ms must be from 0 to {} for this call; repeat the call to wait longer", limit);
  throw api_error{400, "invalid_value", message, {}, limit, 0, "wait_ms"};
}

std::string listing_entry(const role::recipe::mounted& recipe,
                          const result<sdk::recipe_schema>& schema) {
  json listed{{"component", recipe.component},
              {"type", recipe.type},
              {"mount", recipe.mount},
              {"doc", schema ? schema->doc() : schema.error().message},
              {"methods", json::parse(schema ? schema->methods_json() : "[]")}};
  if (recipe.console_page.size() > 0) listed["page"] = console_page_path(recipe.component);
  return dump(listed);
}

}  // namespace

bool recipe_catalog::serves(const api_request& request) {
  const auto& path = request.target.path;
  return path == "/v1/recipes" || path == "/v1/openapi.json" || path.starts_with(call_prefix) ||
         path.starts_with(console_pages_prefix);
}

bool recipe_catalog::lacks_component(const api_request& request) const {
  if (!request.target.path.starts_with(call_prefix) || asks_for_choice(request)) return false;
  const auto found = components_.find(call_target(request).first);
  const auto& type = request.headers.recipe_type;
  return found == components_.end() || (type && *type != found->second->type);
}

void recipe_catalog::update(const std::vector<role::recipe::mounted>& mounts) {
  // A list that crossed a removal has left a stale entry.
  std::erase_if(components_, [&](const auto& known) {
    return std::ranges::none_of(mounts, [&](const auto& recipe) {
      return recipe.component == known.first && recipe.mount == known.second->mount;
    });
  });
  configured_.clear();
  for (const auto& recipe : mounts) {
    configured_.push_back({recipe.component, recipe.type, recipe.mount});
    // A recipe that is not running is listed without its schema.
    if (!recipe.recipe || components_.contains(recipe.component)) continue;
    auto schema = sdk::recipe_schema::load(recipe.schema, recipe.interfaces);
    auto listed = listing_entry(recipe, schema);
    components_[recipe.component] = std::make_shared<const entry>(
        entry{recipe.type, recipe.mount, std::move(schema), recipe.console_page,
              recipe.uses_retry_store, std::move(listed)});
  }
}

api_plan recipe_catalog::plan(const api_request& request, std::uint64_t random) {
  if (asks_for_choice(request)) {
    allow_parameters(request, {"path"});
  } else {
    allow_parameters(request, {});
    if (request.target.path.starts_with(call_prefix)) return plan_call(request, random);
  }
  allow_methods(request, "GET, HEAD");
  return {role::api::list_mounts{}, [this, &request](const role::api::reply& reply) {
            update(std::get<std::vector<role::recipe::mounted>>(reply.value));
            if (asks_for_choice(request)) return choice(request);
            if (request.target.path.starts_with(console_pages_prefix)) return console_page(request);
            return request.target.path == "/v1/recipes" ? listing() : openapi();
          }};
}

std::string_view recipe_catalog::component_of(const api_request& request) const {
  const auto name = call_target(request).first;
  const auto& type = request.headers.recipe_type;
  if (!type) return name;
  std::vector<const configured_recipe*> candidates;
  for (const auto& recipe : configured_) {
    if (recipe.type != *type) continue;
    if (recipe.component == name) return name;
    candidates.push_back(&recipe);
  }
  if (candidates.size() == 1) return candidates.front()->component;
  if (candidates.empty()) {
    const auto has_name = [&](const configured_recipe& recipe) { return recipe.component == name; };
    if (std::ranges::any_of(configured_, has_name)) return name;
    throw api_error{404, "unknown_recipe",
                    formatted("the server has no component of the type {}; add one to its "
                              "deployment file",
                              *type)};
  }
  std::ranges::sort(candidates, {}, &configured_recipe::component);
  const auto listed = joined(candidates, ", ", [](const configured_recipe* recipe) {
    return recipe->component + " at " + recipe->mount;
  });
  throw api_error{404, "unknown_recipe",
                  formatted("the server has several components of type {}, and none is called {}; "
                            "choose one by its name, or a lock by its whole path: {}",
                            *type, name, listed)};
}

api_response recipe_catalog::choice(const api_request& request) const {
  const auto& type = request.headers.recipe_type.value();
  const auto path = parameter(request, "path");
  const bool has_type = std::ranges::contains(configured_, type, &configured_recipe::type);
  // A path chooses among all components of the type.
  const auto name = path && has_type ? std::string_view{} : component_of(request);
  std::string mounts;
  for (const auto& recipe : configured_) {
    if (name.empty() ? recipe.type != type : recipe.component != name) continue;
    if (!path || path->starts_with(recipe.mount + '/')) {
      return json_response(
          json{{"component", recipe.component}, {"type", recipe.type}, {"mount", recipe.mount}});
    }
    mounts += (mounts.empty() ? "" : " or ") + recipe.mount;
  }
  throw api_error{400, "bad_path",
                  formatted("'{}' must be a path below {}", path.value_or(""), mounts)};
}

api_plan recipe_catalog::plan_call(const api_request& request, std::uint64_t random) const {
  const auto component = component_of(request);
  const auto name = call_target(request).second;
  const auto found = components_.find(component);
  if (found == components_.end()) {
    throw api_error{404, "unknown_recipe",
                    formatted("no running recipe is called '{}'; /v1/recipes lists them, and "
                              "/health names those that have failed",
                              component)};
  }
  const auto& recipe = *found->second;
  if (!recipe.schema) throw api_error{501, "unimplemented", recipe.schema.error().message};
  const auto& schema = *recipe.schema;
  const auto lookup = schema.find(name);
  if (!lookup) throw mapping_error(lookup.error());
  const sdk::json_method& method = **lookup;
  allow_methods(request, "POST");
  check_json_content_type(request);

  const bool has_key = request.headers.idempotency_key.has_value();
  const bool temporary_session = !request.headers.session && !method.sessionless;
  if (!request.headers.session && method.needs_session) throw session_required(method.name);
  if (temporary_session && has_key && method.has_options && !recipe.uses_retry_store)
    throw session_required(method.name + " with an Idempotency-Key");
  const auto request_id = std::max<std::uint64_t>(
      1, has_key ? request_id_for_key(request, found->first + '/' + method.name) : random);
  const bool is_repeated = has_key && request.headers.retry.has_value();
  const auto params =
      schema.encode(method, request.body, request_id, is_repeated, calling_job(request));
  if (!params) throw mapping_error(params.error());
  // A session bounds the wait of a client that has vanished. The retry store keeps a result for
  // the limited wait only, so a longer call could take effect twice.
  const auto wait =
      checked_wait(params->wait_ms, request.headers.session && !recipe.uses_retry_store);
  const auto scope = !has_key                  ? retry_scope::member
                     : request.headers.session ? retry_scope::session
                                               : retry_scope::caller;
  api_plan plan{role::api::call{recipe.mount, method.interface_id, method.ordinal, params->message,
                                method.has_options || recipe.uses_retry_store ? request_id : 0,
                                temporary_session,
                                recipe.uses_retry_store ? std::optional{scope} : std::nullopt,
                                is_repeated},
                [owner = found->second, &schema, &method](const role::api::reply& reply) {
                  api_response response;
                  response.source = std::get<blob>(reply.value);
                  response.encode = [owner, &schema, &method](const blob& message) {
                    const auto results = schema.decode(method, message);
                    if (!results) throw mapping_error(results.error());
                    return *results + "\n";
                  };
                  return response;
                },
                {},
                wait};
  plan.mount = recipe.mount;
  return plan;
}

api_response recipe_catalog::console_page(const api_request& request) const {
  for (const auto& [component, recipe] : components_) {
    if (recipe->console_page.size() > 0 && request.target.path == console_page_path(component))
      return console_file(request, recipe->console_page.view(), javascript_type);
  }
  throw api_error{404, "unknown_route",
                  "no running recipe has this page; /v1/recipes lists the running recipes"};
}

api_response recipe_catalog::listing() const {
  const auto recipes =
      joined(components_, ",", [](const auto& entry) { return entry.second->listed; });
  auto configured = json::array();
  for (const auto& recipe : configured_)
    configured.push_back(
        {{"component", recipe.component}, {"type", recipe.type}, {"mount", recipe.mount}});
  return {200, R"({"configured":)" + dump(configured) + R"(,"recipes":[)" + recipes + "]}\n"};
}

api_response recipe_catalog::openapi() const {
  auto document = builtin_openapi();
  document["info"]["version"] = troupe::version;
  for (const auto& [component, recipe] : components_) {
    if (recipe->schema) document.update(json::parse(recipe->schema->openapi(component)), true);
    document["x-troupe-types"][component] = recipe->type;
  }
  return json_response(document);
}

}  // namespace troupe::http
