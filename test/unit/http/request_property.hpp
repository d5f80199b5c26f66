/// What must hold for any bytes on an HTTP connection. The fuzzer and a seeded test share it.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/gateway/http/core/request_parser.hpp"

namespace troupe::http::test {

struct parsed_request {
  request_head head;
  std::string body = {};
  bool is_complete = false;
  bool operator==(const parsed_request&) const = default;
};

struct parsed_connection {
  std::vector<parsed_request> requests;
  std::optional<parse_error> error;
  bool operator==(const parsed_connection&) const = default;
};

/// Reads as a connection does: up to an error, or to the end of a request that is the last one.
inline parsed_connection parse_connection(std::string_view input, std::size_t read_size) {
  using stage = request_parser::stage;
  request_parser parser;
  parsed_connection result;
  for (std::string_view bytes; !bytes.empty() || !input.empty();) {
    if (bytes.empty()) {
      bytes = input.substr(0, read_size);
      input.remove_prefix(bytes.size());
    }
    if (parser.current() == stage::body) {
      result.requests.back().body += parser.read_body(bytes);
    } else {
      parser.read_head(bytes);
      if (parser.current() == stage::body || parser.current() == stage::complete)
        result.requests.push_back({parser.head()});
    }
    if (parser.current() == stage::failed) {
      result.error = parser.error();
      break;
    }
    if (parser.current() != stage::complete) continue;
    result.requests.back().is_complete = true;
    if (parser.head().is_last()) break;
    parser.next();
  }
  return result;
}

/// The size of the reads does not matter, and a complete body has its declared size.
inline bool parses_consistently(std::string_view input) {
  const auto whole = parse_connection(input, input.size());
  const auto has_declared_size = [](const parsed_request& request) {
    return !request.is_complete ||
           request.head.body_bytes.value_or(request.body.size()) == request.body.size();
  };
  return parse_connection(input, 1) == whole && parse_connection(input, 7) == whole &&
         std::ranges::all_of(whole.requests, has_declared_size);
}

}  // namespace troupe::http::test
