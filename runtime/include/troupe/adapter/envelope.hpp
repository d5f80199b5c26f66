/// What carries a message struct to an actor on CAF 0.17. Include messages.hpp instead.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <caf/config.hpp>

#if CAF_MAJOR_VERSION == 0

#include <cstdint>
#include <string>
#include <type_traits>
#include <typeinfo>
#include <utility>

#include <caf/mailbox_element.hpp>
#include <caf/type_nr.hpp>

namespace troupe::adapter {

/// Returns the name of a type as in source code, such as "troupe::session_lost".
std::string message_name(const std::type_info& type);

}  // namespace troupe::adapter

namespace troupe {

/// An element of a mailbox with one struct in it, without what depends on its type. CAF's own
/// elements can also be copied, printed and sent over a network; our messages never are, and the
/// code for that took a third of the time to compile a source that sends many.
class any_envelope : public caf::mailbox_element, public caf::type_erased_tuple {
public:
  caf::type_erased_tuple& content() final { return *this; }
  const caf::type_erased_tuple& content() const final { return *this; }
  /// For applications whose actors keep messages as a whole. Such a message has one owner: copying
  /// what it holds throws std::logic_error.
  caf::message move_content_to_message() final;
  caf::message copy_content_to_message() const final;

  [[nodiscard]] std::size_t size() const noexcept final { return 1; }
  [[nodiscard]] std::uint32_t type_token() const noexcept final;
  [[nodiscard]] const void* get(std::size_t) const noexcept final { return value_; }
  void* get_mutable(std::size_t) final { return value_; }
  [[nodiscard]] caf::rtti_pair type(std::size_t) const noexcept final { return {0, &type_}; }
  /// The name of the type.
  [[nodiscard]] std::string stringify(std::size_t) const final;
  using caf::type_erased_tuple::copy;
  [[nodiscard]] caf::type_erased_value_ptr copy(std::size_t) const final;
  using caf::type_erased_tuple::load;
  caf::error load(std::size_t, caf::deserializer&) final;
  using caf::type_erased_tuple::save;
  caf::error save(std::size_t, caf::serializer&) const final;

protected:
  any_envelope(void* value, const std::type_info& type)
      : caf::mailbox_element(nullptr, caf::make_message_id(), {}), value_(value), type_(type) {}
  /// Another envelope, with the struct moved out of this one.
  virtual any_envelope* moved() = 0;

private:
  void* const value_;
  const std::type_info& type_;
};

template <class M>
class envelope final : public any_envelope {
  static_assert(caf::type_nr<M>::value == 0,
                "a message must be a struct, not a built-in type of CAF");

public:
  template <class From>
    requires std::is_same_v<std::remove_cvref_t<From>, M>
  explicit envelope(From&& from)
      : any_envelope(&value_, typeid(M)), value_(std::forward<From>(from)) {}

private:
  any_envelope* moved() override { return new envelope{std::move(value_)}; }

  M value_;
};

}  // namespace troupe

#endif
