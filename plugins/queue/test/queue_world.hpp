/// The queue "q" on three simulated servers.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include <catch2/catch.hpp>

#include <troupe/testing/recipe_fixture.hpp>

#include "component.hpp"
#include "schemas/queue.capnp.h"

namespace queue_tests {

using namespace std::chrono_literals;
using troupe::error_code;
using troupe::api::queues::Queues;
using methods = Queues::Client;
using texts = std::vector<std::string>;

struct put_options {
  std::uint16_t priority = 100;
  std::int64_t delay_ms = 0, ttl_ms = 0;
  std::string group = {}, dedup_id = {};
};

inline texts texts_of(capnp::List<capnp::Text>::Reader list) {
  texts all;
  for (const auto text : list)
    all.emplace_back(text.cStr());
  return all;
}

inline void fill_list(capnp::List<capnp::Text>::Builder list, const texts& all) {
  for (unsigned i = 0; i < list.size(); ++i)
    list.set(i, all[i]);
}

struct world : troupe::testing::recipe_fixture {
  explicit world(const std::string& options = {}, std::uint64_t seed = 1)
      : recipe_fixture(seed, queues::register_types, "/queues", "type: recipe.queue" + options) {}

  auto begin_put(const std::string& data, const put_options& how = {}) {
    return begin(&methods::putRequest, {}, [&](auto params) {
      params.setQueue("q");
      auto message = params.initMessage();
      message.setData(troupe::sdk::data_of(data));
      message.setPriority(how.priority);
      message.setDelayMs(how.delay_ms);
      message.setTtlMs(how.ttl_ms);
      message.setGroup(how.group);
      message.setDedupId(how.dedup_id);
    });
  }
  auto put(const std::string& data, const put_options& how = {}) {
    return finish(begin_put(data, how));
  }

  void fill(unsigned count, std::int64_t ttl_ms = 0) {
    call(&methods::putRequest, {}, [&](auto params) {
      params.setQueue("q");
      for (auto message : params.initMessages(count)) {
        message.initData(1);
        message.setTtlMs(ttl_ms);
      }
    })->getIds();
  }

  auto begin_take(const troupe::testing::call_settings& how = {}, std::int64_t visibility_ms = 0,
                  std::uint32_t max = 1, const texts& acks = {}) {
    return begin(&methods::takeRequest, how, [&](auto params) {
      params.setQueue("q");
      params.setMax(max);
      params.setVisibilityMs(visibility_ms);
      params.setReleaseWithSession(static_cast<bool>(how.session));
      if (!acks.empty()) fill_list(params.initAcks(static_cast<unsigned>(acks.size())), acks);
    });
  }
  /// Returns the receipt.
  std::string take(const troupe::testing::call_settings& how = {}, std::int64_t visibility_ms = 0) {
    const auto taken = finish(begin_take(how, visibility_ms));
    return taken->getMessages().size() == 0 ? "" : taken->getMessages()[0].getReceipt().cStr();
  }
  /// Returns the receipts.
  texts take_many(std::uint32_t max, const troupe::testing::call_settings& how = {},
                  std::int64_t visibility_ms = 0) {
    const auto taken = finish(begin_take(how, visibility_ms, max));
    texts receipts;
    for (const auto message : taken->getMessages())
      receipts.emplace_back(message.getReceipt().cStr());
    return receipts;
  }

  template <class Method>
  auto begin_with_receipts(Method method, const texts& receipts) {
    return begin(method, {}, [&](auto params) {
      params.setQueue("q");
      fill_list(params.initReceipts(static_cast<unsigned>(receipts.size())), receipts);
    });
  }
  /// Returns the stale receipts.
  texts extend_many(const texts& receipts, std::int64_t visibility_ms,
                    const troupe::testing::call_settings& how = {}) {
    const auto extended = call(&methods::extendManyRequest, how, [&](auto params) {
      params.setQueue("q");
      fill_list(params.initReceipts(static_cast<unsigned>(receipts.size())), receipts);
      params.setVisibilityMs(visibility_ms);
    });
    return texts_of(extended->getStale());
  }
  auto list_in_flight(const std::string& after, std::uint32_t max) {
    return call(&methods::inFlightRequest, {}, [&](auto params) {
      params.setQueue("q");
      params.setAfter(after);
      params.setMax(max);
    });
  }

  template <class Method>
  auto begin_with_receipt(Method method, const std::string& receipt) {
    return begin(method, {}, [&](auto params) {
      params.setQueue("q");
      params.setReceipt(receipt);
    });
  }
  error_code ack(const std::string& receipt) {
    return finish(begin_with_receipt(&methods::ackRequest, receipt)).error;
  }
  auto nack(const std::string& receipt) {
    return finish(begin_with_receipt(&methods::nackRequest, receipt));
  }

  template <class Method>
  auto on_queue(Method method) {
    return call(method, {}, [](auto params) { params.setQueue("q"); });
  }

  /// Takes and acknowledges all ready messages, and returns their data.
  texts drain() {
    texts all;
    for (;;) {
      const auto taken = finish(begin_take());
      if (taken->getMessages().size() == 0) return all;
      all.emplace_back(troupe::sdk::view_of(taken->getMessages()[0].getData()));
      ack(taken->getMessages()[0].getReceipt());
    }
  }

  troupe::testing::sim_client& zookeeper_client() {
    return ensemble().client(ensemble().leader().value());
  }
};

}  // namespace queue_tests
