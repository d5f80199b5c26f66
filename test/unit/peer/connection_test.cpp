#include <catch2/catch.hpp>

#include "test/unit/peer/connection_pair.hpp"

using namespace troupe;
using test::blobs;
using test::carry;
using test::link_end;
using test::talk;
using namespace std::chrono_literals;
using texts = std::vector<std::string>;
using Catch::Matchers::Contains;

namespace {

/// Server 3 dials server 1, which accepts.
struct pair_of_ends {
  void begin() {
    dialer.dial(1);
    acceptor.accept();
  }
  void greet() {
    begin();
    talk(dialer, acceptor);
  }
  link_end dialer{3}, acceptor{1};
};

}  // namespace

TEST_CASE("peer link: both ends are sure of each other, then messages arrive in order") {
  pair_of_ends pair;
  pair.dialer.own.secret = pair.acceptor.own.secret = GENERATE("", "the secret");
  pair.greet();
  REQUIRE(pair.dialer.is_up());
  REQUIRE(pair.acceptor.is_up());
  CHECK(pair.dialer->server() == server_id{1});
  CHECK(pair.acceptor->server() == server_id{3});
  CHECK(pair.acceptor->on() == peer::channel::broadcast);
  CHECK(pair.acceptor->instance() == 1003);
  CHECK(pair.dialer->instance() == 1001);
  pair.dialer->send(blobs({"one", "", std::string(1000, 'x')}), {});
  pair.acceptor->send(blobs({"back"}), {});
  talk(pair.dialer, pair.acceptor);
  CHECK(pair.acceptor.take() == texts{"one", "", std::string(1000, 'x')});
  CHECK(pair.dialer.take() == texts{"back"});
  CHECK(pair.acceptor.take().empty());
}

TEST_CASE("peer link: messages that arrive together with the end of the greeting are delivered") {
  pair_of_ends pair;
  pair.begin();
  carry(pair.dialer, pair.acceptor);
  carry(pair.acceptor, pair.dialer);
  carry(pair.dialer, pair.acceptor);
  REQUIRE(pair.acceptor.is_up());
  pair.acceptor->send(blobs({"early"}), {});
  CHECK_FALSE(pair.dialer.is_up());
  carry(pair.acceptor, pair.dialer);
  CHECK(pair.dialer.is_up());
  CHECK(pair.dialer.take() == texts{"early"});
}

TEST_CASE("peer link: another secret, or none, is refused at both ends with the reason") {
  pair_of_ends pair;
  pair.dialer.own.secret = "one";
  SECTION("another") {
    pair.acceptor.own.secret = "two";
    pair.greet();
    CHECK(pair.acceptor->why() ==
          "the other server's secret differs from this server's; give all members the same one");
    CHECK(pair.dialer->why() ==
          "the other server's secret differs from this server's; give all members the same one");
  }
  SECTION("none") {
    pair.greet();
    CHECK(pair.acceptor->why() ==
          "the other server has a secret, but this server has none; give all members the same one");
    CHECK(pair.dialer->why() ==
          "the other server has no secret, but this server has one; give all members the same one");
  }
  CHECK(pair.acceptor.has_ended());
  CHECK(pair.dialer.has_ended());
  CHECK_FALSE(pair.acceptor->was_up());
  CHECK_FALSE(pair.dialer->was_up());
  REQUIRE(pair.acceptor->refused());
}

TEST_CASE("peer link: during a rotation, one secret in common is enough") {
  const std::vector<texts> stages{{"old", ""}, {"old", "new"}, {"new", ""}, {"new", "newer"}};
  const auto& dialer = stages.at(GENERATE(0U, 1U, 2U, 3U));
  const auto& acceptor = stages.at(GENERATE(0U, 1U, 2U, 3U));
  pair_of_ends pair;
  pair.dialer.own.secret = dialer[0];
  pair.dialer.own.next_secret = dialer[1];
  pair.acceptor.own.secret = acceptor[0];
  pair.acceptor.own.next_secret = acceptor[1];
  pair.greet();
  const auto accepts = [&](const std::string& secret) {
    return !secret.empty() && (secret == acceptor[0] || secret == acceptor[1]);
  };
  const bool links = accepts(dialer[0]) || accepts(dialer[1]);
  CAPTURE(dialer, acceptor);
  CHECK(pair.dialer.is_up() == links);
  CHECK(pair.acceptor.is_up() == links);
}

TEST_CASE("peer link: who is not who was meant is refused, with both values") {
  pair_of_ends pair;
  std::string at_acceptor, at_dialer;
  SECTION("the address is another server's") {
    pair.begin();
    pair.dialer.dial(2);
    at_acceptor =
        "the other server wants to reach server 2, but this is server 1; check its option members";
    at_dialer =
        "the address belongs to server 1, not to the expected server; check the option members";
  }
  SECTION("a stranger") {
    pair.acceptor.own.members = {server_id{1}, server_id{2}};
    pair.begin();
    at_acceptor = "the other side is server 3, but the members are 1, 2; check the option members "
                  "on both, and `troupe member list`";
    at_dialer =
        "the other server does not know server 3 as a member; its members differ from 1, 2, 3; "
        "check the option members on both, and `troupe member list`";
  }
  SECTION("the same id") {
    pair.acceptor.own.self = server_id{3};
    pair.begin();
    at_acceptor = "the other server has the same id as this server, 3; correct node.id or members";
    at_dialer = "another server also has the id 3; stop the wrong one, and follow "
                "docs/operate/membership.md#two-servers-with-one-id";
  }
  SECTION("one that was followed by another process of the same id") {
    pair.acceptor.rules.verdict = peer::admission::superseded;
    pair.begin();
    at_acceptor = "two servers have the id 3: the older one is still running, although a newer "
                  "one has connected; stop the wrong one, and follow "
                  "docs/operate/membership.md#two-servers-with-one-id";
    at_dialer = "another server also has the id 3; stop the wrong one, and follow "
                "docs/operate/membership.md#two-servers-with-one-id";
  }
  talk(pair.dialer, pair.acceptor);
  CHECK(pair.acceptor->why() == at_acceptor);
  CHECK(pair.dialer->why() == at_dialer);
  CHECK_FALSE(pair.acceptor->was_up());
  CHECK_FALSE(pair.dialer->was_up());
}

TEST_CASE("peer link: a program below the lowest level is refused, with advice") {
  pair_of_ends pair;
  const bool older_dials = GENERATE(false, true);
  auto& older = older_dials ? pair.dialer : pair.acceptor;
  auto& newer = older_dials ? pair.acceptor : pair.dialer;
  older.level = GENERATE(feature_level::none, feature_level::v0_7);
  pair.greet();
  CHECK_FALSE(older->was_up());
  CHECK_FALSE(newer->was_up());
  CHECK(newer->refused().value().worth_a_line);
  CHECK_THAT(newer->why(), Contains("upgrade it to 0.8.0 first, or stop all members once"));
  CHECK_THAT(older->why(), Contains("upgrade the older server"));
}

TEST_CASE("peer link: the previous release gets a link, whichever end dials") {
  link_end previous{1}, current{3};
  previous.level = feature_level::v0_8;
  current.level = program_level;
  const bool previous_dials = GENERATE(false, true);
  auto& dialer = previous_dials ? previous : current;
  auto& acceptor = previous_dials ? current : previous;
  dialer.dial(acceptor.own.self.value);
  acceptor.accept();
  talk(dialer, acceptor);
  CHECK(dialer.is_up());
  CHECK(acceptor.is_up());
}

TEST_CASE("peer link: of two connections, both ends keep the one that the higher id dialed") {
  const bool higher_dials = GENERATE(false, true);
  link_end dialer{higher_dials ? 3U : 1U}, acceptor{higher_dials ? 1U : 3U};
  auto& linked_end = GENERATE(false, true) ? dialer : acceptor;
  linked_end.rules.linked = true;
  dialer.dial(acceptor.own.self.value);
  acceptor.accept();
  talk(dialer, acceptor);
  CHECK(linked_end->was_up() == higher_dials);
  CHECK(dialer->was_up() == higher_dials);
  if (!higher_dials) CHECK_FALSE(dialer->refused().value().worth_a_line);
}

TEST_CASE("peer link: no version in common is refused, and both are named") {
  pair_of_ends pair;
  pair.begin();
  auto newer = pair.dialer.hello('d');
  newer.to = server_id{1};
  newer.least_version = 4;
  newer.newest_version = 6;
  std::string stream{peer::stream_magic};
  peer::put_frame(stream, peer::frame_kind::hello, peer::encode(newer));
  pair.acceptor->receive(stream, {});
  CHECK(pair.acceptor->why() == "the other server supports versions 4 to 6 of the peer protocol, "
                                "but this server supports version 2; upgrade the older server");
  carry(pair.acceptor, pair.dialer);
  CHECK(pair.dialer->why() == "the other server supports version 2 of the peer protocol, but "
                              "this server supports version 2; upgrade the older server");
}

TEST_CASE("peer link: a channel that nobody uses is refused, and that is nothing to warn of") {
  pair_of_ends pair;
  pair.acceptor.rules.used = false;
  pair.greet();
  CHECK_FALSE(pair.dialer->was_up());
  REQUIRE(pair.dialer->refused());
  CHECK_FALSE(pair.dialer->refused()->worth_a_line);
  CHECK_FALSE(pair.acceptor->refused()->worth_a_line);
}

TEST_CASE("peer link: every greeting that is cut or altered is refused") {
  // The bytes of the dialer, and of the acceptor, in one that succeeds.
  std::string said[2];
  {
    pair_of_ends pair;
    pair.dialer.own.secret = pair.acceptor.own.secret = "s";
    pair.begin();
    while (!pair.dialer->output().empty() || !pair.acceptor->output().empty()) {
      said[0] += carry(pair.dialer, pair.acceptor);
      said[1] += carry(pair.acceptor, pair.dialer);
    }
    REQUIRE(pair.dialer.is_up());
    REQUIRE(pair.acceptor.is_up());
  }
  const auto play = [&](std::size_t whose, const std::string& bytes) {
    pair_of_ends pair;
    pair.dialer.own.secret = pair.acceptor.own.secret = "s";
    pair.begin();
    auto& listener = whose == 0 ? pair.acceptor : pair.dialer;
    listener->receive(bytes, {});
    return listener->was_up();
  };
  for (const std::size_t whose : {std::size_t{0}, std::size_t{1}}) {
    REQUIRE(play(whose, said[whose]));
    for (std::size_t size = 0; size < said[whose].size(); ++size)
      REQUIRE_FALSE(play(whose, said[whose].substr(0, size)));
    for (std::size_t at = 0; at < said[whose].size(); ++at) {
      for (int bit = 0; bit < 8; ++bit) {
        auto bad = said[whose];
        bad[at] = static_cast<char>(bad[at] ^ 1 << bit);
        INFO("end " << whose << ", byte " << at << ", bit " << bit);
        REQUIRE_FALSE(play(whose, bad));
      }
    }
  }
}

TEST_CASE("peer link: a greeting that was heard once does not help a second time") {
  pair_of_ends first;
  first.dialer.own.secret = first.acceptor.own.secret = "s";
  first.begin();
  std::string said;
  while (!first.dialer->output().empty() || !first.acceptor->output().empty()) {
    said += carry(first.dialer, first.acceptor);
    carry(first.acceptor, first.dialer);
  }
  REQUIRE(first.acceptor.is_up());
  link_end again{1};
  again.own.secret = "s";
  again.made =
      std::make_unique<peer::connection>(9, again.own, again.rules, again.limits,
                                         peer::side::accepted, again.hello('b'), monotonic_time{});
  again->receive(said, {});
  CHECK_FALSE(again->was_up());
  CHECK(again->why() ==
        "the other server's secret differs from this server's; give all members the same one");
}

TEST_CASE("peer link: what does not speak the protocol is closed without an answer") {
  link_end acceptor{1};
  acceptor.accept();
  acceptor->sent(acceptor->output().size());
  acceptor->receive("GET / HTTP/1.1\r\n", {});
  CHECK(acceptor->where() == peer::connection::phase::closed);
  CHECK(acceptor->output().empty());
  CHECK_THAT(acceptor->why(), Contains("does not speak Troupe's peer protocol"));
}

TEST_CASE("peer link: a frame that has no place ends a link, and nothing behind it counts") {
  pair_of_ends pair;
  pair.greet();
  std::string stream;
  peer::put_frame(stream, peer::frame_kind::message, "before");
  SECTION("a greeting") { peer::put_frame(stream, peer::frame_kind::welcome, "x"); }
  SECTION("too long") {
    peer::put_frame(stream, peer::frame_kind::message, std::string(1001, 'x'));
  }
  peer::put_frame(stream, peer::frame_kind::message, "behind");
  pair.acceptor->receive(stream, {});
  CHECK(pair.acceptor->where() == peer::connection::phase::closed);
  CHECK(pair.acceptor.take() == texts{"before"});
}

TEST_CASE("peer link: a message that is too long, or too much unsent, ends the sender's link") {
  pair_of_ends pair;
  pair.greet();
  SECTION("too long") {
    pair.dialer->send(blobs({std::string(1001, 'x')}), {});
    CHECK(pair.dialer->why() ==
          "a message has 1001 bytes, but the peer protocol allows only 1000");
  }
  SECTION("too much") {
    for (int i = 0; i < 4; ++i)
      pair.dialer->send(blobs({std::string(1000, 'x')}), {});
    REQUIRE(pair.dialer.is_up());
    pair.dialer->send(blobs({std::string(1000, 'x')}), {});
    CHECK_THAT(pair.dialer->why(), Contains("max_unsent_bytes (4000)"));
  }
  CHECK(pair.dialer->where() == peer::connection::phase::closed);
}

TEST_CASE("peer link: a message may be longer than the silence, and than all that may be unsent") {
  pair_of_ends pair;
  pair.dialer.limits.message_bytes = pair.acceptor.limits.message_bytes = 20'000;
  pair.greet();
  const texts all{"before", std::string(20'000, 'x'), "behind"};
  pair.dialer->send(blobs(all), {});
  REQUIRE(pair.dialer.is_up());
  texts heard;
  auto now = monotonic_time{};
  while (!pair.dialer->output().empty()) {
    now = now + 100ms;
    const std::string some{pair.dialer->output().substr(0, 700)};
    pair.dialer->sent(some.size());
    pair.acceptor->receive(some, now);
    for (auto& one : pair.acceptor.take())
      heard.push_back(std::move(one));
    pair.acceptor->tick(now, true);
  }
  CHECK(now - monotonic_time{} > 2 * pair.acceptor.limits.periods.silence);
  CHECK(heard == all);
  CHECK(pair.acceptor.is_up());
  // What was let through beside it counts again.
  for (int i = 0; i < 5; ++i)
    pair.dialer->send(blobs({std::string(1000, 'x')}), {});
  CHECK_THAT(pair.dialer->why(), Contains("max_unsent_bytes (4000)"));
}

TEST_CASE("peer link: large chunks leave without a copy, in the frames of whole messages") {
  pair_of_ends pair;
  pair.dialer.limits.message_bytes = pair.acceptor.limits.message_bytes = 1 << 20;
  pair.dialer.limits.unsent_bytes = 1 << 20;
  pair.greet();
  const std::string text(peer::output_queue::min_shared_bytes, 'x');
  const blob large{text};
  const std::vector<blob> heads{blob{"first"}, blob{"head"}, large, blob{"last"}};
  const std::vector<std::vector<blob>> tails{{}, {large, large, blob{"end"}}};
  pair.dialer->send(heads, {}, tails);

  const texts messages{"first", "head" + text + text + "end", text, "last"};
  std::string expected;
  for (const auto& message : messages)
    peer::put_frame(expected, peer::frame_kind::message, message);
  const auto max_write = GENERATE(as<std::size_t>{}, 1000, 1 << 20);
  std::string stream;
  int shared_chunks = 0;
  while (!pair.dialer->output().empty()) {
    REQUIRE(pair.dialer->unsent_bytes() == expected.size() - stream.size());
    const auto bytes = pair.dialer->output().substr(0, max_write);
    if (bytes.data() == large.view().data()) ++shared_chunks;
    stream += bytes;
    pair.dialer->sent(bytes.size());
  }
  CHECK(shared_chunks == 3);
  CHECK(bool{stream == expected});
  pair.acceptor->receive(stream, {});
  CHECK(bool{pair.acceptor.take() == messages});
}

TEST_CASE("peer link: shared chunks count towards the limits") {
  constexpr auto size = peer::output_queue::min_shared_bytes;
  pair_of_ends pair;
  pair.dialer.limits.message_bytes = size + 4;
  pair.greet();
  const std::vector<std::vector<blob>> tails{blobs({std::string(size, 'x')})};
  pair.dialer->send(blobs({"head"}), {}, tails);
  REQUIRE(pair.dialer.is_up());
  SECTION("of a message") {
    pair.dialer->send(blobs({"head+"}), {}, tails);
    CHECK_THAT(pair.dialer->why(), Contains("a message has " + std::to_string(size + 5)));
  }
  SECTION("of unsent bytes") {
    pair.dialer->send(blobs({"head"}), {}, tails);
    CHECK_THAT(pair.dialer->why(), Contains("max_unsent_bytes (4000)"));
  }
}

TEST_CASE("peer link: signs of life go out when nothing else does, and silence ends a link") {
  pair_of_ends pair;
  pair.greet();
  auto now = monotonic_time{};
  const auto pass = [&](int ticks, bool heard) {
    for (int i = 0; i < ticks; ++i) {
      now = now + 100ms;
      pair.dialer.now = pair.acceptor.now = now;
      pair.dialer->tick(now, true);
      pair.acceptor->tick(now, true);
      if (heard) talk(pair.dialer, pair.acceptor);
    }
  };
  pass(100, true);
  REQUIRE(pair.dialer.is_up());
  REQUIRE(pair.acceptor.is_up());
  pass(9, false);
  CHECK(pair.dialer.is_up());
  pass(2, false);
  CHECK(pair.dialer->why() == "the other server was silent for 1000 ms");
  CHECK(pair.acceptor.has_ended());
}

TEST_CASE("peer link: neither an own pause nor input that one does not want counts as silence") {
  pair_of_ends pair;
  pair.greet();
  auto now = monotonic_time{} + 60s;  // the process was stopped
  pair.dialer->tick(now, true);
  CHECK(pair.dialer.is_up());
  for (int i = 0; i < 50; ++i) {
    now = now + 100ms;
    pair.dialer->tick(now, false);
    pair.dialer->sent(pair.dialer->output().size());
  }
  CHECK(pair.dialer.is_up());
  for (int i = 0; i < 11; ++i)
    pair.dialer->tick(now = now + 100ms, true);
  CHECK(pair.dialer.has_ended());
}

TEST_CASE("peer link: a greeting that takes too long ends") {
  link_end acceptor{1};
  acceptor.accept();
  for (int i = 1; i <= 10; ++i) {
    REQUIRE_FALSE(acceptor.has_ended());
    acceptor->receive("", acceptor.now);
    acceptor->tick(monotonic_time{} + i * 100ms, true);
  }
  CHECK_THAT(acceptor->why(), Contains("handshake took longer"));
}
