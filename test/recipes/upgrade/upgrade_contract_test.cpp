/// The upgrade contract accepts the releases in configs/shows, and finds planted bugs.
#include <catch2/catch.hpp>

#include <set>
#include <string>
#include <vector>

#include <troupe/sdk/typed_recipe.hpp>
#include <troupe/testing/upgrade_contract.hpp>

#include "schemas/shows.capnp.h"

namespace troupe::testing {
namespace {

recipe_contract shows_contract() {
  using enum call_effect;
  return {.plugins = "{ path: '" SHOWS_PLUGINS "/libtroupe_shows_v2.so' }",
          .mount = "/shows",
          .component = "type: recipe.shows",
          .samples = {
              {"add", adds, R"({"show": "lear", "title": "King Lear", "seats": 90})"},
              {"set_price", updates, R"({"show": "lear", "price": 25})"},
              {"book", updates, R"({"show": "lear", "seats": 2})"},
              {"get", reads, R"({"show": "lear"})"},
          }};
}

enum class upgrade_bug : std::uint8_t {
  writes_early,
  reads_one_layout,
  converts_twice,
  step_throws
};

/// Release 2 with only `add` and `get`.
void define_with_bug(sdk::recipe& recipe, upgrade_bug bug) {
  using shows::api::Show;
  using calls = shows::api::Shows::Client;
  const auto convert = [bug](sdk::txn& txn, const sdk::znode& node) {
    if (bug == upgrade_bug::step_throws) throw std::runtime_error{"planted"};
    sdk::update_record<Show>(txn, node, [bug](auto show) {
      if (show.hasName() || bug == upgrade_bug::converts_twice) show.adoptTitle(show.disownName());
    });
  };
  recipe.data_version(2, sdk::for_each_child(convert));
  recipe.serve(&calls::addRequest, [bug](sdk::txn& txn, auto params, auto) {
    const bool is_new = txn.has_data_version(2) || bug == upgrade_bug::writes_early;
    sdk::update_record<Show>(txn, txn.mount() / params.getShow(), [&](auto show) {
      is_new ? show.setTitle(params.getTitle()) : show.setName(params.getTitle());
    });
  });
  recipe.serve(&calls::getRequest, [bug](sdk::txn& txn, auto params, auto results) {
    const auto show = sdk::read_record<Show>(txn, txn.mount() / params.getShow()).value();
    const bool is_new =
        bug == upgrade_bug::reads_one_layout ? txn.has_data_version(2) : !show->hasName();
    results.setTitle(is_new ? show->getTitle() : show->getName());
  });
}

std::set<std::string> checks_that_find(upgrade_bug bug) {
  using enum call_effect;
  auto contract = shows_contract();
  contract.plugins.clear();
  contract.add_types = [bug](sdk::catalog& types) {
    const auto define = [bug](sdk::recipe& recipe) { define_with_bug(recipe, bug); };
    types.add(sdk::recipe_type({"recipe.shows", "Has a planted bug.", {}, define}));
  };
  contract.samples = {{"add", adds, R"({"show": "a", "title": "A"})"},
                      {"add", adds, R"({"show": "b", "title": "B"})"},
                      {"get", reads, R"({"show": "b"})"}};
  std::set<std::string> checks;
  for (const auto& line :
       upgrade_violations(contract, {"{ path: '" SHOWS_PLUGINS "/libtroupe_shows_v1.so' }"})) {
    UNSCOPED_INFO(line);
    checks.insert(line.substr(0, line.find(':')));
  }
  return checks;
}

}  // namespace

TEST_CASE("the example's second release keeps the upgrade contract") {
  const auto contract = shows_contract();
  const recipe_release previous{"{ path: '" SHOWS_PLUGINS "/libtroupe_shows_v1.so' }"};
  CHECK(upgrade_violations(contract, previous) == std::vector<std::string>{});
}

TEST_CASE("a recipe with a data version keeps the recipe contract") {
  CHECK(contract_violations(shows_contract()) == std::vector<std::string>{});
}

TEST_CASE("the upgrade contract finds an erased field that no sample reads") {
  auto contract = shows_contract();
  contract.samples.pop_back();
  const auto found =
      upgrade_violations(contract, {"{ path: '" SHOWS_PLUGINS "/libtroupe_shows_erasing.so' }"});
  CAPTURE(found);
  REQUIRE(found.size() == 3);
  CHECK(found[0].starts_with("mixed: book: the previous release erases a field of /shows/lear"));
}

TEST_CASE("the upgrade contract finds the bugs of a migration") {
  using checks = std::set<std::string>;
  CHECK(checks_that_find(upgrade_bug::writes_early) == checks{"mixed", "rolled back"});
  CHECK(checks_that_find(upgrade_bug::reads_one_layout) == checks{"upgrading"});
  CHECK(checks_that_find(upgrade_bug::converts_twice) == checks{"upgrading"});
  CHECK(checks_that_find(upgrade_bug::step_throws) == checks{"upgraded", "upgrading"});
}

}  // namespace troupe::testing
