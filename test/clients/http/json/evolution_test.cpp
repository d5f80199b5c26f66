// Calls of a newer schema, as the leader with the older schema judges them.
#include <random>
#include <string>

#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

#include <troupe/sdk/embedded_schema.hpp>
#include <troupe/sdk/recipe_schema.hpp>

#include "runtime/sdk/schema/served_schemas.hpp"

using namespace troupe;

namespace {

constexpr std::uint64_t old_id = 0xb81d5e3c7a920001, new_id = 0xb81d5e3c7a920002;

blob new_params(const std::string& json) {
  static const auto schema = sdk::recipe_schema::load(sdk::embedded_schema(), {new_id});
  const auto params = schema->encode(schema->methods().at(0), json, 1);
  REQUIRE(params.ok());
  return params->message;
}

struct leader_schema {
  explicit leader_schema(std::uint64_t id) : interface_id(id) { schemas.add({id, 0, "run"}); }

  std::optional<sdk::served_schemas::problem> check(blob params) {
    role::recipe::call call;
    call.interface_id = interface_id;
    call.params = std::move(params);
    return schemas.check(call);
  }
  /// Returns the reason of the refusal, or an empty text.
  std::string refusal(const std::string& json) {
    const auto problem = check(new_params(json));
    if (problem) CHECK(problem->error == error_code::unimplemented);
    return problem ? problem->reason : "";
  }

  std::uint64_t interface_id;
  sdk::served_schemas schemas{sdk::embedded_schema()};
};

}  // namespace

TEST_CASE("a leader refuses every value that its schema lacks, and says where it is") {
  const auto [json, expected] = GENERATE(table<std::string, std::string>({
      {R"({"dry_run": true})",
       "field (known: flag, item, items, mode, modes, names, grid, choice)"},
      {R"({"strict": false})", "field (known: flag,"},
      {R"({"limit": 0})", "field (known: flag,"},
      {R"({"note": "x"})", "field (known: flag,"},
      {R"({"tags": [""]})", "field (known: flag,"},
      {R"({"label": "fancy"})", "field (known: flag,"},
      {R"({"extra": {"next": {"id": 1}}})", "field (known: flag,"},
      {R"({"item": {"next": {"weight": 1}}})", "field in `item.next` (known: id, next)"},
      {R"({"items": [{"id": 1}, {"weight": 1}]})", "field in `items[1]`"},
      {R"({"grid": [[], [{"weight": 1}]]})", "field in `grid[1][0]`"},
      {R"({"names": [{"text": "a", "hidden": true}]})", "field in `names[0]`"},
      {R"({"mode": "careful"})", "enum value in `mode` (known: fast, slow)"},
      {R"({"modes": ["slow", "careful"]})", "enum value in `modes[1]`"},
      {R"({"choice": {"nothing": null}})", "union member in `choice` (known: wide, narrow, item)"},
      {R"({"choice": {"item": {"weight": 1}}})", "field in `choice.item`"},
      {R"({"choice": {"narrow": {"high": 1}}})", "field in `choice.narrow` (known: low)"},
  }));
  INFO(json);
  CHECK_THAT(leader_schema{old_id}.refusal(json),
             Catch::StartsWith("run: the call sets an unknown " + expected));
  CHECK(leader_schema{new_id}.refusal(json).empty());
}

TEST_CASE("known fields, and newer fields at their defaults, pass") {
  const std::string json = GENERATE(
      "{}", R"({"dry_run": false, "strict": true, "limit": 7, "label": "plain"})",
      R"({"note": "", "tags": [], "extra": {"id": 0, "next": {}}})",
      R"({"flag": true, "item": {"id": 255, "weight": 0}, "mode": "fast", "modes": ["slow"]})",
      R"({"names": [{"text": "a"}], "grid": [[{"id": 1}]]})",
      R"({"choice": {"wide": "18446744073709551615"}})", R"({"choice": {"narrow": {"low": 255}}})");
  INFO(json);
  CHECK(leader_schema{old_id}.refusal(json).empty());
}

TEST_CASE("a random call is refused exactly if it has a newer value") {
  leader_schema leader{old_id};
  std::mt19937 random{Catch::rngSeed() + 1};
  for (int round = 0; round < 500; ++round) {
    bool is_newer = false;
    const auto item = [&] {
      nlohmann::json made;
      for (auto depth = random() % 3 + 1; depth > 0; --depth) {
        const auto weight = random() % 12 == 0 ? 1U << random() % 8 : 0U;
        is_newer = is_newer || weight != 0;
        made = {{"id", random() % 256}, {"weight", weight}, {"next", made}};
      }
      return made;
    };
    const nlohmann::json call{
        {"flag", random() % 2 == 0}, {"items", {item(), item()}}, {"choice", {{"item", item()}}}};
    INFO(call.dump());
    REQUIRE(leader.refusal(call.dump()).empty() != is_newer);
  }
}

TEST_CASE("corrupt parameters are bad arguments, and the hash tells the schemas apart") {
  leader_schema leader{old_id};
  const auto whole = new_params(R"({"items": [{"id": 1}]})");
  const auto problem = leader.check(blob{whole.view().substr(0, 24)});
  REQUIRE(problem);
  CHECK(problem->error == error_code::bad_arguments);

  CHECK(leader.schemas.hash() == leader_schema{old_id}.schemas.hash());
  CHECK(leader.schemas.hash() != leader_schema{new_id}.schemas.hash());
  CHECK(leader_schema{42}.schemas.hash().empty());
}
