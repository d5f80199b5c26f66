/// The traits that mark Troupe's message types. This header needs no CAF.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <type_traits>

namespace troupe::adapter {

/// True for a struct that TROUPE_MESSAGE declares.
template <class T>
struct is_unique_message : std::false_type {};

/// True for a copyable struct that is a message. One specialisation can declare a whole family:
///
///     template <generated_struct T>
///     struct troupe::adapter::is_copyable_message<T> : std::true_type {};
template <class T>
struct is_copyable_message : std::false_type {};

/// True for an enum that TROUPE_ERROR_CODES declares. Only CAF 1.1 needs it.
template <class T>
struct is_error_code : std::false_type {};

}  // namespace troupe::adapter
