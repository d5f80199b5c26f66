#include "runtime/sdk/json/shapes.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include <capnp/serialize.h>
#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>

#include "runtime/sdk/schema/compiled_schemas.hpp"

namespace troupe::sdk::json {
namespace {

/// A generic struct that nests itself would never end.
constexpr std::size_t max_structs = 1000;

template <class Proto>
public_name public_name_of(Proto proto) {
  const auto alias = snake_case(proto.getName().cStr());
  const auto renamed = annotation(proto, name_id);
  return {renamed ? renamed->getText().cStr() : alias, alias};
}

/// Joins the lines of each paragraph.
std::string unwrapped(std::string text) {
  while (!text.empty() && text.back() == '\n')
    text.pop_back();
  for (std::size_t i = 1; i + 1 < text.size(); ++i)
    if (text[i] == '\n' && text[i - 1] != '\n' && text[i + 1] != '\n') text[i] = ' ';
  return text;
}

/// Adds the ids of the interfaces whose capabilities a value of this type can contain.
void find_capabilities(capnp::Type outer, std::set<std::uint64_t>& seen,
                       std::set<std::uint64_t>& found) {
  const auto type = innermost(outer);
  if (type.isInterface()) found.insert(type.asInterface().getProto().getId());
  if (!type.isStruct() || !seen.insert(type.asStruct().getProto().getId()).second) return;
  for (const auto field : type.asStruct().getFields())
    find_capabilities(field.getType(), seen, found);
}

std::set<std::uint64_t> capabilities_of(capnp::InterfaceSchema::Method method) {
  std::set<std::uint64_t> seen, found;
  find_capabilities(method.getResultType(), seen, found);
  return found;
}

/// Leaves out the interfaces that the recipe serves only on capabilities that another one returns.
std::vector<capnp::InterfaceSchema> mounted_among(const std::vector<capnp::InterfaceSchema>& all) {
  auto mounted = all;
  for (const auto& interface : all)
    for (const auto method : interface.getMethods())
      std::erase_if(mounted, [&, returned = capabilities_of(method)](const auto& other) {
        return other != interface && returned.contains(other.getProto().getId());
      });
  return mounted.empty() ? all : mounted;
}

/// Returns a sentence about the field's explicit default, or nothing.
std::string default_of(schema_field field) {
  if (!field.getProto().isSlot() || !field.getProto().getSlot().getHadExplicitDefault()) return {};
  const auto value = field.getProto().getSlot().getDefaultValue();
  std::string text;
  if (value.isBool()) text = value.getBool() ? "true" : "false";
  if (value.isInt32()) text = std::to_string(value.getInt32());
  if (value.isUint32()) text = std::to_string(value.getUint32());
  if (value.isInt64()) text = std::to_string(value.getInt64());
  if (value.isUint64()) text = std::to_string(value.getUint64());
  return text.empty() ? text : formatted("Default: {}.", text);
}

options_shape options_shape_of(schema_field parameter) {
  const auto schema = parameter.getType().asStruct();
  options_shape made{parameter, schema.getFieldByName("requestId"),
                     schema.getFieldByName("timeoutMs")};
  KJ_IF_MAYBE (detached, schema.findFieldByName("detached")) made.detached = *detached;
  KJ_IF_MAYBE (takes_back, schema.findFieldByName("takesBack")) made.takes_back = *takes_back;
  return made;
}

std::optional<plain_slot> plain_slot_of(schema_field field) {
  using type = capnp::schema::Type;
  const auto proto = field.getProto();
  if (!proto.isSlot() || proto.getSlot().getHadExplicitDefault() ||
      proto.getDiscriminantValue() != capnp::schema::Field::NO_DISCRIMINANT)
    return std::nullopt;
  const auto which = field.getType().which();
  for (const auto plain :
       {type::BOOL, type::INT32, type::INT64, type::UINT32, type::UINT64, type::TEXT, type::DATA})
    if (which == plain) return plain_slot{which, proto.getSlot().getOffset()};
  return std::nullopt;
}

void check_keys(const object_shape& shape) {
  std::set<std::string> keys;
  for (const auto& one : shape.properties)
    if (!keys.insert(one.name).second ||
        (one.is_data && !keys.insert(one.name + std::string{base64_suffix}).second))
      throw unusable_schema(formatted("{} has a field \"{}\" whose JSON name conflicts with that "
                                      "of another field; rename one with $Recipe.jsonName",
                                      shape.name, one.name));
}

}  // namespace

schema_shapes::schema_shapes(std::string_view compiled,
                             const std::vector<std::uint64_t>& interfaces) {
  load(compiled);
  std::vector<capnp::InterfaceSchema> served;
  for (const auto id : interfaces)
    KJ_IF_MAYBE (found, loader_.tryGet(id)) served.push_back(found->asInterface());
  if (served.empty())
    throw unusable_schema("the plugin embeds no schema of its interface; list the schema under "
                          "SCHEMAS in troupe_add_plugin, and rebuild the plugin");
  for (const auto& interface : mounted_among(served)) {
    if (doc_.empty()) doc_ = docs_[interface.getProto().getId()].own;
    for (const auto method : interface.getMethods())
      if (!annotation(method.getProto(), hidden_id)) add_method(method);
  }
}

void schema_shapes::load(std::string_view compiled) {
  for_each_compiled_schema(compiled, [this](capnp::schema::CodeGeneratorRequest::Reader request) {
    for (const auto node : request.getNodes())
      loader_.load(node);
    for (const auto source : request.getSourceInfo()) {
      auto& docs = docs_[source.getId()] = {unwrapped(source.getDocComment().cStr()), {}};
      for (const auto member : source.getMembers())
        docs.members.push_back(unwrapped(member.getDocComment().cStr()));
    }
  });
}

std::string schema_shapes::member_doc(capnp::Schema owner, std::size_t index) const {
  const auto found = docs_.find(owner.getProto().getId());
  if (found == docs_.end() || index >= found->second.members.size()) return {};
  return found->second.members[index];
}

void schema_shapes::add_method(capnp::InterfaceSchema::Method method) {
  const auto proto = method.getProto();
  method_shape shape{public_name_of(proto),
                     shape_of(method.getParamType()),
                     shape_of(method.getResultType()),
                     {},
                     {}};
  for (const auto& other : methods_)
    if (other.name == shape.name.name)
      throw unusable_schema(formatted(
          "two methods have the JSON name \"{}\"; rename one with $Recipe.jsonName", other.name));

  const auto is_error = [](const property& one) {
    return one.type().isStruct() && one.object->is_error;
  };
  auto& results = shape.results.properties;
  std::copy_if(results.begin(), results.end(), std::back_inserter(shape.errors), is_error);
  std::erase_if(results, is_error);

  for (const auto field : method.getParamType().getFields())
    if (!shape.options && is_call_options(field.getType())) shape.options = options_shape_of(field);
  const auto& params = shape.params.properties;
  shape.has_wait = shape.options && std::none_of(params.begin(), params.end(), [](const auto& one) {
                     return one.name == wait_key;
                   });

  const auto interface = method.getContainingInterface();
  const bool holds = !capabilities_of(method).empty() && !annotation(proto, stands_id);
  const bool needs_session = holds || annotation(proto, needs_session_id);
  methods_.push_back({.name = shape.name.name,
                      .doc = member_doc(interface, method.getIndex()),
                      .interface_id = interface.getProto().getId(),
                      .ordinal = method.getOrdinal(),
                      .has_options = shape.options.has_value(),
                      .needs_session = needs_session,
                      .sessionless = !needs_session && annotation(proto, sessionless_id),
                      .is_audited = annotation(proto, audited_id).has_value(),
                      .is_read_only = annotation(proto, read_only_id).has_value()});
  shapes_.push_back(std::move(shape));
}

const object_shape& schema_shapes::shape_of(capnp::StructSchema schema) {
  const std::string display_name = schema.getProto().getDisplayName().cStr();
  auto name = display_name.substr(display_name.rfind(':') + 1);
  bool name_is_taken = false;
  for (const auto& known : objects_) {
    if (known.schema == schema) return known;
    name_is_taken = name_is_taken || known.name == name;
  }
  if (objects_.size() >= max_structs)
    throw unusable_schema(
        formatted("the interface uses more than {} structs; use fewer", max_structs));
  if (name_is_taken) name += "_" + std::to_string(objects_.size());
  auto& shape = objects_.emplace_back();
  shape.schema = schema;
  shape.name = std::move(name);
  shape.doc = docs_[schema.getProto().getId()].own;
  shape.is_error = is_error_struct(schema);
  add_properties(shape, schema, {});
  check_keys(shape);
  return shape;
}

void schema_shapes::add_properties(object_shape& into, capnp::StructSchema schema,
                                   const std::vector<schema_field>& parents) {
  if (parents.size() > max_inline_depth)
    throw unusable_schema(
        formatted("{} nests $Recipe.jsonInline more than {} levels deep; inline fewer levels",
                  into.name, max_inline_depth));
  for (const auto field : schema.getFields()) {
    const auto element = innermost(field.getType());
    if (element.isInterface() || element.isAnyPointer() || is_call_options(element) ||
        is_hidden(field))
      continue;
    auto path = parents;
    path.push_back(field);
    if (is_inlined(field))
      add_properties(into, element.asStruct(), path);
    else
      into.properties.push_back(property_of(std::move(path)));
  }
}

property schema_shapes::property_of(std::vector<schema_field> path) {
  const auto field = path.back();
  const auto element = innermost(field.getType());
  property made{public_name_of(field.getProto()),
                member_doc(field.getContainingStruct(), field.getIndex()),
                std::move(path),
                {}};
  made.field_type = field.getType();
  made.slot = plain_slot_of(field);
  made.encoded_name =
      nlohmann::json(made.name).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  made.is_data = element.isData();
  if (annotation(field.getProto(), required_id)) made.is_required = true;
  made.lists_zeroes = annotation(field.getProto(), zeroes_id) && made.field_type.isList() &&
                      made.field_type.asList().getElementType().isEnum();
  if (const auto mark = annotation(field.getProto(), omission_mark_id)) {
    for (const auto other : field.getContainingStruct().getFields())
      if (other.getProto().getName() == mark->getText() && other.getType().isText())
        made.omission_mark = other;
    if (!made.omission_mark)
      throw unusable_schema{"$jsonOmissionMark of " + made.name + " must name a Text parameter"};
  }
  if (const auto others = annotation(field.getProto(), set_by_task_id);
      others && made.field_type.isBool()) {
    made.set_by_task_unless = std::vector{made.name};
    for (const auto other : others->getList().getAs<capnp::List<capnp::Text>>())
      made.set_by_task_unless->emplace_back(other.cStr());
  }
  if (element.isStruct()) made.object = &shape_of(element.asStruct());
  if (element.isEnum()) {
    for (const auto value : element.asEnum().getEnumerants())
      made.values.push_back(public_name_of(value.getProto()));
  } else if (const auto names = annotation(field.getProto(), enum_id)) {
    for (const auto name : names->getList().getAs<capnp::List<capnp::Text>>())
      made.values.push_back({name.cStr(), name.cStr()});
  }
  if (const auto sentence = default_of(field); !sentence.empty() && made.values.empty())
    made.doc += (made.doc.empty() ? "" : " ") + sentence;
  return made;
}

}  // namespace troupe::sdk::json
