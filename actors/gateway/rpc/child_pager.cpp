#include "actors/gateway/rpc/child_pager.hpp"

#include <memory>
#include <utility>
#include <vector>

#include "actors/gateway/rpc/core/pages.hpp"

namespace troupe::rpc {

read_op child_pager::start(page_read& listing) {
  const auto& path = listing.request.path;
  listing.uses_index = indexes_.has_index(path);
  // Both reads need the permission READ.
  if (listing.uses_index) return exists_op{.path = path, .needs_read_grant = true};
  listing.scan = std::make_unique<listing_scan>();
  if (indexes_.tracks(path)) listing.scan->snapshot.emplace();
  return get_children_op{path, false};
}

std::variant<read_op, outcome> child_pager::advance(page_read& listing, zxid at,
                                                    read_result&& result, monotonic_time now) {
  const auto& request = listing.request;
  if (listing.page) {
    add_nodes(*listing.page, std::move(result.items));
    if (!request.data)
      for (auto& node : listing.page->nodes)
        node.data = {};
    shorten(*listing.page, max_page_bytes_);
    return outcome{listing.at, *std::move(listing.page)};
  }
  const auto parent = result.stat;
  auto page = page_of_names(listing, std::move(result), now);
  if (!page) return start(listing);
  page->parent = parent;
  if (page->names.empty() || !(request.stats || request.data)) {
    shorten(*page, max_page_bytes_);
    return outcome{at, *std::move(page)};
  }
  // Each znode is read by its whole path.
  shorten(*page, max_page_bytes_, request.path.size());
  const auto prefix = request.path == "/" ? request.path : request.path + "/";
  multi_read_op nodes;
  for (const auto& name : page->names)
    nodes.items.emplace_back(get_data_op{prefix + name, false});
  listing.page = std::move(page);
  listing.at = at;
  return read_op{std::move(nodes)};
}

std::optional<name_page> child_pager::page_of_names(page_read& listing, read_result&& result,
                                                    monotonic_time now) {
  const auto& request = listing.request;
  if (listing.uses_index) return indexes_.page(request, result.stat, now);
  const auto scan = std::move(listing.scan);
  scan->add(std::move(result.names), request);
  names_read_ += scan->children;
  auto page = std::move(scan->page);
  if (scan->snapshot) indexes_.offer(request.path, *std::move(scan->snapshot), result.stat, now);
  if (!indexes_.wants(request.path, scan->children)) return page;
  // A list shows every child, whatever the child's own ACL, so the watch must report every child.
  auto super_user = std::make_shared<const std::vector<identity>>(1, identity{"super", ""});
  const auto watcher = core_.next_number();
  indexes_.track(request.path, watcher, now);
  core_.read_own({watcher, 0, watcher, session_id{}, std::move(super_user),
                  add_watch_op{request.path, watch_mode::persistent_recursive}});
  return page;
}

void child_pager::expire(monotonic_time now, bool all) {
  for (const auto watcher : indexes_.expire(now, all))
    core_.drop_watcher(watcher);
}

}  // namespace troupe::rpc
