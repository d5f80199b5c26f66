/// Native callers and plain clients who want one lock, in ensembles with faults from a seed.

#include <catch2/catch.hpp>

#include <algorithm>
#include <cmath>
#include <iostream>
#include <string>
#include <vector>

#include "support/competitors.hpp"
#include "support/seeds.hpp"

using namespace locks::test;
using namespace std::chrono_literals;

namespace {

/// Long enough for sessions to expire while their clients stand still, or are cut off.
constexpr troupe::nanoseconds longest_fault = 8s;
constexpr troupe::nanoseconds step = 20ms;

struct rules {
  std::string options = {};            ///< of the locks
  std::int32_t priorities = -1;        ///< as in `arena`
  troupe::nanoseconds patience = 30s;  ///< until everybody has had its turn in the end
  bool readers = false;                ///< as in `arena`
};

class contest {
public:
  contest(std::uint64_t seed, const rules& how)
      : how_(how), arena_{sim_world{seed, 3, "curator" + how.options}, how.priorities,
                          how.readers} {
    for (std::uint32_t i = 0; i < 2; ++i)
      plain_.emplace_back(i + 1, "6a2f1c0e-7d57-4a8e-9a52-2f0a3f3d9b1" + std::to_string(i));
    for (std::uint32_t i = 0; i < 6; ++i)
      native_.emplace_back(1 + i % 3, i);
  }

  void run(troupe::nanoseconds length) {
    arena_.world.ensemble.disturb(length, longest_fault);
    for (troupe::nanoseconds past{0}; past < length; past += step)
      move(true);
  }

  /// Once nothing is wrong, everybody gets its turn, and whoever was refused has lost its place.
  void finish() {
    REQUIRE(arena_.world.ensemble.heal());
    for (troupe::nanoseconds past{0}; past < how_.patience && !idle(); past += step)
      move(false);
    CHECK(idle());
    for (const auto& node : arena_.store.refused()) {
      INFO(node);
      CHECK_FALSE(arena_.world.ensemble.client(1).get(node).has_value());
    }
    CHECK(arena_.world.ensemble.run_until([&] { return arena_.world.claims().empty(); }));
    listener_.check(arena_.grants);
    listener_.check(arena_.finds);
  }

  [[nodiscard]] const arena& what() const { return arena_; }
  [[nodiscard]] std::size_t terms() const { return listener_.heard(); }

private:
  void move(bool wishes) {
    for (auto& one : native_)
      one.step(arena_, wishes);
    for (auto& one : plain_)
      one.step(arena_, wishes);
    if (arena_.priorities >= 0) listener_.step(arena_);
    arena_.world.ensemble.run_for(step);
  }

  [[nodiscard]] bool idle() const {
    const auto is_idle = [](const auto& one) { return one.idle(); };
    return std::all_of(native_.begin(), native_.end(), is_idle) &&
           std::all_of(plain_.begin(), plain_.end(), is_idle);
  }

  const rules how_;
  std::vector<plain_competitor> plain_;  // before the arena, which may answer them at its end
  arena arena_;
  std::vector<native_competitor> native_;
  term_listener listener_;
};

struct sums {
  std::size_t faults = 0, leaders = 0, grants = 0, finds = 0, refused = 0, terms = 0, shared = 0;
};

/// Runs a contest for each seed: `share` of as many as `TROUPE_SEEDS` says.
sums contests(const std::string& name, double share, const rules& how) {
  constexpr std::uint64_t usual = 20;
  const auto first = number_from("TROUPE_FIRST_SEED", 1);
  const auto wanted = static_cast<double>(number_from("TROUPE_SEEDS", usual)) * share;
  const auto seeds = std::max<std::uint64_t>(std::llround(wanted), 1);
  sums all;
  for (auto seed = first; seed < first + seeds; ++seed) {
    INFO("seed " << seed);
    contest one{seed, how};
    one.run(30s);
    one.finish();
    all.faults += one.what().world.ensemble.faults();
    all.leaders += static_cast<std::size_t>(one.what().leaders);
    all.grants += one.what().grants.size();
    all.finds += one.what().finds.size();
    all.refused += one.what().store.refused().size();
    all.shared += one.what().store.shared();
    all.terms += one.terms();
  }
  std::cout << name << ": seeds " << first << " to " << first + seeds - 1 << ", " << all.faults
            << " faults, " << all.leaders << " leaders, " << all.grants << " grants, " << all.finds
            << " to plain clients, " << all.refused << " late writes refused, " << all.terms
            << " terms heard of\n";
  return all;
}

TEST_CASE("crashes, pauses and expiry: tokens exclude, and everybody gets its turn",
          "[simulation]") {
  const auto all = contests("locks", 0.5, {});
  CHECK(all.leaders > 0);
  CHECK(all.grants > 0);
  CHECK(all.finds > 0);
  // Holders stood still for longer than their sessions lived, and wrote when they went on.
  CHECK(all.refused > 0);
}

TEST_CASE("a lock that is held back for longer than its holder stands still: nothing is refused",
          "[simulation]") {
  const auto all = contests("locks with a delay", 0.2, {", lock_delay: 40s", -1, 5min});
  CHECK(all.grants > 0);
  CHECK(all.refused == 0);
}

TEST_CASE("readers hold together, and never beside a writer, whatever fails", "[simulation]") {
  const auto all = contests("readers and writers", 0.2, {.readers = true});
  CHECK(all.finds > 0);
  CHECK(all.shared > 0);
}

TEST_CASE("elections: one leader in each term, and observers hear of every term", "[simulation]") {
  const auto all = contests("elections", 0.1, {"", 0});
  CHECK(all.finds > 0);
  CHECK(all.terms > 0);
  const auto ranked = contests("elections with priorities", 0.1, {"", 3});
  CHECK(ranked.grants > 0);
  CHECK(ranked.terms > 0);
}

}  // namespace
