#include "runtime/sdk/schema/known_fields.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace troupe::sdk {
namespace {

/// Bounds the layouts of a generic struct that contains itself with ever new parameters.
constexpr std::size_t max_layouts = 1024;
constexpr std::size_t max_listed_names = 24;

/// A set of the data bits and the pointers of a struct.
struct storage_mask {
  std::vector<std::uint8_t> data;
  std::vector<std::uint8_t> pointers;  ///< One element for each pointer.

  static std::uint8_t at(const std::vector<std::uint8_t>& mask, std::size_t index) {
    return index < mask.size() ? mask[index] : std::uint8_t{0};
  }
  static void set(std::vector<std::uint8_t>& mask, std::size_t index, unsigned bits) {
    if (index >= mask.size()) mask.resize(index + 1);
    mask[index] |= static_cast<std::uint8_t>(bits);
  }
  void add_bits(std::size_t first, std::size_t count) {
    for (auto bit = first; bit < first + count; ++bit)
      set(data, bit / 8, 1U << (bit % 8));
  }
  void add(const storage_mask& other) {
    for (std::size_t i = 0; i < other.data.size(); ++i)
      set(data, i, other.data[i]);
    for (std::size_t i = 0; i < other.pointers.size(); ++i)
      set(pointers, i, other.pointers[i]);
  }
  [[nodiscard]] storage_mask without(const storage_mask& other) const {
    auto rest = *this;
    for (std::size_t i = 0; i < data.size(); ++i)
      rest.data[i] &= static_cast<std::uint8_t>(~at(other.data, i));
    for (std::size_t i = 0; i < pointers.size(); ++i)
      rest.pointers[i] &= static_cast<std::uint8_t>(~at(other.pointers, i));
    return rest;
  }
};

/// Returns nothing for a type that is stored in a pointer.
std::optional<std::size_t> data_bits_of(capnp::Type type) {
  if (type.isVoid()) return 0;
  if (type.isBool()) return 1;
  if (type.isInt8() || type.isUInt8()) return 8;
  if (type.isInt16() || type.isUInt16() || type.isEnum()) return 16;
  if (type.isInt32() || type.isUInt32() || type.isFloat32()) return 32;
  if (type.isInt64() || type.isUInt64() || type.isFloat64()) return 64;
  return std::nullopt;
}

template <class Members>
std::string listed_names(const Members& members) {
  std::string names;
  std::size_t count = 0;
  for (const auto member : members) {
    if (count++ == max_listed_names) return names + ", ...";
    names += (names.empty() ? "" : ", ") + std::string{member.getProto().getName().cStr()};
  }
  return names;
}

std::string joined_path(const std::string& outer, const std::string& inner) {
  return outer + (outer.empty() || inner.empty() || inner.front() == '[' ? "" : ".") + inner;
}

/// `offset` counts in units of 16 bits. A shorter struct has zero there.
std::uint16_t uint16_at(kj::ArrayPtr<const kj::byte> data, std::size_t offset) {
  if (2 * offset + 1 >= data.size()) return 0;
  return static_cast<std::uint16_t>(data[2 * offset] | data[2 * offset + 1] << 8U);
}

bool holds_default(capnp::AnyPointer::Reader pointer) {
  if (pointer.isNull()) return true;
  if (pointer.isList()) {
    const auto list = pointer.getAs<capnp::AnyList>();
    const bool is_empty_text = list.getElementSize() == capnp::ElementSize::BYTE &&
                               list.size() == 1 && list.getRawBytes()[0] == 0;
    return list.size() == 0 || is_empty_text;
  }
  if (!pointer.isStruct()) return false;
  const auto value = pointer.getAs<capnp::AnyStruct>();
  for (const auto inner : value.getPointerSection()) {
    if (!holds_default(inner)) return false;
  }
  return std::ranges::all_of(value.getDataSection(), [](kj::byte byte) { return byte == 0; });
}

/// Whether the struct has a value inside `mask`, or with `outside` anywhere else.
bool has_value(capnp::AnyStruct::Reader value, const storage_mask& mask, bool outside) {
  const auto data = value.getDataSection();
  const unsigned flip = outside ? 0xffU : 0U;
  for (std::size_t i = 0; i < data.size(); ++i) {
    if ((data[i] & (storage_mask::at(mask.data, i) ^ flip)) != 0) return true;
  }
  const auto pointers = value.getPointerSection();
  for (unsigned i = 0; i < pointers.size(); ++i) {
    if ((storage_mask::at(mask.pointers, i) == 0) == outside && !holds_default(pointers[i]))
      return true;
  }
  return false;
}

}  // namespace

/// The fields of a struct, or of one member of a union. Groups belong to the enclosing scope.
struct known_fields::scope {
  struct enum_field {
    std::uint32_t offset;
    std::uint16_t encoded_default;  ///< The stored bits are the value XOR this.
    capnp::EnumSchema type;
    std::string path;
  };
  /// A struct or a list.
  struct pointer_field {
    std::uint32_t index;
    const layout* target;
    std::string path;
  };
  struct union_field {
    std::uint32_t discriminant_offset;
    capnp::StructSchema owner;
    std::string path;
    std::vector<scope> members;  ///< By discriminant.
  };

  storage_mask used;
  std::vector<enum_field> enums;
  std::vector<pointer_field> pointers;
  std::vector<union_field> unions;
  /// Set for a union member that is a group. A newer field of the group can reuse the storage of
  /// the union's other members, which is `foreign`.
  std::optional<capnp::StructSchema> group;
  storage_mask foreign;

  [[nodiscard]] std::optional<unknown_value> find(capnp::AnyStruct::Reader value) const;
  static std::optional<unknown_value> find_in(const union_field& field,
                                              capnp::AnyStruct::Reader value);
};

struct known_fields::layout {
  /// A struct, or a list. A newer schema may turn any list into one of structs whose first field is
  /// the old element, so `fields` describes an element as such a struct.
  capnp::Type type;
  scope fields;
  const layout* element = nullptr;  ///< Of a list of structs, whose `fields` are empty.

  [[nodiscard]] std::optional<unknown_value> find_in(capnp::AnyPointer::Reader pointer) const;
};

known_fields::known_fields() = default;
known_fields::~known_fields() = default;

const known_fields::layout& known_fields::add(capnp::StructSchema schema) {
  for (const auto& known : layouts_) {
    if (known->type == schema) return *known;
  }
  auto& made = *layouts_.emplace_back(std::make_unique<layout>(layout{schema, {}}));
  add_members(made.fields, schema, {});
  return made;
}

/// Returns null for a type whose contents have no schema.
const known_fields::layout* known_fields::layout_for(capnp::Type type) {
  if (layouts_.size() >= max_layouts) return nullptr;
  if (type.isStruct()) return &add(type.asStruct());
  if (!type.isList()) return nullptr;
  auto& made = *layouts_.emplace_back(std::make_unique<layout>(layout{type, {}}));
  const auto element = type.asList().getElementType();
  if (element.isStruct())
    made.element = &add(element.asStruct());
  else
    add_slot(made.fields, element, 0, 0, {});
  return &made;
}

void known_fields::add_slot(scope& into, capnp::Type type, std::uint32_t offset,
                            std::uint16_t enum_default, std::string path) {
  if (const auto bits = data_bits_of(type)) {
    into.used.add_bits(offset * *bits, *bits);
    if (type.isEnum()) into.enums.push_back({offset, enum_default, type.asEnum(), std::move(path)});
    return;
  }
  storage_mask::set(into.used.pointers, offset, 1);
  if (const auto* target = layout_for(type))
    into.pointers.push_back({offset, target, std::move(path)});
}

void known_fields::add_members(scope& into, capnp::StructSchema schema, const std::string& path) {
  const auto add_field = [&](scope& owner, capnp::StructSchema::Field field) {
    const auto proto = field.getProto();
    auto field_path = joined_path(path, proto.getName().cStr());
    if (proto.isGroup()) return add_members(owner, field.getType().asStruct(), field_path);
    const auto default_value = proto.getSlot().getDefaultValue();
    add_slot(owner, field.getType(), proto.getSlot().getOffset(),
             default_value.isEnum() ? default_value.getEnum() : std::uint16_t{0},
             std::move(field_path));
  };
  for (const auto field : schema.getNonUnionFields())
    add_field(into, field);
  if (schema.getUnionFields().size() == 0) return;

  scope::union_field made{schema.getProto().getStruct().getDiscriminantOffset(), schema, path, {}};
  storage_mask shared;
  for (const auto field : schema.getUnionFields()) {
    auto& member = made.members.emplace_back();
    add_field(member, field);
    if (field.getProto().isGroup()) member.group = field.getType().asStruct();
    shared.add(member.used);
  }
  for (auto& member : made.members)
    member.foreign = shared.without(member.used);
  into.used.add(shared);
  into.used.add_bits(std::size_t{made.discriminant_offset} * 16, 16);
  into.unions.push_back(std::move(made));
}

std::optional<unknown_value> known_fields::find_unknown(const layout& known,
                                                        capnp::AnyStruct::Reader value) {
  // The unions come first, because a new member of one also looks like a new field.
  if (auto found = known.fields.find(value)) return found;
  if (!has_value(value, known.fields.used, true)) return std::nullopt;
  return unknown_value{unknown_value::kind::field,
                       {},
                       known.type.isStruct() ? listed_names(known.type.asStruct().getFields())
                                             : ""};
}

std::optional<unknown_value> known_fields::scope::find(capnp::AnyStruct::Reader value) const {
  for (const auto& field : enums) {
    const auto number = uint16_at(value.getDataSection(), field.offset) ^ field.encoded_default;
    const auto enumerants = field.type.getEnumerants();
    if (static_cast<unsigned>(number) >= enumerants.size())
      return unknown_value{unknown_value::kind::enumerant, field.path, listed_names(enumerants)};
  }
  for (const auto& field : unions) {
    if (auto found = find_in(field, value)) return found;
  }
  const auto section = value.getPointerSection();
  for (const auto& field : pointers) {
    if (field.index >= section.size()) continue;
    if (auto found = field.target->find_in(section[field.index])) {
      found->path = joined_path(field.path, found->path);
      return found;
    }
  }
  return std::nullopt;
}

std::optional<unknown_value> known_fields::scope::find_in(const union_field& field,
                                                          capnp::AnyStruct::Reader value) {
  const auto active = uint16_at(value.getDataSection(), field.discriminant_offset);
  if (active >= field.members.size()) {
    return unknown_value{unknown_value::kind::union_member, field.path,
                         listed_names(field.owner.getUnionFields())};
  }
  const auto& member = field.members[active];
  if (auto found = member.find(value)) return found;
  // A member that is no group cannot grow, so what an earlier member has left there is harmless.
  if (!member.group || !has_value(value, member.foreign, false)) return std::nullopt;
  const auto name = field.owner.getUnionFields()[active].getProto().getName();
  return unknown_value{unknown_value::kind::field, joined_path(field.path, name.cStr()),
                       listed_names(member.group->getFields())};
}

std::optional<unknown_value>
known_fields::layout::find_in(capnp::AnyPointer::Reader pointer) const {
  if (pointer.isNull()) return std::nullopt;
  if (type.isStruct()) return find_unknown(*this, pointer.getAs<capnp::AnyStruct>());
  const auto list = pointer.getAs<capnp::AnyList>();
  const auto width = list.getElementSize();
  const bool has_enums_or_pointers =
      width == capnp::ElementSize::TWO_BYTES || width == capnp::ElementSize::POINTER;
  const bool is_flat = element == nullptr && fields.enums.empty() && fields.pointers.empty();
  if (width != capnp::ElementSize::INLINE_COMPOSITE && (is_flat || !has_enums_or_pointers))
    return std::nullopt;
  const auto elements = list.as<capnp::List<capnp::AnyStruct>>();
  for (unsigned i = 0; i < elements.size(); ++i) {
    if (auto found = find_unknown(element != nullptr ? *element : *this, elements[i])) {
      found->path = joined_path("[" + std::to_string(i) + "]", found->path);
      return found;
    }
  }
  return std::nullopt;
}

}  // namespace troupe::sdk
