/// Release 1 of the recipe in docs/extend/upgrading-a-recipe.md.
#include <troupe/sdk/plugin.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "schemas/shows.capnp.h"

namespace shows {
namespace {

namespace api = api_v1;
namespace sdk = troupe::sdk;
using methods = api::Shows::Client;
using troupe::error_code;

sdk::znode existing_show(sdk::txn& txn, capnp::Text::Reader name, troupe::permission wanted) {
  auto node = txn.mount() / name;
  txn.require(node, wanted);
  if (!txn.find(node)) txn.refuse(error_code::no_node, node.path() + " is missing; add the show");
  return node;
}

void define(sdk::recipe& recipe) {
  recipe.support_quotas({});

  recipe.serve(&methods::addRequest, [](sdk::txn& txn, auto params, auto) {
    const auto node = txn.mount() / params.getShow();
    txn.require_at_parent(node, troupe::permission_create);
    if (txn.find(node))
      txn.refuse(error_code::node_exists, node.path() + " exists; use another name");
    txn.require_room();
    sdk::update_record<api::Show>(txn, node, [&](auto show) {
      show.setName(params.getTitle());
      show.setFree(params.getSeats());
    });
  });

  recipe.serve(&methods::bookRequest, [](sdk::txn& txn, auto params, auto results) {
    const auto node = existing_show(txn, params.getShow(), troupe::permission_write);
    sdk::update_record<api::Show>(txn, node, [&](auto show) {
      txn.check_limit("the number of free seats", params.getSeats(), show.getFree(), node);
      show.setFree(show.getFree() - params.getSeats());
      results.setFree(show.getFree());
    });
  });

  recipe.serve(&methods::getRequest, [](sdk::txn& txn, auto params, auto results) {
    const auto node = existing_show(txn, params.getShow(), troupe::permission_read);
    const auto show = sdk::read_record<api::Show>(txn, node).value();
    results.setTitle(show->getName());
    results.setFree(show->getFree());
  });
}

void register_types(sdk::catalog& types) {
  types.add(sdk::recipe_type(
      {.name = "recipe.shows", .summary = "Shows and their free seats.", .define = define}));
}

}  // namespace
}  // namespace shows

TROUPE_PLUGIN(TROUPE_PLUGIN_NAME, TROUPE_PLUGIN_VERSION, "Recipe for booking seats",
              shows::register_types)
