/// Reads the body of a request to the API.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "actors/gateway/http/api/exchange.hpp"

namespace troupe::http {

/// A large body waits for room in the input budget, and counts there while its reader exists.
class body_reader {
public:
  /// The arguments outlive the reader.
  body_reader(api_context& context, api_connection& connection, kj::AsyncInputStream& input,
              api_request& request)
      : context_(context), connection_(connection), input_(input), request_(request) {}

  /// Resolves when the request has its body, or when `error` is set.
  kj::Promise<void> read(bool expects_continue);

  std::optional<api_error> error;  ///< Set once the body is known to be unacceptable.

private:
  kj::Promise<void> read_chunk();
  kj::Promise<void> read_rest();
  kj::Promise<void> reserve(std::size_t bytes);
  kj::Promise<void> timeout();
  kj::Promise<void> within_timeout(kj::Promise<void> reading);
  void check_size(std::uint64_t size);

  api_context& context_;
  api_connection& connection_;
  kj::AsyncInputStream& input_;
  api_request& request_;
  std::vector<char> chunk_;  ///< The buffer of one read.
  std::size_t received_bytes_ = 0;
  bool finished_ = false;  ///< No further read follows.
  std::optional<input_budget::reservation> reservation_;
};

}  // namespace troupe::http
