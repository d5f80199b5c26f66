/// What only a whole call shows: from `troupe::client` through gateway, codec and actor, and back.

#include <catch2/catch.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/client/lock.hpp>
#include <troupe/sdk/log.hpp>
#include <troupe/testing/sim_ensemble.hpp>

namespace client = troupe::client;
using namespace std::chrono_literals;
using client::lock_fault;
using troupe::error_code;

namespace {

constexpr const char* path = "/locks/a";
constexpr const char* components =
    "  native: { type: gateway.rpc, listen: \"member${node.id}:2190\" }\n"
    "  http: { type: gateway.http, listen: \"member${node.id}:2180\" }\n"
    "  locks: { type: recipe.lock, mount: /locks, dialect: curator }\n";

std::string host_of(std::uint32_t member) { return "member" + std::to_string(member); }

/// An ensemble, and a session outside of it.
struct client_world {
  explicit client_world(std::uint64_t seed, std::uint32_t members = 1)
      : ensemble(seed, {.members = members,
                        .components = components,
                        .plugins = "{ path: " LOCK_PLUGIN " }"}) {
    troupe::sdk::log::set_level(troupe::sdk::log::level::none);
    REQUIRE((ensemble.start() && ensemble.client(1).open()));
    client::settings how{.servers = {}, .allow_plain_text = true};
    for (std::uint32_t i = 1; i <= members; ++i)
      how.servers.push_back(host_of(i) + ":2190");
    auto& world = ensemble.world();
    session.emplace(client::environment{world.network().host("client"), world.kj_timer(), seed},
                    how);
    locks.emplace(*session);
  }

  template <class T>
  T wait(kj::Promise<T> promise) {
    std::optional<T> got;
    const auto task = promise.then([&](T&& one) { got = std::move(one); }).eagerlyEvaluate(nullptr);
    REQUIRE(ensemble.run_until([&] { return got.has_value(); }));
    return std::move(*got);
  }
  client::lease granted(kj::Promise<client::acquired> promise) {
    auto answer = wait(std::move(promise));
    INFO(answer.why.text);
    REQUIRE(answer.why.ok());
    return std::move(answer.got);
  }

  kj::Promise<client::acquired> acquire(const char* owner, troupe::milliseconds timeout = -1ms) {
    return locks->acquire({{path}}, {timeout, owner}).eagerlyEvaluate(nullptr);
  }
  /// One of as many as the semaphore has.
  kj::Promise<client::acquired> permit(const char* owner, troupe::milliseconds timeout = -1ms) {
    return locks->acquire_permits(path, 1, 0, {timeout, owner}).eagerlyEvaluate(nullptr);
  }
  kj::Promise<client::acquired> stand(const char* owner, std::int32_t priority,
                                      bool preempt = false, const char* eligible_if = "") {
    return locks
        ->acquire({{path, client::lock_kind::leader, priority, preempt, eligible_if}},
                  {-1ms, owner, owner})
        .eagerlyEvaluate(nullptr);
  }
  /// Whether the leader is asked to give up, now or soon.
  bool is_asked(const client::lease& leads) {
    const auto why = wait(locks->await_revoke(path, leads.token(), 2s)).why;
    REQUIRE((why.ok() || why.what == lock_fault::timed_out));
    return why.ok();
  }
  void until_in_line(std::size_t claims, const std::string& line = path) {
    for (int i = 0; i < 100 && ensemble.client(1).children(line).size() != claims; ++i)
      ensemble.run_for(50ms);
    REQUIRE(ensemble.client(1).children(line).size() == claims);
  }

  std::string page_at(std::uint32_t member, const std::string& url) {
    auto stream = wait(ensemble.world().network().connect("client", host_of(member), 2180));
    const std::string request =
        "GET " + url + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    wait(stream->write(request.data(), request.size()).then([] { return true; }));
    return wait(stream->readAllText()).cStr();
  }
  /// A number in the status of the first member.
  int fact(const std::string& name) {
    const auto page = page_at(1, "/status");
    return std::stoi(page.substr(page.find_first_of("0123456789", page.find(name))));
  }
  /// @param label one of the labels of the series, as the page has it.
  int metric(std::uint32_t member, const std::string& name, const std::string& label = {}) {
    const auto page = page_at(member, "/metrics");
    const auto series = page.find("\n" + name + "{");
    REQUIRE(series != std::string::npos);
    return std::stoi(page.substr(page.find("} ", page.find(label, series)) + 2));
  }

  troupe::testing::sim_ensemble ensemble;
  std::optional<client::session> session;
  std::optional<client::locks> locks;
};

TEST_CASE("more permits wake who waits, and fewer take nothing away", "[simulation]") {
  client_world w{1};
  REQUIRE(w.wait(w.locks->resize(path, 1)).ok());
  auto first = w.granted(w.permit("one"));
  auto waits = w.permit("two");
  w.until_in_line(1, "/locks/a/locks");
  w.ensemble.run_for(2s);  // no look that is still under way is to find the new number
  REQUIRE(w.wait(w.locks->resize(path, 2)).ok());
  auto second = w.granted(std::move(waits));
  CHECK(w.wait(w.permit("three", 0ms)).why.what == lock_fault::busy);

  REQUIRE(w.wait(w.locks->resize(path, 1)).ok());
  CHECK(w.ensemble.client(1).children("/locks/a/leases").size() == 2);
  REQUIRE(w.wait(first.release()).ok());
  CHECK(w.wait(w.permit("three", 0ms)).why.what == lock_fault::busy);
  REQUIRE(w.wait(second.release()).ok());
  CHECK(w.wait(w.permit("three", 0ms)).why.ok());
  CHECK(w.wait(w.locks->resize(path, 0)).what == lock_fault::over_limit);
}

TEST_CASE("a leader is asked to give up by a better candidate that preempts", "[simulation]") {
  client_world w{2};
  auto leads = w.granted(w.stand("leader", 2));
  auto equal = w.stand("equal", 2, true);
  auto patient = w.stand("patient", 3);
  w.until_in_line(3);
  CHECK_FALSE(w.is_asked(leads));
  auto best = w.stand("best", 4, true);
  CHECK(w.is_asked(leads));
  // Nobody takes the lead away.
  const auto token = leads.token();
  CHECK(w.wait(w.locks->observe(path)).token == token);
  REQUIRE(w.wait(leads.release()).ok());
  const auto next = w.granted(std::move(best));
  CHECK(next.token() > token);
  CHECK_FALSE(w.is_asked(next));
}

TEST_CASE("a candidate is passed over, and asks nobody, until its znode is there", "[simulation]") {
  client_world w{3};
  auto leads = w.granted(w.stand("leader", 1));
  auto best = w.stand("best", 9, true, "/ready");
  auto plain = w.stand("plain", 0);
  w.until_in_line(3);
  CHECK_FALSE(w.is_asked(leads));
  REQUIRE(w.wait(leads.release()).ok());
  REQUIRE(w.wait(w.granted(std::move(plain)).release()).ok());
  CHECK(w.wait(w.locks->observe(path, {}, 2s)).why.what == lock_fault::timed_out);
  // Outside the mount: nothing tells the recipe of it.
  REQUIRE(w.ensemble.client(1).create("/ready") == error_code::ok);
  const auto elected = w.granted(std::move(best));
  CHECK(w.wait(w.locks->observe(path)).data == "best");
}

TEST_CASE("calls are counted by their outcome, and while they wait", "[simulation]") {
  client_world w{4};
  auto first = w.granted(w.acquire("one"));
  const auto other = w.granted(w.locks->acquire({{"/locks/b"}}, {-1ms, "two"}));
  CHECK(w.wait(w.acquire("two", 0ms)).why.what == lock_fault::busy);
  CHECK(w.wait(w.acquire("two", 100ms)).why.what == lock_fault::timed_out);
  auto waits = w.acquire("two");
  w.until_in_line(2);
  CHECK(w.wait(w.locks->acquire({{"/locks/b"}}, {-1ms, "one"})).why.what == lock_fault::deadlock);
  CHECK(w.metric(1, "lock_calls_waiting") == 1);
  REQUIRE(w.wait(first.release()).ok());
  const auto second = w.granted(std::move(waits));
  CHECK(w.metric(1, "lock_calls_waiting") == 0);
  CHECK(w.metric(1, "lock_calls_total", "outcome=\"granted\"") == 3);
  CHECK(w.metric(1, "lock_calls_total", "outcome=\"refused\"") == 2);
  CHECK(w.metric(1, "lock_calls_total", "outcome=\"deadlock\"") == 1);
}

TEST_CASE("dropping a lease also drops the one that a delayed attempt may have got",
          "[simulation]") {
  client_world w{4};
  REQUIRE(w.wait(w.granted(w.acquire("one")).release()).ok());
  auto& network = w.ensemble.world().network();
  network.cut("client", "member1");
  auto repeated = w.acquire("one");
  w.ensemble.run_for(8s);  // The client gives up its connection, but not its session.
  network.heal("client", "member1");
  auto lease = w.granted(std::move(repeated));
  const auto grants = w.metric(1, "lock_calls_total", "outcome=\"granted\"");
  lease = {};
  w.until_in_line(0);
  CHECK(w.metric(1, "lock_calls_total", "outcome=\"granted\"") == grants + 1);
}

TEST_CASE("cancelling a repeated call frees the lock that its first attempt got", "[simulation]") {
  client_world w{4};
  REQUIRE(w.wait(w.granted(w.acquire("one")).release()).ok());
  auto& network = w.ensemble.world().network();
  const auto state = [&] { return w.session->state(); };
  for (auto delay = 0us; delay < 8ms; delay += 250us) {
    CAPTURE(delay.count());
    network.cut("member1", "client");
    auto repeated = w.acquire("one");
    w.until_in_line(1);
    REQUIRE(w.ensemble.run_until([&] { return state() == client::session_state::suspended; }));
    network.heal("member1", "client");
    REQUIRE(w.ensemble.run_until([&] { return state() == client::session_state::connected; }));
    w.ensemble.run_for(delay);
    repeated = nullptr;
    w.until_in_line(0);
    w.ensemble.run_for(1s);
  }
}

TEST_CASE("the refusal of a repeated call is recorded for its first attempt", "[simulation]") {
  client_world w{4};
  const auto lease = w.granted(w.acquire("rival"));
  const auto records = [&] { return w.metric(1, "troupe_tree_retry_bytes"); };
  REQUIRE(w.wait(w.acquire("one", 0ms)).why.what == lock_fault::busy);
  w.ensemble.run_for(2s);
  CHECK(records() == 0);
  auto& network = w.ensemble.world().network();
  network.cut("client", "member1");
  auto repeated = w.acquire("one", 0ms);
  REQUIRE(
      w.ensemble.run_until([&] { return w.session->state() == client::session_state::suspended; }));
  network.heal("client", "member1");
  REQUIRE(w.wait(std::move(repeated)).why.what == lock_fault::busy);
  w.ensemble.run_for(2s);
  CHECK(records() > 0);
  // The next sequence number shows that the refused call has never had a claim.
  const auto next = w.acquire("two");
  w.until_in_line(2);
  const auto names = w.ensemble.client(1).children(path);
  CHECK((names.at(0).ends_with("01") || names.at(1).ends_with("01")));
}

TEST_CASE("no calls wait at a server that leads no more", "[simulation]") {
  client_world w{5, 3};
  const auto first = w.granted(w.acquire("one"));
  auto waits = w.acquire("two");
  w.until_in_line(2);
  const auto former = w.ensemble.leader().value();
  CHECK(w.metric(former, "lock_calls_waiting") == 1);
  w.ensemble.isolate(former);
  REQUIRE(w.ensemble.run_until([&] { return !w.ensemble.client(former).leads(); }));
  CHECK(w.metric(former, "lock_calls_waiting") == 0);
}

TEST_CASE("a holder hears of each loss, however many there are", "[simulation]") {
  client_world w{6};
  std::vector<client::lease> leases;
  troupe::multi_op deletions;
  const auto take = [&](int count) {
    std::vector<client::wanted_lock> wanted;
    for (int i = 0; i < count; ++i)
      wanted.push_back({"/locks/" + std::to_string(leases.size()) + "-" + std::to_string(i)});
    leases.push_back(w.granted(w.locks->acquire(std::move(wanted), {})));
    for (const auto& one : leases.back().locks())
      deletions.items.emplace_back(troupe::delete_op{one.nodes.front()});
  };
  for (const int count : {1, 1, 1, 400, 400, 400, 1})
    take(count);
  auto second = leases[1].lost(), last = leases.back().lost();
  w.ensemble.run_for(1s);  // the session listens
  REQUIRE(w.ensemble.client(1).write(deletions).value().front().error == error_code::ok);
  CHECK(w.wait(std::move(last)).what == lock_fault::not_held);
  CHECK(w.wait(std::move(second)).what == lock_fault::not_held);
  // Also who asks when all of them were told.
  CHECK(w.wait(leases[2].lost()).what == lock_fault::not_held);
}

TEST_CASE("losses are remembered until their lease or their session is gone", "[simulation]") {
  client_world w{10};
  auto first = w.granted(w.acquire("one"));
  REQUIRE(w.wait(w.locks->revoke(path, first.token(), true)).ok());
  w.ensemble.run_for(5s);
  CHECK(w.fact("sessions_with_losses") == 1);
  first = {};
  const auto second = w.granted(w.acquire("one"));
  CHECK(w.fact("sessions_with_losses") == 0);
  REQUIRE(w.wait(w.locks->revoke(path, second.token(), true)).ok());
  w.locks.reset();
  w.session.reset();  // as if its process had ended
  CHECK(w.fact("sessions_with_losses") == 1);
  w.ensemble.run_for(20s);
  CHECK(w.fact("sessions_with_losses") == 0);
}

/// A session that has not yet said who it is, and nodes that only one user may use.
struct closed_world : client_world {
  using client_world::client_world;
  /// @param others what everybody may do there.
  void close(const std::string& node, std::int32_t others = 0) {
    const troupe::acl list{{troupe::permission_all, {"digest", "u:Jq7wMyA/w2Vd5WIDAKdu4OIIFEQ="}},
                           {others | troupe::permission_admin, {"world", "anyone"}}};
    const auto done = ensemble.client(1).write(troupe::set_acl_op{node, list});
    REQUIRE(done.value().front().error == error_code::ok);
  }
  void log_in() {
    REQUIRE(wait(session->authenticate({"digest", "u:p"})).what == client::fault::none);
  }
};

bool is_no_auth(const client::lock_problem& why) {
  return why.text.starts_with(to_string(error_code::no_auth));
}

TEST_CASE("taking needs the permission to create, giving back needs none", "[simulation]") {
  closed_world w{7};
  auto held = w.granted(w.acquire("one"));
  w.close(path, troupe::permission_read);
  w.close("/locks", troupe::permission_read);
  CHECK(is_no_auth(w.wait(w.acquire("two", 0ms)).why));
  CHECK(is_no_auth(w.wait(w.locks->acquire({{"/locks/new/b"}}, {})).why));
  CHECK(is_no_auth(w.wait(w.locks->acquire_permits("/locks/s", 1, 1, {})).why));
  CHECK(is_no_auth(w.wait(w.locks->resize("/locks/t", 1))));
  CHECK(is_no_auth(w.wait(w.locks->transfer(path, held.token(), w.session->id(), "two"))));
  // So a lease outlasts its connection.
  CHECK(w.granted(w.acquire("one")).token() == held.token());
  CHECK(w.wait(held.release()).ok());
  w.log_in();
  CHECK(w.wait(w.acquire("two", 0ms)).why.ok());
  CHECK(w.wait(w.locks->acquire({{"/locks/new/b"}}, {})).why.ok());
  CHECK(w.wait(w.locks->acquire_permits("/locks/s", 1, 1, {})).why.ok());
  CHECK(w.wait(w.locks->resize("/locks/t", 1)).ok());
}

TEST_CASE("the number of permits is set by who may write it", "[simulation]") {
  closed_world w{8};
  for (const char* node : {"/locks", path})
    w.ensemble.client(1).create(node);
  w.close(path, troupe::permission_create);
  CHECK(is_no_auth(w.wait(w.locks->resize(path, 1))));
  CHECK(is_no_auth(w.wait(w.locks->acquire_permits(path, 1, 1, {0ms})).why));
  w.close(path, troupe::permission_read | troupe::permission_create | troupe::permission_write);
  REQUIRE(w.wait(w.locks->resize(path, 1)).ok());
  auto first = w.granted(w.permit("one"));
  auto waits = w.permit("two");
  w.until_in_line(1, "/locks/a/locks");
  w.close(path, troupe::permission_read);
  CHECK(is_no_auth(w.wait(w.permit("three", 0ms)).why));
  CHECK(w.wait(first.release()).ok());
  CHECK(w.wait(std::move(waits)).why.ok());  // who stands in the line keeps the place
}

TEST_CASE("a holder is seen and revoked by who may do that with its node", "[simulation]") {
  closed_world w{9};
  const auto leads = w.granted(w.stand("secret", 0));
  const auto token = leads.token();
  w.close(leads.locks().front().nodes.front());
  CHECK(w.wait(w.locks->claims(path)).claims.at(0).data.empty());
  const auto term = w.wait(w.locks->observe(path));
  CHECK((term.token == token && term.data.empty()));
  CHECK(is_no_auth(w.wait(w.locks->revoke(path, token, false))));
  w.close(path);
  CHECK(is_no_auth(w.wait(w.locks->claims(path)).why));
  CHECK(is_no_auth(w.wait(w.locks->observe(path)).why));
  CHECK(is_no_auth(w.wait(w.locks->revoke(path, token, true, 1s))));
  CHECK(is_no_auth(w.wait(w.locks->revoke(path, token, true))));
  w.log_in();
  CHECK(w.wait(w.locks->claims(path)).claims.at(0).data == "secret");
  CHECK(w.wait(w.locks->observe(path)).data == "secret");
  CHECK(w.wait(w.locks->revoke(path, token, false)).ok());
  CHECK(w.wait(w.locks->revoke(path, token, true)).ok());
}

}  // namespace
