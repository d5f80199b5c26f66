#include <troupe/patterns/entity_tester.hpp>
#include <troupe/patterns/stateful.hpp>

#include "test/recipes/patterns/notebook_world.hpp"

namespace troupe::test::stateful_entities {
namespace {

using namespace std::chrono_literals;
using durable_entities::notebook_world;
using durable_entities::texts;

struct note {
  std::string text = "-";
  std::string unencoded = {};
};
using note_context = groups::context<note>;

/// Decoding drops a leading `v1:`, as a program does that reads an older format.
groups::codec<note> note_codec() {
  return {[](const note& state) { return state.text; },
          [](const std::string& bytes) {
            if (bytes.ends_with('?')) throw std::invalid_argument{"a question is no note"};
            return note{bytes.substr(bytes.starts_with("v1:") ? 3 : 0)};
          }};
}

/// A request is a list of one-letter actions and their argument.
caf::expected<std::string> edit(note_context& page, const std::string& actions,
                                const std::string& argument, const texts& events) {
  for (const char action : actions) {
    if (action == 'a') page.state.text += argument;
    if (action == '=') page.state.text = argument;
    if (action == 'u') page.state.unencoded = argument;
    if (action == 'w') page.wake_after(milliseconds{std::stoll(argument)});
    if (action == 'c') page.cancel_wake();
    if (action == 'e') page.erase();
    if (action == 's') page.send(argument, std::string{"a"}, page.key);
    if (action == 'n') page.after_save([&page, events] { events->push(page.state.text); });
    if (action == 'l') page.after_save([&page] { page.wake_after(1s); });
    if (action == 't') throw std::out_of_range{"no row 7"};
    if (action == 'f') return caf::make_error(caf::sec::invalid_argument, std::string{"refused"});
  }
  return page.state.text + page.state.unencoded;
}

groups::entity_rules note_rules(caf::actor_system& system, const texts& events) {
  return groups::stateful<note>(
      system, note_codec(),
      [events](note_context& page, const std::string& actions, const std::string& argument) {
        return edit(page, actions, argument, events);
      },
      [events](note_context& page, groups::wake) {
        page.state.text += '!';
        if (page.key == "periodic") page.wake_after(10s);
        page.after_save([&page, events] { events->push("woke " + page.key); });
      });
}

struct tested_notes {
  std::string ask(const std::string& key, std::string actions, std::string argument = {}) {
    const auto answer = tester.request<std::string>(key, std::move(actions), std::move(argument));
    return answer ? *answer : to_string(to_call_error(answer.error()));
  }
  [[nodiscard]] std::string stored(const std::string& key) const { return tester.state(key); }

  application app;
  texts events = std::make_shared<channel<std::string>>();
  groups::entity_tester tester{note_rules(app.system, events)};
};

struct served_notes {
  served_notes() {
    member = world.keep(groups::spawn_entities(
        world.app.system, world.servers,
        {.group = "notes",
         .partitions = 2,
         .network = std::make_shared<durable_entities::local_network>(world.network, "ann")},
        note_rules(world.app.system, events)));
  }
  std::string ask(const std::string& key, const std::string& actions,
                  const std::string& argument = {}) {
    return world.ask(member, key, actions, argument);
  }
  groups::load_state_result load(const std::string& key) {
    return world.call(groups::load_state{"notes", key});
  }
  std::string stored(const std::string& key) { return load(key).state; }

  notebook_world world;
  texts events = std::make_shared<channel<std::string>>();
  caf::actor member;
};

/// The tester must behave as the real entities do.
template <class Notes>
void check_failures_leave_no_trace() {
  Notes notes;
  CHECK(notes.ask("eve", "a", "1") == "-1");
  CHECK(notes.ask("eve", "awsnf", "0") == "unknown: refused");
  CHECK_THAT(notes.ask("eve", "awsnt", "0"),
             Catch::Matches("entity_failed: the handler .* eve .*nothing is saved: no row 7"));
  CHECK_THAT(notes.ask("eve", "an", "?"),
             Catch::Matches("entity_failed: the codec .*a question is no note"));
  CHECK_THAT(notes.ask("eve", "=n", ""), Catch::Contains("empty encoding"));
  CHECK(notes.ask("eve", "") == "-1");
  CHECK(notes.stored("0").empty());
  CHECK(notes.events->is_empty());

  notes.ask("eve", "au", "2");
  CHECK(notes.ask("eve", "") == "-12");  // A field that the codec omits does not linger.
  CHECK(notes.ask("eve", "aln", "3") == "-123");
  CHECK(notes.events->pop() == "-123");

  CHECK_THAT(notes.ask("eve", "an", std::string(300'000, 'x')),
             Catch::StartsWith("limit_exceeded: 300004 is more than"));
  CHECK(notes.stored("eve") == "-123");
  CHECK(notes.events->is_empty());
  CHECK_THAT(notes.ask("fay", "w", "9000000000000"), Catch::Contains("more than 100 years"));
  CHECK_THAT(notes.ask(std::string(600'000, 'k'), "").substr(0, 12), Catch::Equals("spawn_failed"));

  CHECK(notes.ask("gus", "a", "1") == "-1");
  CHECK(notes.ask("gus", "ea", "2") == "-2");
  CHECK(notes.stored("gus") == "-2");
  CHECK(notes.ask("gus", "e") == "-");
  CHECK(notes.stored("gus").empty());
}

}  // namespace

TEST_CASE("stateful: a failed request leaves no trace", "[embed]") {
  SECTION("on a server") { check_failures_leave_no_trace<served_notes>(); }
  SECTION("in the tester") { check_failures_leave_no_trace<tested_notes>(); }
}

TEST_CASE("stateful: a request that changes nothing costs no save", "[embed]") {
  served_notes notes;
  CHECK(notes.ask("eve", "") == "-");
  CHECK(notes.world.call(groups::list_states{"notes"}).states.empty());
  notes.ask("eve", "a", "1");
  const auto version = notes.load("eve").version;
  for (const auto* actions : {"", "=", "n", "af", "at"})
    notes.ask("eve", actions, "-1");
  CHECK(notes.load("eve").version == version);
  notes.ask("eve", "a", "2");
  CHECK(notes.load("eve").version != version);

  tested_notes tested;
  tested.tester.set_state("old", "v1:text");
  for (const auto* actions : {"", "=", "n", "af", "at"})
    tested.ask("old", actions, "text");
  CHECK(tested.tester.saves() == 0);
  CHECK(tested.ask("old", "aw", "5") == "text5");
  CHECK(tested.tester.saves() == 1);
}

TEST_CASE("stateful: pipelined requests see saved states in their order", "[embed]") {
  served_notes notes;
  const auto answers = notes.world.begin(notes.member, "eve", "a", "x", 100);
  for (std::size_t size = 1; size <= 100; ++size) {
    REQUIRE(answers->pop() == "-" + std::string(size, 'x'));
    REQUIRE(notes.stored("eve").size() > size);
  }
}

TEST_CASE("stateful: no request sees a change whose save has failed", "[embed]") {
  served_notes notes;
  notes.ask("eve", "a", "1");
  notes.world.call(groups::delete_state{"notes", "eve"});
  const auto answers = notes.world.begin(notes.member, "eve", "an", "x", 10);
  CHECK_THAT(answers->pop(), Catch::StartsWith("bad_version"));
  std::string expected = "-";
  for (int i = 1; i < 10; ++i) {
    const auto answer = answers->pop();
    if (answer.starts_with("entity_failed")) continue;
    CHECK(answer == (expected += 'x'));  // A new actor has started from the deleted state.
    CHECK(notes.events->pop() == expected);
  }
  CHECK(notes.events->is_empty());
}

TEST_CASE("stateful: a change beyond a limit fails only its own request", "[embed]") {
  served_notes notes;
  const auto too_large = notes.world.begin(notes.member, "eve", "a", std::string(300'000, 'x'), 20);
  const auto too_late = notes.world.begin(notes.member, "fay", "w", "9000000000000", 20);
  for (int i = 0; i < 20; ++i) {
    REQUIRE_THAT(too_large->pop(), Catch::StartsWith("limit_exceeded"));
    REQUIRE_THAT(too_late->pop(), Catch::StartsWith("bad_arguments"));
  }
}

TEST_CASE("stateful: a wake ends its alarm in the save of its change", "[embed]") {
  served_notes notes;
  notes.ask("eve", "w", "0");
  CHECK(notes.events->pop() == "woke eve");
  const auto stored = notes.load("eve");
  CHECK(stored.state == "-!");
  CHECK(stored.alarm == 0);

  notes.ask("eve", "w", "3600000");
  CHECK(notes.load("eve").alarm != 0);
  notes.ask("eve", "e");
  CHECK(notes.world.call(groups::list_states{"notes"}).states.empty());
}

TEST_CASE("stateful: an entity sends to another, and to itself", "[embed]") {
  served_notes notes;
  for (const auto* receiver : {"bob", "eve"}) {
    CHECK(notes.ask("eve", "s", receiver) == "-");
    notes.world.call_until(groups::load_state{"notes", receiver},
                           [](const auto& got) { return got.state == "-eve"; });
  }
  CHECK(notes.ask("eve", "") == "-eve");
  CHECK_THAT(notes.world.begin_all(notes.member, 1, std::string{"eve"}, 7)->pop(),
             Catch::Matches("bad_arguments: the entity eve has no handler .*"));
}

TEST_CASE("stateful: a state that cannot be decoded is never overwritten", "[embed]") {
  notebook_world world;
  const auto writer = world.add_member("bob");
  world.ask(writer, "eve", "add", "why?");
  durable_entities::stop(writer);
  CHECK(exit_reason_of(writer) == caf::exit_reason::user_shutdown);
  const auto events = std::make_shared<channel<std::string>>();
  const auto member = world.keep(groups::spawn_entities(
      world.app.system, world.servers, world.options, note_rules(world.app.system, events)));
  const auto refusal = Catch::Matches("spawn_failed.*cannot be decoded.*a question is no note.*");
  CHECK_THAT(world.ask(member, "eve", "=", "new"), refusal);
  CHECK(world.call(groups::load_state{"notes", "eve"}).state == "why?");
  world.call(groups::delete_state{"notes", "eve"});
  CHECK(world.ask(member, "eve", "=", "new") == "new");

  tested_notes tested;
  tested.tester.set_state("eve", "why?");
  CHECK_THAT(tested.ask("eve", "e"), refusal);
  CHECK(tested.stored("eve") == "why?");
}

TEST_CASE("stateful: the tester fires alarms in order, and never early", "[embed]") {
  tested_notes notes;
  notes.ask("a", "w", "25000");
  notes.ask("periodic", "w", "10000");
  notes.ask("cancelled", "w", "1");
  notes.ask("cancelled", "c");
  notes.tester.advance(9999ms);
  CHECK(notes.events->is_empty());
  notes.tester.advance(20001ms);
  for (const std::string key : {"periodic", "periodic", "a", "periodic"})
    CHECK(notes.events->pop() == "woke " + key);
  CHECK(notes.events->is_empty());
  notes.tester.advance(1h);
  CHECK(notes.stored("a") == "-!");
  CHECK(notes.tester.errors().empty());
}

TEST_CASE("stateful: a delay in another unit never wakes early", "[embed]") {
  application app;
  groups::entity_tester tester{groups::stateful<note>(
      app.system, note_codec(),
      [](note_context& page, std::int64_t count) { page.wake_after(std::chrono::seconds{count}); },
      [](note_context& page, caf::timespan delay) { page.wake_after(delay); },
      [](note_context& page, groups::wake) { page.state.text += '!'; })};
  CHECK_FALSE(tester.request("never", std::int64_t{std::chrono::seconds::max().count()}));
  CHECK(tester.request("past", std::int64_t{std::chrono::seconds::min().count()}));
  CHECK(tester.request("soon", caf::timespan{2'001us}));
  tester.advance(2ms);
  CHECK(tester.state("never").empty());
  CHECK(tester.state("past") == "-!");
  CHECK(tester.state("soon").empty());
  tester.advance(1ms);
  CHECK(tester.state("soon") == "-!");
}

TEST_CASE("stateful: the tester fails the save of a request, a wake or a message", "[embed]") {
  tested_notes notes;
  notes.tester.fail_next_save("eve");
  CHECK(notes.ask("eve", "") == "-");
  CHECK_THAT(notes.ask("eve", "awn", "1"), Catch::StartsWith("quota_exceeded"));
  CHECK(notes.ask("eve", "w", "500") == "-");

  notes.tester.fail_next_save("eve");
  notes.tester.advance(1499ms);
  CHECK(notes.events->is_empty());
  CHECK(notes.tester.errors().size() == 1);
  notes.tester.advance(1ms);
  CHECK(notes.stored("eve") == "-!");

  notes.tester.fail_next_save("bob");
  notes.ask("eve", "ss", "bob");
  CHECK(notes.stored("bob").empty());  // The first message holds back the second.
  notes.tester.advance(1s);
  CHECK(notes.stored("bob") == "-eveeve");
  notes.ask("eve", "l");
  REQUIRE(notes.tester.errors().size() == 3);
  CHECK_THAT(notes.tester.errors().back().message, Catch::Contains("cannot change the entity"));
}

TEST_CASE("stateful: each kind of result decides whether the change is saved", "[embed]") {
  application app;
  const auto refusal = caf::make_error(caf::sec::invalid_argument);
  groups::entity_tester tester{groups::stateful<note>(
      app.system, note_codec(),
      [=](note_context& page, bool fails) {
        page.state.text += 'e';
        return fails ? refusal : caf::error{};
      },
      [=](note_context& page, std::int32_t fails) -> caf::expected<void> {
        page.state.text += 'x';
        if (fails != 0) return refusal;
        return {};
      },
      [](note_context& page, caf::get_atom) { return page.state.text; },
      [](note_context& page, caf::delete_atom) { page.erase(); },
      [](note_context& page, double /*number*/) { page.wake_after(1s); },
      [](const note_context& page, const std::string& /*text*/) -> const std::string& {
        return page.state.text;
      })};
  CHECK_FALSE(tester.request("eve", true));
  CHECK_FALSE(tester.request("eve", std::int32_t{1}));
  CHECK(tester.request("eve", false));
  CHECK(tester.request("eve", std::int32_t{0}));
  CHECK(*tester.request<std::string>("eve", "read") == "-ex");
  CHECK_THROWS_AS(tester.request<double>("eve", "read"), std::invalid_argument);
  CHECK_THAT(to_call_error(tester.request("eve", 1.5).error()).message,
             Catch::Contains("add a handler for groups::wake"));
  CHECK(*tester.request<std::string>("eve", caf::get_atom{}) == "-ex");
  CHECK(tester.request("eve", caf::delete_atom{}));
  CHECK(tester.state("eve").empty());
}

}  // namespace troupe::test::stateful_entities
