// Trees are compared while everybody works, and who differs from a quorum gets the right one.
#include <catch2/catch.hpp>

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include <troupe/roles/tree.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/testing/sim_ensemble.hpp>

#include "runtime/testing/safety/proxy.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

constexpr std::string_view right = "untouched", wrong = "different";

/// One server's memory has lied: where all others apply the right data, it applies the wrong.
class mistaken_tree final : public proxy<mistaken_tree, role::tree::actor> {
public:
  mistaken_tree(caf::actor_config& config, sdk::reactor_unit& home, sdk::component_context& context,
                caf::strong_actor_ptr inner, std::shared_ptr<const server_id> mistaken)
      : proxy(config, home, context, std::move(inner)), self_(context.deployment.server),
        mistaken_(std::move(mistaken)) {}

  using proxy::take;
  void take(role::tree::deliver& message) {
    for (auto& one : message.committed) {
      auto* const txn = std::get_if<encoded_txn>(&one);
      if (txn != nullptr && self_ == *mistaken_) alter(*txn);
    }
    forward(message);
  }

private:
  static void alter(encoded_txn& txn) {
    std::string bytes{txn.body.view()};
    const auto at = bytes.find(right);
    if (at == std::string::npos) return;
    bytes.replace(at, right.size(), wrong);
    txn.body = blob{bytes};
  }

  const server_id self_;
  const std::shared_ptr<const server_id> mistaken_;
};

testing::sim_ensemble_options with_one_mistaken(const std::shared_ptr<const server_id>& who) {
  testing::sim_ensemble_options options;
  options.add = [who](sdk::catalog& types) {
    sdk::catalog changed;
    for (const auto* type : types.all()) {
      auto copy = *type;
      if (copy.name == "tree.znode") {
        copy.factory = [real = type->factory, who](sdk::component_context& context) {
          auto inner = real(context).actor;
          return sdk::component_instance{
              sdk::spawn_pinned<mistaken_tree>(context.unit, context, std::move(inner), who)};
        };
      }
      changed.add(std::move(copy));
    }
    types = std::move(changed);
  };
  return options;
}

}  // namespace

TEST_CASE("ensemble: a member whose tree is another one than a quorum's gets the right one") {
  sdk::log::set_level(sdk::log::level::none);
  const auto mistaken = std::make_shared<server_id>();
  testing::sim_ensemble ensemble{1, with_one_mistaken(mistaken)};
  REQUIRE(ensemble.start());
  const auto leader = *ensemble.leader();
  const auto victim = leader % 3 + 1;
  auto& writer = ensemble.client(leader);
  auto& reader = ensemble.client(victim);
  REQUIRE(writer.create("/other") == error_code::ok);
  *mistaken = server_id{victim};
  REQUIRE(writer.create("/a", right) == error_code::ok);
  REQUIRE(ensemble.run_until([&] { return reader.get("/a") == wrong; }));
  // After every 512th transaction trees are compared. Nobody writes /a again.
  for (int i = 0; i < 512; ++i)
    REQUIRE(writer.set("/other", "new") == error_code::ok);
  CHECK(ensemble.run_until([&] { return reader.get("/a") == right; }));
  CHECK(ensemble.leader() == leader);
  CHECK(reader.create("/b") == error_code::ok);
}
