#include <catch2/catch.hpp>

#include <map>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

#include <kj/async-io.h>

#include "host_cache.hpp"

namespace {

class listed_addresses final : public kj::NetworkAddress {
public:
  explicit listed_addresses(std::string text) : text_(std::move(text)) {}
  kj::Promise<kj::Own<kj::AsyncIoStream>> connect() override {
    throw std::logic_error{"no sockets"};
  }
  kj::Own<kj::ConnectionReceiver> listen() override { throw std::logic_error{"no sockets"}; }
  kj::Own<kj::NetworkAddress> clone() override { return kj::heap<listed_addresses>(text_); }
  kj::String toString() override { return kj::str(text_.c_str()); }

private:
  std::string text_;
};

struct manual_clock final : troupe::sdk::clock {
  [[nodiscard]] troupe::monotonic_time now() const override { return {elapsed}; }
  [[nodiscard]] troupe::wall_time wall() const override { return {}; }

  troupe::nanoseconds elapsed{0};
};

/// A cache, and a name server whose records the test controls.
struct resolver_world final : kj::Network {
  kj::Promise<kj::Own<kj::NetworkAddress>> parseAddress(kj::StringPtr name,
                                                        kj::uint /*port*/) override {
    return kj::Own<kj::NetworkAddress>{kj::heap<listed_addresses>(records.at(name.cStr()))};
  }
  kj::Own<kj::NetworkAddress> getSockaddr(const void* /*address*/, kj::uint /*size*/) override {
    throw std::logic_error{"no sockets"};
  }
  kj::Own<kj::Network> restrictPeers(kj::ArrayPtr<const kj::StringPtr> /*allow*/,
                                     kj::ArrayPtr<const kj::StringPtr> /*deny*/) override {
    throw std::logic_error{"no sockets"};
  }

  std::vector<dns::endpoint> add_hosts(const std::string& prefix, int count) {
    std::vector<dns::endpoint> added;
    for (int number = 0; number < count; ++number) {
      added.push_back({prefix + std::to_string(number)});
      records[added.back().address] = "10.0.0.1:0";
    }
    return added;
  }
  std::vector<dns::endpoint> look_up(const std::vector<dns::endpoint>& endpoints) {
    cache.refresh(endpoints).wait(scope);
    return cache.resolve(endpoints);
  }

  kj::EventLoop loop;
  kj::WaitScope scope{loop};
  kj::TimerImpl timer{kj::origin<kj::TimePoint>()};
  manual_clock clock;
  std::map<std::string, std::string> records;
  dns::host_cache cache{clock, *this, timer};
};

}  // namespace

TEST_CASE("the cache resolves any number of host names, and evicts only unused ones") {
  resolver_world world;
  const auto first = world.add_hosts("first-", 20'100);
  CHECK(world.look_up(first).size() == first.size());
  world.clock.elapsed += std::chrono::minutes{1};
  const auto second = world.add_hosts("second-", 20'100);
  CHECK(world.look_up(second).size() == second.size());
  CHECK(world.cache.resolve(first).empty());
}

TEST_CASE("a host keeps all its addresses, and displaces no other host") {
  resolver_world world;
  for (int number = 1; number <= 40; ++number)
    world.records["many"] += "10.1.0." + std::to_string(number) + ":0,";
  world.records["many"] += "[fd00::1]:0";
  world.records["one"] = "10.2.0.1:0";
  const auto resolved = world.look_up({{"many", 80}, {"many", 81}, {"one"}, {"10.3.0.1"}});
  REQUIRE(resolved.size() == 43);
  std::set<std::string> leading;
  for (std::size_t i = 0; i < 4; ++i)
    leading.insert(resolved[i].address);
  CHECK(leading == std::set<std::string>{"10.1.0.1", "fd00::1", "10.2.0.1", "10.3.0.1"});
}
