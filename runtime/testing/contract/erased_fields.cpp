#include "runtime/testing/contract/erased_fields.hpp"

#include <map>

#include <troupe/sdk/typed_recipe.hpp>

namespace troupe::testing {
namespace {

/// The bytes, texts and lists of a record that are not zero or empty, by their place in it.
using record_values = std::map<std::string, std::string>;

void add_values(capnp::AnyPointer::Reader from, const std::string& place, record_values& values);

void add_struct_values(capnp::AnyStruct::Reader from, const std::string& place,
                       record_values& values) {
  const auto data = from.getDataSection();
  for (std::size_t i = 0; i < data.size(); ++i)
    if (data[i] != 0) values[place + ":" + std::to_string(i)] = std::to_string(data[i]);
  const auto pointers = from.getPointerSection();
  for (unsigned i = 0; i < pointers.size(); ++i)
    add_values(pointers[i], place + "/" + std::to_string(i), values);
}

void add_values(capnp::AnyPointer::Reader from, const std::string& place, record_values& values) {
  if (from.isStruct()) return add_struct_values(from.getAs<capnp::AnyStruct>(), place, values);
  if (!from.isList()) return;
  auto list = from.getAs<capnp::AnyList>();
  if (list.getElementSize() < capnp::ElementSize::POINTER) {
    const auto bytes = sdk::view_of(capnp::Data::Reader{list.getRawBytes()});
    if (bytes.find_first_not_of('\0') != std::string_view::npos) values[place] = bytes;
    return;
  }
  const auto elements = list.as<capnp::List<capnp::AnyStruct>>();
  for (unsigned i = 0; i < elements.size(); ++i)
    add_struct_values(elements[i], place + "/" + std::to_string(i), values);
}

record_values values_at(const mount_image& image, const std::string& path) {
  record_values values;
  const auto node = image.find(path);
  if (node == image.end() || node->second.data.view().empty()) return values;
  if (const auto message = sdk::detail::open_message(node->second.data))
    add_values(message->getRoot<capnp::AnyPointer>(), {}, values);
  return values;
}

}  // namespace

std::string record_with_erased_field(const mount_change& expected, const mount_change& actual) {
  for (const auto& [path, node] : actual.after) {
    auto had = values_at(expected.before, path), kept = values_at(expected.after, path);
    const auto left = values_at(actual.after, path);
    for (const auto& [place, value] : values_at(actual.before, path))
      if (had[place] == value && kept[place] == value && !left.contains(place)) return path;
  }
  return {};
}

}  // namespace troupe::testing
