#include "actors/gateway/rpc/core/child_index.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace troupe::rpc {
namespace {

/// No name for the request is smaller than this.
std::string_view start_of(const list_op& request) {
  return std::max(request.after, request.prefix);
}

}  // namespace

void sorted_runs::add(name_list&& chunk) {
  auto kept = std::make_unique<const name_list>(std::move(chunk));
  std::vector<std::string_view> names(kept->begin(), kept->end());
  std::ranges::sort(names);
  bytes_ += kept->bytes().size() + names.size() * sizeof(std::string_view);
  runs_.push_back({std::move(kept), std::move(names)});
}

void sorted_runs::visit_from(std::string_view first,
                             const std::function<bool(std::string_view)>& visit) const {
  using remainder = std::span<const std::string_view>;
  std::vector<remainder> heap;
  for (const auto& sorted : runs_) {
    const remainder rest{std::ranges::lower_bound(sorted.names, first), sorted.names.end()};
    if (!rest.empty()) heap.push_back(rest);
  }
  const auto later = [](remainder a, remainder b) { return a.front() > b.front(); };
  std::ranges::make_heap(heap, later);
  while (!heap.empty() && visit(heap.front().front())) {
    std::ranges::pop_heap(heap, later);
    heap.back() = heap.back().subspan(1);
    if (heap.back().empty())
      heap.pop_back();
    else
      std::ranges::push_heap(heap, later);
  }
}

child_index::child_index(sorted_runs names, const stat& parent)
    : snapshot_(std::move(names)), snapshot_stat_(parent) {}

void child_index::apply(std::string_view name, bool exists, zxid at) {
  if (at <= snapshot_stat_.pzxid) return;
  changed_.insert_or_assign(std::string{name}, exists);
  ++changes_;
}

bool child_index::is_current(const stat& parent) const noexcept {
  const auto cversion = static_cast<std::uint32_t>(snapshot_stat_.cversion) + changes_;
  return parent.czxid == snapshot_stat_.czxid &&
         static_cast<std::uint32_t>(parent.cversion) == cversion;
}

std::vector<std::string> child_index::unchanged_names(const list_op& request, std::size_t count) {
  std::vector<std::string> found;
  snapshot_.visit_from(start_of(request), [&](std::string_view name) {
    if (!name.starts_with(request.prefix)) return false;
    if (name != request.after && !changed_.contains(name)) found.emplace_back(name);
    return found.size() < count;
  });
  return found;
}

name_page child_index::page(const list_op& request) {
  const std::size_t count = std::size_t{request.limit} + 1;  // one more shows whether more follow
  name_page page;
  page.names = unchanged_names(request, count);
  const auto unchanged = page.names.size();
  for (auto change = changed_.lower_bound(start_of(request)); change != changed_.end(); ++change) {
    const auto& [name, exists] = *change;
    const bool beyond_page = unchanged == count && name > page.names[count - 1];
    if (beyond_page || page.names.size() == unchanged + count || !name.starts_with(request.prefix))
      break;
    if (exists && name != request.after) page.names.push_back(name);
  }
  const auto middle = page.names.begin() + static_cast<std::ptrdiff_t>(unchanged);
  std::inplace_merge(page.names.begin(), middle, page.names.end());
  page.more = page.names.size() > request.limit;
  if (page.more) page.names.resize(request.limit);
  return page;
}

}  // namespace troupe::rpc
