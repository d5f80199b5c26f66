/// Whoever keeps watch is told of what is late.

#include <catch2/catch.hpp>

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include <kj/async-io.h>

#include "world.hpp"

using namespace scheduler;
using namespace std::chrono_literals;
using scheduler_tests::simulated::sim_task;
using scheduler_tests::simulated::world;

namespace {

/// A host that takes alerts, but not at the first time.
class watchman {
public:
  watchman(troupe::testing::simulation& sim, const std::string& first_status)
      : first_answer_("HTTP/1.1 " + first_status + "\r\nContent-Length: 0\r\n\r\n") {
    listening_ = sim.network()
                     .host("watch")
                     .parseAddress("watch", 9093)
                     .then([this](kj::Own<kj::NetworkAddress>&& at) {
                       port_ = at->listen();
                       return listen();
                     })
                     .eagerlyEvaluate(nullptr);
  }

  std::vector<std::string> told;  ///< whole requests

private:
  kj::Promise<void> listen() {
    return port_->accept()
        .then([this](kj::Own<kj::AsyncIoStream>&& caller) {
          caller_ = kj::mv(caller);
          request_.clear();
          return hear();
        })
        .then([this] { return listen(); });
  }
  kj::Promise<void> hear() {
    return caller_->tryRead(bytes_.data(), 1, bytes_.size())
        .then([this](std::size_t size) -> kj::Promise<void> {
          request_.append(bytes_.data(), size);
          if (size > 0 && !request_.ends_with("}]")) return hear();
          told.push_back(request_);
          const std::string_view answer = told.size() == 1
                                              ? std::string_view{first_answer_}
                                              : "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";
          return caller_->write(answer.data(), answer.size());
        });
  }

  const std::string first_answer_;
  kj::Own<kj::ConnectionReceiver> port_;
  kj::Own<kj::AsyncIoStream> caller_;
  std::string request_;
  std::array<char, 4096> bytes_{};
  kj::Promise<void> listening_ = nullptr;
};

constexpr const char* alerts_to_watch = ", alerts: \"http://watch:9093/api/v2/alerts\"";

/// A run that nobody works for.
void begin_late_run(world& w, const std::string& name) {
  job_definition job;
  job.name = name;
  job.tasks = {sim_task("a")};
  job.promise = 5'000;
  w.define(job);
  w.start(name, "1");
}

TEST_CASE("who keeps watch is told of what is late, again until that is taken", "[simulation]") {
  world w{11, 1, alerts_to_watch};
  begin_late_run(w, "j");
  w.ensemble.run_for(10s);  // nobody listens there yet
  watchman watch{w.ensemble.world(), "503 Busy"};
  REQUIRE(w.ensemble.run_until([&] { return watch.told.size() >= 2; }));
  const auto& taken = watch.told[1];
  INFO(taken);
  CHECK(taken == watch.told[0]);
  CHECK(taken.starts_with("POST /api/v2/alerts HTTP/1.1\r\n"));
  CHECK(taken.find(R"([{"labels":{"alertname":"scheduler_overdue","mount":"/tasks","job":"j",)"
                   R"("run":"k-1"},"annotations":{"summary":"the run has missed its SLA at )") !=
        std::string::npos);
  w.ensemble.run_for(5min);
  CHECK(watch.told.size() == 2);
}

TEST_CASE("an alert waits for Retry-After, behind an interim response", "[simulation]") {
  world w{13, 1, alerts_to_watch};
  watchman watch{w.ensemble.world(), "103 Early Hints\r\n\r\nHTTP/1.1 429 Busy\r\nRetry-After: 90"};
  begin_late_run(w, "j");
  REQUIRE(w.ensemble.run_until([&] { return watch.told.size() == 1; }));
  CHECK(watch.told[0].find("\r\nUser-Agent: Troupe/") != std::string::npos);
  w.ensemble.run_for(85s);
  CHECK(watch.told.size() == 1);
  w.ensemble.run_for(10s);
  REQUIRE(watch.told.size() == 2);
  CHECK(watch.told[1] == watch.told[0]);
}

TEST_CASE("an alert that is refused for good keeps no other one back", "[simulation]") {
  world w{12, 1, alerts_to_watch};
  watchman watch{w.ensemble.world(), "400 Bad Request"};
  begin_late_run(w, "refused");
  REQUIRE(w.ensemble.run_until([&] { return watch.told.size() == 1; }));
  begin_late_run(w, "taken");
  REQUIRE(w.ensemble.run_until([&] { return watch.told.size() == 2; }));
  CHECK(watch.told[0].find(R"("job":"refused")") != std::string::npos);
  CHECK(watch.told[1].find(R"("job":"taken")") != std::string::npos);
}

}  // namespace
