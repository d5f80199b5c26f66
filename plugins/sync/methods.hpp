/// The handlers of the recipe, by the kind of object.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/sdk/typed_recipe.hpp>

#include "schemas/sync.capnp.h"
#include "settings.hpp"

namespace synchronization {

namespace api = troupe::api::synchronization;
using api::Sync;
using sdk::view_of;

/// Passes the record in a znode, if that exists, to `read`, which returns whether it is valid.
/// Returns false if the record is corrupt.
template <class Struct, class Read>
[[nodiscard]] bool load_record(sdk::txn& txn, const sdk::znode& node, Read read) {
  const auto found = txn.find(node);
  if (!found) return true;
  try {
    return found->data.size() > 0 && sdk::read_params<Struct>(found->data, read);
  } catch (const sdk::bad_call&) {
    return false;
  }
}

/// Returns a page of the objects of one kind that the caller may read, and sets `next`.
template <class Params, class Results>
std::vector<std::string> list_names(sdk::txn& txn, std::string_view kind, Params params,
                                    Results results) {
  auto page = txn.readable_page(txn.mount() / kind, 100, view_of(params.getAfter()));
  results.setNext(page.next);
  return std::move(page.names);
}

/// Fills a list with `describe(name, entry)`. The reason for a refusal becomes the entry's problem,
/// so that one invalid object does not hide the others.
template <class List, class Describe>
void describe_each(const std::vector<std::string>& names, List entries, Describe describe) {
  for (unsigned i = 0; i < entries.size(); ++i) {
    entries[i].setName(names[i]);
    try {
      describe(names[i], entries[i]);
    } catch (const troupe::decision_refused& refusal) {
      entries[i].setProblem(refusal.what());
    }
  }
}

/// Barriers, double barriers and latches.
void serve_barriers(sdk::recipe& recipe, const shared_settings& options);
void serve_counters(sdk::recipe& recipe, const shared_settings& options);
/// Removes the private znodes of an object if a client has deleted its public znode.
using orphan_remover = std::function<void(sdk::txn&, std::string_view name)>;
[[nodiscard]] orphan_remover serve_rate_limits(sdk::recipe& recipe, const shared_settings& options);

/// Returns the epoch of the restore that holds the counters which were not set since; 0 if none.
[[nodiscard]] std::uint32_t restore_holding_counters(sdk::txn& txn);

/// Removes the stored encoding of a counter whose znode a client has deleted.
void forget_deleted_counter(sdk::txn& txn, std::string_view name);

}  // namespace synchronization
