#include <troupe/client/codec/struct_codec.hpp>

#include <algorithm>
#include <atomic>
#include <random>
#include <stdexcept>

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <unistd.h>

#include <troupe/base/text.hpp>
#include <troupe/schemas/recipe.capnp.h>

#include "runtime/client/cpp/codec/flat_words.hpp"

namespace troupe::client::codec::structs {
namespace {

/// Most parameters fit into this first segment, which saves clearing the default 8 KiB.
constexpr unsigned first_segment_words = 64;

capnp::Text::Reader as_text(const std::string& value) { return {value.c_str(), value.size()}; }
capnp::Data::Reader as_data(const std::string& value) {
  return kj::arrayPtr(value.data(), value.size()).asBytes();
}

call_error bad_request(const method_info& method, const std::string& reason) {
  return to_call_error(error_code::bad_arguments, formatted("{}: {}", method.name, reason));
}

}  // namespace

void put_bits(builder& into, unsigned width, unsigned index, std::uint64_t bits) {
  auto bytes = into.getDataSection();
  const std::size_t first_bit = std::size_t{width} * index;
  TROUPE_CHECK(first_bit + width <= 8 * bytes.size(), "a generated codec writes inside its struct");
  if (width == 1) {
    bytes[first_bit / 8] |= static_cast<kj::byte>((bits & 1) << first_bit % 8);
    return;
  }
  for (unsigned i = 0; i < width / 8; ++i)
    bytes[first_bit / 8 + i] = static_cast<kj::byte>(bits >> 8 * i);
}

std::uint64_t get_bits(const reader& from, unsigned width, unsigned index) {
  const auto bytes = from.getDataSection();
  const std::size_t first_bit = std::size_t{width} * index;
  if (first_bit + width > 8 * bytes.size()) return 0;
  if (width == 1) return bytes[first_bit / 8] >> first_bit % 8 & 1;
  std::uint64_t bits = 0;
  for (unsigned i = 0; i < width / 8; ++i)
    bits |= std::uint64_t{bytes[first_bit / 8 + i]} << 8 * i;
  return bits;
}

time_point time_point_at(milliseconds since_epoch) noexcept {
  constexpr auto max = std::chrono::duration_cast<milliseconds>(time_point::duration::max());
  return time_point{std::clamp(since_epoch, -max, max)};
}

capnp::AnyPointer::Reader pointer_at(const reader& from, unsigned index) {
  const auto pointers = from.getPointerSection();
  return index < pointers.size() ? pointers[index] : capnp::AnyPointer::Reader{};
}

reader struct_at(const reader& from, unsigned index) {
  return pointer_at(from, index).getAs<capnp::AnyStruct>();
}

builder init_struct(builder& into, unsigned index, layout size) {
  return into.getPointerSection()[index].initAsAnyStruct(size.data_words, size.pointers);
}

void text::write(capnp::AnyPointer::Builder into, const std::string& value) {
  into.setAs<capnp::Text>(as_text(value));
}
void text::read(capnp::AnyPointer::Reader from, std::string& value) {
  const auto chars = from.getAs<capnp::Text>();
  value.assign(chars.begin(), chars.end());
}

void data::write(capnp::AnyPointer::Builder into, const std::string& value) {
  into.setAs<capnp::Data>(as_data(value));
}
void data::read(capnp::AnyPointer::Reader from, std::string& value) {
  const auto chars = from.getAs<capnp::Data>().asChars();
  value.assign(chars.begin(), chars.end());
}

void list<text>::write(capnp::AnyPointer::Builder into, const std::vector<std::string>& values) {
  if (values.empty()) return;
  auto elements = into.initAs<capnp::List<capnp::Text>>(saturated<unsigned>(values.size()));
  for (unsigned i = 0; i < elements.size(); ++i)
    elements.set(i, as_text(values[i]));
}
void list<text>::read(capnp::AnyPointer::Reader from, std::vector<std::string>& values) {
  for (const auto chars : from.getAs<capnp::List<capnp::Text>>())
    values.emplace_back(chars.begin(), chars.end());
}

void list<data>::write(capnp::AnyPointer::Builder into, const std::vector<std::string>& values) {
  if (values.empty()) return;
  auto elements = into.initAs<capnp::List<capnp::Data>>(saturated<unsigned>(values.size()));
  for (unsigned i = 0; i < elements.size(); ++i)
    elements.set(i, as_data(values[i]));
}
void list<data>::read(capnp::AnyPointer::Reader from, std::vector<std::string>& values) {
  for (const auto bytes : from.getAs<capnp::List<capnp::Data>>())
    values.emplace_back(bytes.asChars().begin(), bytes.asChars().end());
}

void require_member(bool is_set, std::string_view member) {
  if (!is_set) throw std::invalid_argument(formatted("set the required field `{}`", member));
}

void require_at_most_one(std::initializer_list<bool> are_set, std::string_view members) {
  if (std::ranges::count(are_set, true) > 1)
    throw std::invalid_argument(formatted("set only one of the fields {}", members));
}

std::string unique_name() {
  // The process id tells a forked child from its parent.
  static const auto prefix = std::to_string(std::random_device{}()) + "-";
  static std::atomic<std::uint64_t> count{0};
  return prefix + std::to_string(::getpid()) + "-" + std::to_string(++count);
}

call_result<encoded_call> encode(const method_info& method, const std::string& mount,
                                 milliseconds wait, layout size,
                                 kj::FunctionParam<void(builder)> write) {
  if (mount.empty() && method.default_mount.empty() && method.component_type.empty())
    return bad_request(method, "the recipe has no default mount; set the request's field `mount`");
  try {
    capnp::MallocMessageBuilder message{first_segment_words};
    auto params =
        message.getRoot<capnp::AnyPointer>().initAsAnyStruct(size.data_words, size.pointers);
    if (method.options_pointer) {
      auto options = params.getPointerSection()[*method.options_pointer].initAs<api::CallOptions>();
      options.setTimeoutMs(wait.count());
      options.setDetached(true);
    }
    write(params);
    return encoded_call{&method, mount.empty() ? std::string{method.default_mount} : mount, wait,
                        blob_from(capnp::messageToFlatArray(message).asChars()),
                        mount.empty() && !method.component_type.empty()};
  } catch (const std::invalid_argument& error) {
    return bad_request(method, error.what());
  } catch (const kj::Exception& error) {
    return bad_request(method, error.getDescription().cStr());
  }
}

std::optional<call_error> decode(const method_info& method, const blob& results,
                                 kj::FunctionParam<std::optional<call_error>(reader)> read) {
  const auto words = aligned_copy(results);
  try {
    // The limit stops a small message from claiming a huge list of empty structs.
    capnp::FlatArrayMessageReader message{words,
                                          {.traversalLimitInWords = 8 * words.size() + 1024}};
    return read(message.getRoot<capnp::AnyPointer>().getAs<capnp::AnyStruct>());
  } catch (const kj::Exception& error) {
    return invalid_results(method, error.getDescription().cStr());
  }
}

call_error refusal(std::string_view code, std::string_view message) {
  if (code.empty()) code = "failed";
  return {fault::refused, std::string{code}, std::string{message.empty() ? code : message}};
}

call_error invalid_results(const method_info& method, std::string_view reason) {
  return {fault::unknown, "invalid_results",
          formatted("{}: the results do not fit this program's schema ({}); rebuild it with the "
                    "schema of the server's plugin",
                    method.name, reason)};
}

}  // namespace troupe::client::codec::structs
