/// Decides the C++ type of every field, and the statements that encode and decode it.
/// docs/reference/cpp.md describes the rules.

#include <algorithm>
#include <map>
#include <span>
#include <utility>

#include "runtime/tooling/generator/cpp_text.hpp"
#include "runtime/tooling/generator/model.hpp"
#include "runtime/tooling/generator/numbers.hpp"

namespace troupe::generator {
namespace {

namespace json = sdk::json;
using json::schema_field;

constexpr std::string_view duration_suffix = "_ms";
constexpr std::uint64_t added_in_id = 0xc81d5e2f7a4b930c;  ///< From schemas/recipe.capnp.

/// How one field appears in C++, apart from a union or `$Recipe.jsonRequired`.
struct field_type {
  std::string name;  ///< The member's name, before it is made unique.
  std::string type = {};
  std::string wire = {};           ///< The first template argument of `put` and `get`.
  std::string initial_value = {};  ///< Empty: the type's own.
  std::string mask = {};           ///< The last argument of `put` and `get`, for a number.
  bool is_optional = false;        ///< The wire's default means "not set".
};

/// The statements for some fields.
struct statements {
  std::string write, read;
};

/// A plain struct while its fields are being added.
struct struct_draft {
  struct_model model;
  name_scope members = {};
  bool is_result = false;  ///< Its `read` returns an optional error.
};

std::string layout_of(capnp::StructSchema schema) {
  const auto node = schema.getProto().getStruct();
  return "{" + std::to_string(node.getDataWordCount()) + ", " +
         std::to_string(node.getPointerCount()) + "}";
}

std::string wire_name(unsigned depth) { return "wire" + std::to_string(depth); }
std::string offset_of(schema_field field) {
  return std::to_string(field.getProto().getSlot().getOffset());
}
std::string block(const std::string& head, const std::string& body) {
  return head + "{\n" + indented(body) + "}\n";
}

bool is_in_union(schema_field field) {
  return field.getProto().getDiscriminantValue() != capnp::schema::Field::NO_DISCRIMINANT;
}

bool is_left_out(schema_field field) {
  const auto element = json::innermost(field.getType());
  return json::is_hidden(field) || element.isInterface() || json::is_call_options(element) ||
         (element.isVoid() && !is_in_union(field));
}

/// Only a scalar needs an optional to show that it is missing. An empty text or list is not sent.
bool is_required_scalar(schema_field field) {
  const auto type = field.getType();
  return json::annotation(field.getProto(), json::required_id) && !type.isText() &&
         !type.isData() && !type.isList() && !type.isStruct();
}

bool is_error(const struct_draft& owner, schema_field field) {
  return owner.is_result && field.getType().isStruct() &&
         json::is_error_struct(field.getType().asStruct());
}

std::uint16_t added_in(schema_field field) {
  const auto release = json::annotation(field.getProto(), added_in_id);
  return release ? release->getUint16() : std::uint16_t{0};
}

/// Puts later additions last, because programs initialise the released members by position.
void order_by_release(struct_model& model) {
  std::ranges::stable_sort(model.members, {}, &member_model::added_in);
}

/// Returns the statements that move `member`, an expression, into and out of a field.
statements move_member(schema_field field, const field_type& type, const std::string& member,
                       unsigned depth) {
  const auto wire = wire_name(depth);
  if (field.getProto().isGroup())
    return {type.wire + "::write(" + wire + ", " + member + ");\n",
            type.wire + "::read(" + wire + ", " + member + ");\n"};
  const auto call = "<" + type.wire + ">(" + wire + ", " + offset_of(field) + ", " + member +
                    (type.mask.empty() ? "" : ", " + type.mask) + ");\n";
  // Recipes take a null Text for one that the caller has not given. Empty Data is a value.
  const auto condition = field.getType().isText()
                             ? "if (" + member + " != std::string{" + type.initial_value + "}) "
                             : "";
  return {condition + "structs::put" + call, "structs::get" + call};
}

class translator {
public:
  translator(const schema_set& schemas, const std::string& name_space)
      : schemas_(schemas), plugin_{name_space} {
    for (const auto* const used_by_header : {"std", "name_of", "all_requests"})
      types_.claim(used_by_header);
  }

  plugin_model run() && {
    // Methods claim their names first, so that a struct never displaces a request.
    std::vector<schema_method> supported;
    for (const auto method : schemas_.mounted_methods()) {
      auto name = public_name(method.getProto());
      if (const auto reason = unsupported_part(method)) {
        plugin_.notes.push_back("no request struct is generated for the method " +
                                identifier(name) + ": " + *reason +
                                "; change the schema, or call the method through Cap'n Proto");
        continue;
      }
      if (types_.has(identifier(name)))
        name = type_name(method.getContainingInterface()) + "_" + name;
      const auto request = types_.claim(name);
      plugin_.methods.push_back({{request}, {types_.claim(request + "_result")}});
      supported.push_back(method);
    }
    for (std::size_t i = 0; i < supported.size(); ++i)
      fill_method(plugin_.methods[i], supported[i]);
    return std::move(plugin_);
  }

private:
  [[nodiscard]] std::string qualified(const std::string& name) const {
    return "::" + plugin_.name_space + "::" + name;
  }
  std::string claim_type(const std::string& name) {
    return types_.claim(types_.has(identifier(name)) ? name + "_info" : name);
  }

  void fill_method(method_model& into, schema_method method) {
    const auto interface = method.getContainingInterface();
    into.interface_id = interface.getProto().getId();
    into.ordinal = method.getOrdinal();
    into.needs_session = needs_session(method);
    for (const auto field : method.getParamType().getNonUnionFields())
      if (!into.options_pointer && json::is_call_options(field.getType()))
        into.options_pointer = static_cast<std::uint16_t>(field.getProto().getSlot().getOffset());

    struct_draft request{{into.request.name, schemas_.member_doc(interface, method.getIndex())}};
    std::vector<member_model> common;
    if (into.options_pointer)
      common.push_back({request.members.claim("wait"), "std::chrono::milliseconds", "",
                        "How long the call may wait, or troupe::wait_forever."});
    common.push_back({request.members.claim("mount"), "std::string", "",
                      "The recipe's mount. If it is empty, the client finds the recipe."});
    into.request = finish(std::move(request), method.getParamType());
    if (const auto unique = json::annotation(method.getProto(), json::unique_by_default_id))
      make_unique_by_default(into, identifier(unique->getText().cStr()));
    into.request.members.insert(into.request.members.end(), common.begin(), common.end());
    order_by_release(into.request);

    into.result = finish({.model = {into.result.name}, .is_result = true}, method.getResultType());
  }

  void make_unique_by_default(method_model& method, const std::string& name) {
    for (auto& member : method.request.members) {
      if (member.name != name || member.type != "std::string") continue;
      member.doc += "If it is empty, each call gets a unique one.";
      method.unique_member = name;
      return;
    }
    plugin_.notes.push_back("$uniqueByDefault has no effect: " + method.request.name +
                            " has no Text member " + name + "; name a Text parameter");
  }

  struct_model finish(struct_draft draft, capnp::StructSchema schema) {
    auto code = add_fields(draft, schema, 0);
    order_by_release(draft.model);
    draft.model.layout = layout_of(schema);
    draft.model.write = std::move(code.write);
    draft.model.read = std::move(code.read);
    return std::move(draft.model);
  }

  /// Adds the members for the fields of `schema`, which the statements know as `wire_name(depth)`.
  statements add_fields(struct_draft& into, capnp::StructSchema schema, unsigned depth) {
    const auto tag_at = wire_name(depth) + ", 16, " +
                        std::to_string(schema.getProto().getStruct().getDiscriminantOffset());
    unsigned alternatives = 0;
    for (const auto field : schema.getUnionFields())
      alternatives += is_left_out(field) || is_error(into, field) ? 0 : 1;
    // A result's union of one outcome and errors needs no optional: an error has no result.
    const bool has_sole_outcome = into.is_result && alternatives == 1;

    statements all;
    std::string are_set, names;
    for (const auto field : schema.getFields()) {
      if (is_left_out(field)) continue;
      const auto tag = std::to_string(field.getProto().getDiscriminantValue());
      const auto first_member = into.model.members.size();
      statements code;
      if (is_error(into, field)) {
        code.read = return_error(field, depth);
      } else if (!is_in_union(field) || has_sole_outcome) {
        code = json::is_inlined(field) ? add_inline(into, field, depth)
                                       : add_member(into, field, depth);
      } else {
        code = add_alternative(into, field, depth);
        const auto& name = into.model.members.back().name;
        code.write = block("if (value." + name + ") ",
                           "structs::put_bits(" + tag_at + ", " + tag + ");\n" + code.write);
        are_set += (names.empty() ? "bool(value." : ", bool(value.") + name + ")";
        names += (names.empty() ? "" : ", ") + name;
      }
      // An inline struct has several members, which may have release numbers of their own.
      for (auto& member : std::span{into.model.members}.subspan(first_member))
        member.added_in = std::max(member.added_in, added_in(field));
      if (is_in_union(field))
        code.read = block("if (structs::get_bits(" + tag_at + ") == " + tag + ") ", code.read);
      all.write += code.write;
      all.read += code.read;
    }
    if (!names.empty())
      into.model.checks += "structs::require_at_most_one({" + are_set + "}, \"" + names + "\");\n";
    if (has_sole_outcome)
      all.read +=
          "if (structs::get_bits(" + tag_at +
          ") >= " + std::to_string(schema.getUnionFields().size()) +
          ") return structs::invalid_results(method, \"the outcome is of a newer kind\");\n";
    return all;
  }

  statements add_inline(struct_draft& into, schema_field field, unsigned depth) {
    const auto schema = field.getType().asStruct();
    if (field.getProto().isGroup()) return add_fields(into, schema, depth);
    const auto first_member = into.model.members.size();
    auto code = add_fields(into, schema, depth + 1);
    // Recipes take a struct with empty Data for a given one, so an untouched one stays null.
    std::string is_given = "false";
    for (auto i = first_member; i < into.model.members.size(); ++i) {
      const auto& member = into.model.members[i];
      is_given +=
          " ||\n    value." + member.name + " != " + member.type + "{" + member.initial_value + "}";
    }
    const auto inner = "auto " + wire_name(depth + 1) + " = structs::";
    const auto place = wire_name(depth) + ", " + offset_of(field);
    return {block("if (" + is_given + ") ",
                  inner + "init_struct(" + place + ", " + layout_of(schema) + ");\n" + code.write),
            block("", inner + "struct_at(" + place + ");\n" + code.read)};
  }

  /// Returns the expression for the new member.
  std::string declare(struct_draft& into, schema_field field, const field_type& type,
                      bool is_optional) {
    into.model.members.push_back(
        {.name = into.members.claim(type.name),
         .type = is_optional ? "std::optional<" + type.type + ">" : type.type,
         .initial_value = is_optional ? "" : type.initial_value,
         .doc = schemas_.member_doc(field.getContainingStruct(), field.getIndex()),
         .is_enum = field.getType().isEnum(),
         .is_text = field.getType().isText()});
    return "value." + into.model.members.back().name;
  }

  statements add_member(struct_draft& into, schema_field field, unsigned depth) {
    if (field.getType().isVoid()) return {};
    if (!into.is_result && is_required_scalar(field)) {
      auto code = add_alternative(into, field, depth);
      const auto& name = into.model.members.back().name;
      into.model.checks += "structs::require_member(bool(value." + name + "), \"" + name + "\");\n";
      return code;
    }
    const auto type = type_of(into, field);
    return move_member(field, type, declare(into, field, type, type.is_optional), depth);
  }

  /// Adds an optional member. The `write` needs it to be set, and the `read` sets it.
  statements add_alternative(struct_draft& into, schema_field field, unsigned depth) {
    if (field.getType().isVoid())
      return {"",
              declare(into, field, {public_name(field.getProto()), "bool"}, false) + " = true;\n"};
    const auto type = type_of(into, field);
    const auto member = declare(into, field, type, true);
    auto code = move_member(field, type, "*" + member, depth);
    code.read.insert(0, member + " = " + type.type + "{" + type.initial_value + "};\n");
    return code;
  }

  std::string return_error(schema_field field, unsigned depth) {
    const auto error = struct_for(field.getType().asStruct(), "");
    const auto first = [&](bool member_model::* is_wanted) -> std::string {
      const auto found = std::ranges::find(error.members, true, is_wanted);
      return found == error.members.end() ? "" : "structs::or_default(error." + found->name + ")";
    };
    const auto code = first(&member_model::is_enum);
    const auto message = first(&member_model::is_text);
    const auto place = wire_name(depth) + ", " + offset_of(field);
    return block("if (!structs::pointer_at(" + place + ").isNull()) ",
                 qualified(error.name) + " error;\nstructs::get<" + error.name + "_codec>(" +
                     place + ", error);\nreturn structs::refusal(" +
                     (code.empty() ? "{}" : "name_of(" + code + ")") + ", " +
                     (message.empty() ? "{}" : message) + ");\n");
  }

  field_type type_of(const struct_draft& owner, schema_field field) {
    const auto type = field.getType();
    const auto name = public_name(field.getProto());
    if (field.getProto().isGroup()) {
      const auto group = struct_for(type.asStruct(), owner.model.name + "_" + name).name;
      return {name, qualified(group), group + "_codec"};
    }
    auto found = element_type(json::innermost(type));
    found.name = name;
    if (type.isList()) {
      found.type = "std::vector<" + found.type + ">";
      found.wire = "structs::list<" + found.wire + ">";
    } else if (type.isStruct()) {
      found.is_optional = true;
    } else if (type.isText() || type.isData()) {
      const auto value = field.getProto().getSlot().getDefaultValue();
      const auto chars = type.isText() ? value.getText().asArray() : value.getData().asChars();
      if (chars.size() > 0)
        found.initial_value =
            string_literal({chars.begin(), chars.size()}) + ", " + std::to_string(chars.size());
    } else {
      refine_number(found, field);
    }
    return found;
  }

  field_type element_type(capnp::Type type) {
    if (type.isText()) return {{}, "std::string", "structs::text"};
    if (type.isData()) return {{}, "std::string", "structs::data"};
    if (type.isStruct()) {
      const auto name = struct_for(type.asStruct(), "").name;
      return {{}, qualified(name), name + "_codec"};
    }
    const auto number = number_type(type);
    return {{}, type.isEnum() ? qualified(enum_for(type.asEnum())) : number, number};
  }

  /// Adds the default, and recognises times, durations, named values and "not set".
  void refine_number(field_type& into, schema_field field) {
    const auto number = number_of(field);
    into.mask = std::to_string(number.bits) + "U";
    if (number.bits != 0) into.initial_value = number.literal;
    if (!number.is_integer) return;
    into.is_optional = number.literal == "-1";
    const bool is_in_ms = into.name.ends_with(duration_suffix);
    if (is_in_ms) into.name.resize(into.name.size() - duration_suffix.size());
    if (json::annotation(field.getProto(), json::timestamp_id)) {
      into.type = "std::chrono::system_clock::time_point";
      into.initial_value.clear();
      into.is_optional = true;
    } else if (is_in_ms) {
      into.type = "std::chrono::milliseconds";
    } else if (const auto list = json::annotation(field.getProto(), json::enum_id)) {
      std::vector<std::string> names;
      for (const auto name : list->getList().getAs<capnp::List<capnp::Text>>())
        names.emplace_back(name.cStr());
      if (names.size() > max_named_values) return;
      into.is_optional = number.bits >= names.size();
      into.type = qualified(enum_for({into.name, "", number.type, std::move(names)}));
    }
  }

  /// Translates a struct or a group on its first use. `name` is empty for a struct.
  struct_model struct_for(capnp::StructSchema schema, const std::string& name) {
    const auto id = schema.getProto().getId();
    if (!struct_indices_.contains(id)) {
      const auto own_name = claim_type(name.empty() ? type_name(schema) : name);
      auto model = finish({{own_name, schemas_.doc(schema)}}, schema);
      struct_indices_[id] = plugin_.structs.size();
      plugin_.structs.push_back(std::move(model));
    }
    return plugin_.structs[struct_indices_[id]];
  }

  std::string enum_for(capnp::EnumSchema schema) {
    auto& name = enum_names_[schema.getProto().getId()];
    if (!name.empty()) return name;
    enum_model model{type_name(schema), schemas_.doc(schema), "std::uint16_t", {}};
    for (const auto enumerant : schema.getEnumerants()) {
      model.public_names.push_back(public_name(enumerant.getProto()));
      model.docs.push_back(schemas_.member_doc(schema, enumerant.getIndex()));
    }
    return name = add_enum(std::move(model));
  }

  /// For `$Recipe.jsonEnum`. Fields with the same list share the enum of the first one.
  std::string enum_for(enum_model model) {
    auto& name = named_values_[{model.base_type, model.public_names}];
    if (name.empty()) name = add_enum(std::move(model));
    return name;
  }

  std::string add_enum(enum_model model) {
    model.name = claim_type(model.name);
    model.docs.resize(model.public_names.size());
    name_scope enumerators;
    for (const auto& name : model.public_names)
      model.enumerators.push_back(enumerators.claim(name));
    return plugin_.enums.emplace_back(std::move(model)).name;
  }

  /// So many values fit into every integer type.
  static constexpr std::size_t max_named_values = 128;

  const schema_set& schemas_;
  plugin_model plugin_;
  name_scope types_;
  std::map<std::uint64_t, std::size_t> struct_indices_;  ///< Into `plugin_.structs`, by schema id.
  std::map<std::uint64_t, std::string> enum_names_;      ///< By schema id.
  std::map<std::pair<std::string, std::vector<std::string>>, std::string> named_values_;
};

}  // namespace

plugin_model translate(const schema_set& schemas, const std::string& name_space) {
  return translator{schemas, name_space}.run();
}

}  // namespace troupe::generator
