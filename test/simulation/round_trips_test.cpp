/// Counts the round trips between members that a client waits for, as
/// docs/operate/performance.md lists them. The requests are those of the Python library.
#include <catch2/catch.hpp>

#include <algorithm>
#include <cmath>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/testing/sim_ensemble.hpp>

#include "test/simulation/neighbours/api_client.hpp"

namespace troupe::test::round_trips {
namespace {

using namespace std::chrono_literals;
using neighbours::api_request;
using neighbours::api_response;
using nlohmann::json;

/// Clients' links and disks take a few microseconds, so the elapsed time counts the peer hops.
constexpr nanoseconds one_way = 50ms;

testing::sim_ensemble_options deployment() {
  testing::sim_ensemble_options options;
  for (const std::string plugin : {"lock", "queue", "scheduler"}) {
    if (!options.plugins.empty()) options.plugins += ", ";
    options.plugins += "{ path: \"" TROUPE_PLUGINS "/libtroupe_" + plugin + ".so\" }";
  }
  options.network = {.shortest_delay = 5us, .longest_delay = 20us};
  options.components = R"(
  broadcast: { type: broadcast.zab, init_limit: 10s, sync_limit: 5s, ping_interval: 1s }
  native: { type: gateway.rpc, listen: "0.0.0.0:2190" }
  http: { type: gateway.http, listen: "0.0.0.0:2180", api: true }
  locks: { type: recipe.lock, mount: /locks }
  queues: { type: recipe.queue, mount: /queues }
  tasks: { type: recipe.scheduler, mount: /tasks }
)";
  return options;
}

/// Three voters with a delay between them, and a client of one of them.
class distant_ensemble {
public:
  using pending = std::shared_ptr<std::optional<api_response>>;

  explicit distant_ensemble(bool is_at_leader) : ensemble_(1, deployment()) {
    REQUIRE(ensemble_.start());
    for (std::uint32_t member = 1; member <= ensemble_.size(); ++member) {
      ensemble_.server(member).slow_workers(20us);
      ensemble_.world().network().delay(host(member), host(next(member)), one_way);
    }
    const auto leader = ensemble_.leader().value();
    api_.emplace(ensemble_.world(), std::vector{host(is_at_leader ? leader : next(leader))});
    ensemble_.run_for(2s);  // The leader raises the feature level, and the recipes start.
  }

  /// Sends a request without waiting for the response.
  pending start(const api_request& request) {
    auto response = std::make_shared<std::optional<api_response>>();
    requests_.push_back(api_->attempt(request)
                            .then([response](api_response result) { *response = result; })
                            .eagerlyEvaluate(nullptr));
    return response;
  }

  api_response await(const pending& response) {
    REQUIRE(ensemble_.run_until([&] { return response->has_value(); }));
    INFO((*response)->body);
    REQUIRE((*response)->ok());
    return **response;
  }

  /// Runs until the messages of the earlier requests have arrived.
  void settle() { ensemble_.run_for(7 * one_way); }

  /// Returns the round trips that `step` takes. It may end in a half.
  double count(const std::function<void()>& step) {
    settle();
    const auto began = ensemble_.world().now();
    step();
    return std::round(std::chrono::duration<double>{ensemble_.world().now() - began} / one_way) / 2;
  }

private:
  std::string host(std::uint32_t member) { return ensemble_.server(member).host(); }
  std::uint32_t next(std::uint32_t member) { return member % ensemble_.size() + 1; }

  testing::sim_ensemble ensemble_;
  std::optional<neighbours::api_client> api_;
  std::vector<kj::Promise<void>> requests_;
};

/// Gives each request the session's token, a new idempotency key and the newest zxid.
class http_session {
public:
  explicit http_session(distant_ensemble& ensemble) : ensemble_(ensemble) {
    const auto opened = ensemble_.start({.target = "sessions", .body = R"({"timeout_ms": 30000})"});
    token_ = await(opened).at("token").get<std::string>();
    ensemble_.await(ensemble_.start({.target = "sessions/keepalive", .session = token_}));
  }

  distant_ensemble::pending start(kj::HttpMethod method, const std::string& target,
                                  const std::string& body) {
    return ensemble_.start({method, target, body, std::to_string(++last_key_), token_, last_zxid_});
  }

  distant_ensemble::pending start_call(const std::string& method, const json& parameters) {
    return start(kj::HttpMethod::POST, "recipes/" + method, parameters.dump());
  }

  json await(const distant_ensemble::pending& request) {
    const auto response = ensemble_.await(request);
    if (!response.zxid.empty()) last_zxid_ = response.zxid;
    return response.json();
  }

  json call(const std::string& method, const json& parameters) {
    return await(start_call(method, parameters));
  }

private:
  distant_ensemble& ensemble_;
  std::string token_, last_zxid_;
  std::uint64_t last_key_ = 0;
};

/// A request can have to wait for periodic work, such as a ping that is in flight, so the median
/// of several samples counts.
void check_count(const std::string& subject, double expected,
                 const std::function<double()>& sample) {
  std::vector<double> samples(7);
  std::ranges::generate(samples, sample);
  CAPTURE(subject, samples);
  std::ranges::sort(samples);
  CHECK(samples[samples.size() / 2] == expected);
}

void cycle_lock(http_session& session, const std::string& owner) {
  const auto locks = json::array({{{"path", "/locks/a"}, {"kind", "exclusive"}}});
  const auto granted =
      session.call("locks/acquire", {{"owner", owner}, {"locks", locks}, {"wait_ms", 10'000}});
  const auto& token = granted.at("locks").at(0).at("token");
  session.call("locks/release", {{"path", "/locks/a"}, {"token", token}});
}

/// A worker with one slot, in a session of its own.
class polling_worker {
public:
  explicit polling_worker(distant_ensemble& ensemble) : session_(ensemble) {
    session_.call(
        "tasks/register",
        {{"worker", "w"},
         {"record", "jobs: *\nslots: 1\ndraining: no\nfeatures: env,no-commands,next-task\n"}});
  }

  void start_poll() {
    poll_ = session_.start_call("tasks/poll",
                                {{"worker", "w"}, {"known", json::array()}, {"wait_ms", 10'000}});
  }

  /// Makes the calls that precede the handler.
  void await_task() {
    assignment_ = session_.await(poll_).at("assignments").at(0);
    if (!assignment_.contains("details")) {
      session_.call("tasks/describe_task", {{"job", assignment_.at("job")},
                                            {"run", assignment_.at("run")},
                                            {"task", assignment_.at("task")}});
    }
    report("running");
  }

  void report(const std::string& state) {
    json entry{{"state", state}};
    for (const auto* const field : {"name", "attempt", "fence"})
      entry[field] = assignment_.at(field);
    session_.call("tasks/report", {{"worker", "w"}, {"reports", json::array({entry})}});
  }

private:
  http_session session_;
  distant_ensemble::pending poll_;
  json assignment_;
};

}  // namespace

TEST_CASE("simulation: requests take no needless round trip", "[simulation]") {
  const bool is_at_leader = GENERATE(true, false);
  CAPTURE(is_at_leader);
  distant_ensemble ensemble{is_at_leader};
  http_session session{ensemble};
  const double commit = is_at_leader ? 1 : 2;

  check_count("a write in a session", commit, [&] {
    return ensemble.count(
        [&] { session.await(session.start(kj::HttpMethod::PUT, "tree/a", "v")); });
  });
  check_count("a recipe call in a session", commit, [&] {
    return ensemble.count([&] { session.call("queues/put", {{"queue", "q"}, {"data", "v"}}); });
  });
  check_count("a lock cycle", 2 * commit, [&, cycles = 0]() mutable {
    return ensemble.count([&] { cycle_lock(session, "owner-" + std::to_string(++cycles)); });
  });
  check_count("a linearizable read", 1, [&] {
    return ensemble.count([&] { ensemble.await(ensemble.start({kj::HttpMethod::GET, "tree/a"})); });
  });

  session.call("tasks/define_job",
               json::parse(R"({"job": {"name": "j", "tasks": [{"name": "t"}]}})"));
  polling_worker worker{ensemble};
  check_count("from a run's start to its handler", 2 * commit, [&, runs = 0]() mutable {
    worker.start_poll();
    distant_ensemble::pending started;
    const auto count = ensemble.count([&] {
      started =
          session.start_call("tasks/start_run", {{"job", "j"}, {"key", std::to_string(++runs)}});
      worker.await_task();
    });
    session.await(started);
    worker.report("succeeded");
    return count;
  });

  session.call("tasks/await_runs", {{"waiter", "c"}, {"reset", true}});
  auto previous = json::array();
  check_count("from a run's start to its result", 3 * commit, [&, runs = 100]() mutable {
    worker.start_poll();
    return ensemble.count([&] {
      const auto key = std::to_string(++runs);
      const auto run = session.call("tasks/start_run", {{"job", "j"}, {"key", key}}).at("run");
      const auto wanted = json::array({{{"job", "j"}, {"run", run}}});
      const auto ended =
          session.start_call("tasks/await_runs", {{"waiter", "c"},
                                                  {"remove", std::exchange(previous, wanted)},
                                                  {"add", wanted},
                                                  {"wait_ms", 30'000}});
      worker.await_task();
      worker.report("succeeded");
      CHECK(session.await(ended).at("ended").at(0).at("outcome").at("code") == "ok");
    });
  });
}

}  // namespace troupe::test::round_trips
