/// Request structs (docs/reference/cpp.md) in commands, which send them through
/// `workplace::with.native()`.
#pragma once

#include <string>

#include <troupe/base/text.hpp>
#include <troupe/client/request.hpp>
#include <troupe/client/send_call.hpp>

namespace troupe::cli {

/// Runs on the session's thread. The promise never throws, and dropping it cancels the call.
template <recipe_request Request>
kj::Promise<call_result<result_for<Request>>> send_request(client::session& through,
                                                           const Request& request) {
  using outcome = call_result<result_for<Request>>;
  const auto encoded = request_traits<Request>::encode(request);
  if (!encoded) return outcome{encoded.error()};
  return client::send_call(through, *encoded).then([](const call_result<blob>& results) {
    return results ? request_traits<Request>::decode(*results) : outcome{results.error()};
  });
}

/// Describes an error that is not a recipe's own, with the server's name for its code.
inline std::string failure_text(const call_error& error) {
  if (error.is(client::fault::unknown)) return error.message;
  if (error.is(client::fault::no_answer)) return "operation timed out";
  return formatted("{}: {}", to_string(client::to_error_code(error.kind)), error.message);
}

}  // namespace troupe::cli
