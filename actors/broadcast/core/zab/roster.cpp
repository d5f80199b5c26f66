#include "actors/broadcast/core/zab/roster.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>

namespace troupe::broadcast::zab {

roster::roster(member_list file, quorum_system file_voters)
    : file_(std::move(file)), file_voters_(std::move(file_voters)) {
  update();
}

/// An unreadable record has no voters, so this server can no longer decide anything.
roster::entry roster::parse(membership_record record) {
  auto list = parse_members(record.text);
  if (!list) return {std::move(record), {}, true};
  const bool dynamic = list->version != zxid{};
  return {std::move(record), *std::move(list), dynamic};
}

void roster::appended(membership_record record) {
  const auto& newest = pending_.empty() ? committed_ : pending_.back();
  if (record.at <= newest.record.at) return;
  pending_.push_back(parse(std::move(record)));
  update();
}

void roster::cut(zxid last) {
  if (std::erase_if(pending_, [&](const entry& each) { return each.record.at > last; }) > 0)
    update();
}

void roster::committed(zxid through) {
  while (!pending_.empty() && pending_.front().record.at <= through)
    learn(pending_.front().record);
}

void roster::learn(membership_record record) {
  if (record.at <= committed_.record.at) return;
  committed_ = parse(std::move(record));
  std::erase_if(pending_,
                [&](const entry& each) { return each.record.at <= committed_.record.at; });
  update();
}

const member_list& roster::current() const noexcept {
  return committed_.dynamic ? committed_.list : file_;
}

bool roster::admits(server_id server) const {
  return !is_dynamic_ || everyone_.members.contains(server);
}

void roster::update() {
  ++revision_;
  current_voters_ = committed_.dynamic ? committed_.list.voters() : file_voters_;
  is_dynamic_ = committed_.dynamic ||
                std::any_of(pending_.begin(), pending_.end(), [](auto& e) { return e.dynamic; });
  // A joining server's own file already lists the new members. The old members of the first
  // reconfiguration are therefore those that the leader has published.
  const bool use_record = is_dynamic_ && (committed_.dynamic || !committed_.list.members.empty());
  voters_ = use_record ? committed_.list.voters() : file_voters_;
  everyone_ = use_record ? committed_.list : file_;
  for (const auto& each : pending_) {
    if (!is_dynamic_ || (!each.dynamic && each.list.members.empty())) continue;
    voters_ = quorum_system::joint(voters_, each.list.voters());
    for (const auto& [id, member] : each.list.members)
      everyone_.members.insert_or_assign(id, member);
  }
  TROUPE_AUDIT(is_joint(), "ZAB 4: a quorum includes a voter from each pending list of voters");
}

/// Whether the pending records ascend, and no quorum exists without the voters of any one of them.
bool roster::is_joint() const {
  auto previous = committed_.record.at;
  for (const auto& each : pending_) {
    if (each.record.at <= previous) return false;
    previous = each.record.at;
    auto others = voters_.voters();
    const auto listed = each.list.voters();
    std::erase_if(others, [&](server_id id) { return listed.is_voter(id); });
    if (each.dynamic && voters_.is_quorum(others)) return false;
  }
  return true;
}

}  // namespace troupe::broadcast::zab
