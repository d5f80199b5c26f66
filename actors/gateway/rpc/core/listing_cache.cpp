#include "actors/gateway/rpc/core/listing_cache.hpp"

#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/znode_path.hpp>

namespace troupe::rpc {
namespace {

/// The memory that a change takes beside its name.
constexpr std::size_t change_overhead = 80;

}  // namespace

void listing_cache::directory::reset() {
  index.reset();
  early_changes = {};
  change_bytes = 0;
}

bool listing_cache::wants(std::string_view path, std::size_t children) const {
  return children >= min_children && directories_.size() < max_directories &&
         !directories_.contains(path);
}

void listing_cache::track(const std::string& path, std::uint64_t watcher, monotonic_time now) {
  const auto [added, is_new] = directories_.try_emplace(path);
  TROUPE_CHECK(is_new, "a cached list of children has one watcher");
  added->second.watcher = watcher;
  added->second.last_used = now;
}

void listing_cache::on_event(std::uint64_t watcher, event_kind kind, std::string_view path,
                             zxid at) {
  const bool exists = kind == event_kind::node_created;
  if (directories_.empty() || (!exists && kind != event_kind::node_deleted)) return;
  const auto found = directories_.find(parent_path(path));
  if (found == directories_.end() || found->second.watcher != watcher) return;
  auto& tracked = found->second;
  const auto name = base_name(path);
  if (tracked.change_bytes > max_change_bytes) tracked.reset();
  tracked.change_bytes += name.size() + change_overhead;
  if (tracked.index)
    tracked.index->apply(name, exists, at);
  else
    tracked.early_changes.push_back({std::string{name}, exists, at});
}

void listing_cache::offer(std::string_view path, sorted_runs&& names, const stat& parent,
                          monotonic_time now) {
  const auto found = directories_.find(path);
  if (found == directories_.end() || found->second.index) return;
  auto bytes = names.bytes();
  for (const auto& [other_path, other] : directories_)
    if (other.index) bytes += other.index->bytes();
  if (bytes > max_index_bytes) return;
  auto& tracked = found->second;
  tracked.last_used = now;
  tracked.index.emplace(std::move(names), parent);
  for (const auto& early : std::exchange(tracked.early_changes, {}))
    tracked.index->apply(early.name, early.exists, early.at);
}

bool listing_cache::has_index(std::string_view path) const {
  const auto found = directories_.find(path);
  return found != directories_.end() && found->second.index.has_value();
}

std::optional<name_page> listing_cache::page(const list_op& request, const stat& parent,
                                             monotonic_time now) {
  const auto found = directories_.find(request.path);
  if (found == directories_.end() || !found->second.index) return std::nullopt;
  auto& tracked = found->second;
  if (!tracked.index->is_current(parent)) {
    tracked.reset();
    return std::nullopt;
  }
  tracked.last_used = now;
  return tracked.index->page(request);
}

std::vector<std::uint64_t> listing_cache::expire(monotonic_time now, bool all) {
  std::vector<std::uint64_t> watchers;
  std::erase_if(directories_, [&](const auto& entry) {
    const bool expires = all || now - entry.second.last_used > max_idle;
    if (expires) watchers.push_back(entry.second.watcher);
    return expires;
  });
  return watchers;
}

}  // namespace troupe::rpc
