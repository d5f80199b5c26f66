/// A switchboard whose tree is the test.
#pragma once

#include "actors/gateway/zookeeper/switchboard.hpp"
#include "test/unit/zookeeper/client_script.hpp"

namespace troupe::zk::test::board {

using phase = connection::phase;
namespace tree = role::tree;

inline constexpr std::uint32_t lane = 3;

inline gateway_settings settings() {
  gateway_settings made;
  made.lane = lane;
  made.four_letter_words = {"*"};
  made.version = "3.9.4-troupe-0.1.0, built on 01/01/2026 00:00 GMT";
  made.configuration = [] {
    return named_values{{"clientPort", "2181"}, {"dataDirSize", "0"}, {"tickTime", "0"}};
  };
  made.environment = [] { return named_values{{"host.name", "here"}}; };
  made.open_and_most_files = [] { return std::pair<std::uint64_t, std::uint64_t>{10, 1000}; };
  return made;
}

struct fixture {
  explicit fixture(gateway_settings with = settings())
      : board(std::move(with), 1000, monotonic_time{std::chrono::seconds{5}}, wall_time{5000}) {
    board.at(monotonic_time{std::chrono::seconds{5}}, wall_time{5000});
  }
  void serve(std::uint64_t applied = 0x100000001) {
    board.on(
        {true, role::broadcast::server_mode::standalone, true, zxid{applied}, server_id{1}, 4});
  }
  void is_alone(std::uint64_t token) {
    role::broadcast::inspection answer;
    answer.token = token;
    board.on(answer);
  }
  connection& client() { return board.accept("10.0.0.7:99", "10.0.0.7"); }
  connection& established(std::uint64_t session) {
    auto& made = client();
    board.receive(made, connect_bytes());
    const auto turn = board.take_turn();
    outcome(tree::session_reply{turn.opens.sessions.at(0).origin.sequence, zxid{0x100000002},
                                error_code::ok, session_id{session}, milliseconds{4000},
                                std::string(password_bytes, 's')});
    made.sent(made.output().size());
    return made;
  }
  void outcome(tree::output_item item, std::uint64_t applied = 0x100000002) {
    tree::output message;
    message.applied.value = applied;
    message.items.push_back(std::move(item));
    board.on(message);
  }
  std::string text(connection& from) {
    std::string bytes{from.output()};
    from.sent(bytes.size());
    return bytes;
  }

  switchboard board;
};

}  // namespace troupe::zk::test::board
