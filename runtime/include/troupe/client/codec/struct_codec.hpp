/// Support for the generated codecs of request structs. Applications do not include this header.
///
/// `put` and `get` move one member. Their first template argument names its type on the wire: a
/// number, `text`, `data`, `list<Element>`, or the generated codec of a struct. `get` leaves the
/// member at its initial value if the message has the default there, or comes from an older schema.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <bit>
#include <chrono>
#include <cstdint>
#include <initializer_list>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <capnp/any.h>
#include <kj/function.h>

#include <troupe/client/request.hpp>

namespace troupe::client::codec::structs {

using builder = capnp::AnyStruct::Builder;
using reader = capnp::AnyStruct::Reader;
using time_point = std::chrono::system_clock::time_point;

struct layout {
  std::uint16_t data_words = 0;
  std::uint16_t pointers = 0;
};

// Numbers.

/// `index` counts in units of `width` bits, as the offsets of a schema do.
void put_bits(builder& into, unsigned width, unsigned index, std::uint64_t bits);
std::uint64_t get_bits(const reader& from, unsigned width, unsigned index);
/// Saturates at the range of the clock.
time_point time_point_at(milliseconds since_epoch) noexcept;

template <class Wire>
inline constexpr unsigned width_of = std::is_same_v<Wire, bool> ? 1 : 8 * sizeof(Wire);
template <class Float>
using float_bits = std::conditional_t<sizeof(Float) == 4, std::uint32_t, std::uint64_t>;

template <class To, class From>
constexpr To saturated(From value) noexcept {
  using limits = std::numeric_limits<To>;
  if (std::cmp_less(value, limits::min())) return limits::min();
  return std::cmp_greater(value, limits::max()) ? limits::max() : static_cast<To>(value);
}

template <class Wire, class T>
Wire to_wire(const T& value) noexcept {
  if constexpr (std::is_same_v<T, time_point>)
    return to_wire<Wire>(std::chrono::floor<milliseconds>(value.time_since_epoch()));
  else if constexpr (std::is_same_v<T, milliseconds>)
    return saturated<Wire>(value.count());
  else
    return static_cast<Wire>(value);
}

template <class T, class Wire>
T from_wire(Wire value) noexcept {
  if constexpr (std::is_same_v<T, time_point>)
    return time_point_at(from_wire<milliseconds>(value));
  else if constexpr (std::is_same_v<T, milliseconds>)
    return milliseconds{saturated<milliseconds::rep>(value)};
  else
    return static_cast<T>(value);
}

/// The wire holds a number XOR its default, whose bits are `mask`.
template <class Wire, class T>
void put(builder& into, unsigned index, const T& value, std::uint64_t mask) {
  const auto number = to_wire<Wire>(value);
  if constexpr (std::is_floating_point_v<Wire>)
    put_bits(into, width_of<Wire>, index, std::bit_cast<float_bits<Wire>>(number) ^ mask);
  else
    put_bits(into, width_of<Wire>, index, static_cast<std::uint64_t>(number) ^ mask);
}
template <class Wire, class T>
void put(builder& into, unsigned index, const std::optional<T>& value, std::uint64_t mask) {
  if (value) put<Wire>(into, index, *value, mask);
}

template <class Wire, class T>
void get(const reader& from, unsigned index, T& value, std::uint64_t mask) {
  const auto bits = get_bits(from, width_of<Wire>, index) ^ mask;
  if constexpr (std::is_floating_point_v<Wire>)
    value = std::bit_cast<Wire>(static_cast<float_bits<Wire>>(bits));
  else
    value = from_wire<T>(static_cast<Wire>(bits));
}
template <class Wire, class T>
void get(const reader& from, unsigned index, std::optional<T>& value, std::uint64_t mask) {
  if (get_bits(from, width_of<Wire>, index) != 0) get<Wire>(from, index, value.emplace(), mask);
}

// Pointers.

/// Returns a null pointer if the struct has none at this index.
capnp::AnyPointer::Reader pointer_at(const reader& from, unsigned index);
reader struct_at(const reader& from, unsigned index);
builder init_struct(builder& into, unsigned index, layout size);

struct text {
  static void write(capnp::AnyPointer::Builder into, const std::string& value);
  static void read(capnp::AnyPointer::Reader from, std::string& value);
};
struct data {
  static void write(capnp::AnyPointer::Builder into, const std::string& value);
  static void read(capnp::AnyPointer::Reader from, std::string& value);
};

template <class Element>
struct list {
  template <class T>
  static void write(capnp::AnyPointer::Builder into, const std::vector<T>& values) {
    if (values.empty()) return;
    const auto count = saturated<unsigned>(values.size());
    if constexpr (std::is_arithmetic_v<Element>) {
      auto elements = into.initAs<capnp::List<Element>>(count);
      for (unsigned i = 0; i < count; ++i)
        elements.set(i, static_cast<Element>(values[i]));
    } else {
      auto elements =
          into.initAsListOfAnyStruct(Element::size.data_words, Element::size.pointers, count);
      for (unsigned i = 0; i < count; ++i)
        Element::write(elements[i], values[i]);
    }
  }
  template <class T>
  static void read(capnp::AnyPointer::Reader from, std::vector<T>& values) {
    if constexpr (std::is_arithmetic_v<Element>) {
      for (const auto element : from.getAs<capnp::List<Element>>())
        values.push_back(static_cast<T>(element));
    } else {
      const auto elements = from.getAs<capnp::AnyList>().as<capnp::List<capnp::AnyStruct>>();
      values.resize(elements.size());
      for (unsigned i = 0; i < elements.size(); ++i)
        Element::read(elements[i], values[i]);
    }
  }
};
template <>
struct list<text> {
  static void write(capnp::AnyPointer::Builder into, const std::vector<std::string>& values);
  static void read(capnp::AnyPointer::Reader from, std::vector<std::string>& values);
};
template <>
struct list<data> {
  static void write(capnp::AnyPointer::Builder into, const std::vector<std::string>& values);
  static void read(capnp::AnyPointer::Reader from, std::vector<std::string>& values);
};

template <class Wire, class T>
void put(builder& into, unsigned index, const T& value) {
  if constexpr (requires { Wire::size; })
    Wire::write(init_struct(into, index, Wire::size), value);
  else
    Wire::write(into.getPointerSection()[index], value);
}
template <class Wire, class T>
void put(builder& into, unsigned index, const std::optional<T>& value) {
  if (value) put<Wire>(into, index, *value);
}

template <class Wire, class T>
void get(const reader& from, unsigned index, T& value) {
  const auto pointer = pointer_at(from, index);
  if (pointer.isNull()) return;
  if constexpr (requires { Wire::size; })
    Wire::read(pointer.getAs<capnp::AnyStruct>(), value);
  else
    Wire::read(pointer, value);
}
template <class Wire, class T>
void get(const reader& from, unsigned index, std::optional<T>& value) {
  if (!pointer_at(from, index).isNull()) get<Wire>(from, index, value.emplace());
}

// Whole calls.

/// Inside `encode`, these two make the request fail with `bad_arguments`.
void require_member(bool is_set, std::string_view member);
void require_at_most_one(std::initializer_list<bool> are_set, std::string_view members);
/// Returns a name that no other call in any process gets.
std::string unique_name();

/// `write` fills the parameters, except for their `CallOptions`.
call_result<encoded_call> encode(const method_info& method, const std::string& mount,
                                 milliseconds wait, layout size,
                                 kj::FunctionParam<void(builder)> write);
/// Returns the error that `read` returns, or `invalid_results` if the message is malformed.
std::optional<call_error> decode(const method_info& method, const blob& results,
                                 kj::FunctionParam<std::optional<call_error>(reader)> read);

template <class T>
T or_default(const T& value) {
  return value;
}
template <class T>
T or_default(const std::optional<T>& value) {
  return value.value_or(T{});
}

/// The error for a result that has a `$Recipe.jsonError` struct.
call_error refusal(std::string_view code, std::string_view message);
/// The error for results that the client's schema cannot read.
call_error invalid_results(const method_info& method, std::string_view reason);

}  // namespace troupe::client::codec::structs
