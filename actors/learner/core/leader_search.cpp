#include "actors/learner/core/leader_search.hpp"

#include <algorithm>
#include <optional>

#include <troupe/base/membership.hpp>
#include <troupe/base/text.hpp>

namespace troupe::zk_learner {
namespace {

/// Parses `server.1=host:2888:3888[|host:2888:3888][:observer][;[host:]2181]`.
std::optional<zookeeper_member> parse_server_line(std::string_view line) {
  constexpr std::string_view prefix = "server.";
  const auto equals = line.find('=');
  if (!line.starts_with(prefix) || equals == std::string_view::npos) return std::nullopt;
  auto digits = line.substr(prefix.size(), equals - prefix.size());
  const auto id = take_number<std::int64_t>(digits);
  if (!id) return std::nullopt;
  zookeeper_member member;
  member.id = *id;
  line.remove_prefix(equals + 1);
  const auto semicolon = line.find(';');
  if (semicolon != std::string_view::npos) {
    const auto clients = line.substr(semicolon + 1);
    member.client_address = clients.substr(0, clients.find(';'));  // The rest is the TLS port.
  }
  line = line.substr(0, semicolon);
  member.is_observer = line.ends_with(":observer");
  const auto colon = line.find(':', line.starts_with('[') ? line.find(']') : 0);
  if (colon == std::string_view::npos) return std::nullopt;
  member.address = line.substr(0, line.find(':', colon + 1));
  return member;
}

}  // namespace

void leader_search::learn(std::string_view configuration) {
  members_.clear();
  addresses_.resize(configured_);
  while (!configuration.empty()) {
    const auto line = configuration.substr(0, configuration.find('\n'));
    configuration.remove_prefix(std::min(line.size() + 1, configuration.size()));
    const auto member = parse_server_line(line);
    if (!member) continue;
    members_.push_back(*member);
    // A member often lists itself as 0.0.0.0, which would be this machine here.
    if (!member->is_observer && !member->address.starts_with("0.0.0.0:") &&
        std::ranges::find(addresses_, member->address) == addresses_.end())
      addresses_.push_back(member->address);
  }
  next_ = std::min(next_, addresses_.size() - 1);
}

std::string leader_search::member_report() const {
  std::string text{member_request::report_header};
  for (const auto& member : members_) {
    const auto* role = member.is_observer ? " observer unknown - " : " follower unknown - ";
    if (member.address == address_) role = " leader synced 0 ";
    text += formatted("\n{}{}{} {}", member.id, role, member.address,
                      member.client_address.empty() ? "-" : member.client_address);
  }
  return text;
}

void leader_search::skip_leader() {
  const auto leader = std::ranges::find(addresses_, address_) - addresses_.begin();
  next_ = (static_cast<std::size_t>(leader) + 1) % addresses_.size();
  round_was_accepted_ = next_ != 0;  // A partial round cannot show that there is no leader.
}

nanoseconds leader_search::connect_limit() const {
  // While the members replace a hung leader, a long wait for it would use up the sessions' time.
  const unsigned quick_rounds = has_succeeded_ ? 15 : 0;
  return std::chrono::seconds{2 * (1 + std::min(rounds_ - std::min(rounds_, quick_rounds), 4U))};
}

nanoseconds leader_search::failed(bool was_accepted) {
  constexpr milliseconds pause{200};
  round_was_accepted_ = round_was_accepted_ || was_accepted;
  found_no_leader_ = false;
  if (++next_ < addresses_.size()) return nanoseconds{0};
  next_ = 0;
  ++rounds_;
  found_no_leader_ = !std::exchange(round_was_accepted_, false);
  // A closed port costs ZooKeeper nothing. A failed login costs it a thread and lines in its log.
  return found_no_leader_ ? pause : pause * (1U << std::min(rejected_rounds_++, 5U));
}

void leader_search::succeeded() {
  next_ = rounds_ = rejected_rounds_ = 0;
  has_succeeded_ = true;
  round_was_accepted_ = found_no_leader_ = false;
}

}  // namespace troupe::zk_learner
