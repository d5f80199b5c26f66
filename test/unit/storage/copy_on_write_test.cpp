// A full disk on which preallocation reserves nothing, as on ZFS and btrfs.
#include <catch2/catch.hpp>

#include "test/unit/storage/stored_server.hpp"

namespace troupe::storage::test {
namespace {

constexpr std::uint64_t unlimited = ~std::uint64_t{0};

/// Appends in one epoch until the server reports a full disk.
void fill_disk(stored_server& server, std::uint32_t epoch, prng& random) {
  for (std::uint32_t counter = 1; server.space && server.error.empty(); ++counter) {
    REQUIRE(counter < 10'000);
    server.append({transaction(zxid::of(epoch, counter))}, server.persisted);
    if (random.chance(1, 4)) server.step(random);
  }
  while (server.step(random)) {
  }
  REQUIRE(server.error.empty());
}

}  // namespace

TEST_CASE("a log write without space keeps exactly the acknowledged transactions", "[storage]") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    INFO("seed " << seed);
    testing::sim_disk disk{seed};
    prng random{seed};
    std::size_t acknowledged = 0;
    zxid last;
    {
      stored_server server{disk};
      REQUIRE(server.open());
      const auto epochs = 1 + random.below(3);
      for (std::uint32_t epoch = 1; epoch <= epochs; ++epoch) {
        disk.set_capacity(unlimited);
        server.retry();
        server.run();
        REQUIRE(server.space);
        REQUIRE(server.promise(epoch));
        disk.limit_writes(random.below(random.chance(1, 2) ? 5'000 : 50'000));
        fill_disk(server, epoch, random);
        if (server.persisted.epoch() == epoch) acknowledged += server.persisted.counter();

        disk.limit_writes(0);
        const auto changes = server.space_changes;
        server.retry();
        server.run();
        REQUIRE(server.space_changes == changes);
      }
      last = server.persisted;
      if (random.chance(1, 3)) {
        disk.set_capacity(unlimited);
        REQUIRE(server.stop());
      }
    }
    random.chance(1, 2) ? disk.crash() : disk.kill();
    disk.set_capacity(unlimited);
    stored_server next{disk};
    const bool opened = next.open();
    INFO(next.error);
    REQUIRE(opened);
    REQUIRE(next.facts.log.last.zxid == last);
    REQUIRE(next.recovered.size() == acknowledged);
  }
}

TEST_CASE("a failed sync after a log write without space is fatal", "[storage]") {
  testing::sim_disk disk{1};
  stored_server server{disk};
  REQUIRE(server.open());
  REQUIRE(server.promise(1));
  server.run();
  disk.limit_writes(1024);
  disk.fail_sync_after(0);
  server.append({transaction(zxid::of(1, 1))}, {});
  server.run();
  CHECK_THAT(server.error, Catch::Contains("Input/output error"));
  CHECK(server.persisted == zxid{});
}

}  // namespace troupe::storage::test
