#include "runtime/server/compose/busiest_paths.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <string_view>
#include <tuple>
#include <utility>

#include <troupe/base/client_info.hpp>
#include <troupe/base/znode_path.hpp>

namespace troupe::compose {
namespace {

constexpr std::uint64_t rows_per_total = 50;

struct sample_group {
  std::uint64_t requests = 0;
  std::vector<std::pair<const path_sample*, std::uint64_t>> weighted = {};

  void merge(const sample_group& other) {
    requests += other.requests;
    weighted.insert(weighted.end(), other.weighted.begin(), other.weighted.end());
  }
};

/// Puts each path before its ancestors.
struct longest_path_first {
  bool operator()(std::string_view left, std::string_view right) const noexcept {
    return left.size() != right.size() ? left.size() > right.size() : left < right;
  }
};
using sample_groups = std::map<std::string_view, sample_group, longest_path_first>;

busy_path::client sampled_client(const path_sample& sample) {
  const auto address = std::ranges::find(*sample.caller, "ip", &identity::scheme);
  return {sample.session, address == sample.caller->end() ? std::string{} : address->id,
          shown_user(*sample.caller)};
}

busy_path path_row(std::string_view path, bool is_below, const sample_group& group) {
  busy_path row{std::string{path}, is_below};
  // Only a client without a session is known by its address and user.
  std::map<std::tuple<session_id, std::string, std::string>, busy_path::client> clients;
  for (const auto& [sample, weight] : group.weighted) {
    (sample->is_write ? row.writes : row.reads) += weight;
    auto key =
        sample->session ? busy_path::client{sample->session, {}, {}} : sampled_client(*sample);
    const auto [entry, is_new] = clients.try_emplace({key.session, key.address, key.user});
    if (is_new) entry->second = sampled_client(*sample);
    entry->second.requests += weight;
  }
  std::vector<busy_path::client*> ranked;
  for (auto& entry : clients)
    ranked.push_back(&entry.second);
  std::ranges::stable_sort(ranked, std::greater{}, &busy_path::client::requests);
  for (std::size_t i = 0; i < std::min(ranked.size(), busy_path::max_clients); ++i)
    row.clients.push_back(std::move(*ranked[i]));
  return row;
}

}  // namespace

std::vector<busy_path> busiest_paths(const sampled_seconds& seconds) {
  sample_groups exact, below;
  std::uint64_t total = 0;
  for (const auto& second : seconds) {
    for (const auto& sample : second->samples) {
      auto& group = (sample.is_below ? below : exact)[sample.path];
      group.requests += second->weight;
      group.weighted.emplace_back(&sample, second->weight);
      total += second->weight;
    }
  }
  std::vector<busy_path> rows;
  // A parent is shorter than its child, so the loop over `below` also meets the groups that it
  // adds.
  for (const auto* const groups : {&exact, &below}) {
    const bool is_below = groups == &below;
    for (const auto& [path, group] : *groups) {
      if (group.requests * rows_per_total >= total || path == "/")
        rows.push_back(path_row(path, is_below, group));
      else
        below[parent_path(path)].merge(group);
    }
  }
  std::ranges::stable_sort(rows, std::greater{},
                           [](const busy_path& row) { return row.reads + row.writes; });
  return rows;
}

}  // namespace troupe::compose
