/// Objects fail and recover at random, while leaders change and the chat limits its rate.
#include <catch2/catch.hpp>

#include <array>
#include <random>
#include <string>
#include <vector>

#include <kj/compat/http.h>

#include <troupe/base/text.hpp>
#include <troupe/testing/recipe_fixture.hpp>

#include "component.hpp"
#include "core/json_text.hpp"
#include "schemas/trigger.capnp.h"

namespace triggers::alerting_tests {
namespace {

using namespace std::chrono_literals;
using client = troupe::api::triggers::Triggers::Client;

/// Takes one message in two seconds, and answers the others with status 429.
class limited_chat final : public kj::HttpService {
public:
  explicit limited_chat(troupe::testing::simulation& simulated)
      : timer_(simulated.kj_timer()), server_(timer_, headers_, *this),
        listening_(simulated.network()
                       .host("hook")
                       .parseAddress("hook", 80)
                       .then([this](kj::Own<kj::NetworkAddress>&& address) {
                         auto port = address->listen();
                         return server_.listenHttp(*port).attach(kj::mv(port));
                       })
                       .eagerlyEvaluate(nullptr)) {}

  kj::Promise<void> request(kj::HttpMethod /*method*/, kj::StringPtr /*url*/,
                            const kj::HttpHeaders& /*headers*/, kj::AsyncInputStream& body,
                            Response& response) override {
    return body.readAllText().then([this, &response](const kj::String& json) {
      ++requests;
      const bool accepts = timer_.now() >= free_at_;
      response.send(accepts ? 200 : 429, "", kj::HttpHeaders{headers_}, std::uint64_t{0});
      if (!accepts) return;
      free_at_ = timer_.now() + 2 * kj::SECONDS;
      const auto text = text_field(nlohmann::json::parse(json.cStr()), "text");
      for (const auto line : troupe::split(text, "\n"))
        lines.emplace_back(line);
    });
  }

  /// Returns R for each line with `name` that says "Resolved", and P for each other one.
  [[nodiscard]] std::string news_of(const std::string& name) const {
    std::string news;
    for (const auto& line : lines)
      if (line.find(name) != std::string::npos) news += line.starts_with("Resolved") ? 'R' : 'P';
    return news;
  }

  std::vector<std::string> lines;
  std::size_t requests = 0;

private:
  kj::Timer& timer_;
  kj::TimePoint free_at_ = timer_.now();
  kj::HttpHeaderTable headers_;
  kj::HttpServer server_;
  kj::Promise<void> listening_;
};

/// The objects are rules, which fail by being paused. Twenty other rules fire together.
class alerting_site {
public:
  explicit alerting_site(std::uint64_t seed)
      : random_(seed), world_(seed, register_types, "/triggers",
                              "type: recipe.trigger, findings_to: ops, receivers: { ops: { format: "
                              "slack, url_file: " HOOK_URL_FILE " } }") {
    for (const auto& object : objects_)
      define(object.name, "/unused");
    for (int number = 0; number < burst_size; ++number)
      define(burst_rule(number), "/burst*");
  }

  void run_round(int round) {
    chat_.lines.clear();
    chat_.requests = 0;
    for (auto& object : objects_)
      if (random_() % 2 == 0) toggle(object);
    // The burst may meet the findings' messages, and the crash may meet both.
    world_.run_for(random_() % 2 == 0 ? 1s : 64s);
    auto& ensemble = world_.ensemble();
    const auto leader = ensemble.leader().value();
    world_.session(leader);
    REQUIRE(ensemble.client(leader).create("/burst" + std::to_string(round)) ==
            troupe::error_code::ok);
    world_.run_for(std::chrono::milliseconds{random_() % 3000});
    if (random_() % 2 == 0) {
      ensemble.crash(leader);
      REQUIRE(ensemble.heal());
    }
    world_.run_for(110s);
    check_round();
  }

private:
  struct watched_object {
    std::string name;
    bool is_failing = false;
    int failures = 0;
    bool looks_failing = false;  ///< To a reader of the chat.
  };
  static constexpr int burst_size = 20;

  static std::string burst_rule(int number) { return "burst-" + std::to_string(10 + number); }

  void define(const std::string& name, const char* path) {
    const auto defined = world_.call(&client::defineRequest, {}, [&](auto params) {
      auto definition = params.getRule();
      definition.setName(name);
      definition.setPath(path);
      definition.setReceiver("ops");
      definition.setMaxAttempts(3);
    });
    REQUIRE(defined.error == troupe::error_code::ok);
  }

  void toggle(watched_object& object) {
    const auto name_it = [&](auto params) { params.setName(object.name); };
    object.is_failing = !object.is_failing;
    if (object.is_failing) ++object.failures;
    const auto error = object.is_failing ? world_.call(&client::pauseRequest, {}, name_it).error
                                         : world_.call(&client::resumeRequest, {}, name_it).error;
    REQUIRE(error == troupe::error_code::ok);
  }

  void check_object(watched_object& object) const {
    const auto news = chat_.news_of(object.name);
    CAPTURE(object.name, news);
    CHECK(news.find(object.is_failing ? 'R' : 'P') == std::string::npos);
    // A new leader may repeat a message that was in flight.
    CHECK(news.size() <= (object.looks_failing == object.is_failing ? 0U : 2U));
    if (!news.empty()) object.looks_failing = news.back() == 'P';
    // The end of a repeated failure is announced later.
    if (object.is_failing || object.failures <= 1) CHECK(object.looks_failing == object.is_failing);
  }

  void check_round() {
    CAPTURE(chat_.lines);
    for (auto& object : objects_)
      check_object(object);
    int lost_alerts = 0;
    for (int number = 0; number < burst_size; ++number)
      if (chat_.news_of("Rule " + burst_rule(number)).empty()) ++lost_alerts;
    CHECK(lost_alerts == 0);
    CHECK(chat_.requests <= 15);
  }

  std::mt19937_64 random_;
  troupe::testing::recipe_fixture world_;
  limited_chat chat_{world_.ensemble().world()};
  std::array<watched_object, 4> objects_{{{"object-a"}, {"object-b"}, {"object-c"}, {"object-d"}}};
};

TEST_CASE("a chat learns of each lasting failure and true recovery in few messages",
          "[simulation][alerting]") {
  for (std::uint64_t seed = 1; seed <= troupe::testing::seed_count(50); ++seed) {
    alerting_site site{seed};
    for (int round = 0; round < 5; ++round) {
      CAPTURE(seed, round);
      site.run_round(round);
    }
  }
}

}  // namespace
}  // namespace triggers::alerting_tests
