/// How the structs of a Cap'n Proto schema look as JSON objects.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include <capnp/schema-loader.h>
#include <capnp/schema.h>

#include <troupe/sdk/recipe_schema.hpp>

#include "runtime/sdk/json/annotations.hpp"

namespace troupe::sdk::json {

struct object_shape;

/// A key of a JSON object, or a value of an enum.
struct public_name {
  std::string name;
  std::string alias;  ///< The schema's name in snake_case, which is accepted on input.
};

/// Where a struct has a number, a Bool, a Text or Data, in multiples of that type's size.
struct plain_slot {
  capnp::schema::Type::Which type = capnp::schema::Type::VOID;
  std::uint32_t offset = 0;
};

/// One key of a JSON object. The members about its type describe the innermost element of a list.
struct property : public_name {
  std::string doc;
  /// The `$jsonInline` fields that lead to the field, and then the field. Never empty.
  std::vector<schema_field> path;
  std::vector<public_name> values;       ///< The names of an enum or `$jsonEnum`, by number.
  const object_shape* object = nullptr;  ///< Set for a struct or group.
  bool is_data = false;
  bool is_required = false;
  bool lists_zeroes = false;    ///< The field is a list of an enum, and is marked `$jsonZeroes`.
  capnp::Type field_type = {};  ///< Of `path.back()`, which would derive it again on each use.
  /// Set if `path.back()` has such a type, is in no union and has no explicit default.
  std::optional<plain_slot> slot = {};
  std::string encoded_name = {};                   ///< `name` as a JSON string.
  std::optional<schema_field> omission_mark = {};  ///< The Text that `$jsonOmissionMark` names.
  /// With `$jsonSetByTask`: the parameters that leave this one alone if they are given.
  std::optional<std::vector<std::string>> set_by_task_unless = {};

  [[nodiscard]] capnp::Type type() const { return field_type; }
};

struct object_shape {
  capnp::StructSchema schema;
  std::string name;  ///< Unique among the shapes of one `schema_shapes`.
  std::string doc;
  bool is_error = false;  ///< The struct is marked `$jsonError`.
  std::vector<property> properties;
};

/// A parameter of type `CallOptions`, and its fields.
struct options_shape {
  schema_field parameter, request_id, timeout_ms;
  /// A plugin may be built with its own copy of an older recipe.capnp, which lacks these fields.
  std::optional<schema_field> detached = {}, takes_back = {};
};

struct method_shape {
  public_name name;
  object_shape params, results;
  std::vector<property> errors;  ///< The results whose struct is marked `$jsonError`.
  std::optional<options_shape> options;
  bool has_wait = false;  ///< `wait_ms` sets the options; false if a parameter has that name.
};

/// A struct that inlines itself would never end.
inline constexpr std::size_t max_inline_depth = 8;

/// Thrown for a schema that has no JSON form.
class unusable_schema : public std::runtime_error {
  using std::runtime_error::runtime_error;
};

inline constexpr std::string_view base64_suffix = "_base64";
inline constexpr const char* wait_key = "wait_ms";

/// The loaded schemas of a recipe, and the shapes of its methods. Immutable after construction.
class schema_shapes {
public:
  /// @throws unusable_schema, kj::Exception
  schema_shapes(std::string_view compiled, const std::vector<std::uint64_t>& interfaces);

  [[nodiscard]] const std::string& doc() const noexcept { return doc_; }
  /// The two lists have the same order. `json_method::params` and `results` are empty here.
  [[nodiscard]] const std::vector<json_method>& methods() const noexcept { return methods_; }
  [[nodiscard]] const std::vector<method_shape>& shapes() const noexcept { return shapes_; }

private:
  struct doc_comments {
    std::string own;
    std::vector<std::string> members;
  };

  void load(std::string_view compiled);
  void add_method(capnp::InterfaceSchema::Method method);
  const object_shape& shape_of(capnp::StructSchema schema);
  void add_properties(object_shape& into, capnp::StructSchema schema,
                      const std::vector<schema_field>& parents);
  property property_of(std::vector<schema_field> path);
  [[nodiscard]] std::string member_doc(capnp::Schema owner, std::size_t index) const;

  capnp::SchemaLoader loader_;
  std::map<std::uint64_t, doc_comments> docs_;  ///< By the id of the declaration.
  std::deque<object_shape> objects_;            ///< Properties point into it.
  std::string doc_;
  std::vector<json_method> methods_;
  std::vector<method_shape> shapes_;
};

}  // namespace troupe::sdk::json
