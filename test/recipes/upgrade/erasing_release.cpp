/// Release 1 of configs/shows with a planted bug: `book` reads a record and writes a new one.
#include <troupe/sdk/plugin.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "schemas/shows.capnp.h"

namespace shows {
namespace {

namespace api = api_v1;
namespace sdk = troupe::sdk;

void define_erasing(sdk::recipe& recipe) {
  using calls = api::Shows::Client;
  recipe.serve(&calls::addRequest, [](sdk::txn& txn, auto params, auto) {
    sdk::write_record<api::Show>(txn, txn.mount() / params.getShow(), [&](auto show) {
      show.setName(params.getTitle());
      show.setFree(params.getSeats());
    });
  });
  recipe.serve(&calls::bookRequest, [](sdk::txn& txn, auto params, auto results) {
    const auto node = txn.mount() / params.getShow();
    const auto before = sdk::read_record<api::Show>(txn, node).value();
    results.setFree(before->getFree() - params.getSeats());
    sdk::write_record<api::Show>(txn, node, [&](auto show) {
      show.setName(before->getName());
      show.setFree(results.getFree());
    });
  });
  recipe.serve(&calls::getRequest, [](sdk::txn& txn, auto params, auto results) {
    const auto show = sdk::read_record<api::Show>(txn, txn.mount() / params.getShow()).value();
    results.setTitle(show->getName());
    results.setFree(show->getFree());
  });
}

void register_erasing(sdk::catalog& types) {
  types.add(sdk::recipe_type({"recipe.shows", "Erases unknown fields.", {}, define_erasing}));
}

}  // namespace
}  // namespace shows

TROUPE_PLUGIN(TROUPE_PLUGIN_NAME, TROUPE_PLUGIN_VERSION, "A faulty recipe", shows::register_erasing)
