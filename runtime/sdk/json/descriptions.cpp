// Help texts and OpenAPI for the methods of a recipe.
#include <algorithm>
#include <utility>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>

#include "runtime/sdk/json/mapping.hpp"

namespace troupe::sdk::json {
namespace {

using document = nlohmann::ordered_json;

constexpr const char* wait_doc = "How long the call may wait, in milliseconds. Default: 0.";

std::string dumped(const document& value) {
  return value.dump(-1, ' ', false, document::error_handler_t::replace);
}

/// Returns the JSON type of a value that is not a list.
std::string json_type(capnp::Type type, const property& what) {
  if (!what.values.empty() || type.isText() || type.isData() || type.isUInt64()) return "string";
  if (type.isStruct()) return "object";
  if (type.isBool()) return "boolean";
  if (type.isVoid()) return "null";
  return type.isFloat32() || type.isFloat64() ? "number" : "integer";
}

std::string type_text(capnp::Type type, const property& what) {
  if (type.isList()) return "list of " + type_text(type.asList().getElementType(), what);
  const auto choices = joined(what.values, "|", [](const auto& value) { return value.name; });
  return choices.empty() ? json_type(type, what) : choices;
}

/// @param enclosing the shapes above this one. A recursive struct lists its fields once.
std::vector<json_field> fields_of(const object_shape& shape,
                                  std::vector<const object_shape*> enclosing = {}) {
  constexpr std::size_t max_listed_depth = 5;
  if (enclosing.size() >= max_listed_depth ||
      std::find(enclosing.begin(), enclosing.end(), &shape) != enclosing.end())
    return {};
  enclosing.push_back(&shape);
  std::vector<json_field> fields;
  for (const auto& one : shape.properties) {
    const auto type = one.type();
    const auto element = type.isList() ? type.asList().getElementType() : type;
    fields.push_back({one.name, type_text(type, one), one.doc,
                      !element.isList() && json_type(element, one) == "string", type.isList()});
    if (one.object != nullptr) fields.back().fields = fields_of(*one.object, enclosing);
  }
  return fields;
}

document fields_document(const std::vector<json_field>& fields) {
  auto all = document::array();
  for (const auto& one : fields) {
    all.push_back({{"name", one.name}, {"type", one.type}, {"doc", one.doc}});
    if (!one.fields.empty()) all.back()["fields"] = fields_document(one.fields);
  }
  return all;
}

document header_parameter(const char* name, const char* description, bool required) {
  return {{"name", name},
          {"in", "header"},
          {"description", description},
          {"required", required},
          {"schema", {{"type", "string"}}}};
}

document content(const char* media_type, document schema) {
  return {{media_type, {{"schema", std::move(schema)}}}};
}

/// The server has further codes, so those of the recipe are an extension instead of an `enum`.
document error_schema(const method_shape& shape) {
  document schema{{"type", "object"}};
  for (const auto& error : shape.errors) {
    const auto& fields = error.object->properties;
    const auto code =
        std::ranges::find_if(fields, [](const property& field) { return field.type().isEnum(); });
    if (code == fields.end()) continue;
    for (const auto& value : code->values)
      schema["x-troupe-codes"].push_back(value.name);
  }
  return schema;
}

/// Builds the operations of one recipe, and collects the named schemas that they refer to.
class openapi_builder {
public:
  explicit openapi_builder(std::string component) : component_(std::move(component)) {}

  void add(const json_method& method, const method_shape& shape) {
    auto params = object_schema(shape.params);
    if (shape.has_wait)
      params["properties"][wait_key] = {
          {"type", "integer"}, {"format", "int64"}, {"description", wait_doc}};
    auto headers = document::array();
    headers.push_back(
        header_parameter("Troupe-Session", "The token of a session.", method.needs_session));
    headers.push_back(header_parameter(
        "Idempotency-Key",
        "A unique text for each call. Within tree.retry_window, a retry with the same key does not "
        "repeat the call's effect, if the recipe keeps retry records.",
        false));
    headers.push_back(header_parameter("Troupe-Retry",
                                       "Set it to 1 if an earlier attempt with this key got no "
                                       "response. Once this attempt is answered, the earlier one "
                                       "has no effect.",
                                       false));
    headers.push_back(header_parameter(
        "Troupe-Recipe-Type", "Lets the server choose among the components of this type.", false));
    const auto is_set_by_task = [](const property& field) {
      return field.set_by_task_unless.has_value();
    };
    if (std::ranges::any_of(shape.params.properties, is_set_by_task)) {
      headers.push_back(header_parameter(
          "Troupe-Task", "The scheduler's task that makes the call, as JOB.RUN.TASK.", false));
    }

    document operation;
    operation["operationId"] = component_ + "_" + method.name;
    operation["tags"].push_back(component_);
    operation["description"] = method.doc;
    operation["parameters"] = std::move(headers);
    operation["requestBody"]["content"] = content("application/json", std::move(params));
    operation["responses"]["200"] = {
        {"description", "The results."},
        {"content", content("application/json", object_schema(shape.results))}};
    operation["responses"]["default"] = {
        {"description", "An error, with a stable `code`."},
        {"content", content("application/problem+json", error_schema(shape))}};
    paths_["/v1/recipes/" + component_ + "/" + method.name]["post"] = std::move(operation);
  }

  [[nodiscard]] document finish() const {
    return {{"paths", paths_}, {"components", {{"schemas", schemas_}}}};
  }

private:
  document object_schema(const object_shape& shape) {
    auto properties = document::object();
    for (const auto& one : shape.properties) {
      auto schema = value_schema(one.type(), one, false);
      // OpenAPI 3.0 ignores the siblings of a reference.
      if (!one.doc.empty() && schema.contains("$ref"))
        schema = document{{"allOf", document::array({schema})}};
      if (!one.doc.empty()) schema["description"] = one.doc;
      properties[one.name] = std::move(schema);
      if (!one.is_data) continue;
      schema = value_schema(one.type(), one, true);
      schema["description"] =
          formatted("Replaces `{}`, in Base64, for bytes that are not UTF-8.", one.name);
      properties[one.name + std::string{base64_suffix}] = std::move(schema);
    }
    document schema{{"type", "object"}, {"properties", std::move(properties)}};
    for (const auto& one : shape.properties)
      if (one.is_required) schema["required"].push_back(one.name);
    if (!shape.doc.empty()) schema["description"] = shape.doc;
    return schema;
  }

  document reference_to(const object_shape& shape) {
    auto name = component_ + "." + shape.name;
    std::replace(name.begin(), name.end(), '$', '_');
    if (!schemas_.contains(name)) {
      schemas_[name] = nullptr;  // ends the recursion of a struct that contains itself
      auto schema = object_schema(shape);
      schemas_[name] = std::move(schema);
    }
    return {{"$ref", "#/components/schemas/" + name}};
  }

  document value_schema(capnp::Type type, const property& what, bool as_base64) {
    if (type.isList())
      return {{"type", "array"},
              {"items", value_schema(type.asList().getElementType(), what, as_base64)}};
    if (type.isStruct()) return reference_to(*what.object);
    if (type.isVoid()) return {{"type", "object"}, {"nullable", true}};
    document schema{{"type", json_type(type, what)}};
    for (const auto& value : what.values)
      schema["enum"].push_back(value.name);
    if (!what.values.empty()) return schema;
    if (as_base64) schema["format"] = "byte";
    if (type.isUInt64()) schema["format"] = "uint64";
    if (type.isInt64() || type.isUInt32()) schema["format"] = "int64";
    return schema;
  }

  const std::string component_;
  document paths_ = document::object();
  document schemas_ = document::object();
};

}  // namespace

std::vector<json_method> described_methods(const schema_shapes& shapes) {
  auto methods = shapes.methods();
  for (std::size_t i = 0; i < methods.size(); ++i) {
    const auto& shape = shapes.shapes()[i];
    methods[i].params = fields_of(shape.params);
    if (shape.has_wait) methods[i].params.push_back({wait_key, "integer", wait_doc});
    methods[i].results = fields_of(shape.results);
  }
  return methods;
}

std::string methods_document(const std::vector<json_method>& methods) {
  auto all = document::array();
  for (const auto& one : methods)
    all.push_back({{"name", one.name},
                   {"doc", one.doc},
                   {"needs_session", one.needs_session},
                   {"params", fields_document(one.params)},
                   {"results", fields_document(one.results)}});
  return dumped(all);
}

std::string openapi_document(const schema_shapes& shapes, const std::string& component) {
  openapi_builder builder{component};
  for (std::size_t i = 0; i < shapes.methods().size(); ++i)
    builder.add(shapes.methods()[i], shapes.shapes()[i]);
  return dumped(builder.finish());
}

}  // namespace troupe::sdk::json
