#include <catch2/catch.hpp>

#include <map>
#include <string>

#include "test/unit/tree/decisions.hpp"
#include "test/unit/tree/generator.hpp"
#include "test/unit/tree/reloading.hpp"

using namespace troupe;
using namespace troupe::tree::test;

namespace {

using troupe::tree::retry_store;

script_op keyed_create(std::uint64_t key, std::uint64_t fingerprint = 1) {
  return {{script_step{sequential("/n-")}}, key, fingerprint};
}

void store_result(retry_store& store, retry_key key, std::size_t bytes = 100, zxid at = {1}) {
  store.add(troupe::tree::completed_request{
      {key, 7, milliseconds{120'000}, text(std::string(bytes, 'r'))}, at});
}

}  // namespace

TEST_CASE("retry store: a keyed write takes effect once, also while it is in flight", "[tree]") {
  const auto session = GENERATE(session_id{}, alice);
  fixture server;
  const auto first = server.prepare(keyed_create(9), session);
  const auto early_retry = server.prepare(keyed_create(9), session);
  CHECK(std::holds_alternative<verdict>(early_retry));
  server.deliver(first);
  server.deliver(early_retry);
  const auto answers = outcomes(server);
  CHECK((answers.at(1).error == error_code::ok && answers.at(1).at == answers.at(0).at));

  CHECK(server.one(keyed_create(3), session).path == "/n-0000000001");
  CHECK(server.one(keyed_create(9), session).path == "/n-0000000000");
  CHECK(server.error(keyed_create(9, 2), session) == error_code::key_reused);
  CHECK(server.one(keyed_create(9), bob).path == "/n-0000000002");
}

TEST_CASE("retry store: a snapshot keeps records, and the time without a leader is free",
          "[tree]") {
  fixture server, restarted;
  const auto path = server.one(keyed_create(9), {}).path;
  reload(server, restarted);
  restarted.now_.ms += 3'600'000;
  for (int minute = 0; minute < 2; ++minute) {
    restarted.write(set("/", "tick"));
    CHECK(restarted.one(keyed_create(9), {}).path == path);
    restarted.now_.ms += 61'000;
  }
  restarted.write(set("/", "tick"));
  CHECK(restarted.tree_.committed().retries().bytes() == 0);
  CHECK(restarted.one(keyed_create(9), {}).path != path);
}

TEST_CASE("retry store: older members are remembered while they are away", "[tree]") {
  fixture server, restarted;
  auto& leader = server.tree_.preparing();
  CHECK(leader.level().has(feature_level::v0_3));
  leader.level().observe({feature_level::v0_2});
  CHECK(server.error(keyed_create(9)) == error_code::unimplemented);
  server.write(create("/a"));
  reload(server, restarted);
  CHECK(!restarted.tree_.preparing().level().has(feature_level::v0_3));
  restarted.tree_.preparing().level().observe({feature_level::v0_3});
  CHECK(restarted.tree_.preparing().level().has(feature_level::v0_3));
}

TEST_CASE("retry store: a key is refused while an older member is away", "[tree]") {
  fixture server;
  auto& leader = server.tree_.preparing();
  leader.level().observe({feature_level::v0_2});
  server.write(create("/a"));
  leader.level().observe({.level = feature_level::v0_4, .absent = server_id{3}});
  CHECK(server.error(keyed_create(9)) == error_code::unimplemented);
}

TEST_CASE("retry store: older releases stay excluded until the records have expired", "[tree]") {
  fixture server;
  auto& leader = server.tree_.preparing();
  server.write(create("/a"));
  CHECK(leader.take_required_level() == feature_level::none);
  const auto keyed = server.prepare(keyed_create(9), {});
  CHECK(leader.take_required_level() == feature_level::v0_3);
  CHECK(leader.take_required_level() == feature_level::none);
  leader.level().observe({feature_level::v0_2});
  if (GENERATE(false, true)) CHECK(leader.take_required_level() == feature_level::none);
  server.deliver(keyed);
  for (const auto report : {feature_level::none, feature_level::none, feature_level::v0_2}) {
    server.now_.ms += 50'000;
    server.write(set("/", "tick"));
    CHECK(leader.take_required_level() == report);
  }
}

TEST_CASE("retry store: a session evicts only its own results, and never silently", "[tree]") {
  retry_store store;
  store.set_max_bytes(1 << 20);
  const retry_key quiet{retry_scope::session, bob.value, 1};
  store_result(store, quiet);
  for (std::uint64_t id = 1; id <= 20'000; ++id)
    store_result(store, {retry_scope::session, alice.value, id});
  CHECK(store.bytes() < store.max_bytes());
  CHECK(store.find(quiet) != nullptr);
  CHECK(store.find({retry_scope::session, alice.value, 1}) == nullptr);
  CHECK(store.was_evicted({retry_scope::session, alice.value, 1}));
  CHECK_FALSE(store.was_evicted({retry_scope::session, alice.value, 20'001}));
  store.end_session(alice);
  store.end_session(bob);
  CHECK(store.bytes() == 0);
}

TEST_CASE("retry store: without room the largest caller is throttled, except to finish", "[tree]") {
  using enum retry_store::urgency;
  retry_store store;
  store.set_max_bytes(1 << 20);
  const retry_key modest{retry_scope::caller, 1, 1};
  store_result(store, modest);
  retry_key greedy{retry_scope::caller, 2, 2};
  for (; store.admits(greedy, new_work) && greedy.id < 10'000; ++greedy.id)
    store_result(store, greedy);
  CHECK(store.bytes() / 1024 == 1024);
  CHECK(store.admits(greedy, finishing));
  CHECK(store.admits(modest, new_work));
  CHECK(store.find({retry_scope::caller, 2, 2}) != nullptr);
}

TEST_CASE("retry store: a long lifetime does not prolong the caller's other records", "[tree]") {
  retry_store store;
  const retry_key waiting{retry_scope::caller, 1, 1}, brief{retry_scope::caller, 1, 2};
  store.add(troupe::tree::completed_request{{waiting, 7, milliseconds{420'000}}, {1}});
  store_result(store, brief);
  for (std::int64_t minute = 0; minute < 4; ++minute)
    store.advance(1, {minute * 60'000});
  CHECK((store.find(waiting) != nullptr && store.find(brief) == nullptr));
}

TEST_CASE("retry store: a copy made during other requests knows every earlier one", "[tree]") {
  generator random{GENERATE(range(std::uint64_t{1}, std::uint64_t{20}))};
  retry_store store, copy;
  store.set_max_bytes(64 << 10);
  std::vector<retry_key> keys;
  const auto add = [&] {
    const auto id = random.chance(2, 3) ? keys.size() : random.below(std::uint64_t{1} << 60);
    keys.push_back({static_cast<retry_scope>(random.below(3)), 1 + random.below(2), id});
    store_result(store, keys.back(), random.below(8000), {keys.size()});
  };
  while (keys.size() < 600)
    add();
  retry_store::cursor position;
  while (const auto entry = store.next(position, {600})) {
    std::visit([&](const auto& stored) { copy.add(stored); }, *entry);
    for (auto more = random.below(3); more > 0; --more)
      add();
  }
  keys.resize(600);
  CHECK(std::ranges::any_of(keys, [&](const auto& key) { return copy.was_evicted(key); }));
  CHECK(std::ranges::all_of(
      keys, [&](const auto& key) { return copy.find(key) != nullptr || copy.was_evicted(key); }));
}
