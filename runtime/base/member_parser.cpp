// Reads member lists in ZooKeeper's syntax.
#include <algorithm>
#include <cctype>
#include <charconv>
#include <utility>
#include <vector>

#include <troupe/base/membership.hpp>
#include <troupe/base/text.hpp>

namespace troupe {
namespace {

constexpr std::size_t max_member_text_bytes = 256 * std::size_t{1024};
constexpr std::uint64_t max_server_id = 254;
constexpr std::uint64_t max_member_weight = 1000;

/// The reason why an entry is invalid.
struct invalid_entry {
  std::string reason;
};

/// Removes the text up to the first of `separators`, and that separator, from `rest`.
std::string_view take_field(std::string_view& rest, std::string_view separators) {
  const auto field = rest.substr(0, rest.find_first_of(separators));
  rest.remove_prefix(std::min(rest.size(), field.size() + 1));
  return trim_blanks(field);
}

std::uint64_t number_field(std::string_view text, const char* name, std::uint64_t min,
                           std::uint64_t max) {
  std::uint64_t number = 0;
  const auto* end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, number);
  if (parsed.ec != std::errc{} || parsed.ptr != end || number < min || number > max) {
    throw invalid_entry{std::string{name} + " must be a number from " + std::to_string(min) +
                        " to " + std::to_string(max)};
  }
  return number;
}

server_id id_field(std::string_view text) {
  return {static_cast<std::uint32_t>(number_field(text, "a server id", 1, max_server_id))};
}

/// Takes `HOST:PORT` or `[IPV6]:PORT` from `rest`.
member_entry take_address(std::string_view& rest) {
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
    return std::isalnum(c) != 0 || std::string_view{".-_:%"}.find(static_cast<char>(c)) < 5;
  };
  if (entry.host.empty() || entry.host.size() > 253 ||
      !std::all_of(entry.host.begin(), entry.host.end(), is_allowed))
    throw invalid_entry{"the host is not a name or an address; write one such as db-1 or [::1]"};
  entry.port = static_cast<std::uint16_t>(number_field(take_field(rest, ":"), "a port", 1, 65535));
  return entry;
}

std::string client_address_field(std::string_view text) {
  const auto whole =
      (text.find(':') == std::string_view::npos ? "0.0.0.0:" : "") + std::string{text};
  std::string_view rest = whole;
  const auto entry = take_address(rest);
  if (!rest.empty()) throw invalid_entry{"the client address must be PORT or HOST:PORT"};
  return entry.address();
}

member_entry server_field(std::string_view value) {
  if (value.find('|') != std::string_view::npos)
    throw invalid_entry{"a member can have only one address; remove the others"};
  auto rest = take_field(value, ";");
  auto entry = take_address(rest);
  auto field = take_field(rest, ":");
  if (!field.empty() && std::isdigit(static_cast<unsigned char>(field.front())) != 0) {
    entry.election_port = static_cast<std::uint16_t>(number_field(field, "a port", 0, 65535));
    field = take_field(rest, ":");
  }
  std::string role{field};
  std::transform(role.begin(), role.end(), role.begin(),
                 [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  entry.observer = role == "observer";
  if (!rest.empty() || !(role.empty() || entry.observer || role == "participant"))
    throw invalid_entry{"the role must be participant or observer; a client port needs a semicolon "
                        "before it, as in db-1:2888:3888:participant;2181"};
  if (const auto client = trim_blanks(value); !client.empty())
    entry.client_address = client_address_field(client);
  return entry;
}

member_entry& listed_voter(member_list& list, std::string_view id) {
  const auto found = list.members.find(id_field(id));
  if (found == list.members.end() || found->second.observer)
    throw invalid_entry{"server " + std::string{id} +
                        " is not a participant in this list; add it as one, or correct the id"};
  return found->second;
}

/// Groups and weights refer to servers, so they are read in a second pass.
void read_member_entry(std::string_view value, bool second_pass, member_list& list) {
  auto id = take_field(value, "=");
  const auto key = take_field(id, ".");
  value = trim_blanks(value);
  // zkCli's examples write `-add 5=HOST:...`.
  const bool is_bare_id =
      id.empty() && !key.empty() && std::isdigit(static_cast<unsigned char>(key.front())) != 0;
  if (key == "server" || is_bare_id) {
    if (second_pass) return;
    if (!list.members.emplace(id_field(key == "server" ? id : key), server_field(value)).second)
      throw invalid_entry{"the server is listed twice; remove one entry, or correct its id"};
  } else if (key == "version") {
    const auto* end = value.data() + value.size();
    const auto parsed = std::from_chars(value.data(), end, list.version.value, 16);
    if (parsed.ec != std::errc{} || parsed.ptr != end)
      throw invalid_entry{"the version must be a hexadecimal number"};
  } else if (key != "group" && key != "weight") {
    throw invalid_entry{"write server.ID=HOST:PORT[:ELECTION_PORT][:ROLE][;[HOST:]CLIENT_PORT]"};
  } else if (second_pass && key == "weight") {
    listed_voter(list, id).weight =
        static_cast<std::uint32_t>(number_field(value, "a weight", 0, max_member_weight));
  } else if (second_pass) {
    const auto group = static_cast<std::uint32_t>(number_field(id, "a group", 1, max_server_id));
    while (!value.empty()) {
      if (std::exchange(listed_voter(list, take_field(value, ":")).group, group) != 0)
        throw invalid_entry{"a server can be in only one group, and only once"};
    }
  }
}

}  // namespace

result<member_list> parse_members(std::string_view text) {
  if (text.size() > max_member_text_bytes)
    return failure{"the member list is over 256 KiB; shorten it"};
  member_list list;
  for (const bool second_pass : {false, true}) {
    for (auto rest = text; !rest.empty();) {
      const auto entry = take_field(rest, ",\n");
      try {
        if (!entry.empty()) read_member_entry(entry, second_pass, list);
      } catch (const invalid_entry& error) {
        return failure{"'" + std::string{entry.substr(0, 300)} + "': " + error.reason};
      }
    }
  }
  return list;
}

}  // namespace troupe
