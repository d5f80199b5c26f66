#include "decisions/nodes/stored_offers.hpp"

#include <algorithm>
#include <ranges>

#include <troupe/base/znode_path.hpp>

#include "codec/job_codec.hpp"
#include "core/assignment/placement.hpp"

namespace scheduler {

offer_set stored_offers(book& with, const std::string& job) {
  offer_set offers;
  const auto node = with.tree().node(with.paths().backlog(job));
  if (!node) return offers;
  const auto ready = with.paths().folder("ready") + "/";
  for (const auto line : std::views::split(node->data.view(), '\n'))
    if (!line.empty()) offers.insert(ready + std::string{line.begin(), line.end()});
  return offers;
}

bool are_offers_unmatched(book& with, const std::string& job) {
  const auto offers = stored_offers(with, job);
  return !offers.empty() && std::ranges::all_of(offers, [&](const std::string& offer) {
    const std::string path{troupe::parent_path(offer)};
    const auto node = with.tree().node(path);
    const auto kind = node ? decode_class(node->data.view()) : std::nullopt;
    return kind && !missing_worker(path, kind->obstacle).empty();
  });
}

}  // namespace scheduler
