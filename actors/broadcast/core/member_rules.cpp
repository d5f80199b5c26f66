#include "actors/broadcast/core/member_rules.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>

namespace troupe::broadcast {
namespace {

member_decision rejection(error_code error, std::string reason) {
  return {{member_ruling::action::answer, error, std::move(reason)}};
}

/// A list that ZooKeeper refuses too is reported before the missing permission to change the
/// members, and one that only exceeds Troupe's limits after it. The reason can name the current
/// members, so the caller must at least be allowed to read them.
member_decision invalid_members(std::string reason, bool zookeeper_refuses) {
  return {{member_ruling::action::answer, error_code::bad_arguments, std::move(reason),
           zookeeper_refuses ? permission_read : permission_write}};
}

std::string server_name(server_id id) { return formatted("server {}", id.value); }

const zab::learner_overview* find_learner(const leader_view& view, server_id id) {
  const auto& all = view.ensemble.learners;
  const auto found = std::find_if(all.begin(), all.end(), [&](auto& l) { return l.server == id; });
  return found == all.end() ? nullptr : &*found;
}

bool is_in_sync(const leader_view& view, server_id id) {
  if (id == view.self) return view.ensemble.logs;
  const auto* learner = find_learner(view, id);
  return learner != nullptr && learner->synced && learner->responsive;
}

/// Returns nothing unless `text` is a comma-separated list of numbers. A number that no id can hold
/// becomes 0, which names no member.
std::optional<std::vector<server_id>> parse_server_ids(std::string_view text) {
  std::vector<server_id> ids;
  while (true) {
    text.remove_prefix(std::min(text.size(), text.find_first_not_of(", \t\r")));
    if (text.empty()) return ids;
    const auto id = take_number<std::int64_t>(text);
    if (!id) return std::nullopt;
    ids.push_back({std::in_range<std::uint32_t>(*id) ? static_cast<std::uint32_t>(*id) : 0});
  }
}

member_decision report_members(const leader_view& view) {
  std::string text{member_request::report_header};
  for (const auto& [id, entry] : view.members.current().members) {
    const auto* learner = find_learner(view, id);
    std::string state = "unreachable -";
    if (id == view.self) {
      state = "synced 0";
    } else if (learner != nullptr) {
      state = !learner->synced ? "catching_up " : learner->responsive ? "synced " : "lagging ";
      state += std::to_string(learner->lag);
    }
    const auto* role = id == view.self ? " leader " : entry.observer ? " observer " : " follower ";
    text += formatted("\n{}{}{} {} {}", id.value, role, state, entry.address(),
                      entry.client_address.empty() ? "-" : entry.client_address);
  }
  return {{member_ruling::action::answer, error_code::ok, std::move(text), permission_read}};
}

member_decision choose_heir(const member_request& request, const leader_view& view) {
  if (view.ensemble.pinned_leader)
    return rejection(error_code::bad_arguments,
                     "election.fixed pins the leader; change its option `leader` on all members");
  const auto& voters = view.members.current_voters();
  auto named = parse_server_ids(request.members);
  if (!named || named->size() > 1)
    return rejection(error_code::bad_arguments, "name exactly one server id as the new leader");
  if (named->empty()) {
    for (const auto id : voters.voters())
      if (id != view.self && is_in_sync(view, id)) named->assign(1, id);
  }
  if (named->empty())
    return rejection(
        error_code::new_config_no_quorum,
        "no other voter is in sync; check `troupe member list`, and retry when one has caught up");
  const auto heir = named->front();
  if (!voters.is_voter(heir))
    return rejection(error_code::bad_arguments,
                     server_name(heir) + " is not a voter; choose one from `troupe member list`");
  if (!is_in_sync(view, heir))
    return rejection(error_code::new_config_no_quorum,
                     server_name(heir) +
                         " is not in sync; check that it runs, and retry when it has caught up");
  return {{member_ruling::action::answer, error_code::ok, std::to_string(heir.value)},
          heir == view.self ? server_id{} : heir};
}

bool has_groups(const member_list& list) {
  return std::ranges::any_of(list.members, [](const auto& each) { return each.second.group != 0; });
}

bool has_wildcard_host(const member_list& list) {
  return std::ranges::any_of(list.members, [](const auto& each) {
    return each.second.host == "0.0.0.0" || each.second.host == "::";
  });
}

bool is_malformed(const member_request& request, const member_list& current) {
  if (!has_member_syntax(request.members)) return true;
  return request.what == member_request::kind::update &&
         (!parse_server_ids(request.leaving) || has_groups(current));
}

result<member_list> requested_members(const member_request& request, const member_list& current) {
  auto given = parse_members(request.members);
  if (!given || request.what == member_request::kind::replace) return given;
  const auto leaving = parse_server_ids(request.leaving);
  if (!leaving) return failure{"name the leaving servers by their ids, separated by commas"};
  if (leaving->empty() && given->members.empty()) return failure{"name a server to add or remove"};
  if (has_groups(current))
    return failure{"the quorum has groups; give the whole new list with reconfig -members"};
  auto next = current;
  for (const auto id : *leaving)
    next.members.erase(id);
  for (auto& [id, entry] : given->members) {
    const auto known = next.members.find(id);
    if (known != next.members.end() && !entry.observer && entry.weight == 1)
      entry.weight = known->second.weight;
    next.members.insert_or_assign(id, entry);
  }
  return next;
}

/// A member whose address changes does not count: it may not be reachable there.
std::optional<std::string> find_missing_quorum(const member_list& next, const leader_view& view) {
  const auto& current = view.members.current().members;
  const auto voters = next.voters();
  std::vector<server_id> ready;
  std::vector<std::string> missing;
  for (const auto id : voters.voters()) {
    const auto known = current.find(id);
    const char* obstacle = nullptr;
    if (known == current.end())
      obstacle = " is new (add it as an observer first)";
    else if (known->second.address() != next.members.at(id).address())
      obstacle = " would change its address (change fewer addresses, or add voters first)";
    else if (!is_in_sync(view, id))
      obstacle = " is not in sync (check that it runs, and wait until it has caught up)";
    if (obstacle == nullptr)
      ready.push_back(id);
    else
      missing.push_back(server_name(id) + obstacle);
  }
  if (voters.is_quorum(ready)) return std::nullopt;
  return "the new voters would have no quorum: " + joined(missing, ", ");
}

member_decision change_members(const member_request& request, const leader_view& view) {
  const auto& current = view.members.current();
  const auto version = zxid{static_cast<std::uint64_t>(request.version)};
  // ZooKeeper's clients may also take the version from the znode's mzxid.
  if (request.version != -1 && version != current.version && version != view.members.record().at)
    return rejection(error_code::bad_version,
                     "the request is not based on the current version of the member list; read "
                     "/zookeeper/config again, and retry");
  const auto next = requested_members(request, current);
  if (!next) return invalid_members(next.error().message, is_malformed(request, current));
  if (auto problem = find_problem(*next))
    return invalid_members(*std::move(problem), !has_wildcard_host(*next));
  if (const auto pinned = view.ensemble.pinned_leader;
      pinned && !next->voters().is_voter(*pinned)) {
    return rejection(error_code::bad_arguments,
                     server_name(*pinned) + " is the leader of election.fixed and must stay a "
                                            "voter; change the option `leader` first");
  }
  if (auto problem = find_missing_quorum(*next, view))
    return rejection(error_code::new_config_no_quorum, *std::move(problem));
  return {{member_ruling::action::reconfigure, error_code::ok, next->lines()}};
}

}  // namespace

member_decision decide_member_request(const member_request& request, const leader_view& view) {
  using kind = member_request::kind;
  if (request.what == kind::list) return report_members(view);
  if (request.what != kind::transfer && !view.reconfig_enabled) {
    return {{member_ruling::action::answer, error_code::reconfig_disabled,
             "reconfiguration is off; set `reconfig: true` on broadcast.zab of all members", 0}};
  }
  const bool unpublished =
      !view.members.is_dynamic() && view.members.record().text != view.members.file().text();
  if (view.busy || view.members.has_pending() || (request.what != kind::transfer && unpublished)) {
    return rejection(error_code::reconfig_in_progress,
                     "another change of the members or the leader is in progress; try again");
  }
  return request.what == kind::transfer ? choose_heir(request, view)
                                        : change_members(request, view);
}

}  // namespace troupe::broadcast
