// Why there is no leader: for whoever looks into the log.
#include "actors/election/core/fast_election.hpp"

#include <troupe/base/history_verdict.hpp>
#include <troupe/base/text.hpp>

namespace troupe::election {

std::vector<server_id> fast_election::missing() const {
  std::vector<server_id> found;
  for (const auto voter : voters_.voters())
    if (voter != self_ && !links_.contains(voter)) found.push_back(voter);
  return found;
}

std::string fast_election::obstacle() const {
  if (!withheld_.empty()) return withheld_;
  if (stage_ == stage::decided)
    return formatted("server {} was elected, but this server does not serve yet",
                     vote_.leader.value);
  if (!statements_.empty())
    return formatted(
        "another member reports server {} as the leader, but this server cannot join it yet",
        statements_.begin()->second.leader.value);
  std::vector<server_id> reached, with_votes;
  evidence::election found;
  found.has_data = !own_.empty();
  for (const auto voter : voters_.voters()) {
    const auto heard = ballots_.find(voter);
    const bool is_heard = heard != ballots_.end();
    if (is_heard && !heard->second.empty) found.has_data = true;
    if (voter != self_ && !links_.contains(voter)) continue;
    reached.push_back(voter);
    const bool is_blank = voter == self_ ? own_.blank : is_heard && heard->second.blank;
    (is_blank ? found.empty_voters : with_votes).push_back(voter);
  }
  found.all_reachable = missing().empty();
  found.quorum_reachable = voters_.is_quorum(reached);
  found.quorum_can_vote = voters_.is_quorum(with_votes) || license_ != license::none;
  const auto verdict = judge_history(found);
  return verdict.allows() ? "a majority is reachable, but has not agreed on a leader yet"
                          : verdict.reason;
}

}  // namespace troupe::election
