/// `blocking_client` and the shipped request structs, against the server in TROUPE_SERVER.
/// test_structs.py starts that server.

#include <algorithm>
#include <cstdlib>
#include <expected>
#include <format>
#include <future>
#include <stop_token>

#include <catch2/catch.hpp>

#include <troupe/client/blocking_client.hpp>
#include <troupe/client/jobs.hpp>
#include <troupe/recipes/config.hpp>
#include <troupe/recipes/discovery.hpp>
#include <troupe/recipes/group.hpp>
#include <troupe/recipes/lock.hpp>
#include <troupe/recipes/queue.hpp>
#include <troupe/recipes/scheduler.hpp>
#include <troupe/recipes/sync.hpp>
#include <troupe/recipes/topic.hpp>
#include <troupe/recipes/trigger.hpp>

// clang-tidy checks this file together with others, whose headers it would see.
#if !defined(__clang_analyzer__) &&                                                                \
    (defined(KJ_NORETURN) || defined(CAPNP_VERSION) || defined(CAF_CRITICAL))
#error "the headers of the request structs must not include KJ, Cap'n Proto or CAF"
#endif

namespace troupe {
namespace {

using namespace std::chrono_literals;
using client::fault;

client::settings test_settings() {
  const char* const server = std::getenv("TROUPE_SERVER");
  REQUIRE(server != nullptr);
  return {.servers = {server}};
}

class test_client : public blocking_client {
public:
  explicit test_client(client::listener listener = {})
      : blocking_client(test_settings(), std::move(listener)) {}

  template <class Request>
  result_for<Request> ok(const Request& request) {
    auto result = call(request);
    if (!result) FAIL(to_string(result.error()));
    return *std::move(result);
  }
  template <class Request>
  call_error error(const Request& request) {
    const auto result = call(request);
    REQUIRE_FALSE(result.ok());
    return result.error();
  }
};

using texts = std::vector<std::string>;

}  // namespace

TEST_CASE("znodes are created, read, changed and deleted") {
  test_client client;
  CHECK_FALSE(client.ok(znodes::exists{"/a"}).stat);
  CHECK(client.ok(znodes::create{.path = "/a/y", .data = "1", .parents = true}).path == "/a/y");
  CHECK(client.ok(znodes::create{.path = "/a/x-", .sequential = true}).path.starts_with("/a/x-0"));
  CHECK(client.ok(znodes::children{"/a"}).names.back() == "y");
  CHECK(client.ok(znodes::set{"/a/y", "2", 0}).stat.version == 1);
  CHECK(client.ok(znodes::get{"/a/y"}).data == "2");
  CHECK(client.ok(znodes::get_acl{"/a/y"}).acl == znodes::open_acl());

  const auto stale = client.error(znodes::set{"/a/y", "3", 0});
  CHECK(stale.is(fault::bad_version));
  CHECK(stale.code == "bad_version");
  CHECK(client.error(znodes::multi{{znodes::delete_{"/a/y"}, znodes::check{"/a/z"}}}).path ==
        "/a/z");
  CHECK(client.error(znodes::delete_{"/a"}).is(fault::not_empty));
  CHECK(client.ok(znodes::delete_tree{"/a"}).deleted == 3);
}

TEST_CASE("each option of a tree request takes effect, or is refused") {
  test_client client;
  const acl no_delete{{permission_all & ~permission_delete, {"world", "anyone"}}};
  const auto ephemeral = client.ok(znodes::create{.path = "/mine", .kind = node_kind::ephemeral});
  CHECK(ephemeral.stat.ephemeral_owner == client.id());
  client.ok(znodes::create{.path = "/ttl", .kind = node_kind::ttl, .ttl = 1h});
  CHECK(client.error(znodes::create{.path = "/no", .ttl = 1h}).is(fault::bad_arguments));
  CHECK(
      client.error(znodes::create{.path = "/no", .kind = node_kind::ttl}).is(fault::bad_arguments));

  client.ok(znodes::create{.path = "/o/a", .parents = true, .acl = no_delete});
  CHECK(client.ok(znodes::get_acl{"/o"}).acl == no_delete);
  CHECK(client.error(znodes::set_acl{"/o", znodes::open_acl(), 1}).is(fault::bad_version));
  CHECK(client.ok(znodes::set_acl{"/o", znodes::open_acl(), 0}).stat.aversion == 1);
  CHECK(client.error(znodes::delete_{"/o/a", 1}).is(fault::bad_version));
  CHECK(client.error(znodes::multi{{znodes::check{"/o/a", 1}}}).is(fault::bad_version));
  CHECK(client.error(znodes::delete_tree{"/o", 1}).is(fault::limit_exceeded));
}

TEST_CASE("a read sets a watch only on request, and only a recursive one covers children") {
  texts changed;
  test_client client{
      {.on_event = [&](const client::event& event) { changed.push_back(event.path); }}};
  client.ok(znodes::create{"/seen"});
  for (const bool watch : {false, true}) {
    client.ok(znodes::get{"/seen", watch});
    client.ok(znodes::set{"/seen"});
    client.ok(znodes::children{"/seen", watch});
    client.ok(znodes::exists{"/seen/a", watch});
    client.ok(znodes::create{"/seen/a"});
    client.ok(znodes::delete_{"/seen/a"});
    std::ranges::sort(changed);
    CHECK(changed == (watch ? texts{"/seen", "/seen", "/seen/a"} : texts{}));
  }
  for (const bool recursive : {false, true}) {
    const std::string top = recursive ? "/deep" : "/flat";
    client.ok(znodes::create{.path = top + "/a", .parents = true});
    client.ok(znodes::add_watch{top, recursive});
    changed.clear();
    client.ok(znodes::set{top + "/a"});
    CHECK(changed == (recursive ? texts{"/deep/a"} : texts{}));
  }
}

TEST_CASE("a session timeout above the server's maximum is refused") {
  auto settings = test_settings();
  settings.session_timeout = 1h;
  blocking_client client{settings};
  const auto read = client.call(znodes::get{"/"});
  REQUIRE_FALSE(read.ok());
  CHECK_THAT(read.error().message, Catch::Contains("the server allows at most"));
}

TEST_CASE("a watch reaches the listener before the write's result") {
  texts changed;
  test_client client{
      {.on_event = [&](const client::event& event) { changed.push_back(event.path); }}};
  client.ok(znodes::add_watch{.path = "/watched", .recursive = true});
  client.ok(znodes::create{"/watched"});
  client.ok(znodes::remove_watches{"/watched"});
  client.ok(znodes::delete_{"/watched"});
  CHECK(changed == texts{"/watched"});
}

TEST_CASE("a lock is re-entered only by a named owner") {
  test_client client;
  const locks::acquire unnamed{.locks = {{.path = "/troupe/locks/unnamed"}}};
  client.ok(unnamed);
  CHECK(client.error(unnamed).is(locks::refusal_kind::busy));

  const locks::acquire named{.locks = {{.path = "/troupe/locks/named"}}, .owner = "ann"};
  const auto token = client.ok(named).locks.at(0).token;
  CHECK(client.ok(named).locks.at(0).token == token);
}

TEST_CASE("a lock passes to a waiting thread, and fences its former holder") {
  const std::string path = "/troupe/locks/passed";
  const locks::acquire acquire{.locks = {{.path = path}}, .wait = 60s};
  test_client client;
  const auto first = client.ok(acquire).locks.at(0).token;
  auto waiter = std::async(std::launch::async, [&] { return client.call(acquire); });
  client.ok(znodes::multi{{znodes::guard{path, first}, znodes::create{"/guarded"}}});
  CHECK(client.ok(locks::release{path, first}).released);

  const auto second = waiter.get();
  REQUIRE(second.ok());
  CHECK(second->locks.at(0).token > first);
  CHECK(client.error(znodes::multi{{znodes::guard{path, first}}}).is(fault::fenced));
  CHECK(client.error(locks::await_revoke{path, first}).is(locks::refusal_kind::not_held));
}

TEST_CASE("one client takes a lock, starts runs and reads their results") {
  blocking_client client{{.servers = test_settings().servers}};
  REQUIRE(tasks::job_handle{client, "deliver"}.define().ok());
  const std::vector<tasks::start_options> parcels(300);  // More than one page of results.
  const auto lock = client.lock("dispatch", 30s);
  if (!lock) FAIL(std::format("{}", lock.error()));
  const auto runs = tasks::job_handle{client, "deliver"}.start_many(parcels);
  if (!runs) FAIL(std::format("{}", runs.error()));

  // The handles have their own session. No worker runs, so only two runs end.
  REQUIRE(client.close_session().ok());
  REQUIRE(runs->at(1).request_cancel().ok());
  REQUIRE(runs->at(260).erase().ok());
  texts codes, expected(parcels.size(), "timed_out");
  expected[1] = "run_cancelled";
  expected[260] = "no_node";
  REQUIRE(runs->at(1).wait().ok());
  for (const auto& result : runs->results({.timeout = 0ms}))
    codes.push_back(result.error().code);
  CHECK(codes == expected);

  std::stop_source stopping;
  auto waiting = std::async([&] { return runs->results({}, stopping.get_token()); });
  stopping.request_stop();
  CHECK(waiting.get().at(0).error().is(fault::cancelled));
}

TEST_CASE("a lock ends with its scope, and a stopped waiter leaves the line") {
  test_client client;
  const locks::claims claims{.path = "/troupe/locks/scoped"};
  {
    const std::expected<lock_handle, call_error> held = client.lock("scoped");
    REQUIRE(held.has_value());
    CHECK(client.lock(claims.path, 0ms).error().is(locks::refusal_kind::busy));
    std::stop_source stopping;
    auto waiting =
        std::async([&] { return client.lock("scoped", wait_forever, stopping.get_token()); });
    while (client.ok(claims).claims.size() < 2)
      REQUIRE(waiting.wait_for(1ms) == std::future_status::timeout);
    stopping.request_stop();
    const auto stopped = waiting.get().error();
    CHECK(stopped.is(fault::cancelled));
    CHECK(stopped.message.contains(claims.path));
    CHECK(client.lock("scoped", 1ms).error().message.contains(claims.path));
  }
  auto next = client.lock("scoped", 60s);
  REQUIRE(next.ok());
  CHECK(next->release().ok());
  CHECK(client.ok(claims).claims.empty());
}

TEST_CASE("a stopped call is not sent, and errors and ids can be formatted") {
  test_client client;
  std::stop_source stopping;
  stopping.request_stop();
  const auto stopped = client.call(znodes::create{"/stopped"}, stopping.get_token());
  CHECK(std::format("{}", stopped.error()).starts_with("cancelled: "));
  CHECK_FALSE(client.ok(znodes::exists{"/stopped"}).stat.has_value());
  CHECK(std::format("{:>5} {}", zxid{26}, client.id()) == " 0x1a " + to_string(client.id()));
}

TEST_CASE("a destroyed client has released its locks") {
  const locks::acquire acquire{.locks = {{.path = "/troupe/locks/dropped"}}};
  test_client{}.ok(acquire);
  test_client{}.ok(acquire);
}

TEST_CASE("calls fail after a close, and at a missing mount") {
  test_client client;
  const auto missing = client.error(queues::stats{.queue = "q", .mount = "/nowhere"});
  CHECK(missing.is(fault::no_node));
  CHECK_THAT(missing.message, Catch::Contains("/nowhere"));
  CHECK(client.close_session().ok());
  CHECK(client.error(queues::stats{"q"}).is(fault::session_lost));
  CHECK(client.error(znodes::get{"/"}).is(fault::session_lost));
}

TEST_CASE("calls fail if no server has ever answered, and name the servers") {
  blocking_client client{{.servers = {"127.0.0.1:0"}, .session_timeout = 200ms}};
  const auto put = client.call(queues::put{.queue = "orders"});
  REQUIRE_FALSE(put.ok());
  REQUIRE_THAT(put.error().message, Catch::Contains("opened at 127.0.0.1:0 within 200 ms"));
  const auto read = client.call(znodes::get{"/"});
  REQUIRE_FALSE(read.ok());
  CHECK(read.error().is(fault::connection_lost));
}

TEST_CASE("a queue takes one message or a batch") {
  test_client client;
  const auto before = std::chrono::system_clock::now() - 1h;
  client.ok(queues::put{.queue = "orders", .data = "one"});
  client.ok(
      queues::put{.queue = "orders", .messages = {{.data = "two"}, {.data = "late", .delay = 1h}}});
  const auto taken = client.ok(queues::take{.queue = "orders", .max = 5, .wait = 60s}).messages;
  REQUIRE(taken.size() == 2);
  CHECK(taken[0].data == "one");
  CHECK(taken[0].put_at > before);
  client.ok(queues::ack{.queue = "orders", .receipt = taken[0].receipt});
  const auto stats = client.ok(queues::stats{"orders"});
  CHECK(stats.in_flight == 1);
  CHECK(stats.delayed == 1);
}

TEST_CASE("the members of release 0.3.0 keep their positions") {
  CHECK(tasks::list_jobs{"after", "search", "/m"}.mount == "/m");
  CHECK(tasks::register_{"w", "", 1, 0, {}, {}, false, {}, 5s, "/m"}.mount == "/m");
  CHECK(tasks::worker_facts{"w", 1, 0, {}, {}, false, {}, 77}.session == 77);
}

TEST_CASE("every other recipe answers at its default mount") {
  test_client client;
  client.ok(topics::publish{.topic = "news", .data = "hello"});
  CHECK(client.ok(topics::read{.topic = "news", .offset = 0}).messages.at(0).data == "hello");

  client.ok(configuration::set{.key = "limit", .data = "5"});
  CHECK(client.ok(configuration::get{"limit"}).data == "5");

  client.ok(services::register_{.service = "web", .address = "127.0.0.1", .port = 9000});
  CHECK(client.ok(services::pick{"web"}).port == 9000);

  CHECK(client.ok(sync::add{.name = "visits", .delta = 3}).value == 3);
  CHECK(client.ok(groups::join{.group = "cooks", .member = "ann", .wait = 60s}).joined);
  CHECK(client.ok(triggers::list{}).rules.empty());

  client.ok(tasks::define_job{.job = tasks::job{.name = "etl", .tasks = {{.name = "fetch"}}}});
  CHECK(client.ok(tasks::start_run{.job = "etl", .key = "first"}).started);
  CHECK(client.ok(tasks::list_runs{.job = "etl", .state = tasks::state::active}).runs.size() == 1);
}

}  // namespace troupe
