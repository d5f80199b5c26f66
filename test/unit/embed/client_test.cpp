#include <algorithm>
#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <thread>

#include "test/unit/embed/fixture.hpp"

using namespace troupe;
using namespace std::chrono_literals;
using test::application;
using test::scratch;
using test::server;

namespace {

/// What happened, in order, told by one thread and waited for by another.
class diary {
public:
  void write(const std::string& line) {
    const std::lock_guard guard{mutex_};
    lines_.push_back(line);
    changed_.notify_all();
  }
  /// All lines, as soon as there are `count`, or fewer after a minute.
  std::vector<std::string> read(std::size_t count) {
    std::unique_lock lock{mutex_};
    changed_.wait_for(lock, 1min, [&] { return lines_.size() >= count; });
    return lines_;
  }

private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<std::string> lines_;
};

struct world {
  application app;
  scratch directory;
  embed::deployment troupe{app.system, server(directory.path)};
};

std::string name_of(event_kind kind) {
  switch (kind) {
  case event_kind::node_created:
    return "created ";
  case event_kind::node_deleted:
    return "deleted ";
  case event_kind::node_data_changed:
    return "changed ";
  case event_kind::node_children_changed:
    return "children of ";
  }
  return "? ";
}

}  // namespace

TEST_CASE("embed client: a session timeout above the deployment's maximum is refused") {
  world here;
  blocking_client client{here.troupe, {}, 24h};
  const auto read = client.call(znodes::get{"/"});
  REQUIRE_FALSE(read);
  CHECK_THAT(read.error().message, Catch::Contains("the server allows at most"));
}

TEST_CASE("embed client: every operation, and what it says when it is refused") {
  world here;
  auto client = test::open_client(here.troupe);
  REQUIRE(client);
  CHECK(client->id());
  CHECK_THROWS_AS(client->session(), std::logic_error);
  using troupe::client::fault;
  CHECK(client->call(znodes::create{"/a", "one"})->path == "/a");
  CHECK(client->call(znodes::create{"/a"}).error().is(fault::node_exists));
  CHECK(client->call(znodes::create{.path = "/a/b-", .sequential = true})->path ==
        "/a/b-0000000000");
  const auto changed = client->call(znodes::set{"/a", "two"});
  CHECK(changed->stat.version == 1);
  CHECK(client->seen().value >= changed->stat.mzxid.value);
  CHECK(client->call(znodes::set{"/a", "three", 0}).error().is(fault::bad_version));
  CHECK(client->call(znodes::get{"/a"})->data == "two");
  CHECK(client->call(znodes::get{"/b"}).error().path == "/b");
  CHECK(client->call(znodes::exists{"/a"})->stat->num_children == 1);
  CHECK_FALSE(client->call(znodes::exists{"/b"})->stat);
  CHECK(client->call(znodes::children{"/a"})->names == std::vector<std::string>{"b-0000000000"});
  CHECK(client->call(znodes::delete_{"/a"}).error().is(fault::not_empty));
  CHECK(client->call(znodes::delete_{"/a/b-0000000000"}));
  CHECK(client->call(znodes::delete_{"/"}).error().is(fault::bad_arguments));
}

TEST_CASE("embed client: a multi is done as a whole or not at all") {
  world here;
  auto client = test::open_client(here.troupe);
  REQUIRE(client);
  const auto done =
      client->call(znodes::multi{.steps = {znodes::create{"/a"}, znodes::create{"/b"}}});
  REQUIRE(done);
  CHECK(done->steps.at(1).path == "/b");
  const auto refused =
      client->call(znodes::multi{.steps = {znodes::delete_{"/a"}, znodes::set{"/none"}}});
  REQUIRE_FALSE(refused);
  CHECK(refused.error().is(troupe::client::fault::no_node));
  CHECK(refused.error().path == "/none");
  CHECK(client->call(znodes::exists{"/a"})->stat);
}

TEST_CASE("embed client: watches call back in order, on a thread where operations work") {
  world here;
  diary lines;
  std::unique_ptr<blocking_client> watching;
  client::listener how;
  how.on_event = [&](const client::event& what) {
    lines.write(name_of(what.kind) + what.path);
    if (what.kind != event_kind::node_created) return;
    const auto node = watching->call(znodes::get{.path = what.path, .watch = true});
    lines.write(node ? node->data : node.error().message);
  };
  watching = test::open_client(here.troupe, how);
  REQUIRE(watching);
  auto writing = test::open_client(here.troupe);
  REQUIRE_FALSE(watching->call(znodes::exists{.path = "/a", .watch = true})->stat);
  REQUIRE(watching->call(znodes::children{.path = "/", .watch = true}));
  REQUIRE(writing->call(znodes::create{"/a", "one"}));
  const auto found = lines.read(3);
  // The callback reads while further events come in, but it is not called for them meanwhile.
  CHECK(found == std::vector<std::string>{"created /a", "one", "children of /"});
  REQUIRE(writing->call(znodes::set{"/a", "two"}));
  CHECK(lines.read(4).back() == "changed /a");
  REQUIRE(watching->call(znodes::add_watch{.path = "/", .recursive = true}));
  REQUIRE(writing->call(znodes::set{"/a", "three"}));
  REQUIRE(writing->call(znodes::delete_{"/a"}));
  CHECK(lines.read(6).back() == "deleted /a");
  REQUIRE(watching->call(znodes::remove_watches{"/"}));
  REQUIRE(writing->call(znodes::create{"/b"}));
  CHECK(lines.read(6).size() == 6);
}

TEST_CASE("embed client: its session goes with it, or with close, and others see it") {
  world here;
  diary lines;
  client::listener how;
  how.on_event = [&](const client::event& what) { lines.write(name_of(what.kind) + what.path); };
  auto watching = test::open_client(here.troupe, how);
  {
    auto gone = test::open_client(here.troupe);
    REQUIRE(gone->call(znodes::create{.path = "/e", .kind = node_kind::ephemeral}));
    REQUIRE(watching->call(znodes::exists{.path = "/e", .watch = true})->stat);
  }
  CHECK(lines.read(1).back() == "deleted /e");
  bool lost = false;
  how.on_state = [&](client::session_state state) {
    if (state == client::session_state::lost) lost = true;
  };
  {
    auto closed = test::open_client(here.troupe, how);
    REQUIRE(closed->call(znodes::create{.path = "/e", .kind = node_kind::ephemeral}));
    REQUIRE(closed->close_session());
    CHECK_FALSE(watching->call(znodes::exists{"/e"})->stat);
    CHECK(closed->call(znodes::create{"/e"}).error().is(troupe::client::fault::session_lost));
  }
  CHECK_FALSE(lost);
}

TEST_CASE("embed client: threads share a client, and each sees its own writes in order") {
  world here;
  auto client = test::open_client(here.troupe);
  std::vector<std::thread> threads;
  std::atomic<int> wrong = 0;
  for (int number = 0; number < 8; ++number) {
    threads.emplace_back([&, number] {
      const auto path = "/t" + std::to_string(number);
      if (!client->call(znodes::create{path})) ++wrong;
      for (int i = 0; i < 200; ++i) {
        const auto text = std::to_string(i);
        const auto changed = client->call(znodes::set{path, text, i});
        if (!changed || changed->stat.version != i + 1) ++wrong;
        if (client->call(znodes::get{path})->data != text) ++wrong;
      }
    });
  }
  for (auto& one : threads)
    one.join();
  CHECK(wrong == 0);
  CHECK(here.troupe.stop().clean);
}

TEST_CASE("embed client: a stop with operations in flight answers each, or tells") {
  application app;
  const scratch directory;
  std::map<std::string, bool> acknowledged;
  std::mutex mutex;
  for (int round = 0; round < 5; ++round) {
    embed::deployment troupe{app.system, server(directory.path)};
    std::vector<std::thread> threads;
    test::signal busy;
    std::atomic<int> lost = 0;
    std::atomic<int> total = 0;
    for (int number = 0; number < 4; ++number) {
      client::listener how;
      how.on_state = [&](client::session_state state) {
        if (state == client::session_state::lost) ++lost;
      };
      auto opened = test::open_client(troupe, how);
      REQUIRE(opened);
      threads.emplace_back([&, number, client = std::move(opened)] {
        while (true) {
          const auto path = "/r" + std::to_string(round) + "-" + std::to_string(number) + "-" +
                            std::to_string(total++);
          const auto done = client->call(znodes::create{path});
          const std::lock_guard guard{mutex};
          acknowledged[path] = done.ok();
          if (acknowledged.size() % 100 == 99) busy.set();
          if (!done) return;
        }
      });
    }
    CHECK(busy.wait());
    CHECK(troupe.stop().clean);
    for (auto& one : threads)
      one.join();
    CHECK(lost <= 4);
  }
  embed::deployment troupe{app.system, server(directory.path)};
  auto client = test::open_client(troupe);
  auto names = client->call(znodes::children{"/"})->names;
  for (const auto& [path, done] : acknowledged) {
    if (done) CHECK(std::find(names.begin(), names.end(), path.substr(1)) != names.end());
  }
}

TEST_CASE("embed client: is told when the deployment ends under it") {
  application app;
  const scratch directory;
  diary lines;
  client::listener how;
  how.on_state = [&](client::session_state state) { lines.write(std::string{to_string(state)}); };
  embed::deployment troupe{app.system, server(directory.path)};
  auto client = test::open_client(troupe, how);
  REQUIRE(client);
  CHECK(troupe.stop().clean);
  CHECK(lines.read(2) == std::vector<std::string>{"connected", "lost"});
  CHECK(client->lock("a").error().is(client::fault::session_lost));
  CHECK(client->call(znodes::get{"/"}).error().message == "the session is closed; open a new one");
}

TEST_CASE("embed client: what would wait for itself says so instead") {
  application app;
  const scratch directory;
  std::string open_refused;
  test::signal made, asked;
  std::unique_ptr<embed::deployment> troupe;
  embed::settings added;
  added.on_ready = [&] {
    made.wait();
    open_refused = blocking_client{*troupe}.call(znodes::get{"/"}).error().message;
    asked.set();
  };
  troupe = std::make_unique<embed::deployment>(app.system, server(directory.path), added);
  made.set();
  CHECK(asked.wait());
  CHECK(open_refused ==
        "cannot wait for an answer on a deployment's own thread; call from another thread");
}

TEST_CASE("embed client: a callback that throws is logged, and the next comes") {
  world here;
  diary lines;
  client::listener how;
  how.on_event = [&](const client::event& what) {
    lines.write(what.path);
    throw std::runtime_error{"not today"};
  };
  auto client = test::open_client(here.troupe, how);
  REQUIRE(client->call(znodes::add_watch{.path = "/", .recursive = true}));
  REQUIRE(client->call(znodes::create{"/a"}));
  REQUIRE(client->call(znodes::create{"/b"}));
  CHECK(lines.read(2) == std::vector<std::string>{"/a", "/b"});
}

TEST_CASE("embed client: many clients come and go") {
  world here;
  for (int i = 0; i < 300; ++i) {
    auto client = test::open_client(here.troupe);
    REQUIRE(client);
    REQUIRE(client->call(znodes::create{.path = "/e", .kind = node_kind::ephemeral}));
    REQUIRE(client->close_session());
  }
  CHECK(here.troupe.stop().clean);
}
