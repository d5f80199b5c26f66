/// Converts a `caf::message` to bytes and back, with the types that the application has registered.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstddef>
#include <exception>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include <caf/actor_system.hpp>
#include <caf/binary_deserializer.hpp>
#include <caf/binary_serializer.hpp>
#include <caf/config.hpp>
#include <caf/message.hpp>
#include <caf/message_builder.hpp>

#include <troupe/adapter/messages.hpp>

namespace troupe::adapter {

/// The first byte of each encoding. The major versions of CAF cannot read each other's bytes.
inline constexpr char serialization_tag = CAF_MAJOR_VERSION;

/// Returns the name of a type in `content` that CAF cannot serialise, or an empty string.
inline std::string unregistered_type([[maybe_unused]] caf::actor_system& system,
                                     const caf::message& content) {
  for (std::size_t i = 0; i < content.size(); ++i) {
#if CAF_MAJOR_VERSION == 0
    const auto type = content.type(i);
    if (type.first == 0 && system.types().portable_name(type) == system.types().default_type_name())
      return message_name(*type.second);
#else
    if (const auto* type = registered_type(content.type_at(i))) return message_name(*type);
#endif
  }
  return {};
}

/// @throws std::invalid_argument if a value cannot be serialised.
inline std::string serialize(caf::actor_system& system, const caf::message& content) {
  if (const auto name = unregistered_type(system, content); !name.empty())
    throw std::invalid_argument{"the type " + name +
                                " cannot leave its process; give it an `inspect` function, and "
                                "register it with CAF, in 0.17 with `add_message_type`"};
#if CAF_MAJOR_VERSION == 0
  std::vector<char> buffer;
  caf::binary_serializer sink{system, buffer};
  const bool has_failed = static_cast<bool>(content.save(sink));
#else
  caf::byte_buffer buffer;
  caf::binary_serializer sink{system, buffer};
  // CAF writes only type ids, which change when the application inserts a type into its block.
  std::vector<std::string> names;
  for (const auto id : content.types())
    names.emplace_back(caf::query_type_name(id));
  const bool has_failed = !sink.apply(names) || !content.save(sink);
#endif
  if (has_failed)
    throw std::invalid_argument{"CAF cannot serialise the message " + to_string(content) +
                                "; check the `inspect` functions of its types"};
  std::string bytes(1, serialization_tag);
  for (const auto byte : buffer)
    bytes.push_back(static_cast<char>(byte));
  return bytes;
}

/// Returns nothing if a type is unknown here, or if the bytes do not fit it.
inline std::optional<caf::message> deserialize(caf::actor_system& system, std::string_view bytes) {
  if (!bytes.starts_with(serialization_tag)) return std::nullopt;
  bytes.remove_prefix(1);
  caf::binary_deserializer source{system, bytes.data(), bytes.size()};
  caf::message content;
  try {
#if CAF_MAJOR_VERSION == 0
    if (content.load(source)) return std::nullopt;
#else
    // A message begins with its type ids. This process's ids for the names replace them.
    std::vector<std::string> names;
    std::vector<caf::type_id_t> ids;
    if (!source.apply(names) || !source.apply(ids)) return std::nullopt;
    ids.clear();
    for (const auto& name : names)
      ids.push_back(caf::query_type_id(name));
    caf::byte_buffer renumbered;
    caf::binary_serializer sink{system, renumbered};
    if (!sink.apply(ids)) return std::nullopt;
    renumbered.insert(renumbered.end(), source.current(), source.end());
    caf::binary_deserializer values{system, renumbered};
    if (!content.load(values)) return std::nullopt;
#endif
  } catch (const std::exception&) {
    return std::nullopt;
  }
  return content;
}

/// Puts a text in front of deserialised values.
inline caf::message with_first(const std::string& first, const caf::message& content) {
#if CAF_MAJOR_VERSION == 0
  return caf::message::concat(caf::make_message(first), content);
#else
  return caf::message_builder{}.append(first).append_from(content, 0, content.size()).to_message();
#endif
}

}  // namespace troupe::adapter
