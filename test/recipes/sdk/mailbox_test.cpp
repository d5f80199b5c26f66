#include <catch2/catch.hpp>

#include <string>
#include <vector>

#include <troupe/testing/recipe_fixture.hpp>

#include "schemas/mailbox.capnp.h"
#include "test/recipes/sdk/mailbox.hpp"

namespace mailbox {
namespace {

using namespace std::chrono_literals;
using troupe::error_code;
using troupe::testing::call_settings;
using calls = Mailbox::Client;

struct post_office : troupe::testing::recipe_fixture {
  explicit post_office(std::uint64_t seed, const std::string& options = "")
      : recipe_fixture(seed, register_types, "/mail", "type: recipe.mailbox" + options) {}

  auto put(const std::string& box, const std::string& text, std::uint32_t copies = 1,
           std::uint32_t delay_ms = 0, const call_settings& how = {}) {
    return call(&calls::putRequest, how, [&](auto params) {
      params.setBox(capnp::Text::Reader{box.data(), box.size()});
      params.setText(text);
      params.setCopies(copies);
      params.setDelayMs(delay_ms);
    });
  }
  auto begin_take(const std::string& box, std::int64_t wait_ms) {
    return begin(&calls::takeRequest, {.wait_ms = wait_ms}, [&](auto p) { p.setBox(box); });
  }
  std::string take(const std::string& box, std::int64_t wait_ms = 0) {
    return finish(begin_take(box, wait_ms))->getText();
  }
  auto begin_list(const std::string& box, const std::string& after, std::uint32_t limit) {
    return begin(&calls::listRequest, {}, [&](auto params) {
      params.setBox(box);
      params.setAfter(after);
      params.setLimit(limit);
    });
  }
  std::uint32_t size(const std::string& box) { return finish(begin_list(box, "", 0))->getTotal(); }
  auto begin_count(const std::string& name, std::uint64_t add, std::uint64_t request_id = 0) {
    return begin(&calls::countRequest, {.request_id = request_id}, [&](auto params) {
      params.setName(name);
      params.setAdd(add);
    });
  }
  std::uint64_t count(const std::string& name, std::uint64_t add = 0, std::uint64_t id = 0) {
    return finish(begin_count(name, add, id))->getValue();
  }
  std::uint32_t leader() { return ensemble().leader().value(); }
  troupe::testing::sim_client& client() { return ensemble().client(leader()); }
};

}  // namespace

TEST_CASE("names, limits and ACLs are checked, and a refusal changes nothing") {
  post_office world{1};
  for (const std::string& name : {std::string{}, std::string{"a/b"}, std::string{".."},
                                  std::string{".sdk"}, std::string{"a\0b", 3}})
    CHECK(world.put(name, "x").error == error_code::bad_arguments);
  CHECK(world.put(std::string(256, 'n'), "x").about.limit == 255);
  const auto large = world.put("a", std::string(101, 'x'));
  CHECK(large.error == error_code::limit_exceeded);
  CHECK(large.about.path == "/mail/boxes/a");
  CHECK(large.about.size == 101);
  CHECK(world.size("a") == 0);

  REQUIRE(world.put("open", "x").error == error_code::ok);
  const troupe::identity owner{"digest", "ann:hash"};
  world.client().write(troupe::set_acl_op{"/mail/boxes", {{troupe::permission_all, owner}}, -1});
  CHECK(world.put("new", "x").error == error_code::no_auth);
  const auto who = std::make_shared<const std::vector<troupe::identity>>(1, owner);
  CHECK(world.put("new", "x", 1, 0, {.who = who}).error == error_code::ok);
  CHECK(world.put("new", "x").error == error_code::no_auth);
  REQUIRE(world.put("new", "delayed", 1, 60'000, {.who = who}).error == error_code::ok);
  CHECK(world.client().read(troupe::get_children_op{"/mail/.sdk/timers"}).value().error ==
        error_code::no_auth);
}

TEST_CASE("a refusal with the recipe's own code discards writes, timers and results") {
  post_office world{1};
  const auto offer = [&](const std::string& reason) {
    return world.call(&calls::offerRequest, {}, [&](auto params) {
      params.setBox("a");
      params.setReason(reason);
    });
  };
  CHECK_FALSE(offer("")->hasFailure());
  for (const std::string reason : {"a is full", ""}) {
    const auto refused = offer(reason);
    CHECK(refused->getFailure().getCode() == Problem::BOX_FULL);
    CHECK(refused->getFailure().getMessage().cStr() == reason);
    CHECK(refused->getSize() == 0);
  }
  const auto to_box = [](auto params) { params.setBox("a"); };
  const auto inlined = world.call(&calls::offerInlineRequest, {}, to_box);
  REQUIRE(inlined->getReceipt().isFailure());
  CHECK(inlined->getReceipt().getFailure().getCode() == Problem::BOX_FULL);
  const auto plain = world.call(&calls::offerPlainRequest, {}, to_box);
  CHECK(plain.error == error_code::bad_arguments);
  CHECK(plain.why == "full");
  world.run_for(2s);
  CHECK(world.size("a") == 1);
  CHECK(world.size("late") == 1);
}

TEST_CASE("wall times take any duration, round up, and saturate") {
  using troupe::wall_time;
  constexpr wall_time start{1000};
  CHECK((start + 500ms).ms == 1500);
  CHECK((1min + start).ms == 61'000);
  CHECK((start + 1ns).ms == 1001);
  CHECK((start + 0.25s).ms == 1250);
  CHECK((start - 2s).ms == -1000);
  CHECK((start - std::chrono::duration<std::uint32_t>{1}).ms == 0);
  CHECK((wall_time{3000} - start).count() == 2000);
  auto moved = start;
  CHECK(((moved += 3s) -= 1s).ms == 3000);
  CHECK((start + std::chrono::hours::max()).ms == INT64_MAX);
  CHECK((start - std::chrono::milliseconds::max()).ms == INT64_MIN);
}

TEST_CASE("a znode that holds no record refuses the call") {
  post_office world{1};
  CHECK(world.count("a", 2) == 2);
  REQUIRE(world.client().set("/mail/counters/a", "12345678") == error_code::ok);
  CHECK(world.finish(world.begin_count("a", 1)).error == error_code::marshalling_error);
}

TEST_CASE("a retry gets the first results after other calls and a leader change") {
  post_office world{1};
  CHECK(world.count("a", 1, 7) == 1);
  for (int i = 0; i < 30; ++i)
    world.count("a", 1);
  world.ensemble().crash(world.leader());
  CHECK(world.count("a", 1, 7) == 1);
  CHECK(world.finish(world.begin_count("b", 1, 7)).error == error_code::key_reused);
  CHECK(world.count("a", 1) == 32);
  CHECK(world.client().read(troupe::exists_op{"/mail/.sdk/calls"}).value().error ==
        error_code::no_node);
}

TEST_CASE("waiting calls are served in turn, time out, and can be cancelled") {
  post_office world{1};
  const auto cancelled = world.begin_take("a", -1), first = world.begin_take("a", -1);
  const auto second = world.begin_take("a", -1), late = world.begin_take("a", 3000);
  world.run_for(100ms);
  world.cancel(cancelled);
  CHECK(world.finish(cancelled)->getText() == "");
  world.put("a", "one");
  CHECK(world.finish(first)->getText() == "one");
  CHECK_FALSE(world.is_answered(second));
  world.ensemble().crash(world.leader());
  world.put("a", "two");
  CHECK(world.finish(second)->getText() == "two");
  CHECK(world.finish(late)->getText() == "");
}

TEST_CASE("pages of children show what is in flight, beyond a decision's budget") {
  post_office world{1};
  for (int i = 0; i < 5; ++i)
    world.put("a", "x", 4200);
  const auto page = [&](auto pending) {
    const auto answer = world.finish(pending);
    std::vector<std::string> names;
    for (const auto name : answer->getNames())
      names.emplace_back(name.cStr());
    return names;
  };
  CHECK(page(world.begin_list("a", "m-0000020997", 5)) ==
        std::vector<std::string>{"m-0000020998", "m-0000020999"});
  world.begin_take("a", 0);
  world.begin(&calls::putRequest, {}, [](auto params) { params.setBox("a"); });
  const auto head = world.begin_list("a", "", 1), tail = world.begin_list("a", "m-0000020999", 9);
  CHECK(page(head) == std::vector<std::string>{"m-0000000001"});
  CHECK(page(tail) == std::vector<std::string>{"m-0000021000"});
  CHECK(page(world.begin_list("a", "", 1)) == std::vector<std::string>{"m-0000000001"});
  CHECK(page(world.begin_list("a", "m-0000020999", 9)) == std::vector<std::string>{"m-0000021000"});
}

TEST_CASE("timers fire in order, and one that fails holds up no other") {
  post_office world{1};
  world.put("a", "third", 1, 3000);
  world.put("a", "poison", 1, 500);
  const std::string timer = world.put("a", "recalled", 1, 1500)->getTimer();
  world.put("a", "first", 1, 1000);
  CHECK(world.call(&calls::recallRequest, {}, [&](auto p) { p.setTimer(timer); })->getCancelled());
  CHECK(world.take("late").empty());
  CHECK(world.take("late", 2000) == "first");
  CHECK(world.take("late", 4000) == "third");
  world.put("antidote", "x");
  CHECK(world.take("late", 12000) == "poison");
}

TEST_CASE("a failing timer backs off, and can still be cancelled") {
  post_office world{1};
  const std::string timer = world.put("a", "poison", 1, 100)->getTimer();
  world.put("a", "poison", 1, 100);
  world.ensemble().run_for(12s);  // Both have failed twice.
  CHECK(world.call(&calls::recallRequest, {}, [&](auto p) { p.setTimer(timer); })->getCancelled());
  world.put("antidote", "x");
  CHECK(world.take("late", 12000).empty());
  CHECK(world.take("late", 12000) == "poison");
  CHECK(world.take("late", 1000).empty());
}

TEST_CASE("timers count elapsed time, whether they were set before or after a clock step",
          "[clock]") {
  const auto step = GENERATE(as<troupe::milliseconds>{}, 45s, -45s, 8760h, -8760h);
  post_office world{1};
  world.put("a", "before", 1, 100'000);
  world.step_calendar(step);
  world.put("a", "after", 1, 10'000);
  CHECK(world.take("late", 9000).empty());
  CHECK(world.take("late", 2000) == "after");
  CHECK(world.take("late", 17'000).empty());
  CHECK(world.take("late", 4000) == "before");
}

TEST_CASE("changes arrive with their data, whatever their ACL") {
  post_office world{1};
  world.put("a", "x");
  const troupe::acl write_only{{troupe::permission_write, {"world", "anyone"}}};
  auto& client = world.client();
  client.begin_write(troupe::create_op{"/mail/inbox", troupe::blob{"one"}, write_only},
                     [](const auto&) {});
  client.write(troupe::set_data_op{"/mail/inbox", troupe::blob{"two"}, -1});
  CHECK(world.take("changes", 1000) == "one");
  CHECK(world.take("changes", 1000) == "two");
  CHECK(world.count("catch-ups") == 1);
  world.ensemble().crash(world.leader());
  world.run_for(3s);
  CHECK(world.count("catch-ups") == 2);
}

TEST_CASE("calls, timers, batches and session ends take effect once, whatever fails") {
  std::size_t faults = 0;
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    INFO("seed " << seed);
    post_office world{seed};
    world.put("old", "x", 300);
    for (std::uint32_t member = 1; member <= 3; ++member)
      world.call(&calls::attendRequest, {world.session(member)}, [](auto) {});
    world.ensemble().disturb(6s);
    world.call(&calls::purgeRequest, {}, [](auto params) { params.setBox("old"); });
    for (std::uint32_t round = 1; round <= 30; ++round) {
      const auto counted = world.begin_count("calls", 1);
      const auto taken = world.begin_take("late", -1);
      world.put("a", std::to_string(round), 1, 100);
      CHECK(world.finish(counted)->getValue() == round);
      CHECK(world.finish(taken)->getText() == std::to_string(round));
    }
    REQUIRE(world.ensemble().heal());
    for (std::uint32_t member = 1; member <= 3; ++member) {
      if (world.ensemble().client(member).session()) world.ensemble().client(member).close();
    }
    world.run_for(15s);
    CHECK(world.count("ended") == 3);
    CHECK(world.size("late") == 0);
    CHECK(world.size("old") == 0);
    faults += world.ensemble().faults();
  }
  CHECK(faults > 20);
}

}  // namespace mailbox
