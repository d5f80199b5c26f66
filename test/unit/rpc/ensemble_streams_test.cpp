// Streams in an ensemble with faults: a copy that is kept by a stream is the tree.
#include <catch2/catch.hpp>

#include <chrono>
#include <cstdlib>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <troupe/sdk/log.hpp>
#include <troupe/testing/sim_ensemble.hpp>

#include "test/unit/rpc/mirror.hpp"
#include "test/unit/rpc/roaming_client.hpp"

using namespace troupe;
using namespace troupe::test;
using namespace std::chrono_literals;

namespace {

/// Follows /a for ever, from where it was, at whatever member it is.
class follower {
public:
  follower(testing::sim_ensemble& world, const std::string& name, std::uint32_t first)
      : client_(world, name, first,
                [this](api::Session::Client session) { return follow(kj::mv(session)); }) {}

  [[nodiscard]] const mirror& copy() const { return *copy_; }
  roaming_client& client() { return client_; }
  int overruns = 0;

private:
  kj::Promise<void> follow(api::Session::Client session) {
    auto request = session.streamRequest();
    auto wish = request.initWish();
    wish.setPath("/a");
    if (copy_->through == 0 || copy_->in_contents) {
      copy_ = std::make_shared<mirror>();
      wish.initBegin().setContents();
    } else {
      wish.initBegin().setAfter(copy_->through);
    }
    request.setReceiver(kj::heap<mirror_receiver>(copy_));
    return request.send().then(
        [this, session = kj::mv(session)](auto&& response) mutable -> kj::Promise<void> {
          const auto opening = response.getOpening();
          if (opening.isRefused()) {
            if (opening.getRefused().getCode() == api::ErrorCode::OVERRUN) {
              ++overruns;
              copy_ = std::make_shared<mirror>();
            }
            return KJ_EXCEPTION(FAILED, "refused");
          }
          kj::Promise<void> never = kj::NEVER_DONE;
          return never.attach(opening.getOpened().getStream(), kj::mv(session));
        });
  }

  std::shared_ptr<mirror> copy_ = std::make_shared<mirror>();
  roaming_client client_;
};

/// Something done below /a by the client of some member.
void write_something(testing::sim_ensemble& world) {
  auto& random = world.world().random();
  auto& client = world.client(1 + static_cast<std::uint32_t>(random.below(world.size())));
  if (!client.connected()) return;
  const auto path = "/a/" + std::to_string(random.below(6));
  const auto data = std::to_string(random.below(1'000'000));
  const auto ignore = [](const testing::sim_client::write_answer&) { /* the stream tells */ };
  switch (random.below(4)) {
  case 0:
    client.begin_write(
        create_op{path, blob{std::string_view{data}}, {{permission_all, {"world", "anyone"}}}},
        ignore);
    break;
  case 1:
    client.begin_write(delete_op{path}, ignore);
    break;
  default:
    client.begin_write(set_data_op{path, blob{std::string_view{data}}}, ignore);
  }
}

std::map<std::string, std::string> tree_of(testing::sim_client& client) {
  std::map<std::string, std::string> all;
  if (const auto top = client.get("/a")) all["/a"] = *top;
  for (const auto& name : client.children("/a"))
    if (const auto data = client.get("/a/" + name)) all["/a/" + name] = *data;
  return all;
}

std::map<std::string, std::string> data_of(const mirror& copy) {
  std::map<std::string, std::string> all;
  for (const auto& [path, one] : copy.nodes)
    all[path] = one.data;
  return all;
}

}  // namespace

TEST_CASE("native streams in an ensemble: a copy is the tree, whatever happened", "[simulation]") {
  const auto* const asked = std::getenv("TROUPE_SEEDS");
  // A seed takes long, so this test runs a fifth of the requested number.
  const auto seeds = 4 + (asked != nullptr ? std::strtoull(asked, nullptr, 10) / 5 : 0);
  sdk::log::set_level(sdk::log::level::none);
  int connections = 0;
  std::size_t faults = 0, told = 0;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    INFO("seed " << seed);
    testing::sim_ensemble world{seed,
                                {.components = "  native: { type: gateway.rpc }\n", .add = {}}};
    REQUIRE(world.start());
    REQUIRE(world.client(1).create("/a", "top") == error_code::ok);
    std::vector<std::unique_ptr<follower>> followers;
    for (std::uint32_t i = 0; i < 3; ++i)
      followers.push_back(std::make_unique<follower>(world, "reader" + std::to_string(i), i));
    world.disturb(8s);
    for (int i = 0; i < 400; ++i) {
      write_something(world);
      world.run_for(25ms);
      if (i % 40 == 0) followers[static_cast<std::size_t>(i / 40 % 3)]->client().leave();
    }
    REQUIRE(world.heal());
    REQUIRE(world.client(1).set("/a", "the end") == error_code::ok);
    const auto real = tree_of(world.client(1));
    for (auto& one : followers) {
      CHECK(world.run_until([&] { return data_of(one->copy()) == real; }));
      CHECK(data_of(one->copy()) == real);
      CHECK(one->copy().wrong == std::vector<std::string>{});
      CHECK(one->overruns == 0);
      connections += one->client().connections();
      told += one->copy().words.size();
    }
    faults += world.faults();
  }
  sdk::log::set_level(sdk::log::level::info);
  CHECK(connections > 12);
  CHECK(faults > 0);
  CHECK(told > 100 * seeds);
}
