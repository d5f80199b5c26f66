/// Finds the values in a Cap'n Proto message that a schema does not know.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <capnp/any.h>
#include <capnp/schema.h>

namespace troupe::sdk {

/// A value that only a newer schema has.
struct unknown_value {
  enum class kind : std::uint8_t { field, enumerant, union_member };

  kind what = kind::field;
  /// The struct, enum field or union that holds it, such as `items[2].options`. Empty for the root.
  std::string path = {};
  std::string known = {};  ///< The names that the schema has there, for people.
};

/// The layouts of some structs and of all structs that they contain.
///
/// A reader ignores the bits and pointers that its schema does not describe. The encoding stores
/// every field's default as zero, so such a bit or pointer is zero unless the writer has set a
/// newer field. An empty text or list, and a struct of defaults, also count as the default.
class known_fields {
public:
  struct layout;
  struct scope;

  known_fields();
  ~known_fields();
  known_fields(const known_fields&) = delete;
  known_fields& operator=(const known_fields&) = delete;

  /// The result lives as long as this object, and so must the schema.
  const layout& add(capnp::StructSchema schema);

  /// Returns the first unknown value. Allocates only if there is one.
  /// @throws kj::Exception if the message is corrupt.
  static std::optional<unknown_value> find_unknown(const layout& known,
                                                   capnp::AnyStruct::Reader value);

private:
  const layout* layout_for(capnp::Type type);
  void add_members(scope& into, capnp::StructSchema schema, const std::string& path);
  void add_slot(scope& into, capnp::Type type, std::uint32_t offset, std::uint16_t enum_default,
                std::string path);

  std::vector<std::unique_ptr<layout>> layouts_;
};

}  // namespace troupe::sdk
