#include <unistd.h>

#include <memory>

#include "actors/gateway/local/change_collector.hpp"
#include "test/support/child_process.hpp"
#include "test/unit/local_gateway/local_world.hpp"
#include "test/unit/tree/decisions.hpp"

namespace troupe::local::test {
namespace {

using tree::test::lambda_decision;

std::shared_ptr<const decision> making(std::function<blob(decision_tree&)> what) {
  return std::make_shared<lambda_decision>(std::move(what));
}

/// One for a client's call, which hangs.
class hanging_decision final : public decision {
  [[nodiscard]] blob decide(decision_tree&) const override {
    for (;;)
      pause();
  }
  [[nodiscard]] std::string_view name() const noexcept override { return "test decision"; }
  [[nodiscard]] call_identity asked_by() const noexcept override { return {{7}, 5}; }
};

std::shared_ptr<const decision> creating(const std::string& path) {
  return making([path](decision_tree& tree) {
    const auto made = tree.create(tree::test::create(path), {});
    return blob{std::string_view{to_string(made.error)}};
  });
}

/// One for which nobody waits.
std::shared_ptr<const decision> lingering(const std::string& path) {
  return making([path](decision_tree& tree) {
    tree.let_linger();
    return blob{std::string_view{to_string(tree.create(tree::test::create(path), {}).error)}};
  });
}

class no_foreigners final : public mount_guard {
  [[nodiscard]] std::optional<std::string> objection(tree_view&, const write&) const override {
    return "nobody";
  }
  [[nodiscard]] std::string_view name() const noexcept override { return "no foreigners"; }
};

}  // namespace

TEST_CASE("transact: decisions are made in order with writes, and answered when applied",
          "[local_gateway]") {
  script one;
  one.then = [&](const std::string& word) {
    if (word == "attached") one.gateway.send(coordinator::open{one.client, 1, 3s});
    if (word != "opened OK") return;
    one.create(2, "/a");
    one.transact(3, creating("/a/b"));
    one.transact(4, creating("/a/b"));
    one.transact(5, making([](decision_tree&) -> blob { throw std::runtime_error{"a mistake"}; }));
    one.write(6, delete_op{"/a/b"});
    one.read(7, exists_op{"/a/b"});
  };
  local_world all{{&one}};
  REQUIRE(all.until(one, "read 7 NONODE "));
  const std::vector<std::string> answers(one.log.begin() + 2, one.log.end());
  CHECK(answers == std::vector<std::string>{
                       "wrote 2 OK", "transacted 3 OK OK", "transacted 4 OK NODEEXISTS",
                       "transacted 5 DECISIONFAILED a mistake; report this failure to the "
                       "recipe's author",
                       "wrote 6 OK", "read 7 NONODE "});
}

TEST_CASE("transact: what nobody waits for reaches the disk with what comes next, or in a moment",
          "[local_gateway]") {
  script one;
  one.then = [&](const std::string& word) {
    if (word == "attached") one.transact(1, creating("/a"));
  };
  local_world all{{&one}, "", "storage.wal"};
  REQUIRE(all.until(one, "transacted 1 OK OK"));
  all.world.run_for(1s);  // until the log rests
  const auto before = all.server.disk().syncs();
  one.transact(2, lingering("/a/b"));
  all.world.run_for(200us);
  one.transact(3, creating("/a/b/c"));
  REQUIRE(all.until(one, "transacted 3 OK OK"));
  CHECK(one.heard("transacted 2 OK OK"));
  CHECK(all.server.disk().syncs() == before + 1);
  one.transact(4, lingering("/a/d"));
  CHECK(all.until(one, "transacted 4 OK OK"));
}

TEST_CASE("transact: nothing, or for nobody, is refused", "[local_gateway]") {
  script one;
  one.then = [&](const std::string& word) {
    if (word != "attached") return;
    one.transact(1, nullptr);
    one.session = {99};
    one.transact(2, creating("/a"));
  };
  local_world all{{&one}};
  REQUIRE(all.until(one, "transacted 2 SESSIONEXPIRED "));
  CHECK(one.heard("transacted 1 BADARGUMENTS "));
}

TEST_CASE("transact: a mount is guarded until its client takes that back", "[local_gateway]") {
  script owner, plain;
  owner.then = [&](const std::string& word) {
    if (word == "attached") {
      owner.gateway.send(
          coordinator::guard_mount{owner.client, "/mount", std::make_shared<no_foreigners>()});
      owner.transact(1, creating("/mount"));
    }
    if (word == "transacted 1 OK OK") plain.gateway.send(coordinator::open{plain.client, 1, 3s});
  };
  plain.then = [&](const std::string& word) {
    if (word == "opened OK") plain.create(2, "/mount/x");
    if (word != "wrote 2 NOAUTH") return;
    owner.gateway.send(coordinator::guard_mount{owner.client, "/mount", nullptr});
    owner.transact(3, creating("/other"));
    plain.create(3, "/mount/x");
  };
  local_world all{{&owner, &plain}};
  REQUIRE(all.until(plain, "wrote 3 OK"));
}

TEST_CASE("transact: a recipe gets the changes and the outcome of a transaction in one message",
          "[local_gateway]") {
  const bool understands = GENERATE(true, false);
  script recipe;
  recipe.then = [&](const std::string& word) {
    if (word == "attached") {
      coordinator::guard_mount claim{recipe.client, "/m", nullptr};
      if (understands) claim.txn_listener = decltype(claim.txn_listener){recipe.decider.pointer()};
      recipe.gateway.send(std::move(claim));
      recipe.read(1, add_watch_op{"/m", watch_mode::persistent_recursive});
      recipe.gateway.send(coordinator::open{recipe.client, 2, 3s});
    }
    if (word != "opened OK") return;
    recipe.transact(3, making([](decision_tree& tree) {
                      (void)tree.create(tree::test::create("/m"), {});
                      (void)tree.create(tree::test::create("/m/a"), {});
                      return blob{std::string_view{}};
                    }));
    recipe.create(4, "/m/b");
    recipe.transact(5, creating("/m/a"));
  };
  local_world all{{&recipe}};
  const std::string last = "transacted 5 OK NODEEXISTS";
  REQUIRE(all.until(recipe, last));
  using words = std::vector<std::string>;
  const words answers(recipe.log.begin() + 3, recipe.log.end());
  CHECK(answers == (understands ? words{"applied /m /m/a by 3", "applied /m/b", "wrote 4 OK", last}
                                : words{"event /m", "event /m/a", "transacted 3 OK ", "event /m/b",
                                        "wrote 4 OK", last}));
}

TEST_CASE("change collector: each transaction has its own message", "[local_gateway]") {
  std::vector<std::size_t> sizes;
  change_collector changes{
      [&](const coordinator::txn_applied& applied) { sizes.push_back(applied.events.size()); }};
  for (const auto at : {zxid{1}, zxid{1}, zxid{2}})
    changes.add(coordinator::event{event_kind::node_created, "/m", at});
  CHECK(sizes == std::vector<std::size_t>{2});
  changes.flush();
  changes.flush();
  CHECK(sizes == std::vector<std::size_t>{2, 1});
}

TEST_CASE("transact: a decision that hangs is named, and ends its process", "[local_gateway]") {
  const auto child = troupe::test::in_child([] {
    script one;
    one.then = [&](const std::string& word) {
      if (word == "attached") one.transact(1, std::make_shared<hanging_decision>());
    };
    local_world all{{&one}, "", "storage.memory", {"tree.decision_watchdog=20ms"}};
    sdk::log::set_level(sdk::log::level::error);
    (void)all.until(one, "never");
  });
  INFO(child.said);
  CHECK(child.aborted);
  CHECK(child.says("decision_hangs"));
  CHECK(child.says("kind=decision handler=\"test decision\" session=0x7 request=5"));
}

}  // namespace troupe::local::test
