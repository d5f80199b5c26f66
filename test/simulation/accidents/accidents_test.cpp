// No accident around a restore, a recovery or an import makes a member serve an old or empty tree.
#include <catch2/catch.hpp>

#include <iostream>
#include <utility>

#include <troupe/roles/peer.hpp>
#include <troupe/sdk/log.hpp>

#include "runtime/testing/safety/proxy.hpp"
#include "test/simulation/accidents/scenarios.hpp"
#include "test/simulation/world.hpp"

namespace troupe::test::accidents {
namespace {

std::vector<std::string> play(const scenario& chosen, std::uint64_t seed, const planted_bug* bug) {
  sdk::log::set_level(only_seed() ? sdk::log::level::info : sdk::log::level::none);
  site place{seed, bug};
  try {
    chosen.play(place);
    place.settle(place.members());
    return {};
  } catch (const violation& found) {
    return {std::string{chosen.name} + ": " + found.what()};
  }
}

std::vector<std::string> play_seed(std::uint64_t seed, const planted_bug* bug = nullptr) {
  return play(scenarios()[seed % scenarios().size()], seed, bug);
}

/// Changes what the peer links learn about their own server's history.
class misinformed_peers final : public proxy<misinformed_peers, role::peer::actor> {
public:
  using change = void (*)(role::peer::affiliation&);
  misinformed_peers(caf::actor_config& config, sdk::reactor_unit& home,
                    sdk::component_context& context, caf::strong_actor_ptr inner, change spoil)
      : proxy(config, home, context, std::move(inner)), spoil_(spoil) {}
  using proxy::take;
  void take(role::peer::attach& message) {
    if (message.affiliation) spoil_(*message.affiliation);
    forward(message);
  }

private:
  const change spoil_;
};

planted_bug peer_bug(std::string name, misinformed_peers::change spoil) {
  return {std::move(name), "peer.tcp", "serves a tree that",
          [spoil](sdk::component_context& context, const sdk::component_factory& real) {
            auto inner = real(context).actor;
            return sdk::component_instance{sdk::spawn_pinned<misinformed_peers>(
                context.unit, context, std::move(inner), spoil)};
          }};
}

}  // namespace

TEST_CASE("simulation: accidents of operators serve no old or empty tree") {
  constexpr std::uint64_t interrupted_founding = 5023, missed_first_migration = 587;
  constexpr std::uint64_t kept[] = {interrupted_founding, missed_first_migration};
  for_each_seed(36, [](std::uint64_t seed) { return play_seed(seed); }, kept);
}

TEST_CASE("simulation: accidents during a founding lose no write") {
  for_each_seed(12, [](std::uint64_t seed) {
    return play({"cut_off_founder", cut_off_founder}, seed, nullptr);
  });
}

TEST_CASE("simulation: bugs planted in the history checks are found") {
  const auto bug =
      GENERATE(peer_bug("history_unannounced",
                        [](role::peer::affiliation& own) {
                          own = {.pending = own.pending, .empty = own.empty, .origin = own.origin};
                        }),
               peer_bug("origin_forgotten", [](role::peer::affiliation& own) { own.origin = {}; }));
  constexpr std::uint64_t max_seed = 300;
  for (std::uint64_t seed = 1; seed <= max_seed; ++seed) {
    const auto violations = play_seed(seed, &bug);
    if (violations.empty() || violations.front().find(bug.finding) == std::string::npos) continue;
    std::cout << "planted bug " << bug.name << ": found by seed " << seed << ": "
              << violations.front() << '\n';
    return;
  }
  FAIL("no seed finds " << bug.name);
}

}  // namespace troupe::test::accidents
