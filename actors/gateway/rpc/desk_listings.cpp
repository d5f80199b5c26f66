// Connects paged listings to the listing cache.
#include <memory>
#include <utility>

#include "actors/gateway/rpc/desk.hpp"

namespace troupe::rpc {

void desk::start_page(member& from, slot&& expected) {
  const auto& path = expected.listed->path;
  expected.uses_index = listings_.has_index(path);
  if (!expected.uses_index) {
    expected.scan = std::make_unique<listing_scan>();
    if (listings_.tracks(path)) expected.scan->snapshot.emplace();
  }
  // Both reads need the permission READ.
  auto op = expected.uses_index ? read_op{exists_op{.path = path, .needs_read_grant = true}}
                                : read_op{get_children_op{path, false}};
  read(from, std::move(expected)) = std::move(op);
}

std::optional<name_page> desk::make_page(slot& expected, read_result&& result) {
  const auto& request = *expected.listed;
  if (expected.uses_index) return listings_.page(request, result.stat, now_);
  const auto scan = std::move(expected.scan);
  scan->add(std::move(result.names), request);
  counters_.listed_names += scan->children;
  auto page = std::move(scan->page);
  if (scan->snapshot) listings_.offer(request.path, *std::move(scan->snapshot), result.stat, now_);
  if (!listings_.wants(request.path, scan->children)) return page;
  // A list shows every child, whatever the child's own ACL, so the watch must report every child.
  auto super_user = std::make_shared<const std::vector<identity>>(1, identity{"super", ""});
  const auto watcher = core_.next_number();
  listings_.track(request.path, watcher, now_);
  core_.read_own({watcher, 0, watcher, session_id{}, std::move(super_user),
                  add_watch_op{request.path, watch_mode::persistent_recursive}});
  return page;
}

void desk::expire_listings(bool all) {
  for (const auto watcher : listings_.expire(now_, all))
    core_.drop_watcher(watcher);
}

}  // namespace troupe::rpc
