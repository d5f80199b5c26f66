#include "actors/broadcast/core/ensemble_agreement.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/history_verdict.hpp>

namespace troupe::broadcast {

ensemble_agreement::ensemble_agreement(server_id self, std::vector<server_id> voters,
                                       std::vector<server_id> observers)
    : self_(self), voters_(std::move(voters)), observers_(std::move(observers)) {}

void ensemble_agreement::stored(const tag& next) {
  TROUPE_CHECK(own_.id == 0 || next.id == own_.id, "an ensemble id never changes");
  TROUPE_CHECK(next.strict || !own_.strict,
               "a server that requires an ensemble id keeps requiring it");
  TROUPE_CHECK(next.id != 0 || !next.strict, "a server that requires an ensemble id has one");
  own_ = next;
}

bool ensemble_agreement::received(server_id from, const tag& theirs) {
  others_[from] = theirs;
  if (theirs.id == own_.id) return true;
  evidence::link found;
  found.own.ensemble = own_.id;
  found.other.ensemble = theirs.id;
  found.is_open = true;
  return judge_history(found).allows();
}

zab::ensemble_tag ensemble_agreement::tag_of(server_id server) const {
  const auto found = others_.find(server);
  return found == others_.end() ? tag{} : found->second;
}

zab::ensemble_tag ensemble_agreement::as_learner(server_id leader) const {
  const auto theirs = tag_of(leader);
  if (own_.id == 0) return theirs;
  return {own_.id, own_.strict || (theirs.strict && theirs.id == own_.id)};
}

bool ensemble_agreement::all_report(std::span<const server_id> servers,
                                    std::span<const server_id> synced, std::uint64_t id) const {
  return std::all_of(servers.begin(), servers.end(), [&](server_id server) {
    if (server == self_) return true;
    return tag_of(server).id == id &&
           std::find(synced.begin(), synced.end(), server) != synced.end();
  });
}

zab::ensemble_tag
ensemble_agreement::as_leader(std::span<const server_id> synced,
                              const std::function<std::uint64_t()>& new_id) const {
  auto next = own_;
  for (const auto learner : synced) {
    if (next.id == 0) next = tag_of(learner);
  }
  if (next.id == 0 && all_report(voters_, synced, 0)) next.id = new_id();
  if (next.id != 0 && all_report(voters_, synced, next.id) &&
      all_report(observers_, synced, next.id))
    next.strict = true;
  return next;
}

}  // namespace troupe::broadcast
