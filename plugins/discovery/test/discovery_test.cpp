/// The strategies, the stored JSON, and the recipe on three simulated servers.
#include <catch2/catch.hpp>

#include <array>
#include <cmath>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <kj/compat/http.h>

#include <troupe/testing/recipe_fixture.hpp>

#include "address_range.hpp"
#include "component.hpp"
#include "schemas/discovery.capnp.h"
#include "test/instance_property.hpp"

namespace {

using namespace std::chrono_literals;
using troupe::error_code;
using troupe::api::discovery::State;
using troupe::discovery::pick_options;
using troupe::discovery::picker;
using troupe::discovery::strategy;
using methods = troupe::api::discovery::Services::Client;
using counts = std::map<std::string, int>;
using id_set = std::set<std::string>;

picker picker_of(int size, std::uint64_t seed = 1) {
  picker made{seed};
  for (int i = 0; i < size; ++i)
    made.set({.id = std::to_string(i)});
  return made;
}

counts tally(picker& from, int picks, pick_options options) {
  counts all;
  for (int i = 0; i < picks; ++i) {
    const auto key = "key" + std::to_string(i);
    if (options.by == strategy::hash) options.key = key;
    if (const auto* chosen = from.pick(options)) ++all[chosen->id];
  }
  return all;
}

id_set ids_in(picker& from) {
  id_set all;
  for (const auto& [id, count] : tally(from, 50, {.by = strategy::round_robin}))
    all.insert(id);
  return all;
}

struct registration {
  troupe::session_id session = {};
  std::int64_t ttl_ms = 3'600'000;
  std::string check = {}, address = "127.0.0.1", service = "web";
};

struct world : troupe::testing::recipe_fixture {
  explicit world(const std::string& options = {}, std::uint64_t seed = 1)
      : recipe_fixture(seed, services::register_types, "/s", "type: recipe.discovery" + options) {}

  auto add(const std::string& id, const registration& how = {}) {
    return call(&methods::registerRequest, {.session = how.session}, [&](auto params) {
      params.setService(how.service);
      params.setId(id);
      params.setAddress(how.address);
      params.setPort(80);
      params.setTtlMs(how.session ? 0 : how.ttl_ms);
      params.setCheck(how.check);
      params.setIntervalMs(1000);
    });
  }
  template <class Method>
  auto on(Method method, const std::string& id) {
    return call(method, {}, [&](auto params) {
      params.setService("web");
      params.setId(id);
    });
  }
  State state_of(const std::string& id) {
    return on(&methods::getRequest, id)->getInstance().getState();
  }
  bool report(const std::string& id) {
    return on(&methods::reportFailureRequest, id)->getEjected();
  }
  auto begin_list(std::uint64_t version = 0, std::int64_t wait_ms = 0) {
    return begin(&methods::listRequest, {.wait_ms = wait_ms}, [&](auto params) {
      params.setService("web");
      params.setVersion(version);
    });
  }
  auto list(std::uint64_t version = 0) { return finish(begin_list(version)); }
  auto pick() {
    return call(&methods::pickRequest, {}, [](auto params) { params.setService("web"); });
  }
  void follow(picker& local) { local.apply(*list(local.version()).operator->()); }
  troupe::testing::sim_client& client() { return ensemble().client(ensemble().leader().value()); }
  id_set unavailable() { return services::decode_unavailable(client().get("/s/web").value()); }
};

/// Answers with the statuses in `script`, and then with the last one.
class backend final : public kj::HttpService {
public:
  backend(troupe::testing::simulation& simulated, const char* host)
      : server_(simulated.kj_timer(), headers_, *this),
        listening_(simulated.network()
                       .host(host)
                       .parseAddress(host, 80)
                       .then([this](kj::Own<kj::NetworkAddress>&& address) {
                         auto port = address->listen();
                         return server_.listenHttp(*port).attach(kj::mv(port));
                       })
                       .eagerlyEvaluate(nullptr)) {}

  kj::Promise<void> request(kj::HttpMethod /*method*/, kj::StringPtr url,
                            const kj::HttpHeaders& /*headers*/, kj::AsyncInputStream& /*body*/,
                            Response& response) override {
    if (url == "/hang") return kj::NEVER_DONE;
    const auto status = script.at(std::min(requests++, script.size() - 1));
    response.send(url == "/up" ? status : 404, "", kj::HttpHeaders{headers_}, std::uint64_t{0});
    return kj::READY_NOW;
  }

  std::vector<unsigned> script{200};
  std::size_t requests = 0;

private:
  kj::HttpHeaderTable headers_;
  kj::HttpServer server_;
  kj::Promise<void> listening_;
};

}  // namespace

TEST_CASE("random picks and hashed keys pass a chi-squared test") {
  for (const auto by : {strategy::random, strategy::hash, strategy::least_loaded}) {
    auto all = picker_of(10);
    auto picked = tally(all, 20'000, {.by = by});
    double chi_squared = 0;
    for (int i = 0; i < 10; ++i)
      chi_squared += std::pow(picked[std::to_string(i)] - 2000, 2) / 2000;
    CHECK(chi_squared < 27.88);  // Nine degrees of freedom, p = 0.001.
  }
}

TEST_CASE("an instance that leaves moves only its own keys, at most 1.5/n of all") {
  constexpr int keys = 5000;
  for (const int size : {3, 10, 40}) {
    auto before = picker_of(size), after = picker_of(size);
    after.erase("1");
    int moved = 0, moved_from_others = 0;
    for (int i = 0; i < keys; ++i) {
      const auto key = std::to_string(i);
      const pick_options options{.by = strategy::hash, .key = key};
      const auto& old = before.pick(options)->id;
      if (old != after.pick(options)->id) ++(old == "1" ? moved : moved_from_others);
    }
    CHECK(moved_from_others == 0);
    CHECK((moved > 0 && moved <= 1.5 * keys / size));
  }
}

TEST_CASE("strategies follow weights, loads and exclusions") {
  auto all = picker_of(3);
  all.set({.id = "2", .weight = 2});
  CHECK(tally(all, 8, {}) == counts{{"0", 2}, {"1", 2}, {"2", 4}});
  CHECK(tally(all, 6, {.by = strategy::round_robin}) == counts{{"0", 2}, {"1", 2}, {"2", 2}});
  CHECK(tally(all, 4000, {.by = strategy::hash})["2"] == Approx(2000).margin(120));
  CHECK(tally(all, 9, {.exclude = {"0", "2"}}) == counts{{"1", 9}});
  CHECK(all.pick({.exclude = {"0", "1", "2"}}) == nullptr);
  all.set({.id = "0", .load = 10});
  CHECK_FALSE(tally(all, 200, {.by = strategy::least_loaded}).contains("0"));
  CHECK_FALSE(tally(all, 200, {.by = strategy::hash}).contains("0"));
}

TEST_CASE("picks prefer a zone until it is overloaded, and canaries get their share") {
  auto all = picker_of(2);
  all.set({.id = "0", .zone = "a", .tags = {"new"}});
  CHECK(tally(all, 20, {.zone = "a"}) == counts{{"0", 20}});
  CHECK(tally(all, 20, {.zone = "b"}).size() == 2);
  CHECK(tally(all, 20, {.tag = "new"}) == counts{{"0", 20}});
  CHECK(tally(all, 4000, {.canary_tag = "new", .canary_percent = 10})["0"] ==
        Approx(400).margin(70));
  CHECK(tally(all, 20, {.canary_tag = "none", .canary_percent = 100}).size() == 2);
  all.set({.id = "0", .zone = "a", .load = 1000});
  CHECK(tally(all, 4000, {.zone = "a"})["0"] == Approx(2500).margin(120));
}

TEST_CASE("an address range contains both spellings of its addresses") {
  const auto contains = [](const char* range, const char* address) {
    const auto parsed = services::address_range::parse(range);
    const auto ip = services::parse_ip(address);
    return parsed && ip && parsed->contains(*ip);
  };
  CHECK(contains("127.0.0.0/9", "127.127.0.1"));
  CHECK(contains("127.0.0.0/9", "::ffff:127.0.0.1"));
  CHECK_FALSE(contains("127.0.0.0/9", "127.128.0.1"));
  CHECK_FALSE(contains("0.0.0.0/0", "::1"));
  CHECK_FALSE(contains("0.0.0.0/0", "localhost"));
  for (const auto* wrong : {"127.0.0.1", "127.0.0.1/33", "::1/129", "127.0.0.1/", "a/8", "::/1x"})
    CHECK_FALSE(services::address_range::parse(wrong));
}

TEST_CASE("Troupe's fields leave the owner's bytes alone") {
  const std::string head = R"({"port": 1,"address":"a","payload":{"n":1.10,"troupe":{}})";
  auto changed = services::decode_instance("id", head + "}");
  changed.draining = true;
  const auto drained = services::encode_instance(head + "}", changed);
  CHECK(drained == head + R"(,"troupe":{"draining":true,"weight":1},"enabled":false})");
  changed.draining = false;
  CHECK(services::encode_instance(drained, changed) == head + R"(,"troupe":{"weight":1}})");
  CHECK(services::survives_draining(head + R"(,"enabled":true,"troupe":{},"enabled":false})"));

  const std::array members{R"(,"enabled":false)",
                           R"(,"enabled":true)",
                           R"(,"troupe":7)",
                           R"(,"troupe":{"weight":0})",
                           R"(,"troupe":{"health":"failing"})",
                           R"(,"x":{"y":1,"troupe":{}})",
                           R"(,"port":-1)",
                           "}",
                           " "};
  troupe::prng random{1};
  for (int round = 0; round < 500; ++round) {
    auto data = head;
    for (auto count = random.below(4); count > 0; --count)
      data += members.at(random.below(members.size()));
    INFO(data);
    CHECK(services::survives_draining(data + "}"));
  }
}

TEST_CASE("a registration ends with its session or its TTL", "[simulation]") {
  world test;
  const auto old = test.add("bound")->getToken();
  test.add("bound", {.session = test.session(1)})->getId();
  test.add("timed", {.ttl_ms = 1000})->getId();
  CHECK_FALSE(test.call(&methods::deregisterRequest, {},
                        [&](auto params) {
                          params.setService("web");
                          params.setId("bound");
                          params.setToken(old);
                        })
                  ->getRemoved());
  for (int beats = 0; beats < 3; ++beats) {
    test.run_for(700ms);
    CHECK(test.on(&methods::heartbeatRequest, "timed").error == error_code::ok);
  }
  test.run_for(1200ms);
  CHECK(test.on(&methods::heartbeatRequest, "timed").error == error_code::no_node);
  const auto version = test.list()->getVersion();
  CHECK(test.pick()->getInstance().getId() == "bound");
  CHECK(test.list()->getVersion() == version);
  test.ensemble().client(1).close();
  CHECK(test.pick().error == error_code::no_node);
}

TEST_CASE("a new leader restarts every TTL", "[simulation]") {
  world test;
  test.add("alive", {.ttl_ms = 5000, .check = "ttl"})->getId();
  test.add("dead", {.ttl_ms = 5000})->getId();
  for (const std::uint32_t member : {1U, 2U, 3U})
    test.ensemble().crash(member);
  test.ensemble().run_for(8s);
  REQUIRE(test.ensemble().heal());
  test.run_for(1s);
  CHECK(test.state_of("alive") == State::AVAILABLE);
  CHECK(test.state_of("dead") == State::AVAILABLE);
  for (int beats = 0; beats < 6; ++beats) {
    CHECK(test.on(&methods::heartbeatRequest, "alive").error == error_code::ok);
    test.run_for(1s);
  }
  CHECK(test.on(&methods::getRequest, "dead").error == error_code::no_node);
}

TEST_CASE("a drain outlasts its registration, until a deregistration without a token",
          "[simulation]") {
  world test;
  test.add("a", {.session = test.session(1)})->getId();
  test.on(&methods::drainRequest, "a");
  test.add("a", {.session = test.session(2)})->getId();
  CHECK(test.state_of("a") == State::DRAINING);
  test.ensemble().client(2).close();
  REQUIRE(test.on(&methods::getRequest, "a").error == error_code::no_node);
  test.add("a", {.ttl_ms = 1000})->getId();
  CHECK(test.state_of("a") == State::DRAINING);
  test.run_for(21min);
  test.add("a")->getId();
  CHECK(test.state_of("a") == State::DRAINING);
  REQUIRE(test.on(&methods::deregisterRequest, "a")->getRemoved());
  test.add("a")->getId();
  CHECK(test.state_of("a") == State::AVAILABLE);
}

TEST_CASE("an unchanged instance keeps its passed check", "[simulation]") {
  world test;
  {
    const backend server{test.ensemble().world(), "127.0.0.1"};
    test.add("a", {.check = "http:/up"})->getId();
    test.run_for(1s);
    REQUIRE(test.state_of("a") == State::AVAILABLE);
  }
  // Without the backend, no new probe can make the instance available.
  test.add("a", {.check = "http:/up"})->getId();
  CHECK(test.state_of("a") == State::AVAILABLE);
  test.add("a", {.check = "http:/other"})->getId();
  CHECK(test.state_of("a") == State::STARTING);
}

TEST_CASE("hung instances do not delay the checks of another service", "[simulation]") {
  world test{", check_timeout: 1m"};
  backend server{test.ensemble().world(), "127.0.0.1"};
  test.add("a", {.check = "http:/up"})->getId();
  for (int i = 0; i < 130; ++i)
    test.add(std::to_string(i), {.check = "http:/hang", .service = "hung"})->getId();
  test.run_for(1s);
  REQUIRE(test.state_of("a") == State::AVAILABLE);
  server.script = {500};
  test.run_for(4s);
  CHECK(test.state_of("a") == State::FAILING);
}

TEST_CASE("limits and bad registrations are refused", "[simulation]") {
  world test{", max_services: 1, max_instances: 1, check_ranges: [127.0.0.1/32]"};
  for (const auto& wrong : std::vector<registration>{{.ttl_ms = 0},
                                                     {.ttl_ms = -5},
                                                     {.check = "udp"},
                                                     {.check = "http:/a b"},
                                                     {.check = "tcp", .address = "127.0.0.2"},
                                                     {.check = "tcp", .address = "localhost"},
                                                     {.address = "a:80"}})
    CHECK(test.add("a", wrong).error == error_code::bad_arguments);
  CHECK(test.add("a").error == error_code::ok);
  CHECK(test.add("a").error == error_code::ok);
  CHECK(test.add("b").error == error_code::limit_exceeded);
  CHECK(test.add("a", {.service = "other"}).error == error_code::limit_exceeded);
}

TEST_CASE("checks have hysteresis, and stay inside the allowed ranges", "[simulation]") {
  world test{", check_ranges: [127.0.0.1/32]"};
  backend allowed{test.ensemble().world(), "127.0.0.1"};
  backend outside{test.ensemble().world(), "127.0.0.2"};
  allowed.script = {500, 200, 500, 500, 200, 500, 500, 500, 200, 500, 200, 200};
  test.add("http", {.check = "http:/up"})->getId();
  test.add("tcp", {.check = "tcp"})->getId();
  test.client().create("/s/web/forged",
                       R"({"address":"127.0.0.2","port":80,"troupe":{"check":"http:/up"}})");
  std::string states;
  test.run_for(500ms);
  for (std::size_t probes = 0; probes < allowed.script.size(); ++probes) {
    states += "asf"[static_cast<int>(test.state_of("http"))];
    test.run_for(1s);
  }
  CHECK(states == "saaaaaaffffa");
  CHECK(test.unavailable() == id_set{"forged"});
  CHECK(outside.requests == 0);

  test.ensemble().crash(test.ensemble().leader().value());
  test.ensemble().world().network().crash("127.0.0.1");
  test.run_for(15s);
  CHECK(test.unavailable() == id_set{"forged", "http", "tcp"});
}

TEST_CASE("a ttl check fails without heartbeats, and recovers after two", "[simulation]") {
  world test;
  test.add("a", {.check = "ttl"})->getId();
  test.run_for(2500ms);
  CHECK(test.state_of("a") == State::AVAILABLE);
  test.run_for(1s);
  test.on(&methods::heartbeatRequest, "a");
  CHECK(test.state_of("a") == State::FAILING);
  test.on(&methods::heartbeatRequest, "a");
  CHECK(test.state_of("a") == State::AVAILABLE);
}

TEST_CASE("reports eject at most half of the instances, for a growing time", "[simulation]") {
  world test{", eject_after: 2, eject_time: 2s"};
  for (const auto* id : {"a", "b", "c", "d"})
    test.add(id)->getId();
  for (const std::string id : {"a", "b", "c"}) {
    CHECK_FALSE(test.report(id));
    CHECK(test.report(id) == (id != "c"));
  }
  CHECK(test.unavailable() == id_set{"a", "b"});
  test.on(&methods::deregisterRequest, "d");
  test.run_for(100ms);
  CHECK(test.unavailable() == id_set{"b"});
  test.run_for(2s);
  CHECK(test.unavailable().empty());
  test.report("b");
  CHECK(test.report("b"));
  test.run_for(3s);
  CHECK(test.state_of("b") == State::EJECTED);
  test.run_for(1500ms);
  CHECK(test.state_of("b") == State::AVAILABLE);
}

TEST_CASE("a waiting list gets only the changes, also a ZooKeeper client's", "[simulation]") {
  world test;
  const auto first = test.begin_list(0, -1);
  test.add("a")->getId();
  CHECK(test.finish(first)->getInstances().size() == 1);
  test.client().create("/s/web/b", "no JSON");
  const auto next = test.begin_list(test.list()->getVersion(), -1);
  test.run_for(1s);
  CHECK_FALSE(test.is_answered(next));
  test.client().set("/s/web/b", R"({"address":"h","port":7,"enabled":false})");
  const auto changes = test.finish(next);
  CHECK_FALSE(changes->getComplete());
  REQUIRE(changes->getInstances().size() == 1);
  CHECK(changes->getInstances()[0].getState() == State::DISABLED);
  CHECK(test.unavailable() == id_set{"b"});
}

TEST_CASE("watchers converge and no registration outlives its lease, whatever fails",
          "[simulation]") {
  for (std::uint64_t seed = 1; seed <= troupe::testing::seed_count(10); ++seed) {
    INFO("seed " << seed);
    world test{", eject_after: 1", seed};
    troupe::prng random{seed};
    picker local{seed};
    const auto session = test.session(1);
    test.add("foreign")->getId();
    test.ensemble().disturb(2s);
    for (int step = 0; step < 25; ++step) {
      const auto id = std::to_string(random.below(5));
      auto& plain = test.ensemble().client(static_cast<std::uint32_t>(2 + random.below(2)));
      switch (random.below(8)) {
      case 0:
        test.add("session" + id, {.session = session});
        break;
      case 1:
        test.add("ttl" + id, {.ttl_ms = 300});
        break;
      case 2:
        test.on(&methods::deregisterRequest, id);
        break;
      case 3:
        test.on(&methods::drainRequest, id);
        break;
      case 4:
        test.on(&methods::reportFailureRequest, id);
        break;
      case 5:
        plain.begin_write(
            troupe::set_data_op{
                "/s/web/foreign",
                troupe::blob{random.chance(1, 2) ? R"({"address":"h","port":1})" : ""},
                troupe::any_version},
            [](const auto&) {});
        break;
      default:
        test.add(id);
      }
      test.follow(local);
      test.run_for(50ms);
    }
    REQUIRE(test.ensemble().heal());
    test.ensemble().client(1).close();
    test.run_for(1s);
    // A session that a crash has orphaned ends after its timeout.
    const auto has_leases = [&] { return test.client().children("/s/web").back() >= "session"; };
    for (int seconds = 0; seconds < 12 && has_leases(); ++seconds)
      test.run_for(1s);
    CHECK_FALSE(has_leases());
    test.run_for(100ms);

    id_set available, withheld;
    std::size_t ejected = 0;
    for (const auto& id : test.client().children("/s/web")) {
      const auto stored = services::decode_instance(id, test.client().get("/s/web/" + id).value());
      if (stored.valid) (stored.is_withheld() ? withheld : available).insert(id);
      if (stored.current_state() == services::state::ejected) ++ejected;
    }
    test.follow(local);
    CHECK(ids_in(local) == available);
    CHECK(test.unavailable() == withheld);
    CHECK(ejected <= available.size());
  }
}

TEST_CASE("TTLs and ejections count elapsed time", "[simulation][clock]") {
  const auto step = GENERATE(as<troupe::milliseconds>{}, 60s, -8760h);
  world test{", eject_after: 1, eject_time: 100s"};
  test.add("timed", {.ttl_ms = 100'000})->getId();
  test.add("ejected")->getId();
  test.add("spare")->getId();
  REQUIRE(test.report("ejected"));
  test.step_calendar(step);
  CHECK(test.state_of("timed") == State::AVAILABLE);
  CHECK(test.state_of("ejected") == State::EJECTED);
  test.run_for(32s);
  CHECK(test.on(&methods::getRequest, "timed").error == error_code::no_node);
  CHECK(test.state_of("ejected") == State::AVAILABLE);
}
