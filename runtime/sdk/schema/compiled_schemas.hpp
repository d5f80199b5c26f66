/// Reads the schemas that `troupe_add_plugin` embeds in a plugin.
#pragma once

#include <algorithm>
#include <string_view>
#include <utility>

#include <capnp/schema.h>
#include <capnp/serialize.h>

namespace troupe::sdk {

/// Calls `visit` with the `CodeGeneratorRequest` of each schema file. The reader is valid only
/// during that call.
/// @throws kj::Exception if the bytes are corrupt.
template <class Visit>
void for_each_compiled_schema(std::string_view compiled, const Visit& visit) {
  auto words = kj::heapArray<capnp::word>(compiled.size() / sizeof(capnp::word));
  std::copy_n(compiled.data(), words.asChars().size(), words.asChars().begin());
  for (const capnp::word* next = words.begin(); next != words.end();) {
    capnp::FlatArrayMessageReader message{kj::arrayPtr(next, std::as_const(words).end())};
    visit(message.getRoot<capnp::schema::CodeGeneratorRequest>());
    next = message.getEnd();
  }
}

}  // namespace troupe::sdk
