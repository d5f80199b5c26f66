/// A server of the native protocol that does what the test says.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <capnp/rpc-twoparty.h>
#include <coordination.capnp.h>

#include <troupe/testing/simulation.hpp>

namespace troupe::test {

/// Every session is number 7. Operations wait until the test answers them.
struct fake_server {
  struct submission {
    std::vector<api::Operation::Which> what;
    std::uint64_t seen = 0;  ///< of restoreWatches
    kj::Own<kj::PromiseFulfiller<void>> done;
    capnp::CallContext<api::Session::SubmitParams, api::Session::SubmitResults> context;

    /// Answers every operation with a Stat at `zxid`.
    void stat(std::uint64_t zxid, std::uint64_t events) {
      auto outcomes = context.getResults().initOutcomes();
      outcomes.setEvents(events);
      auto each = outcomes.initEach(static_cast<unsigned>(what.size()));
      for (auto one : each) {
        one.setZxid(zxid);
        one.initStat().setMzxid(zxid);
      }
      done->fulfill();
    }
    /// Refuses every operation.
    void error(api::ErrorCode code) {
      auto each = context.getResults().initOutcomes().initEach(static_cast<unsigned>(what.size()));
      for (auto one : each)
        one.initError().setCode(code);
      done->fulfill();
    }
  };

  fake_server(testing::simulation& sim, const char* host);
  ~fake_server();
  fake_server(const fake_server&) = delete;
  fake_server& operator=(const fake_server&) = delete;

  /// Ends all connections.
  void cut();

  int opened = 0, resumed = 0, closed = 0;
  int repeated_calls = 0;  ///< The recipe calls that were marked as repetitions.
  /// Each is answered at once, with a lease, behind an event; but nothing is ever taken away.
  int recipe_calls = 0;
  bool answers_recipes = true;                              ///< else none is answered
  api::ErrorCode refuses_recipe = api::ErrorCode::UNKNOWN;  ///< the next call
  bool knows_losses = true;    ///< else it refuses to tell what is taken away
  bool is_newer = false;       ///< its answers have one more field, which is empty
  int asked_for_releases = 0;  ///< how often a client wanted to know that all is given back
  api::ErrorCode refuses_close = api::ErrorCode::UNKNOWN;
  int streams = 0;  ///< that were asked for; none is opened
  api::ErrorCode refuses_streams = api::ErrorCode::UNKNOWN;
  std::vector<std::shared_ptr<submission>> open;
  std::vector<api::Watcher::Client> watchers;  ///< the last is the newest

private:
  struct connection;
  kj::Promise<void> listen();

  kj::Own<kj::ConnectionReceiver> port_;
  std::vector<std::unique_ptr<connection>> connections_;
  kj::Promise<void> accepting_ = nullptr;
};

}  // namespace troupe::test
