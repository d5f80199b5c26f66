#include "actors/peer/core/member_survey.hpp"

#include <utility>

namespace troupe::peer {

using evidence::contact;

void member_survey::set_members(server_id self, const std::set<server_id>& members) {
  std::erase_if(members_, [&](const auto& entry) { return !members.contains(entry.first); });
  for (const auto server : members) {
    if (server != self) members_[server].member.server = server;
  }
}

void member_survey::record(const sighting& seen) {
  const auto found = members_.find(seen.member.server);
  if (found == members_.end()) return;
  auto& known = found->second;
  if (known.member.contact == contact::linked && seen.member.contact != contact::linked) return;
  if (seen.member.contact < contact::answered) {
    known.member.contact = seen.member.contact;
    return;
  }
  known = seen;
  const auto visitor = visitors_.find(seen.member.server);
  if (visitor != visitors_.end() && visitor->second.seen.instance == seen.instance)
    visitors_.erase(visitor);
}

void member_survey::unlink(server_id server, bool keep_history) {
  if (!is_linked(server)) return;
  members_.at(server).link_lost = true;
  auto& known = members_.at(server).member;
  known.contact = contact::answered;
  if (!keep_history) known.history.reset();
}

void member_survey::record_visit(const sighting& seen, monotonic_time now) {
  constexpr std::uint32_t max_server_id = 254;
  const auto server = seen.member.server;
  const auto found = members_.find(server);
  if (found != members_.end() && found->second.instance == seen.instance) return record(seen);
  if (server.value <= max_server_id) visitors_.insert_or_assign(server, visit{seen, now});
}

bool member_survey::forget_visitors(monotonic_time limit) {
  return std::erase_if(visitors_, [&](const auto& entry) { return entry.second.at < limit; }) > 0;
}

bool member_survey::is_linked(server_id server) const {
  const auto found = members_.find(server);
  return found != members_.end() && found->second.member.contact == contact::linked;
}

std::vector<evidence::member> member_survey::findings() const {
  std::vector<evidence::member> all;
  all.reserve(members_.size() + visitors_.size());
  for (const auto& [server, known] : members_)
    all.push_back(known.member);
  for (const auto& [server, visitor] : visitors_)
    all.push_back(visitor.seen.member);
  return all;
}

std::vector<server_id> member_survey::unlisted_with_data() const {
  std::vector<server_id> all;
  for (const auto& [server, visitor] : visitors_) {
    const auto& history = visitor.seen.member.history;
    if (!members_.contains(server) && history && !history->empty) all.push_back(server);
  }
  return all;
}

std::map<server_id, std::string> member_survey::waiting() const {
  std::map<server_id, std::string> all;
  for (const auto& [server, known] : members_) {
    if (known.member.contact == contact::linked) continue;
    const auto visitor = visitors_.find(server);
    const auto& seen = visitor != visitors_.end() ? visitor->second.seen : known;
    if (seen.member.contact == contact::loading) {
      all[server] = "is still reading its data";
    } else if (seen.member.contact == contact::answered && !seen.link_lost && seen.member.history) {
      all[server] = seen.member.history->empty ? "has an empty data directory and waits for data"
                                               : "has not passed the check of the histories";
    }
  }
  return all;
}

}  // namespace troupe::peer
