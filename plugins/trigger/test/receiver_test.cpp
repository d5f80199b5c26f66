#include <catch2/catch.hpp>

#include <array>
#include <random>

#include "core/discord_limit.hpp"
#include "core/receiver_queue.hpp"
#include "test/receiver_properties.hpp"

TEST_CASE("any output stays text in a chat, and any file makes a safe request") {
  const auto parts = std::to_array<std::string>({"`",
                                                 "```",
                                                 "@here",
                                                 "<!channel>",
                                                 "<@U1>",
                                                 "<users/all>",
                                                 "&",
                                                 "\n",
                                                 "\r",
                                                 "\"",
                                                 "\x01",
                                                 "\xff",
                                                 "\xf0\x9f\x94\xa5",
                                                 "\x1b[m",
                                                 "\x1b]",
                                                 "http://",
                                                 "a",
                                                 ": ",
                                                 "/",
                                                 "?",
                                                 std::string(290, 'x')});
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

TEST_CASE("a chat gets coloured output as plain text") {
  const auto event = triggers::test::failure_with_output("\x1b[1;31mno\x1b(B\x1b[m",
                                                         "\xc2\x9bKso \x1b]8;;url\x1b\\on\x1b[");
  CHECK(format_event(triggers::body_format::slack, event) == R"({"text":"```\nno\nso on\n```"})");
}

TEST_CASE("a summary covers only the events that fit") {
  const std::vector events(30, triggers::test::failure_with_output(std::string(199, 'x'), "log"));
  CHECK(summarize(triggers::body_format::discord, events).events == 9);
  CHECK(summarize(triggers::body_format::json, events).body == events.front());
}

TEST_CASE("a rate limit pauses all rules, and costs attempts only after an hour") {
  triggers::receiver_queue queue;
  std::int64_t now_ms = 0;
  const auto take = [&] { return queue.take(now_ms, [](const std::string&) { return true; }); };
  queue.add("a", false);
  queue.add("b", false);
  for (; now_ms < 4'000'000; now_ms += queue.pause_ms(now_ms)) {
    const auto rule = take().at(0);
    if (now_ms > 0) REQUIRE(take().empty());
    REQUIRE(queue.finish_limited(now_ms, 0) == (now_ms >= 3'600'000));
    queue.add(rule, false);
    REQUIRE(take().empty());
  }
  SECTION("a delivery starts a new hour") {
    REQUIRE(take().size() == 1);
    queue.finish(true);
  }
  SECTION("so does a quiet day") { now_ms += 86'400'000; }
  REQUIRE(take().size() == 1);
  CHECK_FALSE(queue.finish_limited(now_ms, 0));
}

TEST_CASE("Discord's wait has the unit of the URL's API version") {
  using triggers::body_format;
  const auto wait_ms = [](body_format format, const char* target, const std::string& body) {
    return discord_wait(format, target, body).value_or(troupe::milliseconds{-1}).count();
  };
  const auto limited = [](const std::string& wait) {
    return R"({"message": "limited", "global": false, "retry_after": )" + wait + "}";
  };
  const auto* const given_out = "/api/webhooks/1/a";
  CHECK(wait_ms(body_format::discord, given_out, limited("43323")) == 43'323);
  CHECK(wait_ms(body_format::discord, "/api/v6/webhooks/1/a", limited("1500")) == 1'500);
  CHECK(wait_ms(body_format::slack, "/api/webhooks/1/a/slack", limited("1500")) == 1'500);
  CHECK(wait_ms(body_format::discord, "/api/v10/webhooks/1/a", limited("1500")) == 1'500'000);
  CHECK(wait_ms(body_format::discord, given_out, limited("2.5")) == 2'500);
  CHECK(wait_ms(body_format::discord, given_out, limited("-7")) == 1'000);
  CHECK(wait_ms(body_format::discord, given_out, limited("1e300")) == 3'600'000);
  // In these cases the header counts.
  for (const auto* const body : {"", "<html>", "[1]", R"({"code": 0})", R"({"retry_after": "1"})"})
    CHECK(wait_ms(body_format::discord, given_out, body) == -1);
  CHECK(wait_ms(body_format::json, given_out, R"({"retry_after": 30})") == -1);
  CHECK(wait_ms(body_format::json, "/hook", limited("30")) == -1);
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
