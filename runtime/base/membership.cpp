#include <troupe/base/membership.hpp>

#include <algorithm>
#include <array>
#include <limits>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>

namespace troupe {
namespace {

/// No client has a use for this expected version on `config_path`.
constexpr std::int32_t member_request_marker = std::numeric_limits<std::int32_t>::min();
constexpr std::array<std::string_view, 4> request_names{"list", "update", "replace", "transfer"};

std::string as_one_line(std::string text) {
  std::replace(text.begin(), text.end(), '\n', ',');
  return text;
}

std::string_view take_line(std::string_view& text) {
  const auto line = text.substr(0, text.find('\n'));
  text.remove_prefix(std::min(text.size(), line.size() + 1));
  return line;
}

}  // namespace

std::string member_entry::address() const {
  const bool is_ipv6 = host.find(':') != std::string::npos;
  return (is_ipv6 ? "[" + host + "]" : host) + ":" + std::to_string(port);
}

quorum_system member_list::voters() const {
  std::map<std::uint32_t, quorum_system::weights> by_group;
  for (const auto& [id, entry] : members)
    if (!entry.observer) by_group[entry.group][id] = entry.weight;
  std::vector<quorum_system::weights> groups;
  groups.reserve(by_group.size());
  for (auto& [number, weights] : by_group)
    groups.push_back(std::move(weights));
  return quorum_system::hierarchical(groups);
}

std::string member_list::lines() const {
  std::string servers;
  std::string weights;
  std::map<std::uint32_t, std::string> groups;
  for (const auto& [id, entry] : members) {
    const auto number = std::to_string(id.value);
    servers += "server." + number + "=" + entry.address() + ":" +
               std::to_string(entry.election_port) +
               (entry.observer ? ":observer" : ":participant");
    servers += (entry.client_address.empty() ? "" : ";") + entry.client_address + "\n";
    if (entry.weight != 1)
      weights += "weight." + number + "=" + std::to_string(entry.weight) + "\n";
    if (entry.group == 0) continue;
    auto& group = groups[entry.group];
    group += (group.empty() ? "" : ":") + number;
  }
  for (const auto& [number, group] : groups)
    servers += "group." + std::to_string(number) + "=" + group + "\n";
  return servers + weights;
}

std::string member_list::text() const { return with_version(lines(), version); }

std::string with_version(std::string lines, zxid version) {
  return std::move(lines) + "version=" + to_string(version).substr(2);
}

std::optional<std::string> find_problem(const member_list& list) {
  if (list.voters().voters().empty())
    return "the list has no voter; keep at least one participant with a weight above 0";
  const bool has_groups = std::any_of(list.members.begin(), list.members.end(),
                                      [](const auto& member) { return member.second.group != 0; });
  std::map<std::string, server_id> owners;
  for (const auto& [id, entry] : list.members) {
    const auto name = formatted("server {}", id.value);
    if (entry.host == "0.0.0.0" || entry.host == "::") {
      return formatted("{} has the address {}, which other members cannot reach; give the whole "
                       "list with reconfig -members, and name a reachable host for each server",
                       name, entry.address());
    }
    if (const auto [owner, is_new] = owners.emplace(entry.address(), id); !is_new) {
      return formatted("{} and server {} have the same address {}; give each its own host or port",
                       name, owner->second.value, entry.address());
    }
    if (has_groups && !entry.observer && entry.group == 0)
      return name + " is a participant in no group; put it into one, or make it an observer";
  }
  return std::nullopt;
}

set_data_op to_operation(const member_request& request) {
  const auto text = std::string{request_names.at(static_cast<std::size_t>(request.what))} + "\n" +
                    std::to_string(request.version) + "\n" + as_one_line(request.members) + "\n" +
                    as_one_line(request.leaving);
  return {std::string{config_path}, blob{text}, member_request_marker};
}

bool is_member_request(std::string_view path, std::int32_t version) noexcept {
  return version == member_request_marker && path == config_path;
}

std::optional<member_request> to_member_request(const set_data_op& op) {
  if (!is_member_request(op.path, op.version)) return std::nullopt;
  auto text = op.data.view();
  const auto* name = std::find(request_names.begin(), request_names.end(), take_line(text));
  if (name == request_names.end()) return std::nullopt;
  member_request request{static_cast<member_request::kind>(name - request_names.begin())};
  auto version_line = take_line(text);
  const auto version = take_number<std::int64_t>(version_line);
  if (!version) return std::nullopt;
  request.version = *version;
  request.members = take_line(text);
  request.leaving = take_line(text);
  return request;
}

}  // namespace troupe
