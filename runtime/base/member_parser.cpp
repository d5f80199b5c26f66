// Reads member lists in ZooKeeper's syntax.
#include <algorithm>
#include <cctype>
#include <utility>
#include <vector>

#include <troupe/base/membership.hpp>
#include <troupe/base/text.hpp>

namespace troupe {
namespace {

constexpr std::size_t max_member_text_bytes = 256 * std::size_t{1024};
constexpr std::int64_t max_server_id = 254;
constexpr std::int64_t max_member_weight = 1000;
constexpr std::int64_t max_member_port = 65535;

/// The reason why an entry is not in ZooKeeper's syntax.
struct invalid_entry {
  std::string reason;
};

/// The first reason why Troupe cannot accept a list. Parsing continues after it, because an error
/// of syntax takes precedence.
struct limit_report {
  std::string_view entry;  ///< The entry that is being read.
  std::string first;

  [[nodiscard]] std::string locate(const std::string& reason) const {
    return formatted("'{}': {}", entry.substr(0, 300), reason);
  }
  void add(const std::string& reason) {
    if (first.empty()) first = locate(reason);
  }
};

/// Removes the text up to the first of `separators`, and that separator, from `rest`.
std::string_view take_field(std::string_view& rest, std::string_view separators) {
  const auto field = rest.substr(0, rest.find_first_of(separators));
  rest.remove_prefix(std::min(rest.size(), field.size() + 1));
  return trim_blanks(field);
}

std::string range_advice(const char* name, std::int64_t min, std::int64_t max) {
  return formatted("{} must be a number from {} to {}", name, min, max);
}

/// ZooKeeper accepts any 64-bit number where Troupe has a range.
std::uint32_t number_field(std::string_view text, const char* name, std::int64_t min,
                           std::int64_t max, limit_report& limits) {
  const auto number = parse_number<std::int64_t>(text);
  if (!number) throw invalid_entry{range_advice(name, min, max)};
  if (*number < min || *number > max) limits.add(range_advice(name, min, max));
  return static_cast<std::uint32_t>(*number);
}

server_id id_field(std::string_view text, limit_report& limits) {
  return {number_field(text, "a server id", 1, max_server_id, limits)};
}

std::uint16_t port_field(std::string_view text, std::int64_t min, limit_report& limits) {
  const auto port = number_field(text, "a port", min, max_member_port, limits);
  if (port > max_member_port) throw invalid_entry{range_advice("a port", min, max_member_port)};
  return static_cast<std::uint16_t>(port);
}

/// Takes `HOST:PORT` or `[IPV6]:PORT` from `rest`.
member_entry take_address(std::string_view& rest, limit_report& limits) {
  member_entry entry;
  const bool in_brackets = rest.starts_with('[');
  if (in_brackets) {
    rest.remove_prefix(1);
    entry.host = take_field(rest, "]");
    if (!take_field(rest, ":").empty())
      throw invalid_entry{"a colon must follow the closing bracket, as in [::1]:2888"};
  } else {
    entry.host = take_field(rest, ":");
  }
  const auto is_allowed = [](unsigned char c) {
    return ascii::is_alnum(c) || std::string_view{".-_:%"}.find(static_cast<char>(c)) < 5;
  };
  const char* const bad_host =
      "the host is not a name or an address; write one such as db-1 or [::1]";
  if (entry.host.empty()) throw invalid_entry{bad_host};
  if (entry.host.size() > 253 || !std::all_of(entry.host.begin(), entry.host.end(), is_allowed))
    limits.add(bad_host);
  entry.port = port_field(take_field(rest, ":"), 1, limits);
  return entry;
}

std::string client_address_field(std::string_view text, limit_report& limits) {
  const auto whole =
      (text.find(':') == std::string_view::npos ? "0.0.0.0:" : "") + std::string{text};
  std::string_view rest = whole;
  const auto entry = take_address(rest, limits);
  if (!rest.empty()) throw invalid_entry{"the client address must be PORT or HOST:PORT"};
  return entry.address();
}

member_entry server_field(std::string_view value, limit_report& limits) {
  auto addresses = take_field(value, ";");
  if (addresses.find('|') != std::string_view::npos)
    limits.add("a member can have only one address; remove the others");
  auto rest = take_field(addresses, "|");
  auto entry = take_address(rest, limits);
  auto field = take_field(rest, ":");
  if (!field.empty() && std::isdigit(static_cast<unsigned char>(field.front())) != 0) {
    entry.election_port = port_field(field, 0, limits);
    field = take_field(rest, ":");
  }
  std::string role{field};
  std::transform(role.begin(), role.end(), role.begin(), ascii::to_lower);
  entry.observer = role == "observer";
  if (!rest.empty() || !(role.empty() || entry.observer || role == "participant"))
    throw invalid_entry{"the role must be participant or observer; a client port needs a semicolon "
                        "before it, as in db-1:2888:3888:participant;2181"};
  if (const auto client = take_field(value, ";"); !client.empty())
    entry.client_address = client_address_field(client, limits);
  // ZooKeeper 3.10 has a second address, for TLS. Troupe checks it, but does not publish it.
  if (const auto secure = trim_blanks(value); !secure.empty()) client_address_field(secure, limits);
  return entry;
}

/// Returns null if `id` is not a participant.
member_entry* listed_voter(member_list& list, std::string_view id, limit_report& limits) {
  const auto found = list.members.find(id_field(id, limits));
  if (found != list.members.end() && !found->second.observer) return &found->second;
  limits.add(formatted(
      "server {} is not a participant in this list; add it as one, or correct the id", id));
  return nullptr;
}

/// Groups and weights refer to servers, so they are read in a second pass.
void read_member_entry(std::string_view value, bool second_pass, member_list& list,
                       limit_report& limits) {
  auto id = take_field(value, "=");
  const auto key = take_field(id, ".");
  value = trim_blanks(value);
  // zkCli's examples write `-add 5=HOST:...`.
  const bool is_bare_id =
      id.empty() && !key.empty() && std::isdigit(static_cast<unsigned char>(key.front())) != 0;
  if (key == "server" || is_bare_id) {
    if (second_pass) return;
    const auto server = id_field(key == "server" ? id : key, limits);
    if (!list.members.emplace(server, server_field(value, limits)).second)
      limits.add("the server is listed twice; remove one entry, or correct its id");
  } else if (key == "version") {
    const auto version = parse_number<std::uint64_t>(value, 16);
    if (!version) throw invalid_entry{"the version must be a hexadecimal number"};
    list.version.value = *version;
  } else if (key != "group" && key != "weight") {
    throw invalid_entry{"write server.ID=HOST:PORT[:ELECTION_PORT][:ROLE][;[HOST:]CLIENT_PORT]"};
  } else if (second_pass && key == "weight") {
    const auto weight = number_field(value, "a weight", 0, max_member_weight, limits);
    if (auto* const voter = listed_voter(list, id, limits)) voter->weight = weight;
  } else if (second_pass) {
    const auto group = number_field(id, "a group", 1, max_server_id, limits);
    while (!value.empty()) {
      auto* const voter = listed_voter(list, take_field(value, ":"), limits);
      if (voter != nullptr && std::exchange(voter->group, group) != 0)
        throw invalid_entry{"a server can be in only one group, and only once"};
    }
  }
}

/// Fails only for an error of syntax.
result<member_list> read_member_list(std::string_view text, limit_report& limits) {
  member_list list;
  if (text.size() > max_member_text_bytes) {
    limits.first = "the member list is over 256 KiB; shorten it";
    return list;
  }
  for (const bool second_pass : {false, true}) {
    for (auto rest = text; !rest.empty();) {
      limits.entry = take_field(rest, ",\n");
      try {
        if (!limits.entry.empty()) read_member_entry(limits.entry, second_pass, list, limits);
      } catch (const invalid_entry& error) {
        return failure{limits.locate(error.reason)};
      }
    }
  }
  return list;
}

}  // namespace

result<member_list> parse_members(std::string_view text) {
  limit_report limits;
  auto list = read_member_list(text, limits);
  if (list && !limits.first.empty()) return failure{std::move(limits.first)};
  return list;
}

bool has_member_syntax(std::string_view text) {
  limit_report ignored;
  return static_cast<bool>(read_member_list(text, ignored));
}

}  // namespace troupe
