#include "runtime/sdk/json/error_results.hpp"

#include <vector>

#include <capnp/dynamic.h>
#include <capnp/message.h>
#include <capnp/serialize.h>

#include "runtime/sdk/json/shapes.hpp"

namespace troupe::sdk::json {
namespace {

using field_path = std::vector<schema_field>;

/// Returns the way to the first field that `wanted` accepts, in the order of the JSON properties.
template <class Predicate>
field_path find_property(capnp::StructSchema schema, const Predicate& wanted,
                         std::size_t depth = 0) {
  for (const auto field : schema.getFields()) {
    if (is_hidden(field)) continue;
    if (wanted(field.getType())) return {field};
    if (!is_inlined(field) || depth == max_inline_depth) continue;
    auto path = find_property(field.getType().asStruct(), wanted, depth + 1);
    if (path.empty()) continue;
    path.insert(path.begin(), field);
    return path;
  }
  return {};
}

field_path code_path(capnp::StructSchema error) {
  return find_property(error, [](capnp::Type type) { return type.isEnum(); });
}

/// Returns the struct that the first `steps` fields of `path` lead to, and creates missing ones.
capnp::DynamicStruct::Builder descend(capnp::DynamicStruct::Builder owner, const field_path& path,
                                      std::size_t steps) {
  for (std::size_t i = 0; i < steps; ++i)
    owner =
        (owner.has(path[i]) ? owner.get(path[i]) : owner.init(path[i])).as<capnp::DynamicStruct>();
  return owner;
}

}  // namespace

blob error_results(capnp::StructSchema results, const coded_refusal& refusal) {
  const auto to_error = find_property(results, [&](capnp::Type type) {
    if (!type.isStruct() || !is_error_struct(type.asStruct())) return false;
    const auto code = code_path(type.asStruct());
    return !code.empty() && code.back().getType().asEnum().getProto().getId() == refusal.enum_id;
  });
  if (to_error.empty()) return {};
  capnp::MallocMessageBuilder message;
  auto error = descend(message.initRoot<capnp::DynamicStruct>(results), to_error, to_error.size());
  const auto code = code_path(error.getSchema());
  descend(error, code, code.size() - 1)
      .set(code.back(), capnp::DynamicEnum{code.back().getType().asEnum(), refusal.code});
  const auto text =
      find_property(error.getSchema(), [](capnp::Type type) { return type.isText(); });
  if (!text.empty())
    descend(error, text, text.size() - 1).set(text.back(), capnp::Text::Reader{refusal.what()});
  const auto words = capnp::messageToFlatArray(message);
  return blob{std::string_view{words.asChars().begin(), words.asChars().size()}};
}

}  // namespace troupe::sdk::json
