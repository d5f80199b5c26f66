/// A message to a shipped recipe acts or refuses, and the contract finds an anonymous one.
#include <catch2/catch.hpp>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include <troupe/sdk/leases.hpp>
#include <troupe/sdk/typed_recipe.hpp>
#include <troupe/testing/memory_tree.hpp>
#include <troupe/testing/recipe_contract.hpp>
#include <troupe/testing/recipe_fixture.hpp>

#include "schemas/courier.capnp.h"
#include "test/unit/testing/logged.hpp"

namespace courier {
namespace {

namespace sdk = troupe::sdk;
using namespace std::chrono_literals;
using Catch::Contains;
using nlohmann::json;
using troupe::error_code;
using troupe::test::logged;
using texts = std::vector<std::string>;

constexpr auto courier_delay = 1h;
constexpr auto courier_lease = 3min;

void send_order(sdk::txn& txn, const json& order) {
  const std::string mount = order["mount"], target = order["target"];
  troupe::identities sender;
  if (order["sender"] == "server") sender = sdk::as_server;
  // The contract appends numbers to parameters.
  if (order["sender"].get<std::string>().starts_with("caller"))
    sender = txn.acting_caller(order["caller"].get<std::string>());
  for (const auto& id : order["ids"].get<texts>()) {
    const auto data = id + std::string(order["padding"].get<std::size_t>(), ' ');
    txn.log("courier_sent", {{std::string{"target"}, target}, {"bytes", data.size()}});
    txn.send({.mount = mount, .target = target, .id = id, .data = data, .sender = sender});
  }
}

void serve_send(sdk::txn& txn, Courier::SendParams::Reader params,
                Courier::SendResults::Builder results) {
  txn.require(txn.mount(), troupe::permission_write);
  txn.require_room();
  json order{{"mount", params.getMount().cStr()},   {"target", params.getTarget().cStr()},
             {"padding", params.getPadding()},      {"ids", json::array()},
             {"sender", params.getSender().cStr()}, {"caller", txn.stored_caller()}};
  for (const auto id : params.getIds())
    order["ids"].push_back(id.cStr());
  txn.put(txn.private_data() / "order", order.dump());
  const auto when = sdk::view_of(params.getWhen());
  if (when.empty()) send_order(txn, order);
  if (when == "timer") results.setTimer(txn.set_timer("later", "", txn.now() + courier_delay));
  if (when == "lease") sdk::renew_lease(txn, "lease", "only", courier_lease);
  if (when == "session end") txn.watch_session();
}

void define_courier(sdk::recipe& recipe) {
  recipe.serve(&Courier::Client::sendRequest, serve_send);
  recipe.serve(&Courier::Client::cancelRequest, [](sdk::txn& txn, auto params, auto) {
    txn.require(txn.mount(), troupe::permission_write);
    if (params.getTimer().size() > 0) txn.cancel_timer(sdk::view_of(params.getTimer()));
    txn.put(txn.private_data() / "cancelled", {});
  });
  const auto send_stored = [](sdk::txn& txn, const auto&) {
    send_order(txn, json::parse(txn.find(txn.private_data() / "order").value().data.view()));
  };
  recipe.on_timer("later", send_stored);
  recipe.on_session_end(send_stored);
  sdk::on_lease_end(
      recipe, "lease", [](sdk::txn&, const std::string&) { return courier_lease; }, send_stored);
}

void add_courier(sdk::catalog& types) {
  types.add(sdk::recipe_type(
      {.name = "recipe.courier", .summary = "Sends messages.", .define = define_courier}));
}

std::string libraries_of(const texts& plugins) {
  std::string list;
  for (const auto& plugin : plugins)
    list += (list.empty() ? "" : ", ") + ("{ path: \"" TROUPE_PLUGINS "/libtroupe_" + plugin) +
            ".so\" }";
  return list;
}

struct courier_world : troupe::testing::recipe_fixture {
  courier_world()
      : recipe_fixture(1, add_courier, "/courier", "type: recipe.courier",
                       "  queues: { type: recipe.queue, mount: /queues, max_messages: 3 }\n"
                       "  topics: { type: recipe.topic, mount: /topics }\n"
                       "  tasks: { type: recipe.scheduler, mount: /tasks }\n",
                       libraries_of({"queue", "topic", "scheduler"})) {
    admin().act_as(*sdk::as_server);
    run_for(1s);
    ask("/tasks", "define_job", {{"job", {{"name", "j"}, {"tasks", {{{"name", "a"}}}}}}});
  }

  troupe::testing::sim_client& admin() { return ensemble().client(3); }

  /// Returns the results, or `{"error": TEXT}`.
  json ask(const std::string& mount, const std::string& name, const json& params,
           const troupe::identities& caller = sdk::as_server) {
    const auto schema = ensemble().host().schema(1, mount).value();
    const auto& method = *schema.find(name).value();
    const auto message = schema.encode(method, params.dump(), ++request_id).value().message;
    const auto answer =
        ensemble()
            .call({mount, {method.interface_id, method.ordinal, method.name}, message, {}, caller})
            .value();
    if (answer.error == error_code::ok)
      return json::parse(schema.decode(method, answer.results).value());
    return {{"error", std::string{to_string(answer.error)} + ": " + answer.why}};
  }
  /// Returns the error, or an empty text.
  std::string send(const std::string& mount, const std::string& target, const texts& ids,
                   const json& more = {{"sender", "server"}},
                   const troupe::identities& caller = sdk::as_server) {
    json params{{"mount", mount}, {"target", target}, {"ids", ids}};
    params.update(more);
    return ask("/courier", "send", params, caller).value("error", "");
  }
  /// Returns the data of the queue's messages, or the keys of the job's runs.
  texts received(const std::string& mount) {
    run_for(1s);
    const auto page = mount == "/queues"   ? ask(mount, "peek", {{"queue", "j"}, {"max", 9}})
                      : mount == "/topics" ? ask(mount, "read", {{"topic", "j"}, {"max", 9}})
                                           : ask(mount, "list_runs", {{"job", "j"}});
    texts found;
    for (const auto& item : page.value(mount == "/tasks" ? "runs" : "messages", json::array()))
      found.push_back(item.at(mount == "/tasks" ? "key" : "data"));
    if (mount == "/tasks") std::ranges::sort(found);
    return found;
  }
  void administer(const troupe::access_op& op) {
    REQUIRE(admin().write(op).value().at(0).error == error_code::ok);
  }
  /// Switches access control on, and returns a user of the courier and of the objects named `j`.
  troupe::identities add_team() {
    using action = troupe::access_op::action;
    administer({.what = action::add_user, .user = "ann", .subjects = {{"sasl", "ann"}}});
    for (const auto* const path : {"/courier", "/queues/j", "/topics/j", "/tasks/jobs/j"}) {
      administer({.what = action::grant,
                  .role = "team",
                  .path = path,
                  .permissions = troupe::grant_read | troupe::grant_write});
    }
    administer({.what = action::assign_role, .user = "ann", .role = "team"});
    administer({.what = action::set_mode, .mode = troupe::access_mode::on});
    return std::make_shared<const std::vector<troupe::identity>>(
        std::vector<troupe::identity>{{"sasl", "ann"}, {"user", "ann"}});
  }
  /// Returns what the servers have logged meanwhile.
  std::string fire_timers() {
    for (std::uint32_t member = 1; member <= 3; ++member)
      ensemble().server(member).clock().suspend(courier_delay);
    return logged([&] { run_for(10s); });
  }

  std::uint64_t request_id = 0;
};

std::string courier_violations(const std::string& when, const std::string& sender) {
  using enum troupe::testing::call_effect;
  const json order{
      {"mount", "/queues"}, {"target", "q"}, {"ids", {"1"}}, {"sender", sender}, {"when", when}};
  const troupe::testing::recipe_contract contract{
      .add_types = add_courier,
      .plugins = libraries_of({"queue"}),
      .mount = "/courier",
      .component = "type: recipe.courier",
      .others = "  queues: { type: recipe.queue, mount: /queues }\n",
      .samples = {{"send", updates, order.dump()},
                  {"cancel", updates, when == "timer" ? R"({"timer": "${send/timer}"})" : "{}"}}};
  std::string lines;
  for (const auto& violation : contract_violations(contract))
    lines += violation + "\n";
  return lines;
}

}  // namespace

TEST_CASE("all messages of a transaction arrive, or none does") {
  const std::string mount = GENERATE("/queues", "/topics", "/tasks");
  CAPTURE(mount);
  courier_world world;
  CHECK(world.send(mount, "j", {"a/b", "order:17", "plain"}).empty());
  CHECK_THAT(world.send(mount, "j", {"large"}, {{"sender", "server"}, {"padding", 2'000'000}}),
             Catch::StartsWith("LIMIT"));
  CHECK(world.received(mount) == texts{"a/b", "order:17", "plain"});
}

TEST_CASE("a refusal takes back the earlier messages and log events of its transaction") {
  courier_world world;
  const auto refused = logged(
      [&] {
        CHECK_THAT(world.send("/queues", "j", {"1", "2", "3", "4"}), Contains("max_messages"));
        CHECK_THAT(world.send("/tasks", "j", {"1", ""}), Contains("is not a valid key"));
        CHECK_THAT(world.send("/tasks", "j", {"1"}, {{"sender", "server"}, {"padding", 100'000}}),
                   Contains("at most 65536 are allowed as parameters"));
      },
      sdk::log::level::info);
  CHECK_THAT(refused, !Contains("courier_sent"));
  CHECK(world.received("/queues").empty());
  CHECK(world.received("/tasks").empty());
  CHECK_THAT(logged([&] { world.send("/queues", "j", {"12"}); }, sdk::log::level::info),
             Contains("courier_sent target=j bytes=2"));
}

TEST_CASE("a message that follows a purge stays in its queue") {
  courier_world world;
  REQUIRE(world.send("/queues", "j", {"1", "2", "3"}).empty());
  REQUIRE_FALSE(world.ask("/queues", "purge", {{"queue", "j"}}).contains("error"));
  CHECK(world.send("/queues", "j", {"4"}).empty());
  CHECK(world.received("/queues") == texts{"4"});
}

TEST_CASE("a timer's message needs a sender with access control") {
  const std::string mount = GENERATE("/queues", "/topics", "/tasks");
  CAPTURE(mount);
  courier_world world;
  const json anonymous = json::object();
  CHECK_THAT(logged([&] { CHECK(world.send(mount, "j", {"1"}, anonymous).empty()); }),
             Contains("recipe_message_anonymous mount=/courier receiver=" + mount));
  CHECK_THAT(logged([&] { CHECK(world.send(mount, "j", {"2"}, anonymous).empty()); }),
             !Contains("recipe_message_anonymous"));

  const auto ann = world.add_team();
  CHECK_THAT(world.send(mount, "j", {"x"}, anonymous, ann),
             Contains("has no sender") && Contains("acting_caller") && Contains("as_server"));
  CHECK_THAT(world.send(mount, "foreign", {"x"}, {{"sender", "caller"}}, ann),
             Contains("user ann lacks the permission"));
  REQUIRE(world.send(mount, "j", {"3"}, {{"sender", "caller"}, {"when", "timer"}}, ann).empty());
  CHECK_THAT(world.fire_timers(), !Contains("recipe_timer_failed"));
  REQUIRE(world.send(mount, "j", {"x"}, {{"sender", "caller"}, {"when", "timer"}}, ann).empty());
  world.administer({.what = troupe::access_op::action::remove_user, .user = "ann"});
  CHECK_THAT(world.fire_timers(), Contains("recipe_timer_failed") && Contains("is revoked"));
  CHECK(world.received(mount) == texts{"1", "2", "3"});
}

TEST_CASE("a stored caller is read back, and a corrupt one is refused") {
  troupe::testing::memory_tree tree;
  const std::vector<troupe::identity> caller{{"ip", "10.0.0.7"}, {"x509", "CN=\"a\",\nO=b"}};
  const sdk::txn txn{tree, "/m", {}, std::make_shared<const std::vector<troupe::identity>>(caller)};
  const std::string frozen = R"([["ip","10.0.0.7"],["x509","CN=\"a\",\nO=b"]])";
  CHECK(txn.stored_caller() == frozen);
  CHECK(*txn.acting_caller(frozen) == caller);
  for (const auto* const corrupt : {"", "{}", "[1]", R"([["ip"]])", R"([["ip",7]])"})
    CHECK_THROWS_WITH(txn.acting_caller(corrupt), Contains("is corrupt"));
}

TEST_CASE("the contract finds later work whose message has no sender") {
  const std::string when = GENERATE("", "timer", "lease", "session end");
  CAPTURE(when);
  CHECK_THAT(courier_violations(when, ""),
             Contains(when.empty() ? "access control: send: the sample fails" : "keeps failing") &&
                 Contains("the message from /courier has no sender") &&
                 Contains("sender: (all): a message to /queues has no sender"));
  CHECK_THAT(courier_violations(when, when == "lease" ? "server" : "caller"), Catch::Equals(""));
}

}  // namespace courier
