/// The errors that callers of entities receive.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <troupe/patterns/entities.hpp>

#include "core/effects.hpp"

namespace troupe::groups {

[[nodiscard]] call_error bad_request(std::string message);

/// A key may have any bytes. Returns its start, with `?` for each byte that is not printable.
[[nodiscard]] std::string key_as_text(std::string_view key);

/// `subject` is a text such as "the request for the key eve". `detail` may be empty.
[[nodiscard]] call_error failure_error(const entities_options& options, const std::string& subject,
                                       routing::failure reason, const std::string& detail);

/// Whether another member has returned a forwarded request with this error.
[[nodiscard]] bool is_returned(const caf::error& error);
/// Whether CAF reports that the receiver has ended or thrown an exception. Those errors name
/// neither the key nor the group.
[[nodiscard]] bool is_receiver_failure(const caf::error& error);
/// Whether CAF 1.1 reports a dropped response promise. CAF 0.17 sends no answer instead.
[[nodiscard]] bool is_dropped_promise(const caf::error& error);

}  // namespace troupe::groups
