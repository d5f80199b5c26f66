/// Declares structs as CAF messages and enums as error codes, on CAF 0.17 and 1.1 alike.
///
/// A declared type works with CAF's own API: as the argument of a handler, and in `send`,
/// `request(...).then(...)` and `response_promise::deliver`. It needs no `inspect`
/// and no type id, and an application registers nothing. It never leaves the process.
///
/// CAF 1.1 refuses to compile a message of an undeclared type, even `std::vector<int>` or
/// `std::function`. Numbers, `std::string`, actor handles and `caf::error` need no declaration.
/// Only CAF 0.17 has `caf::atom`; use an empty struct.
#pragma once

#include <string>
#include <type_traits>
#include <utility>

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/config.hpp>
#include <caf/error.hpp>
#include <caf/mailbox_element.hpp>

#include <troupe/adapter/message_traits.hpp>

#if CAF_MAJOR_VERSION == 0
#include <troupe/adapter/envelope.hpp>
#else
#include <troupe/adapter/type_ids.hpp>
#endif

/// Declares a struct as a message with one receiver. Use it in the global namespace, before the
/// first handler or `send`. A copy of the whole `caf::message` throws std::logic_error when a
/// receiver takes it by mutable reference; `adapter::is_copyable_message` allows such copies.
/// `handle::send` also accepts a move-only struct; the API of CAF 0.17 does not.
#define TROUPE_MESSAGE(type)                                                                       \
  CAF_ALLOW_UNSAFE_MESSAGE_TYPE(type)                                                              \
  template <>                                                                                      \
  struct troupe::adapter::is_unique_message<type> : std::true_type {};

/// Declares an enum as a category of `caf::error`. Use it in the global namespace. The enum has the
/// underlying type std::uint8_t, keeps 0 for success, and has a `to_string` in its namespace.
/// `category` is a literal of at most ten letters. Then `caf::make_error(code, std::string{...})`
/// builds an error, `error == code` tests it, and `adapter::error_text` returns the string.
#if CAF_MAJOR_VERSION == 0
#define TROUPE_ERROR_CODES(type, category) CAF_ERROR_CODE_ENUM(type, category)
#else
#define TROUPE_ERROR_CODES(type, category)                                                         \
  CAF_ERROR_CODE_ENUM(type)                                                                        \
  template <>                                                                                      \
  struct troupe::adapter::is_error_code<type> : std::true_type {};
#endif

template <class T>
  requires troupe::adapter::is_copyable_message<T>::value
struct caf::allowed_unsafe_message_type<T> : std::true_type {};

#if CAF_MAJOR_VERSION == 0
namespace caf::detail {

class stringification_inspector;

/// The conversion to this type ranks the function below after an application's own `inspect`.
struct troupe_name_printer {
  troupe_name_printer(stringification_inspector& target) : inspector(target) {}
  void print(const std::type_info& type) const;

  stringification_inspector& inspector;
};

/// Prints a declared message as its name. Its members may be secrets, so they stay out.
template <class T>
  requires troupe::adapter::is_copyable_message<T>::value ||
           troupe::adapter::is_unique_message<T>::value
void inspect(troupe_name_printer printer, const T& /*message*/) {
  printer.print(typeid(T));
}

}  // namespace caf::detail
#endif

namespace troupe::adapter {

/// Wraps a struct for a mailbox, without a sender. It allocates once on CAF 0.17 and twice on 1.1.
template <class M>
caf::mailbox_element_ptr make_element(M&& message) {
#if CAF_MAJOR_VERSION == 0
  return caf::mailbox_element_ptr{new envelope<std::remove_cvref_t<M>>(std::forward<M>(message))};
#else
  return caf::make_mailbox_element(nullptr, caf::make_message_id(), std::forward<M>(message));
#endif
}

/// Whether the code of `error` is a value of the enum `Code`.
template <class Code>
[[nodiscard]] bool has_category(const caf::error& error) {
  return error && error.category() == caf::error{static_cast<Code>(1)}.category();
}

/// The string that `error` was built with. Without one, CAF's description of the error.
[[nodiscard]] std::string error_text(const caf::error& error);

}  // namespace troupe::adapter
