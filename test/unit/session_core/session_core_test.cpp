// The session core, with the tree's real read parking behind it.
#include "actors/gateway/sessions/session_core.hpp"

#include <deque>
#include <map>
#include <string>

#include <catch2/catch.hpp>

#include <troupe/base/prng.hpp>

#include "actors/tree/core/reading/read_parking.hpp"

namespace troupe::gateways {
namespace {

struct counting_client : session_client {
  session_id session;
  identities caller;
  std::deque<std::uint64_t> unanswered;  ///< Tickets, in the order of the requests.
  std::uint64_t written = 0;             ///< Each write carries this count as its request id.
  std::uint64_t applied = 0;
  bool moved = false;
};

/// Checks the order of every write, read and reply that passes.
struct core_world : session_listener {
  core_world() { serve(true); }
  virtual ~core_world() = default;

  void serve(bool serving, bool replaced = false) {
    role::broadcast::serving_changed change;
    change.serving = serving;
    change.replaced = replaced;
    core.on(change);
  }
  counting_client& connect() {
    auto& client = clients.emplace_back();
    client.session = {clients.size()};
    core.add(client, clients.size());
    core.grant(client, {0, {}, error_code::ok, client.session, {}, {}});
    return client;
  }
  void write(counting_client& client, std::uint64_t count, const write_op& op = delete_op{"/a"}) {
    for (; count > 0; --count)
      client.unanswered.push_back(
          core.write(client, client.session, client.caller, ++client.written, write_op{op}));
  }
  void read(counting_client& client, std::uint64_t barrier = 0) {
    const auto ticket = core.read(client, client.session, {}, barrier).sequence;
    client.unanswered.push_back(ticket);
    expectations[ticket] = {client.written, barrier};
  }

  /// Takes turns only when the core asks for them, so that a missing wake-up stalls the test.
  void send() {
    while (core.has_turn()) {
      auto turn = core.take_turn({});
      for (const auto& request : turn.reads.requests) {
        if (parking.must_wait(1, request.after))
          parking.park(1, {request.sequence, request.after, request.connection, {}, {}, {}});
        else
          run_read(request.connection, request.sequence);
      }
      in_flight.insert(in_flight.end(), turn.writes.requests.begin(), turn.writes.requests.end());
      touches += turn.touches.sessions.size();
      if (turn.admission_due) core.admit_backlog();
    }
  }
  void commit(std::size_t count) {
    for (; count > 0 && !in_flight.empty(); --count, in_flight.pop_front()) {
      const auto& request = in_flight.front();
      if (request.origin.sequence <= last_sequence) FAIL("sequence numbers do not ascend");
      last_sequence = request.origin.sequence;
      if (request.session && ++clients[request.session.value - 1].applied != request.request_id)
        FAIL("a write is missing or out of order");
      state = state.next();
      const auto to = core.on(role::tree::write_reply{last_sequence, state, {}, false, {}});
      if (to.client) answer(static_cast<counting_client&>(*to.client), to.ticket);
      for (const auto& parked : parking.resolved(1, last_sequence))
        run_read(parked.connection, parked.sequence);
    }
  }
  void rounds(int count) {
    for (send(); count > 0; --count, send())
      commit(in_flight.size());
  }
  void run_read(std::uint64_t id, std::uint64_t ticket) {
    auto* const client = static_cast<counting_client*>(core.find(id));
    if (!client) return;
    const auto [writes, barrier] = expectations.at(ticket);
    if (client->applied != writes) FAIL("a read does not see exactly the earlier writes");
    if (last_sequence < barrier) FAIL("a read has passed its barrier");
    answer(*client, ticket);
  }
  static void answer(counting_client& client, std::uint64_t ticket) {
    if (client.unanswered.empty() || client.unanswered.front() != ticket)
      FAIL("a reply is out of order");
    client.unanswered.pop_front();
  }

  void handshake_done(session_client&, const role::tree::session_reply&) override {}
  void session_ended(session_client&, const role::tree::session_ended&) override {}
  void session_moved(session_client& client, std::size_t dropped) override {
    auto& former = static_cast<counting_client&>(client);
    former.moved = true;
    former.unanswered.resize(former.unanswered.size() - dropped);
  }

  std::deque<counting_client> clients;
  session_core core{1, 1000, *this};
  troupe::tree::read_parking parking;
  std::deque<write_request> in_flight;
  /// For each read's ticket: the number of writes that it must see, and its barrier.
  std::map<std::uint64_t, std::pair<std::uint64_t, std::uint64_t>> expectations;
  std::uint64_t last_sequence = 0;
  std::size_t touches = 0;
  zxid state;
};

write_op write_of_bytes(std::size_t bytes) {
  return set_data_op{"/a", blob{std::string(bytes, 'x')}};
}

TEST_CASE("session core: random traffic keeps each client's order, and all of it is answered") {
  const auto large = write_of_bytes(300'000);
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    CAPTURE(seed);
    prng random{seed};
    core_world world;
    std::vector<counting_client*> active(1 + random.below(12));
    for (auto*& client : active)
      client = &world.connect();
    for (int step = 0; step < 600; ++step) {
      auto*& client = active[random.below(active.size())];
      if (random.chance(1, 2)) world.write(*client, 1 + random.below(40));
      if (random.chance(1, 2)) world.read(*client);
      if (random.chance(1, 20)) world.write(*client, 1, large);
      if (random.chance(1, 20)) world.write(*client, 1, decide_op{});
      if (random.chance(1, 10)) world.read(*client, world.core.write_own({}, sync_op{"/"}));
      if (random.chance(1, 30)) world.serve(random.chance(2, 3));
      if (random.chance(1, 3)) world.send();
      if (random.chance(1, 5)) world.commit(random.below(150));
      if (random.chance(1, 100)) {
        world.core.remove(*client);
        client->unanswered.clear();
        client = &world.connect();
      } else if (random.chance(1, 100)) {
        world.core.on(role::session::moved{client->session});
        client = &world.connect();
      }
    }
    world.serve(true);
    world.rounds(200);
    for (const auto& client : world.clients)
      CHECK(client.unanswered.empty());
    // No room has leaked.
    world.write(world.connect(), 1000);
    world.send();
    CHECK(world.in_flight.size() >= write_window::express_per_client + write_window::min_bulk);
  }
}

TEST_CASE_METHOD(core_world, "session core: a read names only an unanswered write") {
  auto& client = connect();
  write(client, 2);
  send();
  commit(1);
  CHECK(core.read(client, {}, {}).after == in_flight.back().origin.sequence);
  commit(1);
  CHECK(core.read(client, {}, {}).after == 0);
}

TEST_CASE_METHOD(core_world, "session core: pipelines take turns, and a light client passes") {
  const auto flooders = GENERATE(8U, 50U);
  for (unsigned i = 0; i < flooders; ++i)
    write(connect(), 1000);
  rounds(10);
  for (const auto& client : clients)
    CHECK(client.applied > 2 * write_window::express_per_client);
  CHECK(touches >= flooders);
  auto& quiet = connect();
  write(quiet, 1);
  send();
  commit(write_window::min_bulk + 16 + 1);  // The last turn may overfill the window.
  CHECK(quiet.unanswered.empty());
}

TEST_CASE_METHOD(core_world, "session core: a user gets no more turns with more connections") {
  const std::string scheme = GENERATE("user", "ip");
  for (int i = 0; i <= 100; ++i) {
    auto& client = connect();
    client.caller = std::make_shared<const std::vector<identity>>(
        1, identity{scheme, i < 100 ? "10.0.0.1" : "10.0.0.2"});
    write(client, 1000);
  }
  rounds(6);  // Each admits at least 256 writes in turns.
  CHECK(clients.back().applied >= 500);
  CHECK(clients[50].applied < 100);
}

TEST_CASE_METHOD(core_world, "session core: many short pipelines are not held back") {
  for (int i = 0; i < 64; ++i)
    write(connect(), 16);
  send();
  CHECK(in_flight.size() == 1024);
}

TEST_CASE_METHOD(core_world, "session core: a lone writer's window grows until another writes") {
  write(connect(), 25'000);
  rounds(19);
  CHECK(in_flight.size() == write_window::max_bulk);
  commit(in_flight.size() - 1);
  state = state.next();  // A transaction of another gateway or member.
  commit(1);
  send();
  CHECK(in_flight.size() == write_window::min_bulk);
}

TEST_CASE_METHOD(core_world, "session core: large writes and long multis fill the window sooner") {
  auto& heavy = connect();
  const bool is_large = GENERATE(true, false);
  if (is_large)
    write(heavy, 50, write_of_bytes(1 << 20));
  else
    write(heavy, 50, multi_op{std::vector<multi_item>(128, delete_op{"/a"})});
  send();
  CHECK(in_flight.size() == (is_large ? 1U : 2U));
  auto& light = connect();
  write(light, 1000);
  rounds(6);
  CHECK(heavy.applied > 2);
  CHECK(light.applied > 100 * (heavy.applied - 2));
}

TEST_CASE_METHOD(core_world, "session core: few bytes commit ahead of a small write") {
  const auto bytes = GENERATE(4'000U, 40'000U, 200'000U, 1'600'000U);
  const auto op = write_of_bytes(bytes);
  for (int i = 0; i < 20; ++i)
    write(connect(), 40, op);
  auto& quiet = connect();
  for (int step = 0; step < 30; ++step) {
    send();
    const auto ahead = in_flight.size();
    REQUIRE((ahead == 1 || ahead * bytes <= 750'000));
    REQUIRE(ahead * bytes > write_window::max_bulk_bytes / 2);
    if (step % 10 == 9) {
      write(quiet, 1);
      send();
      commit(ahead + 1);
      REQUIRE(quiet.unanswered.empty());
    } else {
      commit(1);
    }
  }
}

TEST_CASE_METHOD(core_world, "session core: small writes do not keep a large one out") {
  for (int i = 0; i < 4; ++i)
    write(connect(), 1000);
  auto& heavy = connect();
  write(heavy, 1, write_of_bytes(1 << 20));
  for (int step = 0; step < 150; ++step) {
    send();
    commit(10);  // The window never drains by itself.
  }
  CHECK(heavy.applied == 1);
}

TEST_CASE_METHOD(core_world, "session core: a decision is weighed by its parameters") {
  auto& mount = connect();
  const auto call = [&](std::size_t bytes) {
    mount.unanswered.push_back(
        core.write(mount, mount.session, {}, ++mount.written, decide_op{}, bytes));
  };
  for (const std::size_t bytes : {200'000U, 200'000U, 200'000U, 1'600'000U, 100U, 100U})
    call(bytes);
  for (const std::size_t admitted : {2U, 1U, 1U, 2U}) {
    send();
    CHECK(in_flight.size() == admitted);
    commit(in_flight.size());
  }
  CHECK(mount.unanswered.empty());
}

TEST_CASE("session core: a decision's estimate holds the bytes that its parameters do not") {
  std::vector<write_result> changes(1);
  changes.front().stat.data_length = 400'000;
  decision_estimate estimate;
  estimate.learn(400'000, changes);
  CHECK(estimate.cost(100).bytes == 100);
  CHECK(estimate.cost(100).weight == min_decision_weight);
  estimate.learn(100, changes);
  CHECK(estimate.cost(100).bytes == 400'000);
  estimate.learn(100, {});
  CHECK(estimate.cost(100).bytes == 300'025);
}

TEST_CASE_METHOD(core_world, "session core: a session's backlog never runs after it has moved") {
  auto& former = connect();
  write(former, 1000);
  send();
  const auto admitted = in_flight.size();
  core.grant(connect(), {0, {}, error_code::ok, former.session, {}, {}});
  rounds(10);
  CHECK(former.moved);
  CHECK(former.applied == admitted);
  CHECK(former.unanswered.empty());
}

TEST_CASE_METHOD(core_world, "session core: a disconnect drops the backlog except for a close") {
  auto& client = connect();
  write(client, 1000);
  write(client, 1, close_session_op{});
  send();
  in_flight.clear();
  core.remove(client);
  send();
  REQUIRE(in_flight.size() == 1);
  CHECK(std::holds_alternative<close_session_op>(in_flight.front().op));
}

TEST_CASE_METHOD(core_world, "session core: no write follows one that a snapshot has lost") {
  auto& client = connect();
  write(client, 1000);
  send();
  serve(false);
  commit(100);
  in_flight.clear();
  send();
  serve(true, true);
  write(client, 1);
  auto& next = connect();
  write(next, 1000);
  rounds(5);
  CHECK(client.applied == 100);
  CHECK(next.applied == 1000);
}

}  // namespace
}  // namespace troupe::gateways
