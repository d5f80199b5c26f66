/// Makes a page of children while their names arrive.
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <optional>
#include <utility>

#include "actors/gateway/rpc/core/child_index.hpp"
#include "actors/gateway/rpc/core/pages.hpp"

namespace troupe::rpc {

/// The work for a chunk depends on its size and on the page's, but not on the directory's.
struct listing_scan {
  name_page page;                       ///< The page of the chunks so far.
  std::size_t children = 0;             ///< The number of names in these chunks.
  std::optional<sorted_runs> snapshot;  ///< If set, it collects the chunks for an index.

  void add(name_list&& chunk, const list_op& request) {
    auto& names = page.names;
    auto found = page.more && !names.empty() ? page_of(chunk, request, names.back())
                                             : page_of(chunk, request);
    const auto added = names.insert(names.end(), std::make_move_iterator(found.names.begin()),
                                    std::make_move_iterator(found.names.end()));
    std::inplace_merge(names.begin(), added, names.end());
    page.more = page.more || found.more || names.size() > request.limit;
    if (page.more) names.resize(request.limit);
    children += chunk.size();
    if (snapshot) snapshot->add(std::move(chunk));
  }
};

}  // namespace troupe::rpc
