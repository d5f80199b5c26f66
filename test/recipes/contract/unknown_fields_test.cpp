/// The shipped recipes keep the fields that a later release adds to their records.
#include <catch2/catch.hpp>

#include <algorithm>
#include <map>
#include <string>

#include <troupe/sdk/typed_recipe.hpp>

#include "runtime/testing/contract/contract_world.hpp"

namespace troupe::testing {
namespace {

constexpr std::string_view later_number = "later-64", later_text = "later text";

/// Adds a number and a text behind all fields of this release. Empty if `data` is no record.
std::string with_later_fields(const blob& data) {
  constexpr std::uint16_t slots = 40;
  const std::string own_key = R"("troupe":{)";
  if (std::string text{data.view()}; text.find(own_key) != std::string::npos)
    return text.insert(text.find(own_key) + own_key.size(), R"("later-64":"later text",)");
  const auto message = data.view().empty() ? nullptr : sdk::detail::open_message(data);
  if (!message) return {};
  const auto from = message->getRoot<capnp::AnyStruct>();
  const auto widened = sdk::write_params<capnp::AnyPointer>([&](auto root) {
    auto to = root.initAsAnyStruct(slots, slots);
    std::ranges::copy(from.getDataSection(), to.getDataSection().begin());
    std::ranges::copy(later_number, to.getDataSection().end() - later_number.size());
    for (unsigned i = 0; i < from.getPointerSection().size(); ++i)
      to.getPointerSection()[i].set(from.getPointerSection()[i]);
    to.getPointerSection()[slots - 1].template setAs<capnp::Data>(sdk::data_of(later_text));
  });
  return std::string{widened.view()};
}

/// `second` must change a record that `first` has stored.
void check_later_fields(const std::string& plugin, const sample_call& first,
                        const sample_call& second) {
  CAPTURE(plugin, second.method);
  const auto library = [](const std::string& name) {
    return "{ path: \"" TROUPE_PLUGINS "/libtroupe_" + name + ".so\" }";
  };
  contract_world world{{.plugins = library(plugin) + ", " + library("queue"),
                        .mount = "/m",
                        .component = "type: recipe." + plugin,
                        .others = "  queues: { type: recipe.queue, mount: /troupe/queues }\n",
                        .samples = {}},
                       1};
  const auto play = [&](const sample_call& sample) {
    const auto reply = world.send(world.resolve(sample));
    INFO(reply.text);
    REQUIRE(reply.succeeded);
    return world.admin().settle();
  };
  std::map<std::string, std::string> planted;
  for (const auto& [path, node] : play(first))
    if (const auto data = with_later_fields(node.data); !data.empty()) planted[path] = data;
  for (const auto& [path, data] : planted)
    world.admin().put(path, data);
  std::size_t changed = 0;
  for (const auto& [path, node] : play(second)) {
    const auto data = node.data.view();
    if (!planted.contains(path) || data == planted.at(path)) continue;
    ++changed;
    if (data.find(later_number) == data.npos || data.find(later_text) == data.npos)
      FAIL_CHECK(path << " has lost a field");
  }
  CHECK(changed > 0);
}

}  // namespace

TEST_CASE("the shipped recipes keep the fields of a later release") {
  using enum call_effect;
  check_later_fields("topic", {"publish", adds, R"({"topic": "a", "data": "1"})"},
                     {"publish", adds, R"({"topic": "a", "data": "2"})"});
  check_later_fields("config", {"set", adds, R"({"key": "a", "data": "1"})"},
                     {"set", adds, R"({"key": "a", "data": "2"})"});
  check_later_fields("group", {"join", adds, R"({"group": "a", "member": "ann"})"},
                     {"join", adds, R"({"group": "a", "member": "bob"})"});
  check_later_fields("sync", {"set_rate_limit", adds, R"({"name": "a", "rate": 1})"},
                     {"acquire", frees, R"({"name": "a"})"});
  check_later_fields("sync", {"enter", adds, R"({"name": "a", "parties": 1})"},
                     {"withdraw", frees, R"({"name": "a"})"});
  check_later_fields("trigger", {"define", adds, R"({"name": "a", "path": "/a", "queue": "a"})"},
                     {"pause", updates, R"({"name": "a"})"});
  check_later_fields(
      "discovery", {"register", adds, R"({"service": "a", "id": "b", "address": "c", "port": 1})"},
      {"drain", updates, R"({"service": "a", "id": "b"})"});
  check_later_fields("scheduler",
                     {"define_job", adds, R"({"job": {"name": "a", "tasks": [{"name": "b"}]}})"},
                     {"start_run", adds, R"({"job": "a", "key": "first"})"});
}

}  // namespace troupe::testing
