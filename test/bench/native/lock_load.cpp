// Clients of recipe.lock that take a lock and give it back, again and again.
// Usage: lock_bench HOST:PORT alone|together CLIENTS SECONDS [confirmed]
// `alone`: each has a lock of its own below /locks; `together`: all of them contend for one.
// A lock is given back by dropping its lease, as holders do; `confirmed`: they wait until the
// server says that it is free.
// Prints one JSON object; a turn is one acquire and one release.
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <string>
#include <vector>

#include <kj/async-io.h>

#include <troupe/client/lock.hpp>

#include "counting.hpp"

namespace {

namespace client = troupe::client;

/// One session, which asks again whenever it has given back.
class turn_taker {
public:
  turn_taker(client::environment around, client::settings how, std::string path, bool confirmed)
      : session_(around, std::move(how)), locks_(session_), path_(std::move(path)),
        confirmed_(confirmed) {}

  kj::Promise<void> run() {
    return locks_.acquire({{path_}}).then([this](client::acquired&& got) -> kj::Promise<void> {
      if (!got.why.ok()) {
        ++failed_;
        return run();
      }
      if (got.got.token() <= newest_) ++failed_;
      newest_ = got.got.token();
      if (!confirmed_) {
        const auto dropped = std::move(got.got);
        ++turns_;
        return run();
      }
      held_ = std::move(got.got);
      return held_.release().then([this](client::lock_problem&& why) {
        ++(why.ok() ? turns_ : failed_);
        return run();
      });
    });
  }
  void begin() { loop_ = run().eagerlyEvaluate(nullptr); }
  /// So that what it holds or waits for is free at once.
  kj::Promise<void> leave() {
    loop_ = nullptr;
    return session_.close().ignoreResult();
  }
  client::session& session() { return session_; }
  [[nodiscard]] std::uint64_t turns() const noexcept { return turns_; }
  [[nodiscard]] std::uint64_t failed() const noexcept { return failed_; }

private:
  client::session session_;
  client::locks locks_;
  const std::string path_;
  const bool confirmed_;
  troupe::zxid newest_;
  std::uint64_t turns_ = 0;
  std::uint64_t failed_ = 0;
  client::lease held_;
  kj::Promise<void> loop_ = nullptr;
};

}  // namespace

int main(int count, char** words) {
  const bool confirmed = count == 6 && std::string{words[5]} == "confirmed";
  if (count != 5 && !confirmed) {
    std::cerr << "usage: lock_bench HOST:PORT alone|together CLIENTS SECONDS [confirmed]\n";
    return 2;
  }
  const bool alone = std::string{words[2]} == "alone";
  const auto clients = std::strtoul(words[3], nullptr, 10);
  const auto seconds = std::strtod(words[4], nullptr);
  auto io = kj::setupAsyncIo();
  auto& timer = io.provider->getTimer();
  client::settings how;
  how.servers = {words[1]};
  std::vector<std::unique_ptr<turn_taker>> all;
  for (std::size_t i = 0; i < clients; ++i)
    all.push_back(std::make_unique<turn_taker>(
        client::environment{io.provider->getNetwork(), timer, i + 1}, how,
        "/locks/bench" + (alone ? "-" + std::to_string(i) : std::string{}), confirmed));
  for (auto& one : all) {
    one->session().when_connected().wait(io.waitScope);
    one->begin();
  }
  const auto sum = [&](auto what) {
    std::uint64_t total = 0;
    for (const auto& one : all)
      total += what(*one);
    return total;
  };
  const auto turns = [&] { return sum([](const turn_taker& one) { return one.turns(); }); };
  timer.afterDelay(kj::SECONDS / 2).wait(io.waitScope);
  const auto got = troupe::bench::count_for(io, seconds, turns);
  for (auto& one : all)
    one->leave().wait(io.waitScope);
  const auto failed = sum([](const turn_taker& one) { return one.failed(); });
  std::cout << "{\"turns_per_second\": " << got.per_second() << ", \"failed\": " << failed << "}"
            << std::endl;
  return failed == 0 && got.done > 0 ? 0 : 1;
}
