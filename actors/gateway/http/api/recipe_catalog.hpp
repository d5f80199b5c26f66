/// The routes that derive from the schemas of the mounted recipes.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <troupe/sdk/recipe_schema.hpp>

#include "actors/gateway/http/api/message.hpp"

namespace troupe::http {

/// Plans `/v1/recipes`, `/v1/openapi.json` and `/ui/pages`. It keeps the loaded schema of each
/// recipe until a reload removes that recipe.
class recipe_catalog {
public:
  [[nodiscard]] static bool serves(const api_request& request);
  /// Whether `update` must come before `plan`, because the request names an unknown component, or
  /// the choice of one depends on the list of all components.
  [[nodiscard]] bool lacks_component(const api_request& request) const;
  void update(const std::vector<role::recipe::mounted>& mounts);
  void remove(const std::string& component) { components_.erase(component); }

  /// `random` becomes the request id of a call without an Idempotency-Key. The plan must not
  /// outlive the catalog or the request. Throws `api_error`.
  api_plan plan(const api_request& request, std::uint64_t random);

private:
  struct configured_recipe {
    std::string component, type, mount;
  };
  struct entry {
    std::string type;
    std::string mount;
    result<sdk::recipe_schema> schema;  ///< A plugin need not embed its schema.
    blob console_page;                  ///< Null if the plugin has no page.
    bool uses_retry_store = false;
    std::string listed = {};  ///< Its JSON object in `/v1/recipes`, which each new client reads.
  };

  /// Returns the component that a request means. With Troupe-Recipe-Type, the name in its path is
  /// only the default (docs/use/finding-recipes.md). Throws `api_error` if the type is ambiguous.
  [[nodiscard]] std::string_view component_of(const api_request& request) const;
  [[nodiscard]] api_response choice(const api_request& request) const;
  [[nodiscard]] api_plan plan_call(const api_request& request, std::uint64_t random) const;
  [[nodiscard]] api_response console_page(const api_request& request) const;
  [[nodiscard]] api_response listing() const;
  [[nodiscard]] api_response openapi() const;

  /// An open call shares the entry of its recipe.
  std::map<std::string, std::shared_ptr<const entry>, std::less<>> components_;
  std::vector<configured_recipe> configured_;  ///< Of the last `update`, running or not.
};

}  // namespace troupe::http
