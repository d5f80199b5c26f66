#include <catch2/catch.hpp>

#include <array>
#include <random>

#include "test/receiver_properties.hpp"

TEST_CASE("any output stays text in a chat, and any file makes a safe request") {
  const auto parts = std::to_array<std::string>(
      {"`", "```", "@here", "<!channel>", "<@U1>", "<users/all>", "&", "\n", "\r", "\"", "\x01",
       "\xff", "\xf0\x9f\x94\xa5", "http://", "a", ": ", "/", "?", std::string(290, 'x')});
  std::mt19937 random{1};
  for (unsigned round = 0; round < 200; ++round) {
    std::string text;
    for (auto count = random() % (round % 20 == 0 ? 1000 : 8); count > 0; --count)
      text += parts.at(random() % parts.size());
    CAPTURE(text);
    REQUIRE(triggers::test::stays_text_in_chats(text));
    REQUIRE(triggers::test::keeps_requests_safe(text));
  }
}

TEST_CASE("a chat gets the end of a long output") {
  const auto event = triggers::test::failure_with_output("Job a", std::string(5000, 'x') + "end\n");
  CHECK_THAT(format_event(triggers::body_format::discord, event),
             Catch::Contains(R"(Job a\n...xxx)") && Catch::Contains(R"(xend\n```)"));
}

TEST_CASE("an excerpt keeps the explanation, and drops what the request has sent") {
  const auto url = triggers::http_url::parse("https://chat.example/hook/T0K?token=a%2Bbcdefghi");
  CHECK(safe_excerpt("Unknown Webhook\r\n T0K: invalid_token a+bcdefghi or s3cr3t", *url,
                     {{"Authorization", "Bearer s3cr3t"}}) ==
        "Unknown Webhook ***: invalid_token *** or ***");
}

TEST_CASE("headers and proxies are parsed") {
  CHECK(*triggers::parse_headers("# key\r\nX-Key:  a: b \r\n\n") ==
        triggers::header_list{{"X-Key", "a: b"}});
  for (const auto* const text : {"secret", ": a", "A B: c", "content-LENGTH: 1"})
    CHECK_FALSE(triggers::parse_headers(text).ok());
  const auto proxy = triggers::http_proxy::parse("http://ann:p%40ss@[::1]:3128/");
  CHECK(proxy->address == "[::1]:3128");
  CHECK(proxy->authorization == "Basic YW5uOnBAc3M=");
  for (const auto* const text : {"proxy:3128", "https://proxy", "http://", "http://proxy/a"})
    CHECK_FALSE(triggers::http_proxy::parse(text).ok());
}
