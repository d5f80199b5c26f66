/// Producers and unreliable consumers while servers crash, pause and lose their network.
#include <catch2/catch.hpp>

#include <algorithm>
#include <functional>
#include <map>

#include <troupe/base/prng.hpp>

#include "queue_world.hpp"

namespace queue_tests {
namespace {

/// Each client has one call in flight, and begins the next when that is answered.
class workload {
public:
  explicit workload(std::uint64_t seed)
      : test_(", max_deliveries: 0, visibility: 300ms", seed), random_(seed) {
    for (const auto* group : {"a", "b", ""})
      produce(group);
    for (int consumers = 0; consumers < 3; ++consumers)
      consume();
    test_.ensemble().disturb(3s);
    run_until([this, end = test_.ensemble().world().now() + 3s] {
      return test_.ensemble().world().now() > end;
    });
    REQUIRE(test_.ensemble().heal());
    producing_ = false;
    run_until([this] { return puts_open_ == 0 && acked_.size() >= put_.size(); });
  }

  void check() {
    std::ranges::sort(put_);
    std::ranges::sort(acked_);
    CHECK(acked_ == put_);
    const auto stats = test_.on_queue(&methods::statsRequest);
    CHECK(stats->getStats().getReady() + stats->getStats().getInFlight() +
              stats->getStats().getDelayed() + stats->getStats().getBlocked() ==
          0);
    // A group's next message can be taken only after the previous one's acknowledgement.
    for (const auto& [group, by_token] : deliveries_) {
      std::vector<int> numbers;
      for (const auto& [token, number] : by_token)
        numbers.push_back(number);
      CHECK((group.empty() || std::ranges::is_sorted(numbers)));
    }
  }

private:
  template <class Results, class Then>
  void then(troupe::testing::pending_call<Results> call, Then next) {
    steps_.emplace_back([this, call, next] {
      if (test_.is_answered(call)) next(test_.finish(call));
      return test_.is_answered(call);
    });
  }

  void run_until(const std::function<bool()>& done) {
    for (int rounds = 0; !done(); ++rounds) {
      if (rounds > 3000) FAIL("messages are missing: " << acked_.size() << " of " << put_.size());
      test_.run_for(20ms);
      for (auto& step : std::exchange(steps_, {}))
        if (!step()) steps_.push_back(std::move(step));
    }
  }

  void produce(const std::string& group) {
    if (!producing_ || put_.size() >= 60) return;
    put_.push_back(static_cast<int>(put_.size()));
    ++puts_open_;
    const put_options how{.priority = static_cast<std::uint16_t>(random_.below(3)),
                          .delay_ms = random_.chance(1, 8) ? 100 : 0,
                          .group = group};
    then(test_.begin_put(std::to_string(put_.back()), how), [this, group](const auto& reply) {
      REQUIRE(reply.error == error_code::ok);
      --puts_open_;
      produce(group);
    });
  }

  /// The numbers of messages, by their receipts.
  using held_messages = std::map<std::string, int>;

  /// Returns the zxid of the take, with which a receipt begins.
  static std::uint64_t token_of(const std::string& receipt) { return std::stoull(receipt); }

  void note_acks(const held_messages& handled, const texts& stale) {
    for (const auto& [receipt, number] : handled)
      if (std::ranges::count(stale, receipt) == 0) acked_.push_back(number);
  }

  void consume(const held_messages& handled = {}) {
    texts acks;
    for (const auto& [receipt, number] : handled)
      acks.push_back(receipt);
    const auto visibility_ms = random_.chance(1, 5) ? 30 : 300;
    const auto max = static_cast<std::uint32_t>(1 + random_.below(4));
    then(test_.begin_take({.wait_ms = 500}, visibility_ms, max, acks),
         [this, handled](const auto& reply) {
           note_acks(handled, texts_of(reply->getStale()));
           held_messages held;
           for (const auto message : reply->getMessages()) {
             const std::string receipt = message.getReceipt();
             held[receipt] = std::stoi(std::string{troupe::sdk::view_of(message.getData())});
             deliveries_[message.getGroup()][token_of(receipt)] = held[receipt];
           }
           settle(held, {});
         });
  }

  /// Abandons each message, returns it, extends it, or acknowledges it: with the next take, or at
  /// once and then sometimes twice.
  void settle(held_messages held, held_messages handled) {
    if (held.empty()) return consume(handled);
    const auto first = *held.begin();
    const auto choice = random_.below(12);
    if (choice > 1) held.erase(first.first);
    if (choice > 7) handled.insert(first);
    if (choice > 6) return settle(held, handled);
    const auto go_on = [this, held, handled](const auto&) { settle(held, handled); };
    if (choice == 0)
      return then(test_.begin_with_receipts(&methods::extendManyRequest, {first.first}), go_on);
    if (choice == 2)
      return then(test_.begin_with_receipt(&methods::nackRequest, first.first), go_on);
    if (choice == 3)
      return then(test_.begin_with_receipts(&methods::releaseRequest, {first.first}), go_on);
    then(test_.begin_with_receipt(&methods::ackRequest, first.first),
         [this, first, go_on](const auto& reply) {
           REQUIRE((reply.error == error_code::ok || reply.error == error_code::fenced));
           if (reply.error == error_code::ok) acked_.push_back(first.second);
           go_on(reply);
         });
  }

  world test_;
  troupe::prng random_;
  std::vector<std::function<bool()>> steps_;  ///< Each returns true when it has run.
  bool producing_ = true;
  int puts_open_ = 0;
  std::vector<int> put_, acked_;
  std::map<std::string, std::map<std::uint64_t, int>> deliveries_;  ///< By group and token.
};

}  // namespace

TEST_CASE("each message is acknowledged once, in the order of its group, whatever fails",
          "[simulation]") {
  for (std::uint64_t seed = 1; seed <= troupe::testing::seed_count(5); ++seed) {
    INFO("seed " << seed);
    workload{seed}.check();
  }
}

}  // namespace queue_tests
