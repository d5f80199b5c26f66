#include <troupe/sdk/recipe_schema.hpp>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "runtime/sdk/json/mapping.hpp"

namespace troupe::sdk {

struct recipe_schema::loaded {
  loaded(std::string_view compiled, const std::vector<std::uint64_t>& interfaces)
      : shapes(compiled, interfaces), methods(json::described_methods(shapes)) {}
  ~loaded() noexcept {}  // NOLINT: KJ's destructors may throw by default.

  [[nodiscard]] const json::method_shape& shape_of(const json_method& method) const {
    std::size_t index = 0;
    while (index < methods.size() && (methods[index].interface_id != method.interface_id ||
                                      methods[index].ordinal != method.ordinal))
      ++index;
    TROUPE_CHECK(index < methods.size(), "the method belongs to this schema");
    return shapes.shapes()[index];
  }

  const json::schema_shapes shapes;
  const std::vector<json_method> methods;  ///< In the order of `shapes.shapes()`.
};

result<recipe_schema> recipe_schema::load(const blob& schema,
                                          const std::vector<std::uint64_t>& interfaces) {
  try {
    return recipe_schema{std::make_shared<const loaded>(schema.view(), interfaces)};
  } catch (const json::unusable_schema& error) {
    return failure{error.what()};
  } catch (const kj::Exception& error) {
    return failure{"the plugin's schema cannot be read, so rebuild the plugin: " +
                   json::quoted_excerpt(error.getDescription().cStr())};
  }
}

const std::string& recipe_schema::doc() const noexcept { return state_->shapes.doc(); }

const std::vector<json_method>& recipe_schema::methods() const noexcept { return state_->methods; }

result<const json_method*, json_error> recipe_schema::find(std::string_view method) const {
  const auto name = json::snake_case(method);
  for (const auto& one : methods())
    if (one.name == method || one.name == name) return &one;
  std::vector<std::string> known;
  for (const auto& one : methods()) {
    if (state_->shape_of(one).name.alias == name) return &one;
    known.push_back(one.name);
  }
  const auto advice = known.empty() ? std::string{"this recipe has no methods that accept JSON"}
                                    : json::suggestion(name, known);
  return json_error{"unknown_method",
                    formatted("unknown method {}; {}", json::quoted_excerpt(method), advice)};
}

result<encoded_params, json_error> recipe_schema::encode(const json_method& method,
                                                         std::string_view json,
                                                         std::uint64_t request_id, bool is_retry,
                                                         std::string_view calling_job) const {
  return json::encode_params(state_->shape_of(method), json, request_id, is_retry, calling_job);
}

result<std::string, json_error> recipe_schema::decode(const json_method& method,
                                                      const blob& results) const {
  return json::decode_results(state_->shape_of(method), results.view());
}

std::string recipe_schema::methods_json() const { return json::methods_document(methods()); }

std::string recipe_schema::openapi(const std::string& component) const {
  return json::openapi_document(state_->shapes, component);
}

}  // namespace troupe::sdk
