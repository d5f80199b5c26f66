// The action `cycle` of queue_bench over the native protocol. Each client has its own connection
// and session. With `native-ids`, each call has a request id.
#include <cstdint>
#include <deque>
#include <iostream>
#include <string>
#include <vector>

#include <capnp/rpc-twoparty.h>
#include <kj/async-io.h>

#include <schemas/coordination.capnp.h>
#include <schemas/queue.capnp.h>

#include "cycle_meter.hpp"
#include "ledger.hpp"

namespace bench {
namespace {

namespace api = troupe::api;
using api::queues::Queues;

constexpr std::string_view usage = "usage: native_queue_bench native|native-ids HOST:PORT "
                                   "LEDGER_FILE cycle WARM_UP_SECONDS SECONDS\n";

/// A connection with a session.
class connection {
public:
  connection(kj::AsyncIoContext& io, kj::NetworkAddress& server, bool request_ids)
      : stream_(server.connect().wait(io.waitScope)), rpc_(*stream_), request_ids_(request_ids) {
    auto open = rpc_.bootstrap().castAs<api::Coordination>().openSessionRequest();
    open.initWish().setTimeoutMs(30'000);
    session_ = open.send().wait(io.waitScope).getOpening().getGranted().getSession();
    auto find = session_.recipeRequest();
    find.setMount("/troupe/queues");
    queues_ = find.send().wait(io.waitScope).getRecipe().castAs<Queues>();
  }

  kj::Promise<void> put(const std::string& data) {
    auto request = prepare(queues_.putRequest());
    request.initMessage().setData(kj::StringPtr{data.c_str(), data.size()}.asBytes());
    return request.send().ignoreResult();
  }

  /// Returns the data of the message once its acknowledgement is confirmed.
  kj::Promise<std::string> take_and_ack() {
    return prepare(queues_.takeRequest()).send().then([this](auto&& results) {
      if (results.getMessages().size() != 1)
        throw std::runtime_error("verify: a take found the queue empty");
      const auto message = results.getMessages()[0];
      const auto data = message.getData().asChars();
      auto request = prepare(queues_.ackRequest());
      request.setReceipt(message.getReceipt());
      return request.send().then(
          [copy = std::string{data.begin(), data.size()}](auto&&) { return copy; });
    });
  }

  kj::Promise<void> close() { return session_.closeRequest().send().ignoreResult(); }

private:
  template <class Request>
  Request prepare(Request request) {
    request.initCall().setRequestId(request_ids_ ? ++last_request_id_ : 0);
    request.setQueue("bench");
    return request;
  }

  kj::Own<kj::AsyncIoStream> stream_;
  capnp::TwoPartyClient rpc_;
  api::Session::Client session_ = nullptr;
  Queues::Client queues_ = nullptr;
  bool request_ids_;
  std::uint64_t last_request_id_ = 0;
};

class cycle_load : private kj::TaskSet::ErrorHandler {
public:
  cycle_load(ledger& messages, cycle_meter& meter) : messages_(messages), meter_(meter) {}

  void run(std::deque<connection>& links, kj::WaitScope& scope) {
    for (auto& link : links) {
      if (idle_producers_.size() < producer_count)
        idle_producers_.push_back(&link);
      else
        consume(link);
    }
    start_puts();
    calls_.onEmpty().wait(scope);
    if (!failure_.empty()) throw std::runtime_error(failure_);
  }

private:
  void taskFailed(kj::Exception&& error) override { failure_ = error.getDescription().cStr(); }

  void consume(connection& link) {
    calls_.add(link.take_and_ack().then([this, &link](const std::string& data) {
      messages_.record_ack(data);
      meter_.update();
      if (meter_.running() && failure_.empty()) consume(link);
      start_puts();
    }));
  }

  void start_puts() {
    for (; !idle_producers_.empty() && meter_.wants_put(); idle_producers_.pop_front()) {
      auto* link = idle_producers_.front();
      calls_.add(link->put(messages_.next_message()).then([this, link] {
        idle_producers_.push_back(link);
        start_puts();
      }));
    }
  }

  ledger& messages_;
  cycle_meter& meter_;
  std::deque<connection*> idle_producers_;
  std::string failure_;  ///< The error of a failed call; empty while all calls succeed.
  kj::TaskSet calls_{*this};
};

void run(const std::vector<std::string>& arguments) {
  auto io = kj::setupAsyncIo();
  auto server = io.provider->getNetwork().parseAddress(arguments[1].c_str()).wait(io.waitScope);
  std::deque<connection> links;
  while (links.size() < producer_count + consumer_count)
    links.emplace_back(io, *server, arguments[0] == "native-ids");
  ledger messages{arguments[2]};
  cycle_meter meter{messages, std::stod(arguments[4]), std::stod(arguments[5])};
  cycle_load{messages, meter}.run(links, io.waitScope);
  for (auto& link : links)
    link.close().wait(io.waitScope);
  meter.print();
  messages.save();
}

}  // namespace
}  // namespace bench

int main(int count, char** words) {
  const std::vector<std::string> arguments{words + 1, words + count};
  if (arguments.size() != 6 || (arguments[0] != "native" && arguments[0] != "native-ids") ||
      arguments[3] != "cycle") {
    std::cerr << bench::usage;
    return 2;
  }
  try {
    bench::run(arguments);
    return 0;
  } catch (const std::exception& error) {
    std::cerr << "native_queue_bench: " << error.what() << '\n';
    return 1;
  }
}
