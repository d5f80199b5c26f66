/// Random calls of consumers against a model of the queue.
#include <catch2/catch.hpp>

#include <algorithm>
#include <array>
#include <map>

#include <troupe/base/prng.hpp>

#include "queue_world.hpp"

namespace queue_tests {
namespace {

/// Makes each call at the servers and in the model, and compares the results.
class queue_model {
public:
  explicit queue_model(std::uint64_t seed)
      : test_(", max_deliveries: 0, visibility: 1h", seed), random_(seed) {
    put();
  }

  void step() {
    static constexpr std::array steps{
        &queue_model::put,      &queue_model::take, &queue_model::take,       &queue_model::take,
        &queue_model::ack,      &queue_model::nack, &queue_model::release,    &queue_model::extend,
        &queue_model::time_out, &queue_model::put,  &queue_model::end_session};
    (this->*steps.at(random_.below(steps.size())))();
    check_in_flight();
  }

private:
  struct entry {
    std::uint32_t deliveries = 0;
    bool alone = false;
    std::string receipt = {};  ///< Set while the message is in flight.
    std::uint32_t holder = 0;  ///< The member whose client's session holds it, or zero.
  };

  void put() {
    for (auto count = 1 + random_.below(6); count > 0; --count) {
      const auto data = troupe::sdk::sortable_name(puts_++, 4);
      REQUIRE(test_.put(data).error == error_code::ok);
      messages_[data] = {};
    }
  }

  void take() {
    const auto acks = random_.chance(1, 2) ? some_receipts() : texts{};
    const auto stale = settle(acks, [&](const std::string& data) { messages_.erase(data); });
    const auto max = static_cast<std::uint32_t>(1 + random_.below(8)), holder = some_member();
    const auto taken = test_.finish(test_.begin_take(caller(holder), 0, max, acks));
    REQUIRE(texts_of(taken->getStale()) == stale);
    const auto expected = next_batch(max);
    REQUIRE(taken->getMessages().size() == expected.size());
    for (unsigned i = 0; i < expected.size(); ++i) {
      const auto message = taken->getMessages()[i];
      auto& known = messages_.at(expected[i]);
      REQUIRE(troupe::sdk::view_of(message.getData()) == expected[i]);
      REQUIRE(message.getAlone() == known.alone);
      known = {known.deliveries + 1, known.alone, message.getReceipt(), holder};
      REQUIRE(message.getDeliveries() == known.deliveries);
      receipts_.push_back(known.receipt);
    }
  }

  void ack() {
    const auto acks = some_receipts();
    const auto stale = settle(acks, [&](const std::string& data) { messages_.erase(data); });
    const auto reply = test_.finish(test_.begin_with_receipts(&methods::ackRequest, acks));
    REQUIRE(texts_of(reply->getStale()) == stale);
  }

  void nack() {
    for (const auto& receipt : some_receipts()) {
      const auto stale = settle({receipt}, [&](const std::string& data) {
        messages_[data] = {messages_[data].deliveries};
      });
      REQUIRE(test_.nack(receipt).error == (stale.empty() ? error_code::ok : error_code::fenced));
    }
  }

  void release() {
    const auto released = some_receipts();
    settle(released, [&](const std::string& data) {
      messages_[data] = {messages_[data].deliveries - 1, messages_[data].alone};
    });
    REQUIRE(test_.finish(test_.begin_with_receipts(&methods::releaseRequest, released)).error ==
            error_code::ok);
  }

  void extend() {
    const auto extended = some_receipts();
    const auto holder = some_member();
    const auto stale = settle(extended, [&](const std::string& data) {
      if (holder != 0 && messages_[data].holder != 0) messages_[data].holder = holder;
    });
    REQUIRE(test_.extend_many(extended, 0, caller(holder)) == stale);
  }

  void time_out() {
    const auto shortened = some_receipts();
    const auto stale = settle(shortened, [&](const std::string& data) {
      messages_[data] = {messages_[data].deliveries, ++losses_[data] > 1};
    });
    REQUIRE(test_.extend_many(shortened, 1) == stale);
    test_.run_for(500ms);
  }

  void end_session() {
    const auto member = static_cast<std::uint32_t>(1 + random_.below(2));
    test_.session(member);
    REQUIRE(test_.ensemble().client(member).close());
    for (auto& [data, known] : messages_)
      if (known.holder == member) known = {known.deliveries, ++losses_[data] > 1};
    test_.run_for(1s);
  }

  void check_in_flight() {
    texts expected, listed;
    for (const auto& [data, known] : messages_)
      if (!known.receipt.empty()) expected.push_back(data);
    const auto stats = test_.on_queue(&methods::statsRequest);
    REQUIRE(stats->getStats().getInFlight() == expected.size());
    REQUIRE(stats->getStats().getReady() == messages_.size() - expected.size());
    std::string after;
    do {
      const auto page =
          test_.list_in_flight(after, static_cast<std::uint32_t>(1 + random_.below(20)));
      for (const auto delivery : page->getDeliveries())
        listed.emplace_back(troupe::sdk::view_of(delivery.getData()));
      after = page->getNext().cStr();
    } while (!after.empty() && listed.size() <= expected.size());
    std::ranges::sort(listed);
    REQUIRE(listed == expected);
  }

  /// Calls `apply` with the data of each receipt's message, and returns the stale receipts.
  template <class Apply>
  texts settle(const texts& receipts, Apply apply) {
    texts stale;
    for (const auto& receipt : receipts) {
      const auto held = std::ranges::find_if(
          messages_, [&](const auto& known) { return known.second.receipt == receipt; });
      if (held == messages_.end())
        stale.push_back(receipt);
      else
        apply(std::string{held->first});
    }
    return stale;
  }

  [[nodiscard]] texts next_batch(std::size_t max) const {
    texts batch;
    for (const auto& [data, known] : messages_) {
      if (!known.receipt.empty()) continue;
      if (batch.size() == max || (known.alone && !batch.empty())) break;
      batch.push_back(data);
      if (known.alone) break;
    }
    return batch;
  }

  /// Returns about a third of the recent receipts, current or stale.
  texts some_receipts() {
    texts chosen;
    for (auto i = receipts_.size() - std::min<std::size_t>(receipts_.size(), 15);
         i < receipts_.size(); ++i)
      if (random_.chance(1, 3)) chosen.push_back(receipts_[i]);
    return chosen;
  }

  std::uint32_t some_member() { return static_cast<std::uint32_t>(random_.below(3)); }
  troupe::testing::call_settings caller(std::uint32_t member) {
    return {member == 0 ? troupe::session_id{} : test_.session(member)};
  }

  world test_;
  troupe::prng random_;
  std::uint64_t puts_ = 0;
  std::map<std::string, entry> messages_;  ///< By their data, which sorts in the order of the puts.
  std::map<std::string, int> losses_;
  texts receipts_;  ///< All that takes have returned.
};

}  // namespace

TEST_CASE("takes and receipts follow the model", "[simulation]") {
  for (std::uint64_t seed = 1; seed <= troupe::testing::seed_count(20); ++seed) {
    queue_model model{seed};
    for (int step = 0; step < 120; ++step) {
      INFO("seed " << seed << ", step " << step);
      model.step();
    }
  }
}

}  // namespace queue_tests
