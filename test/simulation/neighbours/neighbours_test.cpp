/// Quiet clients beside clients that exhaust every shared limit, through the loss of the leader.
#include <catch2/catch.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/client/lock.hpp>
#include <troupe/sdk/log.hpp>

#include "test/simulation/neighbours/load_runner.hpp"
#include "test/simulation/world.hpp"

namespace troupe::test::neighbours {
namespace {

using namespace std::chrono_literals;

api_request post(std::string target, std::string body, std::string key = {}) {
  return {kj::HttpMethod::POST, std::move(target), std::move(body), std::move(key)};
}

/// Waits for messages of a queue, takes them, and appends their data.
void drain(load_runner& runner, const std::string& queue, std::vector<std::string>& into) {
  const auto taken = runner.call(
      post("recipes/queues/take", R"({"max": 100, "wait_ms": 20000, "queue": ")" + queue + "\"}"));
  ensure(!taken.at("messages").empty(),
         "the queue " + queue + " has only " + std::to_string(into.size()) + " messages");
  for (const auto& message : taken.at("messages"))
    into.push_back(message.at("data").get<std::string>());
}

/// Returns the data of a queue's messages, of which there must be exactly `count`.
std::vector<std::string> take_exactly(load_runner& runner, const std::string& queue,
                                      std::size_t count) {
  std::vector<std::string> messages;
  while (messages.size() < count)
    drain(runner, queue, messages);
  const auto stats = runner.call(post("recipes/queues/stats", R"({"queue": ")" + queue + "\"}"));
  ensure(messages.size() == count && stats.at("ready") == 0,
         "the queue " + queue + " has more than " + std::to_string(count) + " messages");
  return messages;
}

/// A native client and an HTTP client compete for one lock. The HTTP client also creates an
/// ephemeral znode in each round, as the lock of a ZooKeeper client does.
class lock_load {
public:
  explicit lock_load(load_runner& runner)
      : runner_(runner),
        session_({runner.ensemble().world().network().host("client"),
                  runner.ensemble().world().kj_timer(), runner.ensemble().world().seed()},
                 {.servers = native_addresses(runner)}),
        locks_(session_) {}

  void start() {
    http_session_ = runner_.call(post("sessions", "{}")).at("token").get<std::string>();
    runner_.repeat("the native lock client", 40ms, [this](std::size_t) { return native_round(); });
    runner_.repeat("the HTTP lock client", 40ms, [this](std::size_t) { return http_round(); });
  }

private:
  static std::vector<std::string> native_addresses(load_runner& runner) {
    auto addresses = runner.hosts();
    for (auto& address : addresses)
      address += ":2190";
    return addresses;
  }

  kj::Promise<void> hold(std::uint64_t token) {
    ensure(!std::exchange(held_, true), "two clients hold the lock");
    ensure(token > std::exchange(last_token_, token), "the fencing token does not grow");
    return runner_.api().pause(10ms).then([this] { held_ = false; });
  }

  kj::Promise<void> native_round() {
    return locks_.acquire(std::vector<troupe::client::wanted_lock>{{"/locks/a"}})
        .then([this](troupe::client::acquired result) {
          ensure(result.why.ok(), "acquire is refused: " + result.why.text);
          lease_ = std::move(result.got);
          return hold(lease_.token().value);
        })
        .then([this] { return lease_.release(); })
        .then([](const troupe::client::lock_problem& problem) {
          ensure(problem.ok(), "release is refused: " + problem.text);
        });
  }

  kj::Promise<api_response> in_session(api_request request) {
    request.session = http_session_;
    request.key = std::to_string(++last_key_);
    return runner_.api().require(request);
  }

  kj::Promise<void> http_round() {
    return in_session(post("recipes/locks/acquire",
                           R"({"locks": [{"path": "/locks/a"}], "wait_ms": 8000})"))
        .then([this](const api_response& response) {
          const auto token = response.json().at("locks").at(0).at("token").get<std::string>();
          return hold(std::stoull(token)).then([this, token] {
            return in_session(
                post("recipes/locks/release", R"({"path": "/locks/a", "token": )" + token + "}"));
          });
        })
        .then([this](const api_response&) {
          return in_session({kj::HttpMethod::PUT, "tree/claim?ephemeral", std::string(500, 'c')});
        })
        .then([this](const api_response&) {
          return in_session({kj::HttpMethod::DELETE, "tree/claim"}).ignoreResult();
        });
  }

  load_runner& runner_;
  troupe::client::session session_;
  troupe::client::locks locks_;
  troupe::client::lease lease_;
  std::string http_session_;
  std::uint64_t last_key_ = 0;
  std::uint64_t last_token_ = 0;
  bool held_ = false;
};

/// Writes a znode with keys. Each watcher must see each version once, in order.
class watched_znode {
public:
  watched_znode(load_runner& runner, std::string path, std::size_t watchers, std::size_t bytes)
      : runner_(runner), path_(std::move(path)), value_(bytes, 'v'), seen_(watchers) {}

  void start(milliseconds max_pause) {
    const auto created = runner_.call({kj::HttpMethod::PUT, "tree" + path_});
    const auto zxid = created.at("stat").at("czxid").get<std::string>();
    for (auto& seen : seen_) {
      const auto on_change = [this, &seen](const nlohmann::json& change) {
        ensure(change.at("stat").at("version") == ++seen, "a change is missing or repeated");
        ensure(change.at("data") == value_, "a change has wrong data");
      };
      runner_.spawn("a watcher of " + path_, runner_.api().watch(path_, zxid, on_change));
    }
    runner_.repeat("the writer of " + path_, max_pause, [this](std::size_t) { return write(); });
  }

  void verify() {
    runner_.await("the watchers of " + path_,
                  [this] { return std::ranges::min(seen_) == writes_; });
  }
  [[nodiscard]] std::size_t writes() const { return writes_; }

private:
  kj::Promise<void> write() {
    // Znodes outside the mounts share one window. A watcher that falls behind by all of it while it
    // reconnects would rightly get an overrun.
    if (writes_ > std::ranges::min(seen_) + change_window_bytes / 4 / value_.size())
      return kj::READY_NOW;
    const auto key = path_ + "-" + std::to_string(writes_);
    return runner_.api()
        .require({kj::HttpMethod::PUT, "tree" + path_, value_, key})
        .then([this](const api_response& response) {
          ensure(response.json().at("stat").at("version") == ++writes_, "a keyed write ran twice");
        });
  }

  load_runner& runner_;
  const std::string path_, value_;
  std::vector<std::size_t> seen_;  ///< The latest version that each watcher has received.
  std::size_t writes_ = 0;         ///< The acknowledged writes, and so the znode's version.
};

/// Repeats one request with new keys.
class keyed_load {
public:
  /// @param field the part of the response that a retry must reproduce.
  keyed_load(load_runner& runner, api_request request, std::string field)
      : runner_(runner), request_(std::move(request)), field_(std::move(field)) {}

  void start() {
    runner_.repeat("keyed calls of " + request_.target, 60ms,
                   [this](std::size_t) { return complete_next(); });
  }

  /// Retries every call, and returns the number of calls that must have taken effect.
  std::size_t retry_all() {
    std::size_t effects = 0;
    for (std::size_t index = 0; index < results_.size(); ++index) {
      const auto& first = results_[index];
      const auto result = retry(index);
      // A refused call succeeds now, unless a member has repeated it and so stored its refusal.
      ensure(!first || result == first, "a retry of " + request_.target + " gets " +
                                            result.value_or("a refusal") + ", not " +
                                            first.value_or(""));
      if (result) ++effects;
    }
    // There is room again, so a call with a new key must succeed.
    runner_.call(numbered(results_.size()));
    return effects + 1;
  }

private:
  [[nodiscard]] api_request numbered(std::size_t index) const {
    return post(request_.target, request_.body, request_.target + "-" + std::to_string(index));
  }

  /// Empty for a put that has found no room.
  using call_result = std::optional<std::string>;

  kj::Promise<call_result> send(std::size_t index) {
    return runner_.api().send(numbered(index)).then([this](const api_response& response) {
      if (response.is_full() && request_.target.ends_with("/put")) return call_result{};
      ensure(response.ok(), "the call is refused: " + response.body);
      return call_result{response.json().at(field_).dump()};
    });
  }

  kj::Promise<void> complete_next() {
    return send(results_.size()).then([this](call_result result) {
      results_.push_back(std::move(result));
    });
  }

  call_result retry(std::size_t index) {
    const auto answer = std::make_shared<std::optional<call_result>>();
    const auto name = "a retry of " + request_.target;
    runner_.spawn(name, send(index).then(
                            [answer](call_result result) { answer->emplace(std::move(result)); }));
    runner_.await(name, [&] { return answer->has_value(); });
    return **answer;
  }

  load_runner& runner_;
  const api_request request_;
  const std::string field_;
  std::vector<call_result> results_;  ///< By the number in the call's key.
};

/// Fills a queue to its last bytes, and floods a topic that has waiting readers.
class bulk_load {
public:
  explicit bulk_load(load_runner& runner) : runner_(runner) {}

  void start() {
    runner_.call(post("recipes/topics/configure", R"({"topic": "flood"})"));
    runner_.repeat("the queue's producer", 15ms, [this](std::size_t) { return fill_queue(); });
    runner_.repeat("the publisher", 80ms, [this](std::size_t number) { return publish(number); });
    for (const std::string name : {"the first reader", "the second reader"})
      runner_.repeat(name, 80ms, [this](std::size_t) { return read_next(); });
  }

  [[nodiscard]] bool is_full() const { return put_bytes_ < min_put_bytes; }

  /// Consuming and deleting must work without room.
  void free_room() {
    const auto taken = runner_.call(post("recipes/queues/take", R"({"queue": "bulk"})", "take"));
    const auto receipt = taken.at("messages").at(0).at("receipt").dump();
    runner_.call(
        post("recipes/queues/ack", R"({"queue": "bulk", "receipt": )" + receipt + "}", "ack"));
    runner_.call(post("recipes/queues/purge", R"({"queue": "bulk"})"));
    ensure(next_offset_ > 0, "the topic has accepted no message");
  }

private:
  static constexpr std::size_t min_put_bytes = 64;

  kj::Promise<api_response> offer(const char* target, const std::string& name, std::size_t bytes) {
    const auto body = "{" + name + R"(, "data": ")" + std::string(bytes, 'x') + "\"}";
    return runner_.api().send(post(target, body)).then([](api_response response) {
      ensure(response.ok() || response.is_full(), "unexpected error: " + response.body);
      return response;
    });
  }

  kj::Promise<void> fill_queue() {
    return offer("recipes/queues/put", R"("queue": "bulk")", put_bytes_)
        .then([this](const api_response& response) {
          if (response.is_full()) put_bytes_ /= 4;
        });
  }

  /// Every fourth message is larger than a whole change window.
  kj::Promise<void> publish(std::size_t number) {
    const auto bytes = number % 4 == 0 ? change_window_bytes + 1 : change_window_bytes / 8;
    return offer("recipes/topics/publish", R"("topic": "flood")", bytes)
        .then([this](const api_response& response) {
          if (response.ok()) next_offset_ = response.json().at("offsets").at(0).get<int>() + 1;
        });
  }

  kj::Promise<void> read_next() {
    const auto body =
        R"({"topic": "flood", "wait_ms": 30, "offset": )" + std::to_string(next_offset_) + "}";
    return runner_.api().require(post("recipes/topics/read", body)).ignoreResult();
  }

  load_runner& runner_;
  std::size_t put_bytes_ = std::size_t{64} << 10U;  ///< Shrinks with each refusal.
  int next_offset_ = 0;
};

class scenario {
public:
  explicit scenario(std::uint64_t seed) : runner_(seed) {}
  ~scenario() { runner_.cancel_all(); }

  /// Throws the first violation.
  void run() {
    start_loads();
    kill_leader();
    runner_.await("a full queue", [this] { return bulk_.is_full(); });
    runner_.run_rounds(2);
    runner_.stop_loads();
    settings_.verify();
    large_values_.verify();
    bulk_.free_room();
    verify_trigger();
    verify_keyed_calls();
  }

private:
  void start_loads() {
    runner_.call(post("recipes/triggers/define", R"({"name": "reload", "path": "/conf",
        "on": ["changed"], "queue": "events", "max_attempts": 0})"));
    runner_.call({kj::HttpMethod::PUT, "tree/sum"});
    locks_.start();
    settings_.start(50ms);
    large_values_.start(100ms);
    for (auto* const load : {&puts_, &additions_, &transactions_})
      load->start();
    bulk_.start();
  }

  /// The leader dies while the queue fills, or after it is full.
  void kill_leader() {
    auto& ensemble = runner_.ensemble();
    auto& random = ensemble.world().random();
    const auto interruptions = runner_.api().interruptions();
    if (random.chance(1, 2)) runner_.await("a full queue", [this] { return bulk_.is_full(); });
    ensemble.run_for(std::chrono::microseconds{50'000 + random.below(150'000)});
    ensure(runner_.api().interruptions() == interruptions, "the loads have caused an outage");
    ensemble.crash(ensemble.leader().value());
  }

  void verify_trigger() {
    std::size_t version = 0;
    const auto status = runner_.call(post("recipes/triggers/describe", R"({"name": "reload"})"));
    ensure(status.at("gaps") == 0 && status.at("dropped") == 0,
           "the trigger has lost events: " + status.dump());
    for (const auto& text : take_exactly(runner_, "events", settings_.writes())) {
      ensure(nlohmann::json::parse(text)["version"] == ++version,
             "the trigger has lost or repeated an event: " + text);
    }
  }

  /// The restarted member receives some of the retries.
  void verify_keyed_calls() {
    ensure(runner_.ensemble().heal(), "the killed member does not rejoin");
    take_exactly(runner_, "orders", puts_.retry_all());
    const auto added = additions_.retry_all();
    ensure(runner_.call(post("recipes/sync/get_counter", R"({"name": "n"})")).at("value") == added,
           "a keyed recipe call ran twice, or not at all");
    const auto committed = transactions_.retry_all();
    ensure(runner_.call({kj::HttpMethod::GET, "tree/sum"}) == committed,
           "a keyed transaction ran twice, or not at all");
  }

  load_runner runner_;
  lock_load locks_{runner_};
  watched_znode settings_{runner_, "/conf", 1, 10};
  watched_znode large_values_{runner_, "/large", 8, change_window_bytes / 16};
  keyed_load puts_{runner_, post("recipes/queues/put", R"({"queue": "orders", "data": "a"})"),
                   "ids"};
  keyed_load additions_{runner_, post("recipes/sync/add", R"({"name": "n"})"), "value"};
  keyed_load transactions_{
      runner_, post("txn", R"({"operations": [{"op": "add", "path": "/sum"}]})"), "results"};
  bulk_load bulk_{runner_};
};

}  // namespace

TEST_CASE("simulation: neighbours do not harm each other", "[simulation]") {
  constexpr std::uint64_t seed_stride = 5;
  if (!only_seed()) sdk::log::set_level(sdk::log::level::none);
  KJ_DEFER(sdk::log::set_level(sdk::log::level::info));
  for_each_seed(100, [](std::uint64_t seed) -> std::vector<std::string> {
    try {
      if (only_seed() || seed % seed_stride == 1) scenario{seed}.run();
    } catch (const std::exception& violation) {
      return {violation.what()};
    }
    return {};
  });
}

}  // namespace troupe::test::neighbours
