// Where calls of recipes go: here, to the leader's gateway, or nowhere yet.
#include <catch2/catch.hpp>

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <lock.capnp.h>

#include <troupe/sdk/recipe_codec.hpp>

#include "actors/gateway/rpc/actor_calls.hpp"
#include "actors/gateway/rpc/codec/recipe_link.hpp"
#include "actors/gateway/rpc/router/call_router.hpp"

using namespace troupe;
using namespace troupe::rpc;
using namespace std::chrono_literals;
using strings = std::vector<std::string>;

namespace {

std::string words(const remote_call& m) {
  return "call " + std::string{m.params.view()} + " of " + m.mount +
         (m.target.number ? " on " + std::to_string(m.target.number) : "");
}
std::string words(const remote_cancel&) { return "cancel"; }
std::string words(const remote_forget&) { return "forget"; }
std::string words(const remote_release& m) { return "release " + std::to_string(m.target.number); }
std::string words(const remote_answer& m) {
  return "answer " + std::to_string(static_cast<int>(m.what.error)) + " " +
         std::string{m.what.results.view()};
}

/// A gateway's router with its links, and no recipe in its process.
struct member {
  explicit member(std::uint32_t number)
      : id{number}, router({[] { return role::recipe::caller{}; },
                            [this](server_id to, std::uint64_t, const rpc::recipe_message& m) {
                              told.push_back(std::to_string(to.value) + ": " +
                                             std::visit([](auto& one) { return words(one); }, m));
                              sent.emplace_back(to, *codec::decode(codec::encode(m)));
                            },
                            [this] { ++retries; },
                            [this] { return ++generations; },
                            [this] { return now; },
                            {},
                            [this] { return elapsed; }}) {
    router.on(role::recipe::mounted{"/locks", {}});
  }

  std::uint64_t call(const std::string& params, recipe_capability target = {},
                     std::uint64_t request_id = 0, call_origin origin = {}) {
    struct sink final : recipe_sink {
      explicit sink(strings& to) : into(to) {}
      void answered(role::recipe::answered&& with, std::uint64_t generation) override {
        into.push_back(std::to_string(static_cast<int>(with.error)) + " " +
                       std::string{with.results.view()} +
                       (with.capabilities.empty() ? "" : " in " + std::to_string(generation)));
      }
      strings& into;
    };
    role::recipe::call made;
    made.params = blob{std::string_view{params}};
    made.session = {7};
    made.request_id = request_id;
    return router.start(origin, "/locks", target, std::move(made), std::make_unique<sink>(answers));
  }
  strings take() { return std::exchange(told, {}); }
  /// Drops a capability.
  void drop(std::uint64_t capability) {
    router.release("/locks", {capability, 9}, std::make_shared<release>(*this));
  }
  struct release final : recipe_release {
    explicit release(member& whose) : of(whose) { ++of.dropping; }
    ~release() override { --of.dropping; }
    void lost() override { ++of.lost; }
    member& of;
  };
  std::uint64_t newest_release() const {
    return std::get<remote_release>(sent.back().second).number;
  }
  /// The number of the newest call that was sent.
  std::uint64_t newest() const {
    for (auto one = sent.rbegin(); one != sent.rend(); ++one)
      if (const auto* made = std::get_if<remote_call>(&one->second)) return made->number;
    return 0;
  }
  void answer(std::uint32_t from, std::uint64_t number, error_code error,
              std::vector<std::uint64_t> capabilities = {}, zxid shows = {}) {
    router.received(
        server_id{from},
        remote_answer{{number, error, {}, blob{std::string_view{"done"}}, capabilities, shows}, 9});
  }

  server_id id;
  strings told, answers;
  std::vector<std::pair<server_id, rpc::recipe_message>> sent;
  int retries = 0, dropping = 0, lost = 0;
  std::uint64_t generations = 0;
  monotonic_time now;
  std::optional<wall_time> elapsed;
  call_router router;
};

}  // namespace

TEST_CASE("recipe calls: wait for a leader and a link to it") {
  member m{1};
  m.call("a");
  CHECK(m.take().empty());
  m.router.leader_is(server_id{2}, false);
  CHECK(m.take().empty());
  m.router.link_up(server_id{3}, 5);
  CHECK(m.take().empty());
  m.router.link_up(server_id{2}, 6);
  CHECK(m.take() == strings{"2: call a of /locks"});
  m.answer(2, m.newest(), error_code::ok);
  CHECK(m.answers == strings{"0 done"});
  CHECK(m.router.calls().own_calls() == 0);
}

TEST_CASE("recipe calls: are made again where the next leader is, and old answers do not count") {
  member m{1};
  m.router.link_up(server_id{2}, 5);
  m.router.link_up(server_id{3}, 6);
  m.router.leader_is(server_id{2}, false);
  m.call("a");
  const auto first = m.newest();
  m.router.leader_is(std::nullopt, false);
  m.router.leader_is(server_id{3}, false);
  CHECK(m.take() == strings{"2: call a of /locks", "2: forget", "3: call a of /locks"});
  m.answer(2, first, error_code::ok);
  CHECK(m.answers.empty());
  // The same leader again: an answer to the first attempt is none to the third.
  m.router.leader_is(server_id{2}, false);
  m.answer(2, first, error_code::ok);
  CHECK(m.answers.empty());
  m.answer(2, m.newest(), error_code::ok, {4});
  CHECK(m.answers == strings{"0 done in 9"});
}

TEST_CASE("recipe calls: stamps grow, also if the clock goes back, and each attempt has them") {
  member m{1};
  m.router.link_up(server_id{2}, 5);
  m.router.leader_is(server_id{2}, false);
  for (const int elapsed_ms : {0, 7, 7, 5}) {
    if (elapsed_ms != 0) m.elapsed = wall_time{elapsed_ms};
    m.call("a");
  }
  m.router.link_up(server_id{2}, 6);
  std::vector<std::uint64_t> stamps;
  for (const auto& [to, message] : m.sent)
    if (const auto* call = std::get_if<remote_call>(&message)) stamps.push_back(call->arrival);
  CHECK(stamps == std::vector<std::uint64_t>{0, 7000, 7001, 7002, 0, 7000, 7001, 7002});
}

TEST_CASE("recipe calls: the refusal of a repetition leaves the first attempt's outcome unknown") {
  const auto told = [](bool fails_over, error_code error, refusal_facts about = {},
                       std::uint64_t generation = 9) {
    member m{1};
    m.router.link_up(server_id{2}, 5);
    m.router.link_up(server_id{3}, 6);
    m.router.leader_is(server_id{2}, false);
    m.call("a", {}, 1);
    if (fails_over) m.router.leader_is(server_id{3}, false);
    const remote_answer refusal{{m.newest(), error, {}, {}, {}, {}, std::move(about)}, generation};
    m.router.received(server_id{fails_over ? 3U : 2U}, *codec::decode(codec::encode(refusal)));
    return static_cast<error_code>(std::stoi(m.answers.at(0)));
  };
  for (const auto error : {error_code::throttled, error_code::not_read_only, error_code::no_auth,
                           error_code::quarantined, error_code::unimplemented}) {
    CHECK(told(false, error) == error);
    CHECK(told(true, error) == error_code::operation_timeout);
    CHECK(told(true, error, {.after_lookup = true}) == error);
  }
  CHECK(told(true, error_code::not_read_only, {.limit = 100}) == error_code::not_read_only);
  CHECK(told(true, error_code::no_node) == error_code::no_node);
  // The new leader lacks the recipe.
  CHECK(told(true, error_code::no_node, {}, 0) == error_code::operation_timeout);
}

TEST_CASE("recipe calls: a wait that goes on at the next leader has what is left of its time") {
  const auto left = [](std::int64_t timeout_ms, nanoseconds before, std::uint64_t request_id = 1) {
    member m{1};
    const auto params = sdk::write_params<api::Locks::AcquireParams>([&](auto all) {
      all.initCall().setTimeoutMs(timeout_ms);
      all.initWho().setOwner("me");
    });
    m.router.link_up(server_id{2}, 5);
    m.router.leader_is(server_id{2}, false);
    m.call(std::string{params.view()}, {}, request_id);
    CHECK(std::get<remote_call>(m.sent.back().second).params == params);
    m.now = m.now + before;
    m.router.link_up(server_id{3}, 6);
    m.router.leader_is(server_id{3}, false);
    return sdk::read_params<api::Locks::AcquireParams>(
        std::get<remote_call>(m.sent.back().second).params, [](auto all) {
          CHECK(all.getWho().getOwner() == "me");
          return all.getCall().getTimeoutMs();
        });
  };
  CHECK(left(10'000, 8s) == 2'000);
  CHECK(left(10'000, 12s) == 1);
  CHECK(left(-1, 8s) == -1);
  CHECK(left(0, 8s) == 0);
  CHECK(left(10'000, 0s) == 10'000);
  CHECK(left(10'000, 8s, 0) == 10'000);  // nothing else would say which call it is
}

TEST_CASE("recipe calls: an answer waits until this server has what it shows") {
  member m{1};
  m.router.link_up(server_id{2}, 5);
  m.router.leader_is(server_id{2}, false);
  m.router.applied_is(zxid{7});
  m.call("a");
  m.answer(2, m.newest(), error_code::ok, {}, zxid{9});
  m.call("b");
  m.answer(2, m.newest(), error_code::no_node, {}, zxid{8});
  CHECK(m.answers.empty());
  m.router.applied_is(zxid{8});
  CHECK(m.answers == strings{"-101 done"});
  m.router.applied_is(zxid{12});
  CHECK(m.answers == strings{"-101 done", "0 done"});
  m.call("c");
  m.answer(2, m.newest(), error_code::ok, {}, zxid{12});
  CHECK(m.answers.size() == 3);
  // The leader is lost before: whoever leads next is asked, and that answer counts.
  m.call("d");
  m.answer(2, m.newest(), error_code::ok, {}, zxid{13});
  m.router.leader_is(std::nullopt, false);
  m.router.applied_is(zxid{20});
  CHECK(m.answers.size() == 3);
  m.router.leader_is(server_id{2}, false);
  m.answer(2, m.newest(), error_code::ok, {}, zxid{14});
  CHECK(m.answers.size() == 4);
  CHECK(m.router.calls().own_calls() == 0);
}

TEST_CASE("recipe calls: what nobody waits for is given back before it could be shown") {
  member m{1};
  m.router.link_up(server_id{2}, 5);
  m.router.leader_is(server_id{2}, false);
  const auto held_back = m.call("a");
  m.answer(2, m.newest(), error_code::ok, {11}, zxid{9});
  CHECK(m.take() == strings{"2: call a of /locks"});
  m.router.cancel(held_back, nullptr);
  CHECK(m.take() == strings{"2: release 11"});
  m.router.cancel(m.call("b"), nullptr);
  m.answer(2, m.newest(), error_code::ok, {12}, zxid{9});
  CHECK(m.take() == strings{"2: call b of /locks", "2: cancel", "2: release 12"});
  m.router.applied_is(zxid{9});
  CHECK((m.answers.empty() && m.take().empty()));
}

TEST_CASE("recipe calls: an HTTP client that leaves a held answer keeps the grant for its retry") {
  member m{1};
  m.router.link_up(server_id{2}, 5);
  m.router.leader_is(server_id{2}, false);
  const auto held_back = m.call("a", {}, 1, {caller_kind::http, 1, 1});
  m.answer(2, m.newest(), error_code::ok, {11}, zxid{9});
  m.router.withdraw(held_back);
  m.router.applied_is(zxid{9});
  CHECK_THAT(m.take(), !Catch::VectorContains(std::string{"2: release 11"}));
  CHECK(m.answers.empty());
  CHECK(m.router.calls().own_calls() == 0);
}

TEST_CASE("recipe calls: go again when the link was lost, with what was cancelled meanwhile") {
  member m{1};
  m.router.link_up(server_id{2}, 5);
  m.router.leader_is(server_id{2}, false);
  const auto call = m.call("a");
  m.call("b");
  m.router.link_down(server_id{2}, 5);
  m.take();
  m.router.cancel(call, nullptr);
  CHECK(m.take().empty());
  m.router.link_up(server_id{2}, 7);
  CHECK(m.take() == strings{"2: call a of /locks", "2: cancel", "2: call b of /locks"});
  // What it got after all is given back.
  const auto& again = std::get<remote_call>((m.sent.end() - 3)->second);
  CHECK(again.is_cancelled);
  m.answer(2, again.number, error_code::ok, {11, 12});
  CHECK(m.take() == strings{"2: release 11", "2: release 12"});
  CHECK(m.answers.empty());
}

TEST_CASE("recipe calls: a leader that was out of sight for a moment keeps no call twice") {
  member m{1};
  m.router.link_up(server_id{2}, 5);
  m.router.leader_is(server_id{2}, false);
  const auto call = m.call("a");
  m.router.leader_is(std::nullopt, false);
  m.router.leader_is(server_id{2}, false);
  CHECK(m.take() == strings{"2: call a of /locks", "2: forget", "2: call a of /locks"});
  // Given up while nobody leads: the leader that comes back hears nothing of it any more.
  m.router.leader_is(std::nullopt, false);
  m.router.forget(call);
  m.router.leader_is(server_id{2}, false);
  CHECK(m.take() == strings{"2: forget"});
  CHECK(m.router.calls().own_calls() == 0);
}

TEST_CASE("recipe calls: what was cancelled when the lead was lost may have been done") {
  member m{1};
  m.router.link_up(server_id{2}, 5);
  m.router.leader_is(server_id{2}, false);
  m.router.cancel(m.call("a"), nullptr);
  m.answer(2, m.newest(), error_code::not_leader);
  CHECK(m.retries == 1);
  m.take();
  m.router.leader_is(server_id{3}, false);
  m.router.link_up(server_id{3}, 6);
  CHECK(m.take() == strings{"3: call a of /locks", "3: cancel"});
  m.answer(3, m.newest(), error_code::ok, {11});
  CHECK(m.take() == strings{"3: release 11"});
  CHECK(m.answers.empty());
}

TEST_CASE("recipe calls: a cancellation is lost only if the new leader's recipe has not seen it") {
  const auto error = GENERATE(error_code::operation_timeout, error_code::throttled);
  member m{1};
  m.router.link_up(server_id{2}, 5);
  m.router.link_up(server_id{3}, 6);
  m.router.leader_is(server_id{2}, false);
  const auto call = m.call("a");
  m.router.leader_is(server_id{3}, false);
  m.router.cancel(call, std::make_shared<member::release>(m));
  m.answer(3, m.newest(), error);
  CHECK(m.lost == (error == error_code::throttled ? 1 : 0));
}

TEST_CASE("recipe calls: what is dropped is given back by who gave it, or lost") {
  member m{1};
  m.drop(4);  // nobody leads
  CHECK(m.lost == 1);
  m.router.link_up(server_id{2}, 5);
  m.router.leader_is(server_id{2}, false);
  m.drop(5);
  CHECK(m.take() == strings{"2: release 5"});
  CHECK(m.dropping == 1);
  m.answer(2, m.newest_release(), error_code::ok);
  CHECK((m.dropping == 0 && m.lost == 1));
  m.drop(6);
  m.answer(2, m.newest_release(), error_code::operation_timeout);
  CHECK(m.lost == 2);
  m.drop(7);
  m.router.link_down(server_id{2}, 5);
  CHECK(m.lost == 3);
  m.router.link_up(server_id{2}, 6);
  m.drop(8);
  m.take();
  m.router.leader_is(server_id{3}, false);
  CHECK((m.lost == 4 && m.dropping == 0 && m.take().empty()));
}

TEST_CASE("recipe calls: what a cancelled one got is waited for") {
  member m{1};
  m.router.link_up(server_id{2}, 5);
  m.router.leader_is(server_id{2}, false);
  m.router.cancel(m.call("a"), std::make_shared<member::release>(m));
  m.answer(2, m.newest(), error_code::not_leader);
  m.router.retry();
  CHECK((m.dropping == 1 && m.lost == 0));
  m.answer(2, m.newest(), error_code::ok, {11, 12});
  CHECK((m.dropping == 1 && m.lost == 0));
  const std::vector gifts(m.sent.end() - 2, m.sent.end());
  for (const auto& [to, one] : gifts)
    m.answer(2, std::get<remote_release>(one).number, error_code::ok);
  CHECK((m.dropping == 0 && m.lost == 0));
}

TEST_CASE("recipe calls: what nobody has heard of yet is cancelled without a word") {
  member m{1};
  m.router.cancel(m.call("a"), nullptr);
  m.router.forget(m.call("b"));
  CHECK(m.router.calls().own_calls() == 0);
  m.router.link_up(server_id{2}, 5);
  m.router.leader_is(server_id{2}, false);
  CHECK(m.take().empty());
}

TEST_CASE("recipe calls: one that is not the leader any more is asked again in a moment") {
  member m{1};
  m.router.link_up(server_id{2}, 5);
  m.router.leader_is(server_id{2}, false);
  m.call("a");
  m.answer(2, m.newest(), error_code::not_leader);
  CHECK(m.retries == 1);
  CHECK(m.answers.empty());
  m.take();
  m.router.retry();
  CHECK(m.take() == strings{"2: call a of /locks"});
}

TEST_CASE("recipe calls: capabilities of a generation that has ended do nothing") {
  member m{1};
  m.router.leader_is(std::nullopt, true);
  m.call("a", {77, 1});
  CHECK(m.answers == strings{"-7 "});
  m.router.received(server_id{2}, remote_call{5, "/locks", {77, 1}, 0, 0, {}, {7}, nullptr});
  m.router.link_up(server_id{2}, 5);
  m.router.received(server_id{2}, remote_call{5, "/locks", {77, 1}, 0, 0, {}, {7}, nullptr});
  CHECK(m.take() == strings{"2: answer -7 "});
  m.router.received(server_id{2}, remote_call{6, "/none", {}, 0, 0, {}, {7}, nullptr});
  CHECK(m.take() == strings{"2: answer -101 "});
  m.router.leader_is(server_id{3}, false);
  m.router.received(server_id{2}, remote_call{7, "/locks", {}, 0, 0, {}, {7}, nullptr});
  m.router.received(server_id{2}, remote_release{8, "/locks", {1, 1}});
  CHECK(m.take() == strings{"2: answer -1001 ", "2: answer -1001 "});
}

TEST_CASE("recipe calls: the leader forgets those of a server whose link is gone") {
  member m{1};
  m.router.leader_is(std::nullopt, true);
  m.router.link_up(server_id{2}, 5);
  m.router.received(server_id{2}, remote_call{5, "/locks", {}, 0, 0, {}, {7}, nullptr});
  m.router.received(server_id{2}, remote_call{6, "/locks", {}, 0, 0, {}, {7}, nullptr});
  CHECK(m.router.calls().hosted_calls() == 2);
  m.router.received(server_id{2}, remote_forget{5});
  CHECK(m.router.calls().hosted_calls() == 1);
  m.router.link_down(server_id{2}, 4);
  CHECK(m.router.calls().hosted_calls() == 1);
  m.router.link_down(server_id{2}, 5);
  CHECK(m.router.calls().hosted_calls() == 0);
}

TEST_CASE("recipe calls: a member's call is answered after its cancellation, and never retried") {
  member m{1};
  m.router.leader_is(std::nullopt, true);
  m.router.link_up(server_id{2}, 5);
  const remote_call call{5, "/locks", {}, 0, 0, {}, {7}, nullptr};
  const auto number = [&] { return m.router.calls().number_of({caller_kind::member, 2, 5}); };
  m.router.received(server_id{2}, call);
  role::recipe::answered stale{number(), error_code::no_auth, {}, {}, {}};
  m.router.received(server_id{2}, call);  // A faulty member reuses the number.
  m.router.on(stale);
  m.router.received(server_id{2}, remote_cancel{5});
  role::recipe::answered granted{number(), error_code::ok, {}, {}, {11}};
  m.router.on(granted);
  CHECK(m.take() == strings{"2: answer 0 "});
  m.router.received(server_id{2}, call);
  m.router.on(role::recipe::mounted{"/locks", {}});
  CHECK(m.take() == strings{"2: answer -1001 "});
  CHECK((m.router.calls().hosted_calls() == 0 && m.retries == 0));
}

TEST_CASE("recipe pages: are asked for where somebody leads, and never wait for that") {
  member m{1};
  request_page(m.router, {{}, 1, "/locks/a"});
  CHECK(m.router.calls().own_calls() == 0);
  m.router.link_up(server_id{2}, 5);
  m.router.leader_is(server_id{2}, false);
  request_page(m.router, {{}, 2, "/locksmith"});
  CHECK(m.take().empty());
  request_page(m.router, {{}, 3, "/locks/a"});
  CHECK(m.take() == strings{"2: call /locks/a of /locks"});
  const auto& asked = std::get<remote_call>(m.sent.back().second);
  CHECK((asked.interface_id == role::recipe::page_interface && asked.session == session_id{}));
  m.answer(2, m.newest(), error_code::ok);
  CHECK(m.router.calls().own_calls() == 0);
}

TEST_CASE("recipe calls: an era ends with the epoch, and with a recipe that is made anew") {
  member m{1};
  const auto first = m.router.mounts().era();
  m.router.epoch_is(3);  // the first that is heard of
  m.router.epoch_is(3);
  CHECK(m.router.mounts().era() == first);
  m.router.epoch_is(4);
  const auto second = m.router.mounts().era();
  CHECK(second != first);
  m.router.on(role::recipe::mounted{"/other", {}});
  CHECK(m.router.mounts().era() == second);
  m.router.leader_is(std::nullopt, true);
  role::recipe::answered lease{m.call("acquire"), error_code::ok, {}, {}, {1}};
  m.router.on(lease);
  m.router.on(role::recipe::mounted{"/other", {}});
  m.router.unmount("/other");
  CHECK(m.router.mounts().era() == second);  // That recipe has given no capability.
  m.router.on(role::recipe::mounted{"/locks", {}});
  CHECK(m.router.mounts().era() != second);
}

TEST_CASE("recipe calls: the open calls of a removed recipe fail") {
  member m{1};
  m.router.leader_is(std::nullopt, true);
  m.call("waits");
  m.router.unmount("/locks");
  m.call("new");
  const auto told = [](error_code error) { return std::to_string(static_cast<int>(error)) + " "; };
  CHECK(m.answers == strings{told(error_code::operation_timeout), told(error_code::no_node)});
  CHECK(m.router.calls().own_calls() == 0);
  CHECK(m.router.mounts().list().empty());
}
