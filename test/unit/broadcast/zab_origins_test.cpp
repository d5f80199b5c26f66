// Servers that come together with histories of different origin: zxids of one say nothing about the
// other, and neither may be cut or continued by it.
#include <catch2/catch.hpp>

#include "test/unit/broadcast/zab_script.hpp"

namespace troupe::broadcast::zab {
namespace {

/// Server 2 joins server 1, and promises it an epoch. What server 1 does when it has claimed that.
std::string brings(script& it, std::uint32_t next, const join& opening, zxid committed,
                   const std::vector<zxid>& ends) {
  const auto before = it.core.on_disk();
  it.core.start();
  it.core.elected(one);
  it.core.link_up(two);
  it.does();
  it.hears(two, opening);
  it.writes({next, before.current, true, before.shared});
  it.hears(two, epoch_promised{next, false, opening.current_epoch, opening.last, committed, ends});
  return it.writes({next, next, true, before.shared});
}

}  // namespace

TEST_CASE("zab: a server that was alone is not given what follows in another history") {
  script it{one,
            {2, 2, true, true},
            recovered({zxid::of(1, 1), zxid::of(1, 2), zxid::of(1, 3), zxid::of(2, 1)}, 4)};
  const auto alone = [](zxid last) { return join{1, 1, last, true, false, false}; };
  SECTION("although its own would fit, and its log does not say yet what is committed") {
    const auto last = zxid::of(1, 2);
    CHECK(brings(it, 3, alone(last), {}, {last}) == "leave to 2");
  }
  SECTION("unless it has what this one began with: it is the founder") {
    const auto last = zxid::of(1, 3);
    CHECK(brings(it, 3, alone(last), {}, {last}) == "entries to 2, locate");
  }
  SECTION("who may have got a part of what follows before") {
    const auto last = zxid::of(2, 1);
    CHECK(brings(it, 3, alone(last), {}, {zxid::of(1, 3), last}) == "locate");
  }
}

TEST_CASE("zab: a server that was alone does not change the history of an ensemble") {
  script it{one,
            {9, 9, true, false},
            recovered({zxid::of(1, 1), zxid::of(1, 2), zxid::of(2, 1), zxid::of(2, 2),
                       zxid::of(2, 3), zxid::of(9, 1)},
                      6)};
  const auto last = zxid::of(2, 2);
  // Both have that transaction, by its number. But the epoch before ended elsewhere.
  CHECK(brings(it, 10, join{2, 2, last, true, false, true}, zxid::of(2, 1),
               {zxid::of(1, 1), last}) == "alarm, leave to 2");
  it.core.tick();
  CHECK(it.does() == "look");
  REQUIRE(it.wanted<effect::look>());
  CHECK_FALSE(it.wanted<effect::look>()->votes);
}

}  // namespace troupe::broadcast::zab
