/// The errors that callers of entities receive.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/patterns/entities.hpp>

#include "../core/state_limits.hpp"
#include "core/effects.hpp"
#include "stored_messages.hpp"

namespace troupe::groups {

[[nodiscard]] call_error bad_request(std::string message);

/// A call far above a limit would close the connection, so a host checks it before it sends it.
[[nodiscard]] std::optional<call_error> check_size(const size_limit& limit, std::size_t size);
[[nodiscard]] std::optional<call_error> check_save(const save& changes);
[[nodiscard]] std::optional<call_error> check_extras(const save_extras& extras);

/// A key may have any bytes. Returns its start, with `?` for each byte that is not printable.
[[nodiscard]] std::string key_as_text(std::string_view key);

/// `subject` is a text such as "the request for the key eve". `detail` may be empty.
[[nodiscard]] call_error failure_error(const entities_options& options, const std::string& subject,
                                       routing::failure reason, const std::string& detail);

/// The error `entity_failed` of an entity that has stopped because of `save_error`.
[[nodiscard]] call_error failed_save_error(const entities_options& options,
                                           const std::string& subject,
                                           const call_error& save_error);
/// The warning about a wake that has ended with `cause`.
[[nodiscard]] call_error wake_error(const entities_options& options, std::string_view key,
                                    const std::string& cause, bool lacks_handler);
/// The warning about a stored message that has failed with `cause`.
[[nodiscard]] call_error message_error(const entities_options& options, std::string_view key,
                                       const std::string& cause);
/// Logs that a stored message is dropped, because its handler has returned an error.
void log_refusal(std::string_view key, const std::string& sender, const std::string& reason);
/// The warning about an entity's error that no caller awaits.
[[nodiscard]] call_error plain_message_error(const entities_options& options, call_error cause);
/// The error for a request whose values CAF has dropped, because it could not deserialise one.
[[nodiscard]] call_error unreadable_request_error(const entities_options& options);

/// Whether another member has returned a forwarded request with this error.
[[nodiscard]] bool is_returned(const caf::error& error);
/// Whether CAF reports that the receiver has ended or thrown an exception. Those errors name
/// neither the key nor the group.
[[nodiscard]] bool is_receiver_failure(const caf::error& error);
/// Describes the exception behind such an error. Empty if there was none, or if it is unknown.
[[nodiscard]] std::string exception_of(const caf::error& receiver_failure);
/// Whether CAF 1.1 reports a dropped response promise. CAF 0.17 sends no answer instead.
[[nodiscard]] bool is_dropped_promise(const caf::error& error);

}  // namespace troupe::groups
