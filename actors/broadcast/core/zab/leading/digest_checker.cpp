#include "actors/broadcast/core/zab/leading/digest_checker.hpp"

#include <vector>

#include <troupe/base/text.hpp>

namespace troupe::broadcast::zab {

digest_checker::digest_checker(const common& shared, const leader_term& term,
                               learner_table& learners)
    : shared_(shared), term_(term), learners_(learners) {}

step_down digest_checker::record(server_id server, const tree_digest& report) {
  if (!term_.established() || report.at.epoch() != term_.epoch) return {};
  digests_[report.at][server] = report.digest;
  auto reason = compare(report.at);
  // A learner that is further behind is compared at a later zxid.
  constexpr std::size_t max_zxids = 16;
  while (digests_.size() > max_zxids)
    digests_.erase(digests_.begin());
  return reason;
}

void digest_checker::forget(server_id server) {
  for (auto& [at, reported] : digests_)
    reported.erase(server);
}

bool digest_checker::quorum_has(const digests& reported, std::uint64_t digest) const {
  std::vector<server_id> servers;
  for (const auto& [id, theirs] : reported)
    if (theirs == digest) servers.push_back(id);
  return shared_.members.voters().is_quorum(servers);
}

step_down digest_checker::compare(zxid at) {
  const digests reported = digests_[at];  // A copy: removing a learner changes the original.
  const auto own = reported.find(shared_.fixed.self);
  if (own == reported.end()) return {};
  for (const auto& [id, theirs] : reported) {
    if (theirs == own->second) continue;
    if (quorum_has(reported, theirs)) {
      distrusts_tree_ = true;
      const auto reason = "this leader's tree differs from a quorum's at " + to_string(at);
      shared_.out.emplace_back(
          effect::alarm{"trees_differ", reason + "; the leader steps down. Report a bug, unless a "
                                                 "data directory was restored or copied"});
      return reason;
    }
    auto* const outlier = learners_.find(id);
    if (outlier == nullptr || !outlier->accepted() || !quorum_has(reported, own->second)) continue;
    shared_.out.emplace_back(effect::alarm{
        "trees_differ",
        formatted("the tree of server {} differs from a quorum's at {}; the server receives a "
                  "snapshot. Report a bug, unless a data directory was restored or copied",
                  id.value, to_string(at))});
    learners_.send(*outlier, tree_differs{at});
    learners_.remove(*outlier);
  }
  return {};
}

}  // namespace troupe::broadcast::zab
