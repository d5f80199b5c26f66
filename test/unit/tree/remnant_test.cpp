#include <catch2/catch.hpp>

#include <algorithm>
#include <stdexcept>
#include <string>

#include "test/unit/tree/decisions.hpp"

using namespace troupe;
using namespace troupe::tree;
using namespace troupe::tree::test;
using strings = std::vector<std::string>;

namespace {

/// Leaves "x-ghost" for "x", for so many seconds as there are nodes beside it.
class ghosts final : public mount_guard {
public:
  [[nodiscard]] std::optional<std::string> objection(tree_view&, const write&) const override {
    return std::nullopt;
  }
  [[nodiscard]] std::optional<remnant> remains(tree_view& tree,
                                               std::string_view path) const override {
    if (path.ends_with("/broken")) throw std::runtime_error{"a mistake"};
    if (path.ends_with("-ghost")) return std::nullopt;
    if (path.ends_with("/nowhere")) return remnant{"/locks/none/x", milliseconds{1}};
    const auto beside = tree.children("/locks").size();
    return remnant{std::string{path} + "-ghost", milliseconds{1000 * beside}};
  }
  [[nodiscard]] std::string_view name() const noexcept override { return "ghosts"; }
};

struct haunted : fixture {
  haunted() {
    write(create("/locks"));
    tree_.preparing().guards().set("/locks", std::make_shared<ghosts>());
  }
  strings children() {
    auto names = read(get_children_op{"/locks"}).names.to_vector();
    std::sort(names.begin(), names.end());
    return names;
  }
};

}  // namespace

TEST_CASE("remnant: it takes the place of an expired session's node, in the same transaction",
          "[tree]") {
  haunted f;
  auto op = create("/locks/a", "words", node_kind::ephemeral);
  op.acl = read_acl;
  f.write(op, bob);
  f.write(ephemeral("/elsewhere"), bob);
  const auto outcome = f.prepare(close_session_op{close_cause::expired}, bob);
  // With everything in flight.
  const auto late = f.prepare(create("/locks/a-ghost"));
  CHECK(std::get<verdict>(late).results.at(0).error == error_code::node_exists);
  f.deliver(outcome);
  CHECK(f.children() == strings{"a-ghost"});
  CHECK_FALSE(f.exists("/elsewhere"));
  CHECK(f.data_of("/locks/a-ghost") == "");
  CHECK(f.read(get_acl_op{"/locks/a-ghost"}).acl == read_acl);
  const auto heir = f.stat_of("/locks/a-ghost").ephemeral_owner;
  REQUIRE(f.tree_.committed().sessions().find(heir));
  CHECK(f.tree_.committed().sessions().find(heir)->timeout == milliseconds{1000});
  CHECK(heir.value >> 56 == 0);
  f.write(close_session_op{close_cause::expired}, heir);
  CHECK(f.children().empty());
  CHECK_FALSE(f.tree_.committed().sessions().find(heir));
}

TEST_CASE("remnant: what is left of a session fits into a transaction", "[tree]") {
  haunted f;
  const std::string much(1 << 20, 'x');
  for (const std::string name : {"a", "b", "c", "d", "e"})
    f.write(create("/locks/" + name, much, node_kind::ephemeral), bob);
  for (int i = 0; i < 36; ++i) {
    auto op = ephemeral("/locks/long-list-" + std::to_string(i));
    op.acl = {{permission_all, {"digest", "user:" + much.substr(0, 120'000)}}};
    f.write(op, alice);
  }
  const auto left_by = [&](session_id session) {
    const auto outcome = f.prepare(close_session_op{close_cause::expired}, session);
    CHECK(codec::encode(std::get<txn>(outcome)).body.size() < decision_tree::most_bytes + 10'000);
    f.deliver(outcome);
    const auto names = f.children();
    return std::count_if(names.begin(), names.end(),
                         [](const auto& one) { return one.ends_with("-ghost"); });
  };
  CHECK(left_by(bob) == 5);
  CHECK(left_by(alice) == 5 + 34);
  CHECK(f.tree_.preparing().guards().take_complaints().size() == 2);
}

TEST_CASE("remnant: only what expires leaves one", "[tree]") {
  haunted f;
  f.write(ephemeral("/locks/a"), bob);
  f.write(ephemeral("/locks/b"), alice);
  f.write(close_session_op{close_cause::client}, bob);
  f.write(close_session_op{close_cause::administrator}, alice);
  CHECK(f.children().empty());
}

TEST_CASE("remnant: a guard that fails keeps no session alive", "[tree]") {
  haunted f;
  f.write(ephemeral("/locks/broken"), bob);
  f.write(ephemeral("/locks/nowhere"), bob);
  f.write(ephemeral("/locks/a"), bob);
  f.write(close_session_op{close_cause::expired}, bob);
  CHECK(f.children() == strings{"a-ghost"});
  CHECK_FALSE(f.tree_.committed().sessions().find(bob));
  const auto told = f.tree_.preparing().guards().take_complaints();
  REQUIRE(told.size() == 2);
  CHECK(told[0].reason == "a mistake");
  CHECK(told[1].path == "/locks/none/x");
}
