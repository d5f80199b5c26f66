#include <catch2/catch.hpp>

#include <malloc.h>

#include <algorithm>
#include <array>
#include <list>
#include <string>
#include <vector>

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

void store_result(retry_store& store, retry_key key, std::size_t bytes = 100, zxid at = {1},
                  milliseconds lifetime = milliseconds{120'000}) {
  store.apply({{key, 7, lifetime, text(std::string(bytes, 'r'))}, at}, program_level);
}

/// The size of a put's results.
constexpr std::size_t put_reply_bytes = 136;

/// Returns a key with an id that looks like a hash, as the ids of HTTP requests do.
retry_key hashed_key(retry_scope scope, std::uint64_t owner, std::uint64_t number) {
  return {scope, owner, prng{number}.below(std::uint64_t{1} << 62U)};
}

retry_key caller_key(std::uint64_t caller, std::uint64_t number) {
  return hashed_key(retry_scope::caller, caller, number);
}

bool admits_new_work(const retry_store& store, const retry_key& key) {
  return store.admits(key, retry_store::urgency::new_work);
}

/// A caller asks from a new address.
bool detects_retry(const retry_store& store, retry_key key) {
  if (key.scope == retry_scope::caller) key.account = ~key.account;
  return store.find(key) != nullptr || store.was_evicted(key);
}

/// Adds the caller's puts from the number `first` on, until it is throttled. Returns their count.
std::uint64_t put_until_throttled(retry_store& store, std::uint64_t caller, std::uint64_t first) {
  auto number = first;
  for (; number < first + 100'000 && admits_new_work(store, caller_key(caller, number)); ++number)
    store_result(store, caller_key(caller, number), put_reply_bytes, {number});
  return number - first;
}

retry_store copy_by_snapshot(const retry_store& store, wall_time now) {
  retry_store copy;
  copy.set_max_bytes(store.max_bytes());
  copy.advance(1, now);
  retry_store::cursor position;
  while (const auto entry = store.next(position, {~std::uint64_t{0}}))
    std::visit([&](const auto& stored) { copy.add(stored); }, *entry);
  return copy;
}

/// The requests whose lifetime has not ended, oldest first.
struct retry_model {
  struct request {
    retry_key key;
    wall_time expires;
    bool has_result = true;
  };

  /// Takes note of the results that `store` has lost since the last call, and returns their count.
  /// They must be the oldest ones of `owner`.
  std::size_t note_evictions(const retry_store& store, std::uint64_t owner) {
    std::size_t evicted = 0;
    bool keeps_older_result = false;
    for (auto& known : requests) {
      const bool is_own = known.key.account == owner;
      if (known.has_result && store.find(known.key) == nullptr) {
        REQUIRE((is_own && !keeps_older_result));
        known.has_result = false;
        ++evicted;
      }
      keeps_older_result = keeps_older_result || (is_own && known.has_result);
    }
    return evicted;
  }
  [[nodiscard]] bool is_detected_by(const retry_store& store) const {
    return std::ranges::all_of(requests,
                               [&](const auto& known) { return detects_retry(store, known.key); });
  }
  [[nodiscard]] bool has_results_of(const retry_store& store) const {
    return std::ranges::all_of(requests, [&](const auto& known) {
      return known.has_result == (store.find(known.key) != nullptr);
    });
  }

  std::list<request> requests;
};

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

TEST_CASE("retry store: from level 9, the refusal of a repeated write holds for its first attempt",
          "[tree]") {
  const auto level = GENERATE(feature_level::v0_8, feature_level::v0_9);
  fixture server, restarted;
  server.tree_.preparing().level().observe({level});
  const script_op first{{script_step{delete_op{"/late"}}}, 9, 1};
  auto repetition = first;
  repetition.is_repeated = true;
  const auto refusal = server.one(repetition, {});
  CHECK((refusal.error == error_code::no_node && refusal.path == "/late"));
  server.write(create("/late"));
  reload(server, restarted);
  CHECK(restarted.error(first, {}) ==
        (level == feature_level::v0_9 ? error_code::no_node : error_code::ok));
}

TEST_CASE("retry store: an evicted record without an effect does not count as an effect",
          "[tree]") {
  retry_store store;
  const retry_key refused{retry_scope::session, alice.value, 1};
  store.apply({{refused, 7, milliseconds{120'000}, text("busy"), false}, {1}}, program_level);
  for (std::uint64_t id = 2; store.find(refused) != nullptr; ++id)
    store_result(store, {retry_scope::session, alice.value, id}, 100'000);
  const auto copy = copy_by_snapshot(store, {});
  CHECK(copy.was_evicted_without_effect(refused));
  CHECK_FALSE(copy.was_evicted(refused));
}

TEST_CASE("retry store: a session evicts only its own results, and never silently", "[tree]") {
  retry_store store;
  store.set_max_bytes(1 << 20);
  const retry_key quiet{retry_scope::session, bob.value, 1};
  store_result(store, quiet);
  for (std::uint64_t id = 1; id <= 20'000; ++id)
    store_result(store, {retry_scope::session, alice.value, id});
  CHECK(store.bytes() < store.max_bytes());
  CHECK(store.evicted_bytes() == 48);  // Consecutive ids form one range.
  CHECK(store.find(quiet) != nullptr);
  CHECK(store.find({retry_scope::session, alice.value, 1}) == nullptr);
  CHECK(store.was_evicted({retry_scope::session, alice.value, 1}));
  CHECK_FALSE(store.was_evicted({retry_scope::session, alice.value, 20'001}));
  store.end_session(alice);
  store.end_session(bob);
  CHECK(store.bytes() == 0);
}

TEST_CASE("retry store: without room the largest caller is throttled, except to finish", "[tree]") {
  retry_store store;
  store.set_max_bytes(1 << 20);
  const auto modest = caller_key(1, 1), first = caller_key(2, 2);
  store_result(store, modest);
  const auto puts = put_until_throttled(store, 2, 2);
  CHECK(store.bytes() / 4096 == 256);
  CHECK(store.admits(first, retry_store::urgency::finishing));
  CHECK(admits_new_work(store, modest));
  CHECK(store.find(modest) != nullptr);
  CHECK(store.find(first) == nullptr);
  CHECK(puts / 1000 == 25);
  // A throttled caller still has the results of its last requests.
  CHECK(store.find(caller_key(2, puts - puts / 32)) != nullptr);
}

TEST_CASE("retry store: 8 MiB take 100,000 puts in two minutes, in that much memory", "[tree]") {
  constexpr std::uint64_t puts = 100'000;
  const auto scope = GENERATE(retry_scope::caller, retry_scope::session);
  const auto owners = GENERATE(std::uint64_t{1}, std::uint64_t{100});
  const auto key_of = [&](std::uint64_t number) {
    return hashed_key(scope, 1 + number % owners, number);
  };
  const auto heap_before = ::mallinfo2().uordblks;
  retry_store store;
  store.set_max_bytes(8 << 20);
  std::uint64_t throttled = 0, forgotten = 0;
  // In the third minute, the first keys expire.
  for (std::uint64_t number = 0; number < puts + puts / 2; ++number) {
    store.advance(1, {static_cast<std::int64_t>(number * 119'000 / puts)});
    if (!admits_new_work(store, key_of(number))) ++throttled;
    store_result(store, key_of(number), put_reply_bytes, {number});
  }
  const auto heap = ::mallinfo2().uordblks - heap_before;
  for (auto number = puts / 2; number < puts + puts / 2; ++number)
    if (!detects_retry(store, key_of(number))) ++forgotten;
  CHECK(throttled == 0);
  CHECK(forgotten == 0);
  CHECK(!detects_retry(store, key_of(0)));
  CHECK(store.bytes() <= store.max_bytes());
  CHECK(heap < store.bytes() / 100 * 105);
  // The allocator of a sanitizer reports nothing.
  if (heap != 0) CHECK(heap > store.bytes() / 10 * 8);
}

TEST_CASE("retry store: a caller evicts a bounded amount, and cannot grow by large results",
          "[tree]") {
  retry_store store;
  store.set_max_bytes(4 << 20);
  std::uint64_t number = 0;
  for (; store.evicted_bytes() == 0 && number < 100'000; ++number)
    store_result(store, caller_key(1, number), put_reply_bytes, {number});
  store.set_max_bytes(2 << 20);
  store_result(store, caller_key(1, number), put_reply_bytes, {number});
  CHECK(store.find(caller_key(1, 30)) != nullptr);
  for (int large = 0; large < 100 && admits_new_work(store, caller_key(1, ++number)); ++large) {
    store_result(store, caller_key(1, number), 200'000, {number});
    REQUIRE(store.bytes() < std::size_t{4} << 20U);
  }
}

TEST_CASE("retry store: a caller's range from a snapshot of release 0.6.0 lasts", "[tree]") {
  retry_store store;
  store.advance(1, {0});
  store.add(troupe::tree::evicted_requests{{retry_scope::caller, 1, 5}, 9, milliseconds{1000}});
  store.add(troupe::tree::evicted_requests{{retry_scope::caller, 1, 10}, 10, milliseconds{1000}});
  auto copy = copy_by_snapshot(store, {0});
  for (std::uint64_t id = 4; id <= 11; ++id)
    CHECK(copy.was_evicted({retry_scope::caller, 1, id}) == (id >= 5 && id <= 10));
  copy.advance(1, {1000});
  CHECK(copy.bytes() == 0);
}

TEST_CASE("retry store: a full store evicts, but not in a log from below level 7", "[tree]") {
  troupe::tree::tree_options options;
  options.max_retry_bytes = 64 << 10;
  fixture server{options}, restarted{options}, replaying{options};
  replaying.tree_.stop_leading();
  replaying.tree_.committed().level() = {};
  replaying.tree_.committed().level().set(feature_level::v0_6);
  const auto caller = who({{"ip", "192.0.2.1"}});
  const auto first = make_retry_key(retry_scope::caller, {}, caller, 1);
  const auto& store = server.tree_.committed().retries();
  for (std::uint64_t key = 1; key < 500 && !store.was_evicted(first); ++key) {
    const auto outcome = server.prepare(keyed_create(key), {}, caller);
    REQUIRE(replaying.tree_.replay(std::get<txn>(outcome)).empty());
    server.deliver(outcome);
  }
  CHECK(replaying.tree_.committed().retries().find(first) != nullptr);

  reload(server, restarted);
  const auto children = restarted.stat_of("/").num_children;
  CHECK(restarted.error(keyed_create(1), {}, who({{"ip", "192.0.2.2"}})) ==
        error_code::operation_timeout);
  CHECK(restarted.stat_of("/").num_children == children);
}

TEST_CASE("retry store: random requests agree with a model", "[tree]") {
  const auto seed = GENERATE(range(std::uint64_t{1}, std::uint64_t{9}));
  generator random{seed};
  const auto busiest = seed % 4;
  constexpr std::size_t limit = 64 << 10, max_reply_bytes = 2000;
  // The third member has a limit of its own, and the fourth restarts now and then.
  std::array<retry_store, 4> members;
  auto& [leader, follower, small, restarting] = members;
  for (auto& member : members)
    member.set_max_bytes(&member == &small ? limit / 2 : limit);
  retry_model model;
  wall_time now;
  std::size_t evictions = 0;
  for (std::uint64_t number = 1; number <= 2500; ++number) {
    now.ms += static_cast<std::int64_t>(random.below(random.chance(1, 400) ? 60'000 : 100));
    for (auto& member : members)
      member.advance(1, now);
    model.requests.remove_if([&](const auto& known) { return known.expires <= now; });
    // The first two owners are sessions, which also have runs of consecutive ids.
    const auto owner = 1 + (random.chance(3, 4) ? busiest : random.below(4));
    auto key = hashed_key(owner <= 2 ? retry_scope::session : retry_scope::caller, owner, number);
    if (owner <= 2 && random.chance(1, 2)) key.id = number;
    REQUIRE(!detects_retry(leader, key));
    if (!admits_new_work(leader, key) && random.chance(9, 10)) continue;  // Else it finishes work.

    const auto reply_bytes = random.below(random.chance(1, 20) ? max_reply_bytes : 200);
    const milliseconds lifetime{random.chance(1, 5) ? 150'000 : 120'000};
    const bool has_room = leader.bytes() + 2 * max_reply_bytes < limit;
    for (auto& member : members)
      store_result(member, key, reply_bytes, {number}, lifetime);
    model.requests.push_back({key, {now.ms + lifetime.count()}});
    const auto evicted = model.note_evictions(leader, key.account);
    REQUIRE((evicted == 0 || !has_room));
    REQUIRE(leader.find(key) != nullptr);
    evictions += evicted;
    if (!random.chance(1, 50)) continue;

    for (const auto& member : members)
      REQUIRE(model.is_detected_by(member));
    REQUIRE((model.has_results_of(follower) && follower.bytes() == leader.bytes()));
    if (!random.chance(1, 4)) continue;
    restarting = copy_by_snapshot(leader, now);
    REQUIRE((model.has_results_of(restarting) && model.is_detected_by(restarting)));
  }
  CHECK(evictions > 100);
  for (auto& member : members) {
    member.end_session({1});
    member.end_session({2});
    for (std::int64_t step = 1; step <= 20; ++step)
      member.advance(1, {now.ms + step * 30'000});
    CHECK(member.bytes() == 0);
  }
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
