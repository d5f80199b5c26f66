#include <catch2/catch.hpp>

#include <troupe/base/prng.hpp>

#include "test/unit/http/request_property.hpp"

namespace troupe::http::test {
namespace {

constexpr std::string_view pipelined_requests =
    "\r\nPUT /a HTTP/1.1\r\nHost: a\r\n b\r\nContent-Length: 4 \r\n\r\n\r\n; "
    "PUT /b HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n"
    "2 ;a=b\r\n\r\n\r\n1\r\nx\r\n0;c\r\nHost: trailer\r\n\r\n"
    "POST /c?d=%20 HTTP/1.1\r\nAccept:\r\n a \r\nConnection: a, b\r\nContent-Length: 01\r\n\r\nx"
    "GET /d HTTP/1.1\nHost: a b \n\n";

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
  CHECK(shown == std::vector<std::string>{"PUT|/a|a b|\r\n; ", "PUT|/b|-|\r\nx",
                                          "POST|/c?d=%20|-|x", "GET|/d|a b|"});
}

TEST_CASE("request parser: heads that Beast alone would refuse", "[http]") {
  CHECK(head_of("GET \t/a\x01%41  http/1.0\r\n\r\n").target == "/a\x01%41");
  CHECK(head_of("GET /  http/1.0\r\n\r\n").is_http_1_0);
  CHECK_FALSE(head_of("GET / HTTP/2.0\r\n\r\n").is_last());
  CHECK(head_of("GET / HTTP/1.1\r\nConnection: \"a\", Close\r\n\r\n").asks_for_close);
  CHECK(head_of("GET / HTTP/1.1\r\nUser-Agent: \x7f%41\r\n\r\n").headers.user_agent == "\x7f%41");
  const std::string part(5000, 'x');
  CHECK(head_of("GET / HTTP/1.1\r\nAccept: a\r\n " + part + "\r\n\r\n").headers.accept ==
        "a " + part);
}

TEST_CASE("request parser: the headers that concern the connection", "[http]") {
  CHECK(head_of("GET / HTTP/1.1\r\nHOST: a\r\nhost: b\r\n\r\n").headers.host == "a, b");
  CHECK(head_of("GET / HTTP/1.1\r\nX-Real-IP: a\r\n\r\n").is_proxied());
  CHECK(head_of("GET / HTTP/1.0\r\nConnection: close\r\n\r\n").is_proxied());
  CHECK_FALSE(head_of("GET / HTTP/1.1\r\nConnection: close\r\n\r\n").is_proxied());
  CHECK(head_of("PUT / HTTP/1.1\r\nExpect: 100-continue\r\n\r\n").expects_continue);
  CHECK_FALSE(head_of("PUT / HTTP/1.0\r\nExpect: 100-continue\r\n\r\n").expects_continue);
  CHECK(head_of("PUT / HTTP/1.1\r\nContent-Length: 18446744073709551615\r\n\r\n").body_bytes ==
        18446744073709551615U);
}

TEST_CASE("request parser: an ambiguous head never ends", "[http]") {
  for (const auto* const fields :
       {"Content-Length: -1", "Content-Length:", "Content-Length: 18446744073709551616",
        "Content-Length: 1\r\nContent-Length: 2", "Content-Length: 1\r\nContent-Length: 1",
        "Content-Length: 1, 1", "X: a\rContent-Length: 1", "Content-Length: 1\r\n 2",
        "Content-Length:\r\n 1", "Content-Length: 1\r\n ",
        "Transfer-Encoding: chunked\r\nTransfer-Encoding: chunked", "Transfer-Encoding: identity",
        "Content-Length : 1", "a(b: 1", "no-colon"}) {
    CAPTURE(fields);
    const auto result = parse_checked(std::string{"PUT / HTTP/1.1\r\n"} + fields + "\r\n\r\n");
    CHECK(result.requests.empty());
    REQUIRE(result.error);
    CHECK(result.error->status == 400);
  }
  CHECK(error_status_of("PUT / HTTP/1.1\r\nTransfer-Encoding: gzip, chunked\r\n\r\n") == 501);
  CHECK(error_status_of("GE / HTTP/1.1\r\n\r\n") == 501);
  CHECK(error_status_of("GET /\r\n\r\n") == 400);
  CHECK(error_status_of(std::string{"\x16\x03\0", 3}) == 400);
}

TEST_CASE("request parser: nothing follows a request with two lengths", "[http]") {
  const auto result = parse_checked(
      "PUT / HTTP/1.1\r\nContent-Length:9\r\nTransfer-Encoding:chunked\r\n\r\n0\r\n\r\n"
      "GET / HTTP/1.1\r\n\r\n");
  REQUIRE(result.requests.size() == 1);
  CHECK(result.requests.front().is_complete);
  CHECK(result.requests.front().body.empty());
}

TEST_CASE("request parser: heads and chunk headers are bounded", "[http]") {
  const std::string head = "PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n";
  const std::string filler(request_parser::max_ignored_bytes + 1, 'x');
  for (const auto& body : {"1;" + filler, "0\r\n" + filler, std::string(65, '0'),
                           std::string{"1\n"}, std::string{"1 1\r\n"}, std::string{"0x\r\n"},
                           std::string{"1\r\nab"}, "1" + std::string(16, '0') + "\r\n"})
    CHECK(error_status_of(head + body) == 400);
  CHECK(error_status_of(std::string(filler.size(), '\n')) == 400);
  const auto head_of_size = [](std::size_t size) {
    return "GET / HTTP/1.1\r\nX: " + std::string(size - 23, 'x') + "\r\n\r\n";
  };
  CHECK(error_status_of(head_of_size(request_parser::max_head_bytes)) == 0);
  CHECK(error_status_of(head_of_size(request_parser::max_head_bytes + 1)) == 431);
}

TEST_CASE("request parser: a body may arrive byte by byte", "[http]") {
  const std::string body(100'000, 'x');
  const auto result = parse_connection("PUT / HTTP/1.1\r\nContent-Length:100000\r\n\r\n" + body, 1);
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
