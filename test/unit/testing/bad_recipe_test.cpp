/// Recipes that misbehave harm their own calls only, and every mistake is told.
#include <stdexcept>

#include <troupe/sdk/fault_board.hpp>

#include "test/support/child_process.hpp"
#include "test/unit/testing/scripted_recipe.hpp"

using namespace troupe;
using namespace troupe::test;
using namespace std::chrono_literals;

namespace {

enum bad_method : std::uint16_t { grows_badly, odd };

/// One that can grow, and does something odd.
recipe_script with(std::function<void(scripted_recipe&, const sdk::recipe_call&)> what) {
  recipe_script script;
  script.methods[grows_badly] = [](auto& self, const auto& call) {
    self.decide(call, [mount = self.mount()](auto& tree) { return grow(tree, mount); });
  };
  script.methods[odd] = std::move(what);
  return script;
}

/// The odd thing is done in a decision.
template <class F>
recipe_script deciding(F what) {
  return with([what](auto& self, const auto& call) {
    self.decide(call,
                [what, mount = self.mount()](decision_tree& tree) { return what(tree, mount); });
  });
}

create_op open_node(const std::string& path, std::string_view data = {}) {
  return {path, blob{data}, {{permission_all, {"world", "anyone"}}}};
}

/// Nothing of what was odd was done, and the recipe goes on.
void goes_on(scripted_world& w) {
  CHECK(w.ask(grows_badly).results.view() == "/odd/n0000000000");
  CHECK(w.ensemble.host().times_mounted(1, "/odd") == 1);
}

[[noreturn]] void hang_for_ever() {
  for (;;)
    pause();
}

/// The odd call of the first session hangs the server.
void inject_hang(scripted_world& w, std::uint32_t server, const char* handler) {
  const auto call = std::hash<std::string_view>{}({}) ^ (recipe_script::interface_id + odd);
  sdk::fault_notice hang{.outcome = sdk::fault_outcome::hung, .mount = "/odd", .name = handler};
  hang.call = {{1}, call};
  w.ensemble.inject_fault(server, hang);
}

class hanging_guard final : public mount_guard {
  std::optional<std::string> objection(tree_view&, const write&) const override { hang_for_ever(); }
  std::string_view name() const noexcept override { return "hanging"; }
};

class throwing_guard final : public mount_guard {
  std::optional<std::string> objection(tree_view&, const write&) const override { return {}; }
  std::vector<std::string> elsewhere() const override { throw std::runtime_error("oh"); }
  std::string_view name() const noexcept override { return "throwing"; }
};

/// What the server says when the recipe is called, once and again.
child_outcome log_of(const recipe_script& script, const std::string& options = {}) {
  return in_child([&] {
    scripted_world w{script, 1, options};
    sdk::log::set_level(sdk::log::level::warning);
    w.begin(odd);
    w.begin(odd);
    w.ensemble.run_for(1s);
  });
}

}  // namespace

TEST_CASE("bad recipe: a handler that throws ends its call", "[recipe]") {
  SECTION("an exception") {
    scripted_world w{with([](auto&, const auto&) { throw std::runtime_error("oh"); })};
    const auto thrown = w.ask(odd);
    CHECK(thrown.error == error_code::system_error);
    CHECK(thrown.why == "method1 failed: oh; report this to the plugin's author");
    goes_on(w);
  }
  SECTION("something else") {
    scripted_world w{with([](auto&, const auto&) { throw 42; })};
    CHECK(w.ask(odd).why.find("not a std::exception") != std::string::npos);
    goes_on(w);
  }
}

TEST_CASE("bad recipe: a decision that throws is taken back", "[recipe]") {
  scripted_world w{deciding([](auto& tree, const auto& mount) -> std::string {
    (void)grow(tree, mount);
    throw std::runtime_error("oh");
  })};
  CHECK(w.ask(odd).error == error_code::decision_failed);
  goes_on(w);
}

TEST_CASE("bad recipe: a decision that looks at the tree without end is taken back", "[recipe]") {
  SECTION("and lets the exception pass") {
    scripted_world w{deciding([](auto& tree, const auto& mount) -> std::string {
      (void)grow(tree, mount);
      for (;;)
        (void)tree.node(mount);
    })};
    CHECK(w.ask(odd).error == error_code::limit_exceeded);
    goes_on(w);
  }
  SECTION("or swallows it") {
    scripted_world w{deciding([](auto& tree, const auto& mount) -> std::string {
      (void)grow(tree, mount);
      try {
        for (;;)
          (void)tree.node(mount);
      } catch (const decision_over_budget&) {
        return "all is well";
      }
    })};
    CHECK(w.ask(odd).error == error_code::limit_exceeded);
    goes_on(w);
  }
}

TEST_CASE("bad recipe: a decision that writes too much is taken back", "[recipe]") {
  scripted_world w{deciding([](auto& tree, const auto& mount) -> std::string {
    (void)grow(tree, mount);
    const std::string large(512 * 1024, 'x');
    for (int i = 0; i < 100; ++i)
      (void)tree.create(open_node(mount + "/" + std::to_string(i), large), {});
    return "all is well";
  })};
  CHECK(w.ask(odd).error == error_code::limit_exceeded);
  goes_on(w);
}

TEST_CASE("bad recipe: operations that make no sense are refused one by one", "[recipe]") {
  scripted_world w{deciding([](auto& tree, const auto& mount) -> std::string {
    (void)grow(tree, mount);
    std::string errors;
    const auto note = [&](error_code error) { errors += std::string{to_string(error)} + " "; };
    note(tree.create(open_node(mount + "//x"), {}).error);
    note(tree.create(open_node(mount + "/../x"), {}).error);
    note(tree.create(open_node(mount + "/a/b"), {}).error);
    auto theirs = open_node(mount + "/e");
    theirs.kind = node_kind::ephemeral;
    note(tree.create(theirs, {77}).error);
    note(tree.set_data(mount + "/none", {}, any_version));
    note(tree.remove(mount, any_version));
    return errors;
  })};
  const auto answer = w.ask(odd);
  CHECK(answer.error == error_code::ok);
  INFO(answer.results.view());
  CHECK(answer.results.view().find("ok ") == std::string::npos);
  CHECK(w.ensemble.client(1).children("/odd") == std::vector<std::string>{"n0000000000"});
}

TEST_CASE("bad recipe: nothing is written outside of the mount", "[recipe]") {
  const auto writes_at = [](const std::string& path) {
    return deciding([path](auto& tree, const auto& mount) -> std::string {
      (void)grow(tree, mount);
      (void)tree.create(open_node(path), {});
      return "all is well";
    });
  };
  for (const auto* path : {"/elsewhere", "/oddly", "/zookeeper/x", "relative", ""}) {
    INFO(path);
    scripted_world w{writes_at(path)};
    CHECK(w.ask(odd).error == error_code::decision_failed);
    CHECK_FALSE(w.ensemble.client(1).get("/elsewhere"));
    goes_on(w);
  }
  scripted_world w{deciding([](auto& tree, const auto&) -> std::string {
    (void)tree.remove("/theirs", any_version);
    return "all is well";
  })};
  REQUIRE(w.ensemble.client(1).create("/theirs") == error_code::ok);
  CHECK(w.ask(odd).error == error_code::decision_failed);
  CHECK(w.ensemble.client(1).get("/theirs"));
}

TEST_CASE("bad recipe: no node gets larger than clients can read", "[recipe]") {
  scripted_world w{deciding([](auto& tree, const auto& mount) -> std::string {
    (void)grow(tree, mount);
    return tree.create(open_node(mount + "/large", std::string(1 << 20, 'x')), {}).path;
  })};
  CHECK(w.ask(odd).error == error_code::decision_failed);
  goes_on(w);
}

TEST_CASE("bad recipe: one that answers twice is heard once", "[recipe]") {
  scripted_world w{with([](auto& self, const auto& call) {
    self.answer(call.number, blob{std::string_view{"first"}});
    self.answer(call.number, blob{std::string_view{"second"}});
    self.refuse(call.number, error_code::system_error, "third");
    self.answer(call.number + 1, blob{std::string_view{"of nobody"}});
  })};
  CHECK(w.ask(odd).results.view() == "first");
  goes_on(w);
}

TEST_CASE("bad recipe: one that decides without end is throttled, and the server goes on",
          "[recipe]") {
  int asked = 0, throttled = 0;
  std::function<void(scripted_recipe&)> again = [&](scripted_recipe& self) {
    ++asked;
    self.transact(
        "again", [](decision_tree&) { return 0; },
        [&](const sdk::decided<int>& outcome) {
          if (outcome.error == error_code::throttled) ++throttled;
          if (asked < 100'000) again(self);
          if (asked < 100'000) again(self);
        });
  };
  scripted_world w{with([&](auto& self, const auto& call) {
                     again(self);
                     self.answer(call.number, {});
                   }),
                   1, ", max_decisions: 50"};
  REQUIRE(w.ask(odd).error == error_code::ok);
  REQUIRE(w.ensemble.run_until([&] { return asked >= 100'000; }));
  CHECK(throttled > 0);
  CHECK(w.ensemble.client(1).create("/other") == error_code::ok);
  CHECK(w.ensemble.run_until([&] { return w.ask(grows_badly).error == error_code::ok; }));
  CHECK(w.ensemble.host().times_mounted(1, "/odd") == 1);
}

TEST_CASE("bad recipe: one that fails outside of a call is made anew", "[recipe]") {
  bool throws = true;
  const auto fails = [&] {
    if (throws) throw std::runtime_error("oh");
  };
  const auto made_anew = [&](scripted_world& w, int before = 1) {
    CHECK(
        w.ensemble.run_until([&] { return w.ensemble.host().times_mounted(1, "/odd") > before; }));
    throws = false;
    const auto answer = w.ensemble.call(scripted_world::call_of(grows_badly));
    REQUIRE(answer);
    CHECK(answer->error == error_code::ok);
    CHECK(w.ensemble.server(1).running());
  };
  SECTION("in what follows a decision") {
    scripted_world w{with([&](auto& self, const auto&) {
      self.transact(
          "nothing", [](decision_tree&) { return 0; }, [&](const auto&) { fails(); });
    })};
    const auto call = w.begin(odd);
    made_anew(w);
    CHECK(w.ensemble.host().lost(call));
  }
  SECTION("in a timer") {
    scripted_world w{with([&](auto& self, const auto& call) {
      self.kept = self.after(1ms, fails);
      self.answer(call.number, {});
    })};
    REQUIRE(w.ask(odd).error == error_code::ok);
    made_anew(w);
  }
  SECTION("in on_change") {
    auto script = with([](auto&, const auto&) {});
    script.on_change = [&](const auto&) { fails(); };
    scripted_world w{script};
    (void)w.begin(grows_badly);
    made_anew(w);
  }
  SECTION("in on_leader, again and again") {
    auto script = with([](auto&, const auto&) {});
    script.on_leader = [&](bool) { fails(); };
    scripted_world w{script};
    made_anew(w, 3);
  }
}

TEST_CASE("bad recipe: a guard that cannot list its subtrees is quarantined", "[recipe]") {
  auto script = with([](auto&, const auto&) {});
  script.on_made = [](auto& self) { self.guard(std::make_shared<throwing_guard>()); };
  scripted_world w{script};
  goes_on(w);
  CHECK(w.ensemble.client(1).create("/odd/x") == error_code::no_auth);
  CHECK(w.ensemble.client(1).remove("/odd/n0000000000") == error_code::ok);
  CHECK(w.ensemble.client(1).create("/other") == error_code::ok);
}

TEST_CASE("bad recipe: a call whose decision hangs ends one server", "[recipe]") {
  const bool by_a_timer = GENERATE(false, true);
  bool hangs = false;
  const auto hang = [&hangs](scripted_recipe& self, std::uint64_t number) {
    self.transact(
        "hang",
        [&hangs](decision_tree&) -> std::string {
          hangs = true;
          throw decision_refused(error_code::ok, {});
        },
        [&self, number](const sdk::decided<std::string>& outcome) {
          // Of one that hangs nothing is ever heard.
          if (!outcome.why.empty()) self.refuse(number, outcome.error, outcome.why);
        });
  };
  scripted_world w{with([&](auto& self, const auto& call) {
                     if (!by_a_timer) return hang(self, call.number);
                     self.kept = self.after(
                         1ms, [&hang, &self, number = call.number] { hang(self, number); });
                   }),
                   3};
  auto& host = w.ensemble.host();
  int ended = 0;
  for (const testing::sim_host::answer* answer = nullptr; answer == nullptr;) {
    REQUIRE(ended <= 3);
    hangs = false;
    const auto leader = *w.ensemble.leader();
    const auto call = w.begin(odd, leader);
    REQUIRE(w.ensemble.run_until([&] { return hangs || host.find(call) != nullptr; }));
    answer = host.find(call);
    if (answer != nullptr) {
      CHECK(answer->error == error_code::quarantined);
      CHECK(answer->why.find("'hang' of /odd") != std::string::npos);
      continue;
    }
    inject_hang(w, leader, "hang");
    REQUIRE(w.ensemble.heal());
    w.ensemble.run_for(1s);
    ++ended;
  }
  CHECK(ended == 1);
  // Nobody else's call is refused.
  hangs = false;
  w.begin(odd, *w.ensemble.leader(), session_id{2});
  CHECK(w.ensemble.run_until([&] { return hangs; }));
}

TEST_CASE("bad recipe: the log says where it failed, and for whom", "[recipe]") {
  const auto thrown = log_of(with([](auto&, const auto&) { throw std::runtime_error("oh"); }));
  CHECK_THAT(thrown.said,
             Catch::Contains("recipe_call_failed plugin=") &&
                 Catch::Contains("component=odd mount=/odd call=method1 session=0x1 reason=oh"));
  const auto decided =
      log_of(deciding([](auto&, const auto&) -> std::string { throw std::runtime_error("oh"); }));
  CHECK_THAT(decided.said, Catch::Contains("decision_failed") && Catch::Contains("odd at /odd"));
  const auto silent = log_of(with([](auto&, const auto&) {}), ", max_calls: 1");
  CHECK_THAT(silent.said, Catch::Contains("recipe_throttled") &&
                              Catch::Contains("mount=/odd session=0x1") &&
                              Catch::Contains("max_calls"));
}

TEST_CASE("bad recipe: one that hangs outside of a decision is named, and ends its process",
          "[recipe]") {
  const auto named = [](const recipe_script& script, const std::string& where) {
    const auto child = log_of(script, ", watchdog: 200ms");
    INFO(child.said);
    CHECK(child.aborted);
    CHECK(child.says("recipe_hangs plugin="));
    CHECK(child.says("component=odd mount=/odd kind=" + where));
  };
  named(with([](auto&, const auto&) { hang_for_ever(); }), "call handler=method1 session=0x1 ");
  named(with([](auto& self, const auto&) { self.kept = self.after(1ms, hang_for_ever); }),
        "message handler=\"a timer\" session=0x1 ");
  auto listens = deciding([](auto& tree, const auto& mount) { return grow(tree, mount); });
  listens.on_change = [](const auto&) { hang_for_ever(); };
  named(listens, "hook handler=on_change notice=");
  std::function<void()> rest;
  auto puts_off = with([&](auto& self, const auto& call) {
    rest = [&self, number = call.number] { self.go_on_with(number, hang_for_ever); };
    self.transact(
        "grow", [mount = self.mount()](decision_tree& tree) { return grow(tree, mount); },
        [](const auto&) {});
  });
  puts_off.on_change = [&](const auto&) { rest(); };
  named(puts_off, "hook handler=on_change session=0x1 ");
}

TEST_CASE("bad recipe: one that hangs in its constructor or its guard is named, too", "[recipe]") {
  const bool in_guard = GENERATE(false, true);
  auto script = with([](auto&, const auto&) {});
  script.on_made = [&](scripted_recipe& self) {
    sdk::log::set_level(sdk::log::level::error);
    if (!in_guard) hang_for_ever();
    self.guard(std::make_shared<hanging_guard>());
  };
  const auto child = in_child([&] {
    scripted_world w{script, 1, ", watchdog: 200ms"};
    w.ensemble.client(1).create("/odd");
  });
  INFO(child.said);
  CHECK(child.aborted);
  CHECK(child.says("recipe_hangs plugin="));
  CHECK(child.says(std::string{"component=odd mount=/odd kind="} +
                   (in_guard ? "guard handler=objection" : "message handler=\"its constructor\"")));
}

TEST_CASE("bad recipe: a server that is back refuses the call for which it hung", "[recipe]") {
  scripted_world w{with([](auto& self, const auto& call) { self.answer(call.number, {}); })};
  inject_hang(w, 1, "method1");
  REQUIRE(w.ensemble.heal());
  CHECK(w.ask(odd).error == error_code::quarantined);
  CHECK(w.ask(grows_badly).error == error_code::ok);
  const auto of_another = w.begin(odd, 1, session_id{2});
  REQUIRE(w.ensemble.run_until([&] { return w.ensemble.host().find(of_another) != nullptr; }));
  CHECK(w.ensemble.host().find(of_another)->error == error_code::ok);
}
