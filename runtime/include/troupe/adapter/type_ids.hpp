/// Type ids for CAF 1.1, assigned at run time. Include messages.hpp instead of this header.
///
/// CAF expects a constant id for each message type, registered before the actor system starts.
/// Plugins are compiled apart and loaded later, so their types cannot have one. libtroupe.so
/// therefore enlarges CAF's table of types when it is loaded, and a type takes a free entry on its
/// first use. The specialisations at the end make CAF's templates read that id.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <caf/config.hpp>

#if CAF_MAJOR_VERSION >= 1

#include <array>
#include <new>
#include <string>
#include <string_view>
#include <type_traits>
#include <typeinfo>
#include <utility>

#include <caf/detail/meta_object.hpp>
#include <caf/detail/padded_size.hpp>
#include <caf/type_id.hpp>
#include <caf/type_id_list.hpp>

#include <troupe/adapter/message_traits.hpp>

namespace troupe::adapter {

/// Returns the name of a type as in source code, such as "troupe::session_lost".
std::string message_name(const std::type_info& type);

template <class T>
concept has_runtime_id =
    is_unique_message<T>::value || is_copyable_message<T>::value || is_error_code<T>::value;

/// Returns the id of `type`, which is the same in all libraries. The first call for a type stores
/// `operations` in CAF's table, with a name and with serialisers that fail. Thread-safe.
caf::type_id_t register_type(const std::type_info& type, caf::detail::meta_object operations);

/// The type that `register_type` gave `id`, or null.
const std::type_info* registered_type(caf::type_id_t id);

/// Throws std::logic_error: a message of `type` does not support `operation`.
[[noreturn]] void throw_unsupported(const std::type_info& type, const char* operation);

template <class T>
caf::detail::meta_object operations_of() {
  caf::detail::meta_object operations{};
  operations.padded_size = caf::detail::padded_size_v<T>;
  operations.simple_size = sizeof(T);
  operations.destroy = [](void* value) noexcept { static_cast<T*>(value)->~T(); };
  operations.default_construct = []([[maybe_unused]] void* target) {
    if constexpr (std::is_default_constructible_v<T>)
      new (target) T();
    else
      throw_unsupported(typeid(T), "default construction");
  };
  // std::is_copy_constructible cannot decide this: it accepts a vector of move-only elements.
  operations.copy_construct = []([[maybe_unused]] void* target,
                                 [[maybe_unused]] const void* source) {
    if constexpr (is_copyable_message<T>::value || is_error_code<T>::value)
      new (target) T(*static_cast<const T*>(source));
    else
      throw_unsupported(typeid(T), "copying");
  };
  operations.move_construct = [](void* target, void* source) {
    new (target) T(std::move(*static_cast<T*>(source)));
  };
  operations.stringify = [](std::string& text, [[maybe_unused]] const void* value) {
    if constexpr (is_error_code<T>::value)
      text += to_string(*static_cast<const T*>(value));
    else
      text += message_name(typeid(T));
  };
  return operations;
}

/// Stands where CAF expects the constant id of `T`.
template <class T>
struct runtime_id {
  operator caf::type_id_t() const {
    static const caf::type_id_t id = register_type(typeid(T), operations_of<T>());
    return id;
  }
};

/// Stands where CAF expects an array with the number of `Ts`, followed by their ids.
template <class... Ts>
struct runtime_id_list {
  operator const caf::type_id_t*() const {
    static const std::array<caf::type_id_t, sizeof...(Ts) + 1> ids{sizeof...(Ts),
                                                                   caf::type_id_v<Ts>...};
    return ids.data();
  }
};

}  // namespace troupe::adapter

namespace caf {

template <troupe::adapter::has_runtime_id T>
struct type_id<T> {
  static constexpr troupe::adapter::runtime_id<T> value{};
};

template <troupe::adapter::has_runtime_id T>
inline constexpr troupe::adapter::runtime_id<T> type_id_v<T>{};

template <troupe::adapter::has_runtime_id T>
struct type_name<T> {
  static constexpr std::string_view value = "troupe::message";
};

template <class... Ts>
  requires(troupe::adapter::has_runtime_id<Ts> || ...)
struct make_type_id_list_helper<Ts...> {
  static constexpr troupe::adapter::runtime_id_list<Ts...> data{};
};

}  // namespace caf

#endif
