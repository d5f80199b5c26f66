/// A value or the reason why there is none.
#pragma once

#include <concepts>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include <troupe/base/check.hpp>

namespace troupe {

/// Why something failed, as a sentence for a person: what, where, and what to do.
struct failure {
  std::string message;
};

/// A `T` or an `E`. Asking for the one that is not there is a broken invariant and ends the
/// process. Construct with a `T`, or with an `E` where the types differ.
template <class T, class E = failure>
class result {
public:
  result(T value) : state_(std::in_place_index<0>, std::move(value)) {}
  result(E error) : state_(std::in_place_index<1>, std::move(error)) {}

  [[nodiscard]] bool ok() const noexcept { return state_.index() == 0; }
  [[nodiscard]] explicit operator bool() const noexcept { return ok(); }

  [[nodiscard]] T& value() & {
    if (!ok()) abort_with_error();
    return std::get<0>(state_);
  }
  [[nodiscard]] const T& value() const& {
    if (!ok()) abort_with_error();
    return std::get<0>(state_);
  }
  [[nodiscard]] T&& value() && { return std::move(value()); }
  [[nodiscard]] T& operator*() & { return value(); }
  [[nodiscard]] const T& operator*() const& { return value(); }
  [[nodiscard]] T&& operator*() && { return std::move(value()); }
  [[nodiscard]] T* operator->() { return &value(); }
  [[nodiscard]] const T* operator->() const { return &value(); }

  [[nodiscard]] const E& error() const {
    TROUPE_CHECK(!ok(), "error() of a result that holds a value");
    return std::get<1>(state_);
  }

  // NOLINTBEGIN(google-explicit-constructor): A function can return a result as `std::expected`.
  template <std::constructible_from<const E&> Error>
  operator std::expected<T, Error>() const& {
    if (!ok()) return std::expected<T, Error>(std::unexpect, error());
    return std::expected<T, Error>(std::in_place, value());
  }
  template <std::constructible_from<const E&> Error>
  operator std::expected<T, Error>() && {
    if (!ok()) return std::expected<T, Error>(std::unexpect, error());
    return std::expected<T, Error>(std::in_place, std::move(value()));
  }
  // NOLINTEND(google-explicit-constructor)

private:
  [[noreturn]] void abort_with_error() const noexcept {
    [[maybe_unused]] const E& held = error();
    std::string_view code, text;
    if constexpr (requires { code = held.code; }) code = held.code;
    if constexpr (requires { text = held.message; })
      text = held.message;
    else if constexpr (requires { text = held.text; })
      text = held.text;
    else if constexpr (std::same_as<E, std::string>)
      text = held;
    abort_for_unchecked_error(code, text);
  }

  std::variant<T, E> state_;
};

/// A success without a value, which `{}` constructs, or an `E`.
// NOLINTBEGIN(google-explicit-constructor): It converts as the other results do.
template <class E>
class result<void, E> {
public:
  result() = default;
  result(E reason) : error_(std::move(reason)) {}

  [[nodiscard]] bool ok() const noexcept { return !error_.has_value(); }
  [[nodiscard]] explicit operator bool() const noexcept { return ok(); }
  [[nodiscard]] const E& error() const {
    TROUPE_CHECK(error_.has_value(), "error() of a result that is a success");
    return *error_;
  }

  template <std::constructible_from<const E&> Error>
  operator std::expected<void, Error>() const {
    if (!ok()) return std::expected<void, Error>(std::unexpect, error());
    return std::expected<void, Error>();
  }

private:
  std::optional<E> error_;
};
// NOLINTEND(google-explicit-constructor)

}  // namespace troupe
