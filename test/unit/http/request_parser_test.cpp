#include <catch2/catch.hpp>

#include <troupe/base/prng.hpp>

#include "test/unit/http/request_property.hpp"

namespace troupe::http::test {
namespace {

constexpr std::string_view pipelined_requests =
    "\r\nPUT /a HTTP/1.1\r\nHost: a\r\n b\r\nContent-Length: 4 \r\n\r\n\r\n; "
    "PUT /b HTTP/1.1\r\nHost: b\r\nTransfer-Encoding: chunked\r\n\r\n"
    "2 ;a=b\r\n\r\n\r\n1\r\nx\r\n0;c\r\nHost: trailer\r\n\r\n"
    "POST /c?d=%20 HTTP/1.1\r\nHost:\r\n c \r\nConnection: a, b\r\nContent-Length: 01\r\n\r\nx"
    "\r\nGET /d HTTP/1.0\r\n\r\n";

std::string head_with(const std::string& fields) {
  return "PUT / HTTP/1.1\r\nHost: a\r\n" + fields + "\r\n\r\n";
}

parsed_connection parse_checked(const std::string& input) {
  CHECK(parses_consistently(input));
  return parse_connection(input, input.size());
}

request_head head_of(const std::string& input) {
  const auto result = parse_checked(input);
  REQUIRE(result.requests.size() == 1);
  return result.requests.front().head;
}

unsigned error_status_of(const std::string& input) {
  const auto result = parse_checked(input);
  return result.error ? result.error->status : 0;
}

}  // namespace

TEST_CASE("request parser: white space, extensions and trailers are ignored", "[http]") {
  const auto [requests, error] = parse_checked(std::string{pipelined_requests});
  CHECK_FALSE(error);
  std::vector<std::string> shown;
  for (const auto& [head, body, is_complete] : requests) {
    CHECK(is_complete);
    shown.push_back(head.method + '|' + head.target + '|' + head.headers.host.value_or("-") + '|' +
                    body);
  }
  CHECK(shown == std::vector<std::string>{"PUT|/a|a b|\r\n; ", "PUT|/b|b|\r\nx",
                                          "POST|/c?d=%20|c|x", "GET|/d|-|"});
}

TEST_CASE("request parser: the headers that concern the connection or the body", "[http]") {
  CHECK(head_of(head_with("ACCEPT: a\r\naccept: b")).headers.accept == "a, b");
  CHECK(head_of(head_with("X-Real-IP: a")).is_proxied());
  CHECK(head_of("GET / HTTP/1.0\r\nConnection: close\r\n\r\n").is_proxied());
  CHECK_FALSE(head_of(head_with("Connection: close")).is_proxied());
  CHECK(head_of(head_with("Connection: TE, Close")).is_last());
  // Java's HttpClient offers HTTP/2 like this.
  CHECK_FALSE(head_of(head_with("Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c")).is_last());
  CHECK(head_of(head_with("Expect: 100-continue")).expects_continue);
  CHECK_FALSE(head_of("PUT / HTTP/1.0\r\nExpect: 100-continue\r\n\r\n").expects_continue);
  CHECK(head_of(head_with("Content-Length: 18446744073709551615")).body_bytes ==
        18446744073709551615U);
  CHECK(
      head_of(head_with("Content-Encoding: br\r\nContent-Encoding: identity")).has_content_coding);
  CHECK_FALSE(head_of(head_with("Content-Encoding: Identity")).has_content_coding);
}

TEST_CASE("request parser: only HTTP/1.0 may omit Host, and no request has two", "[http]") {
  CHECK(error_status_of("GET / HTTP/1.1\r\n\r\n") == 400);
  CHECK(error_status_of(head_with("host: a")) == 400);
  CHECK(error_status_of("GET / HTTP/1.0\r\nHost: a\r\nHost: b\r\n\r\n") == 400);
  CHECK(head_of("GET / HTTP/1.1\r\nHost:\r\n\r\n").headers.host == "");
}

TEST_CASE("request parser: an ambiguous head never ends", "[http]") {
  for (const auto* const fields :
       {"Content-Length: -1", "Content-Length:", "Content-Length: 18446744073709551616",
        "Content-Length: 1\r\nContent-Length: 2", "Content-Length: 1\r\nContent-Length: 1",
        "Content-Length: 1, 1", "X: a\rContent-Length: 1", "X: a\nContent-Length: 1",
        "Content-Length: 1\r\n 2", "Content-Length:\r\n 1", "Content-Length: 1\r\n ",
        "Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked", "Transfer-Encoding: identity",
        "Transfer-Encoding: gzip, chunked", "Transfer-Encoding: chunked\r\nContent-Length: 1",
        "Content-Length: 1\r\nTransfer-Encoding: chunked", "Content-Length : 1", "a(b: 1",
        "no-colon"}) {
    CAPTURE(fields);
    const auto result = parse_checked(head_with(fields));
    CHECK(result.requests.empty());
    REQUIRE(result.error);
    CHECK(result.error->status == 400);
  }
}

TEST_CASE("request parser: an invalid request line is refused", "[http]") {
  CHECK(error_status_of("GE / HTTP/1.0\r\n\r\n") == 501);
  for (const auto* const head :
       {"GET /\r\n\r\n", "GET /a b HTTP/1.0\r\n\r\n", "PRI * HTTP/2.0\r\n\r\n", "GET / HTTP/1.0\n"})
    CHECK(error_status_of(head) == 400);
  CHECK(error_status_of(std::string{"\x16\x03\0", 3}) == 400);  // A TLS handshake begins so.
}

TEST_CASE("request parser: heads and chunk headers are bounded", "[http]") {
  const auto head = head_with("Transfer-Encoding: chunked");
  const std::string filler(request_parser::max_ignored_bytes, 'x');
  for (const auto& body : {"1;" + filler, "0\r\n" + filler, "1" + std::string(16, '0') + "\r\n"})
    CHECK(error_status_of(head + body) == 400);
  for (const auto* const body :
       {"1\n", "1;a=\"\n\"\r\n", "1;a=\"\r\n", "1 1\r\n", "0x\r\n\r\n", "1\r\nab\r\n"})
    CHECK(error_status_of(head + body) == 400);
  const auto head_of_size = [](std::size_t size) {
    return "GET / HTTP/1.0\r\nX: " + std::string(size - 23, 'x') + "\r\n\r\n";
  };
  CHECK(error_status_of(head_of_size(request_parser::max_head_bytes)) == 0);
  CHECK(error_status_of(head_of_size(request_parser::max_head_bytes + 1)) == 431);
}

TEST_CASE("request parser: a body may arrive byte by byte", "[http]") {
  const std::string body(100'000, 'x');
  const auto result = parse_connection(head_with("Content-Length:100000") + body, 1);
  CHECK(result.requests.at(0).body == body);
}

TEST_CASE("request parser: mutated requests are parsed consistently", "[http]") {
  constexpr std::string_view alphabet = "\r\n :;,%019afx\t\x7f";
  prng random{1};
  for (int round = 0; round < 3000; ++round) {
    std::string input{pipelined_requests};
    for (auto changes = random.below(4); changes > 0; --changes) {
      const auto place = random.below(input.size());
      const auto removed = random.below(2), added = random.below(2);
      input.replace(place, removed, added, alphabet[random.below(alphabet.size())]);
    }
    CAPTURE(input);
    REQUIRE(parses_consistently(input));
  }
}

}  // namespace troupe::http::test
