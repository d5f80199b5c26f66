#include <troupe/base/quorum.hpp>

#include <algorithm>
#include <utility>

namespace troupe {

quorum_system quorum_system::majority(std::span<const server_id> voters) {
  weights equal;
  for (const auto voter : voters)
    equal[voter] = 1;
  return weighted(equal);
}

quorum_system quorum_system::weighted(const weights& voters) { return hierarchical({&voters, 1}); }

quorum_system quorum_system::hierarchical(std::span<const weights> groups) {
  quorum_system made;
  for (const auto& listed : groups) {
    group one;
    for (const auto& [server, weight] : listed) {
      if (weight == 0 || made.is_voter(server)) continue;
      one.push_back({server, weight});
    }
    if (one.empty()) continue;
    for (const auto& member : one)
      made.voters_.insert(std::lower_bound(made.voters_.begin(), made.voters_.end(), member.server),
                          member.server);
    made.groups_.push_back(std::move(one));
  }
  return made;
}

quorum_system quorum_system::joint(quorum_system first, const quorum_system& second) {
  for (const auto voter : second.voters_) {
    auto& all = first.voters_;
    if (!first.is_voter(voter)) all.insert(std::lower_bound(all.begin(), all.end(), voter), voter);
  }
  first.also_.push_back(second);
  return first;
}

bool quorum_system::is_quorum(std::span<const server_id> servers) const noexcept {
  std::size_t agreeing = 0;
  for (const auto& one : groups_) {
    std::uint64_t present = 0, all = 0;
    // By member and not by server given, so that one who is named twice counts once.
    for (const auto& [server, weight] : one) {
      all += weight;
      if (std::find(servers.begin(), servers.end(), server) != servers.end()) present += weight;
    }
    if (present > all / 2) ++agreeing;
  }
  return agreeing > groups_.size() / 2 &&
         std::all_of(also_.begin(), also_.end(),
                     [&](const quorum_system& other) { return other.is_quorum(servers); });
}

bool quorum_system::is_voter(server_id server) const noexcept {
  return std::binary_search(voters_.begin(), voters_.end(), server);
}

}  // namespace troupe
