#include <catch2/catch.hpp>

#include <cstdint>
#include <string>

#include <troupe/testing/sim_disk.hpp>

#include "actors/tree/memory_limit.hpp"
#include "test/unit/tree/fixture.hpp"

namespace troupe::tree::test {
namespace {

/// Room for two znodes of `large_value`, and some small ones.
tree_options limited_options() {
  tree_options options;
  options.max_bytes = 25'000;
  return options;
}

std::string large_value() { return std::string(std::size_t{10'000}, 'x'); }

class create_large_node final : public decision {
public:
  explicit create_large_node(std::size_t bytes) : bytes_(bytes) {}
  [[nodiscard]] blob decide(decision_tree& tree) const override {
    static_cast<void>(tree.create(create("/decided", std::string(bytes_, 'x')), {}));
    return {};
  }
  [[nodiscard]] std::string_view name() const noexcept override { return "create"; }

private:
  std::size_t bytes_;
};

}  // namespace

TEST_CASE("tree size: writes in flight count against the limit", "[tree]") {
  fixture server{limited_options()};
  const auto first = server.prepare(create("/a", large_value()));
  const auto second = server.prepare(create("/b", large_value()));
  const auto third = server.prepare(create("/c", large_value()));
  REQUIRE(std::holds_alternative<verdict>(third));
  CHECK(std::get<verdict>(third).results.at(0).error == error_code::not_read_only);
  CHECK(std::get<verdict>(third).results.at(0).number == 25'000);
  server.deliver(first);
  server.deliver(second);
  server.deliver(third);
  CHECK(server.error(create("/small")) == error_code::ok);
}

TEST_CASE("tree size: a full tree takes every write that does not make it grow", "[tree]") {
  fixture server{limited_options()};
  const auto empty = server.tree_.committed().size_bytes();
  REQUIRE(server.error(create("/a", large_value())) == error_code::ok);
  REQUIRE(server.error(ephemeral("/b")) == error_code::ok);
  REQUIRE(server.error(set("/b", large_value())) == error_code::ok);
  CHECK(server.error(set("/a", large_value() + large_value())) == error_code::not_read_only);
  CHECK(server.error(set_acl_op{"/a", {{permission_all, {"digest", "u:" + large_value()}}}, -1}) ==
        error_code::not_read_only);
  CHECK(server.errors({create("/c", large_value()), delete_op{"/a", any_version}}) ==
        std::vector{error_code::ok, error_code::ok});
  CHECK(server.error(close_session_op{close_cause::client}) == error_code::ok);
  CHECK(server.error(delete_op{"/c", any_version}, bob) == error_code::ok);
  CHECK(server.tree_.committed().size_bytes() == empty);
}

TEST_CASE("tree size: recipes may exceed the limit by a tenth", "[tree]") {
  fixture server{limited_options()};
  const auto decide = [&](std::size_t bytes) {
    return server.error(decide_op{std::make_shared<create_large_node>(bytes)});
  };
  CHECK(decide(28'000) == error_code::not_read_only);
  CHECK(server.error(create("/client", std::string(25'000, 'x'))) == error_code::not_read_only);
  CHECK(decide(25'000) == error_code::ok);
}

TEST_CASE("tree size: the available memory is the smallest of all limits", "[tree]") {
  testing::sim_disk disk{1};
  CHECK_FALSE(available_memory(disk));
  disk.put("/proc/meminfo", "MemTotal:        8000 kB\nMemFree: 1 kB\n");
  disk.put("/proc/self/status", "VmSize:\t 1000 kB\nVmData:\t 100 kB\n");
  disk.put("/proc/self/limits", "Max data size  unlimited  unlimited  bytes\n");
  CHECK(available_memory(disk) == 8'192'000U);
  disk.put("/proc/self/cgroup", "4:memory:/docker/a\n0::/system.slice/troupe.service\n");
  disk.put("/sys/fs/cgroup/system.slice/troupe.service/memory.max", "max\n");
  disk.put("/sys/fs/cgroup/system.slice/memory.max", "7000000\n");
  CHECK(available_memory(disk) == 7'000'000U);
  disk.put("/sys/fs/cgroup/system.slice/troupe.service/memory.high", "6500000\n");
  CHECK(available_memory(disk) == 6'500'000U);
  // A container sees its own cgroup at the root.
  disk.put("/sys/fs/cgroup/memory/memory.limit_in_bytes", "6000000\n");
  CHECK(available_memory(disk) == 6'000'000U);
  disk.put("/proc/self/limits", "Max address space  5024000  unlimited  bytes\n");
  CHECK(available_memory(disk) == 4'000'000U);
}

TEST_CASE("tree size: a mount's bytes are the same whenever it is mounted", "[tree]") {
  fixture early, late;
  early.tree_.committed().set_mount("/m", {});
  const auto before = early.tree_.committed().size_bytes();
  for (auto* server : {&early, &late}) {
    for (const auto* path : {"/m", "/m/a", "/m/a/long-name", "/m/b"})
      server->write(create(path, "data"));
    server->write(set("/m/a", "longer data"));
    server->write(delete_op{"/m/b"});
  }
  late.tree_.committed().set_mount("/m", {});
  const auto grown = static_cast<std::int64_t>(early.tree_.committed().size_bytes() - before);
  CHECK(early.tree_.committed().mounts().find("/m")->bytes == grown);
  CHECK(late.tree_.committed().mounts().find("/m/a")->bytes == grown);
  CHECK(late.tree_.committed().mounts().find("/more") == nullptr);
}

TEST_CASE("tree size: a full mount refuses only its own growth", "[tree]") {
  fixture server;
  server.tree_.committed().set_mount("/m", {15'000, false});
  const auto in_flight = server.prepare(create("/m", large_value()));
  const auto refused = std::get<verdict>(server.prepare(create("/m/a", large_value())));
  CHECK((refused.results.at(0).path == "/m" && refused.results.at(0).number == 15'000));
  server.deliver(in_flight);
  CHECK(server.error(create("/other", large_value())) == error_code::ok);
}

TEST_CASE("tree size: bulk data leaves room for coordination and for small mounts", "[tree]") {
  fixture server{limited_options()};
  for (const auto* mount : {"/queues", "/events"}) {
    server.write(create(mount));
    server.tree_.committed().set_mount(mount, {0, true});
  }
  int messages = 0;
  while (messages < 200 && server.error(sequential("/queues/m-")) == error_code::ok)
    ++messages;
  CHECK(server.tree_.committed().size_bytes() / 1000 == 18);
  CHECK(server.error(ephemeral("/queues/claim")) == error_code::ok);
  CHECK(server.error(create("/events/e")) == error_code::ok);
  CHECK(server.error(create("/lock", std::string(std::size_t{5000}, 'x'))) == error_code::ok);
}

}  // namespace troupe::tree::test
