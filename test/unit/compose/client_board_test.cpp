// How a member collects the clients of sessions from its gateways and from the other members.
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <caf/scoped_actor.hpp>
#include <catch2/catch.hpp>

#include "runtime/server/compose/members/client_board.hpp"
#include "test/support/loop_world.hpp"

namespace troupe::client_board_tests {
namespace {

namespace clients = role::clients;
using member_ids = std::vector<server_id>;
using descriptions = std::vector<std::string>;

constexpr session_range page{{10}, {5000}};

/// An actor that only receives messages of one type.
template <class Message>
class inbox {
public:
  explicit inbox(caf::actor_system& system) : actor_(system) {}

  [[nodiscard]] caf::strong_actor_ptr pointer() const {
    return caf::actor_cast<caf::strong_actor_ptr>(actor_.ptr());
  }
  /// Returns the messages that have arrived since the last call.
  std::vector<Message> take() {
    std::vector<Message> messages;
    bool is_empty = false;
    while (!is_empty) {
      actor_->receive([&](const Message& message) { messages.push_back(message); },
                      caf::after(milliseconds{0}) >> [&] { is_empty = true; });
    }
    return messages;
  }
  Message take_one() {
    const auto messages = take();
    REQUIRE(messages.size() == 1);
    return messages.front();
  }

private:
  caf::scoped_actor actor_;
};

/// The board of member 1, which has one gateway.
struct board_world : test::loop_world {
  static constexpr std::uint32_t gateway_number = 4;

  explicit board_world(std::vector<role::members::link> links) {
    board.on(clients::subscribe{gateway_number, clients::source{gateway.pointer()}});
    board.on(role::members::links{role::members::carrier{peers.pointer()}, std::move(links)});
  }

  /// Asks for a listing, and returns the number of its round.
  std::uint64_t request(std::uint64_t number) {
    board.on(clients::request{clients::asker{asker.pointer()}, number, page});
    return gateway.take_one().round;
  }
  void gateway_answers(std::uint64_t round, std::vector<client_info> found) {
    clients::answer message{round, gateway_number, std::move(found)};
    board.on(message);
  }
  void member_sends(std::uint32_t member, client_exchange exchange) {
    clients::received message{server_id{member}, std::move(exchange)};
    board.on(message);
  }
  void member_answers(std::uint32_t member, std::uint64_t round, std::vector<client_info> found) {
    member_sends(member, {round, true, {}, std::move(found)});
  }
  void run_for(std::int64_t ms) {
    settle();
    time.advanceTo(time.now() + ms * kj::MILLISECONDS);
    settle();
  }

  inbox<clients::query> gateway{system};
  inbox<clients::send> peers{system};
  inbox<clients::listing> asker{system};
  compose::client_board board{server_id{1}, ports};
};

client_info client_of(std::uint64_t session, std::string name, std::uint64_t idle_ms = 0) {
  return {.session = {session}, .name = std::move(name), .idle_ms = idle_ms};
}

/// Returns "SESSION NAME at MEMBER" for each client.
descriptions describe(const std::vector<client_info>& found) {
  descriptions all;
  for (const auto& client : found) {
    all.push_back(std::to_string(client.session.value) + " " + client.name + " at " +
                  std::to_string(client.member.value));
  }
  return all;
}

}  // namespace

TEST_CASE("client board: a listing has each session's latest client", "[client_board]") {
  board_world world{{{server_id{2}, 1}, {server_id{3}, 1}}};
  const auto round = world.request(7);
  const auto questions = world.peers.take();
  REQUIRE(questions.size() == 2);
  CHECK(questions[1].to == server_id{3});
  CHECK((questions[1].message == client_exchange{round, false, page}));

  world.gateway_answers(round, {client_of(12, "old", 900), client_of(11, "new", 5)});
  world.member_answers(2, round, {client_of(12, "new", 5), client_of(9, "outside the page")});
  world.member_answers(2, round, {client_of(13, "second answer")});
  world.member_answers(5, round, {client_of(14, "not asked")});
  CHECK(world.asker.take().empty());
  world.member_answers(3, round, {client_of(11, "old", 900)});

  const auto listing = world.asker.take_one();
  CHECK(listing.number == 7);
  CHECK(describe(listing.clients) == descriptions{"11 new at 1", "12 new at 2"});
  CHECK(listing.unanswered.empty());
  world.run_for(2000);
  CHECK(world.asker.take().empty());
}

TEST_CASE("client board: members that are down are not asked", "[client_board]") {
  board_world world{{{server_id{2}, 0}, {server_id{3}, 0}}};
  world.gateway_answers(world.request(1), {});
  CHECK(world.peers.take().empty());
  CHECK((world.asker.take_one().unanswered == member_ids{{2}, {3}}));
}

TEST_CASE("client board: the deadline ends a listing and names the silent", "[client_board]") {
  board_world world{{{server_id{2}, 1}, {server_id{3}, 1}}};
  const auto round = world.request(1);
  world.member_answers(2, round, {client_of(11, "mailer")});
  world.run_for(999);
  CHECK(world.asker.take().empty());
  world.run_for(1);
  const auto listing = world.asker.take_one();
  CHECK(describe(listing.clients) == descriptions{"11 mailer at 2"});
  CHECK((listing.unanswered == member_ids{{1}, {3}}));

  world.gateway_answers(round, {client_of(12, "late")});
  world.member_answers(3, round, {client_of(13, "late")});
  CHECK(world.asker.take().empty());
}

TEST_CASE("client board: a member's question is answered, and not passed on", "[client_board]") {
  board_world world{{{server_id{2}, 1}, {server_id{3}, 1}}};
  world.member_sends(2, {77, false, page});
  const auto query = world.gateway.take_one();
  CHECK(query.sessions == page);
  descriptions expected;
  SECTION("by the gateway") {
    world.gateway_answers(query.round, {client_of(11, "mailer")});
    expected = {"11 mailer at 1"};
  }
  SECTION("before the asker's deadline, if the gateway is stuck") { world.run_for(500); }
  const auto answer = world.peers.take_one();
  CHECK(answer.to == server_id{2});
  CHECK(answer.message.is_answer);
  CHECK(answer.message.round == 77);
  CHECK(describe(answer.message.clients) == expected);
}

TEST_CASE("client board: open rounds and their clients are bounded", "[client_board]") {
  board_world world{{}};
  std::uint64_t round = 0;
  for (std::uint64_t number = 1; number <= 65; ++number)
    round = world.request(number);
  CHECK(world.asker.take_one().number == 1);

  std::vector<client_info> many;
  for (auto session = page.first.value; session <= page.last.value; ++session)
    many.push_back(client_of(session, ""));
  world.gateway_answers(round, many);
  CHECK(world.asker.take_one().clients.size() == client_exchange::max_clients);
}

}  // namespace troupe::client_board_tests
