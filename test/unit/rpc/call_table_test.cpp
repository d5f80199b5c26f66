// The states of a call, the table of its records, and the tables that routing reads.
#include <catch2/catch.hpp>

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/sdk/pacer.hpp>

#include "actors/gateway/rpc/router/call_table.hpp"
#include "actors/gateway/rpc/router/mount_table.hpp"
#include "test/support/child_process.hpp"

using namespace troupe;

namespace {

using call_numbers_list = std::vector<std::uint64_t>;

rpc::call_progress progress_after(std::initializer_list<rpc::call_event> events) {
  rpc::call_progress progress;
  for (const auto event : events)
    progress.apply(event);
  return progress;
}

rpc::call_record& add_call(rpc::call_table& table, rpc::call_origin origin = {},
                           session_id session = {}) {
  rpc::call_record call{origin, "/locks", {}};
  call.request.session = session;
  return table.add(std::move(call));
}

rpc::remote_answer answer_at(zxid shown) { return {{0, error_code::ok, {}, {}, {}, shown}}; }

struct silent_sink final : rpc::recipe_sink {
  void answered(role::recipe::answered&&, std::uint64_t) override {}
};

struct silent_auditor final : sdk::auditor {
  void record(audit_record) override {}
  std::string method_name(const std::string&, std::uint64_t, std::uint16_t) override { return {}; }
};

}  // namespace

TEST_CASE("call states: only an interruption makes a call doubtful, and a cancellation stays") {
  using enum rpc::call_event;
  CHECK(progress_after({cancel}).state() == rpc::call_state::ended);
  CHECK_FALSE(progress_after({forward, hold, end}).is_in_doubt());
  const auto repeated = progress_after({forward, cancel, hold, interrupt, run, interrupt, forward});
  CHECK(repeated.state() == rpc::call_state::forwarded);
  CHECK((repeated.is_cancelled() && repeated.is_in_doubt() && repeated.attempt() == 2));
  // A call whose attempt was lost may hold a lock, so its cancellation must reach a leader.
  CHECK(progress_after({run, interrupt, cancel}).needs_leader());
}

TEST_CASE("call states: a call has one attempt at a time, and every state can end") {
  using enum rpc::call_state;
  for (const auto state : {unsent, local, forwarded, held, retrying, hosted}) {
    const bool is_waiting = state == unsent || state == retrying;
    CHECK(rpc::next_state(state, rpc::call_event::run).has_value() == is_waiting);
    CHECK(rpc::next_state(state, rpc::call_event::forward).has_value() == is_waiting);
    CHECK(rpc::next_state(state, rpc::call_event::cancel).has_value());
    CHECK(rpc::next_state(state, rpc::call_event::end) == ended);
  }
  CHECK_FALSE(rpc::next_state(hosted, rpc::call_event::interrupt));
  CHECK_FALSE(rpc::next_state(ended, rpc::call_event::end));
}

TEST_CASE("call table: only the current attempt, at its own member, can be answered") {
  rpc::call_table table;
  auto& call = add_call(table);
  table.forward(call, {server_id{2}, 5});
  const auto first = call.attempt_id();
  CHECK(table.find_attempt(server_id{2}, first) == &call);
  CHECK(table.find_attempt(server_id{3}, first) == nullptr);
  table.interrupt(call);
  CHECK(table.find_attempt(server_id{2}, first) == nullptr);
  table.forward(call, {server_id{2}, 6});
  CHECK(table.find_attempt(server_id{2}, first) == nullptr);
  table.hold(call, answer_at({9}));
  CHECK(table.find_attempt(server_id{2}, call.attempt_id()) == nullptr);
}

TEST_CASE("call table: held answers leave in the order of their zxids, or with their attempts") {
  rpc::call_table table;
  auto& later = add_call(table);
  auto& earlier = add_call(table);
  table.forward(later, {});
  table.forward(earlier, {});
  table.hold(later, answer_at({9}));
  table.hold(earlier, answer_at({8}));
  CHECK(table.first_held({7}) == nullptr);
  CHECK(table.first_held({9}) == &earlier);
  table.remove(earlier);
  CHECK(table.first_held({9}) == &later);
  table.interrupt(later);
  CHECK(table.first_held({9}) == nullptr);
  CHECK(table.is_consistent());
}

TEST_CASE("call table: callers of different kinds may use the same numbers") {
  rpc::call_table table;
  const rpc::call_origin http{rpc::caller_kind::http, 2, 5};
  const rpc::call_origin peer{rpc::caller_kind::member, 2, 5};
  const rpc::call_origin actor{rpc::caller_kind::embedded, 2, 5};
  auto& from_http = add_call(table, http, {7});
  table.host(add_call(table, peer));
  auto& older = add_call(table, actor, {7});
  const auto newer = add_call(table, actor, {7}).number();
  CHECK((table.own_calls() == 3 && table.hosted_calls() == 1));
  CHECK(table.http_calls_in({7}) == call_numbers_list{from_http.number()});
  table.remove(older);
  CHECK(table.number_of(actor) == newer);
  CHECK_FALSE(table.cancel(from_http));
  CHECK((table.number_of(http) == 0 && table.number_of(peer) != 0));
  CHECK_FALSE(table.has_http_sessions());
  CHECK(table.is_consistent());
  table.find(newer)->origin.number = 6;
  CHECK_FALSE(table.is_consistent());
}

TEST_CASE("call table: each planted bug ends the process") {
  const auto aborts = [](const std::string& text, auto bug) {
    const auto outcome = test::in_child([&] {
      rpc::call_table table;
      bug(table, add_call(table, {rpc::caller_kind::http, 1, 1}));
    });
    return outcome.aborted && outcome.says(text);
  };
  CHECK(aborts("table of transitions", [](auto& table, auto& call) {
    table.run(call);
    table.forward(call, {});
  }));
  CHECK(aborts("a release is sent once", [](auto& table, auto& call) {
    call.is_release = true;
    table.run(call);
    table.interrupt(call);
  }));
  CHECK(aborts("a cancelled call has no caller", [](auto& table, auto& call) {
    table.run(call);
    table.cancel(call);
    call.sink = std::make_unique<silent_sink>();
    table.interrupt(call);
  }));
  CHECK(aborts("held calls keep an answer", [](auto& table, auto& call) {
    table.forward(call, {});
    table.hold(call, {});
    call.answer.reset();
    table.cancel(call);
  }));
  CHECK(aborts("the audit line", [](auto& table, auto& call) {
    call.audit = std::make_unique<rpc::call_audit>(std::make_shared<silent_auditor>(),
                                                   audit_protocol::http, call.mount, call.request);
    table.run(call);
  }));
  CHECK(aborts("is not forwarded again", [](auto& table, auto&) {
    table.forward(add_call(table, {rpc::caller_kind::member, 2, 1}), {});
  }));
  CHECK(aborts("never reuses", [](auto& table, auto& call) { add_call(table, call.origin); }));
}

TEST_CASE("mount table: a capability is valid in its generation only") {
  std::uint64_t random = 0;
  rpc::mount_table mounts{[&] { return ++random; }};
  mounts.add({"/locks", {}}, true);
  const rpc::recipe_capability lease{4, mounts.generation("/locks")};
  CHECK_FALSE(mounts.refusal("/locks", lease));
  mounts.begin_generations();
  CHECK(mounts.refusal("/locks", lease).value().error == error_code::operation_timeout);
  CHECK_FALSE(mounts.refusal("/locks", {}));
  CHECK((mounts.mount_of("/locks/a") != nullptr && mounts.mount_of("/locksmith") == nullptr));
  mounts.remove("/locks", true);
  CHECK(mounts.refusal("/locks", {}).value().about.path == "/locks");
  CHECK(mounts.generation("/locks") == 0);
}

TEST_CASE("peer routes: messages and repeated results belong to one link") {
  std::vector<rpc::recipe_message> sent;
  rpc::peer_routes peers{[&](server_id, std::uint64_t, const rpc::recipe_message& message) {
    sent.push_back(message);
  }};
  const server_id peer{2};
  CHECK(peers.set_leader(peer, false));
  CHECK_FALSE(peers.set_leader(peer, false));
  CHECK_FALSE(peers.to_leader());
  peers.link_up({peer, 5});
  rpc::recipe_message call = rpc::remote_call{};
  peers.prepare(peer, call);
  const std::string large(sdk::large_payload_bytes, 'x');
  const auto bytes_of_answer = [&] {
    peers.answer(peer, {{1, error_code::ok, {}, blob{std::string_view{large}}, {}}});
    return std::get<rpc::remote_answer>(sent.back()).what.results.size();
  };
  CHECK(bytes_of_answer() == large.size());
  CHECK(bytes_of_answer() == 0);
  peers.link_up({peer, 6});
  CHECK(bytes_of_answer() == large.size());
  CHECK_FALSE(peers.link_down({peer, 5}));
  peers.send({peer, 5}, rpc::remote_cancel{1});
  CHECK(sent.size() == 3);
}
