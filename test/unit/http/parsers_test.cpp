#include <catch2/catch.hpp>

#include <chrono>

#include <troupe/base/prng.hpp>

#include "test/unit/http/parser_properties.hpp"

namespace troupe::http::test {
namespace {

/// Replaces, inserts or removes up to three bytes.
std::string mutated(std::string text, std::string_view alphabet, prng& random) {
  for (auto changes = random.below(4); changes > 0; --changes) {
    const auto place = random.below(text.size());
    const auto removed = random.below(2), added = random.below(2);
    text.replace(place, removed, added, alphabet[random.below(alphabet.size())]);
  }
  return text;
}

}  // namespace

TEST_CASE("interim responses: the final response arrives whole", "[http]") {
  const std::string interim = "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Hints\nLink: </a>\n\n";
  const std::string response = "HTTP/1.1 200 OK\r\n\r\nHTTP/1.1 100 in the body\r\n\r\n";
  CHECK(final_response(interim + response, 1) == response);
  CHECK_FALSE(final_response(interim, 1));
  CHECK_FALSE(final_response("HTTP/1.1 103 " + std::string(70'000, 'x') + "\n\n" + response, 999));
  prng random{1};
  for (int round = 0; round < 2000; ++round) {
    const auto input = mutated(interim + response, "\r\n\r\n 012H", random);
    CAPTURE(input);
    REQUIRE(skips_only_interim_responses(input));
  }
}

TEST_CASE("Retry-After: seconds or a date, up to an hour", "[http]") {
  const kj::HttpHeaderTable table;
  const auto pause_for = [&](const char* value) {
    kj::HttpHeaders headers{table};
    headers.add("retry-after", value);
    const auto pause = sdk::retry_after(headers, wall_time{784'111'747'000});
    return std::chrono::duration_cast<std::chrono::seconds>(pause).count();
  };
  for (const auto* const value : {"30", "Sun, 06 Nov 1994 08:49:37 GMT",
                                  "Sunday, 06-Nov-94 08:49:37 GMT", "Sun Nov  6 08:49:37 1994"})
    CHECK(pause_for(value) == 30);
  for (const auto* const value : {"", "-5", "1.5", "soon", "Sat, 05 Nov 1994 08:49:37 GMT"})
    CHECK(pause_for(value) == 0);
  CHECK(pause_for("86400") == 3600);
}

TEST_CASE("public_url: the origin is the one that a browser sends", "[http]") {
  CHECK(public_url::parse("HTTPS://Example.com:0443/a//b/") ==
        public_url{"example.com", "https://example.com", "/a/b"});
  CHECK(public_url::parse("http://[::1]:443") == public_url{"[::1]", "http://[::1]:443", ""});
  for (const auto* const text :
       {"", "example.com", "ftp://a", "http://", "http://:80", "http://a:", "http://a:b",
        "http://a:65536", "http://::1", "http://*", "http://u@a", "http://a/?q", "http://a/ b"}) {
    CAPTURE(text);
    CHECK_FALSE(public_url::parse(text));
  }
  prng random{1};
  for (int round = 0; round < 5000; ++round) {
    const auto text = mutated(round % 2 == 0 ? "https://a.test:8443/b/%2F/c" : "http://[::1]:80/",
                              ":/[].%@*?# \n08A", random);
    CAPTURE(text);
    REQUIRE(is_normalised_or_refused(text));
  }
}

}  // namespace troupe::http::test
