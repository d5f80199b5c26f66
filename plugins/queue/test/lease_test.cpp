/// What leases store, and what a call costs beside many of them.
#include <catch2/catch.hpp>

#include <troupe/base/text.hpp>
#include <troupe/testing/memory_tree.hpp>

#include "deliveries.hpp"
#include "frozen_lease.hpp"

namespace queue_tests {
namespace {

using queues::state;
using troupe::sdk::txn;
using receipt_texts = std::vector<std::string>;

constexpr std::string_view leases_path = "/queues/.sdk/data/queues/q/leases";

/// The queue "q" on a tree in memory. Each function is one transaction.
struct lease_rig {
  void run(const std::function<void(queues::queue_store&, queues::deliveries&)>& work) {
    tree.run([&](auto& view) {
      txn in{view, "/queues"};
      queues::queue_store queue{in, options, "q"};
      queues::deliveries in_flight{in, options, queue};
      work(queue, in_flight);
      in_flight.save();
    });
  }

  receipt_texts take(std::size_t count) {
    std::vector<queues::message> taken(count, {.id = "m", .data = "payload", .deliveries = 1});
    receipt_texts given;
    run([&](auto&, auto& in_flight) {
      given = in_flight.begin(taken, {.deadline_ms = 2'000'000}, {});
    });
    return given;
  }
  void ack(const receipt_texts& all) {
    run([&](auto&, auto& in_flight) {
      for (const auto& receipt : all)
        REQUIRE(in_flight.ack(receipt));
    });
  }
  void extend(const std::string& receipt) {
    run([&](auto&, auto& in_flight) { REQUIRE(in_flight.extend(receipt, {3'000'000})); });
  }
  std::size_t count(state of) {
    std::size_t counted = 0;
    run([&](auto& queue, auto&) { counted = queue.count(of); });
    return counted;
  }
  void overwrite(const std::string& path, std::string_view data) {
    tree.run([&](auto& view) { txn{view, "/queues"}.put(troupe::sdk::znode{path}, data); });
  }

  static std::string path_of(const std::string& receipt) {
    return std::string{leases_path} + "/" + receipt.substr(0, receipt.rfind('-'));
  }

  troupe::testing::memory_tree tree;
  queues::settings options;
};

}  // namespace

TEST_CASE("both forms of a receipt are parsed, and nothing else") {
  const auto name = queues::lease_name(7, 1234);
  const auto in_lease = queues::lease_receipt(name, 42);
  CHECK(queues::parse_receipt(in_lease).value().name == name);
  CHECK(queues::parse_receipt(in_lease).value().position == 42U);
  const auto alone = in_lease + ":x:9";
  CHECK(queues::parse_receipt(alone).value().name == in_lease + ":x");
  CHECK(queues::parse_receipt(alone).value().token == "9");
  CHECK_FALSE(queues::parse_receipt(alone).value().position);
  for (const auto& text :
       receipt_texts{"", "-", "1-2-3", "nonsense", ":1", "a/b:1", name, name + "-",
                     name + "-" + std::string(30, '9'), name + "/terms-1"}) {
    INFO(text);
    CHECK_FALSE(queues::parse_receipt(text));
  }
}

TEST_CASE("a take writes one lease, which a partial ack or an extension leaves unchanged") {
  lease_rig rig;
  rig.ack(rig.take(1));
  const auto znodes = rig.tree.contents().nodes.size();
  const auto taken = rig.take(100);
  CHECK(rig.tree.contents().nodes.size() == znodes + 3);  // With its terms and its timer.
  rig.ack({taken[0], taken[50]});
  rig.extend(taken[1]);
  CHECK(rig.tree.contents().nodes.at(lease_rig::path_of(taken[0])).stat.version == 0);
  CHECK(rig.tree.contents().nodes.size() == znodes + 3);
  CHECK(rig.count(state::in_flight) == 98);
  rig.ack({taken.begin() + 1, taken.begin() + 50});
  rig.ack({taken.begin() + 51, taken.end()});
  CHECK(rig.tree.contents().nodes.size() == znodes);
}

TEST_CASE("a call beside 10,000 leases makes as many accesses as beside one") {
  lease_rig rig;
  const auto measure = [&] {
    rig.tree.stats = {};
    const auto taken = rig.take(10);
    rig.extend(taken[0]);
    rig.ack(taken);
    rig.count(state::in_flight);
    return std::vector{rig.tree.stats.max_accesses, rig.tree.stats.names_listed,
                       rig.tree.stats.changes};
  };
  rig.take(2);
  const auto beside_one = measure();
  for (int i = 1; i < 10'000; ++i)
    rig.take(2);
  CHECK(measure() == beside_one);
  CHECK(rig.count(state::in_flight) == 20'000);
}

TEST_CASE("a corrupt lease becomes one dead letter, and corrupt terms lose no message") {
  lease_rig rig;
  const auto broken = rig.take(3), other = rig.take(2);
  const std::string garbage =
      GENERATE(as<std::string>{}, "", "garbage", "longer than two words of a message");
  rig.overwrite(lease_rig::path_of(broken[0]), garbage);
  rig.overwrite(lease_rig::path_of(other[0]) + "/terms", garbage);
  rig.run([&](auto& queue, auto& in_flight) {
    CHECK_FALSE(in_flight.ack(broken[0]));
    const std::string name{queues::parse_receipt(broken[0]).value().name};
    in_flight.expire_lease(name);
    CHECK(queue.find(state::dead, name).value().data == garbage);
  });
  rig.ack(other);
  rig.take(2);
  CHECK(rig.count(state::in_flight) == 2);
}

TEST_CASE("a lease of release 0.4.0 stays readable") {
  lease_rig rig;
  rig.overwrite("/queues/lease", troupe::from_hex(frozen_lease).value());
  rig.overwrite("/queues/lease/terms", troupe::from_hex(frozen_terms).value());
  const auto stored = rig.tree.run([](auto& view) {
    txn in{view, "/queues"};
    return queues::lease::read(in, in.mount() / "lease").value();
  });
  CHECK((stored.size() == 3 && stored.in_flight() == 2 && stored.has_groups()));
  CHECK(stored.term_at(0).value() == queues::lease_term{2000, {7}});
  CHECK(stored.term_at(2).value() == queues::lease_term{3000, {8}});
  CHECK(stored.message_at(0, true).delivery.shows_data);
  const auto last = stored.message_at(2, true);
  CHECK(std::vector{last.id, last.data, last.group, last.reason, last.delivery.consumer.name} ==
        std::vector<std::string>{"c", "three", "g", "busy", "ann"});
  CHECK(std::vector<std::int64_t>{last.deliveries, last.put_at_ms, last.expires_at_ms,
                                  last.delivery.taken_at_ms} ==
        std::vector<std::int64_t>{2, 200, 9000, 1000});
}

TEST_CASE("the losses of release 0.5.0 stay readable") {
  lease_rig rig;
  rig.overwrite("/queues/lease", troupe::from_hex(frozen_lost_lease).value());
  const auto stored = rig.tree.run([](auto& view) {
    txn in{view, "/queues"};
    return queues::lease::read(in, in.mount() / "lease").value();
  });
  CHECK(stored.message_at(0, true).losses == 1);
  const troupe::blob record{std::string_view{troupe::from_hex(frozen_lost_message).value()}};
  CHECK(queues::decode_message(record).value().losses == 2);
}

TEST_CASE("a delivery that has a record instead of a lease ends in every way") {
  lease_rig rig;
  rig.overwrite("/queues/.sdk/data/queues/q/in_flight/m", troupe::from_hex(frozen_record).value());
  rig.run([](auto&, auto& in_flight) { CHECK_FALSE(in_flight.is_current("m:8")); });
  if (GENERATE(false, true)) rig.extend("m:9");
  CHECK(rig.count(state::in_flight) == 1);
  std::size_t returned = 1;
  SECTION("an ack") {
    rig.ack({"m:9"});
    returned = 0;
  }
  SECTION("a nack") {
    rig.run([](auto& queue, auto& in_flight) {
      const auto held = in_flight.remove("m:9").value();
      CHECK(held.data == "payload");
      queue.give_back(held, "busy");
    });
  }
  SECTION("its timer") {
    rig.run([](auto&, auto& in_flight) { in_flight.expire_record("m"); });
  }
  SECTION("the end of its session") {
    std::string after;
    for (bool is_done = false; !is_done;) {
      rig.run([&](auto&, auto& in_flight) {
        is_done = in_flight.release_page(troupe::session_id{7}, after);
      });
    }
  }
  CHECK(rig.count(state::in_flight) == 0);
  CHECK(rig.count(state::ready) == returned);
}

}  // namespace queue_tests
