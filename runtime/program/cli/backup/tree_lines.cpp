#include "runtime/program/cli/backup/tree_lines.hpp"

#include <algorithm>
#include <initializer_list>
#include <istream>
#include <limits>
#include <optional>
#include <stdexcept>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "runtime/program/cli/shell/acl_words.hpp"

namespace troupe::cli::backup {

using json = nlohmann::ordered_json;

namespace {

/// A line, its `acl` and an entry of that.
constexpr int max_tree_line_depth = 3;

[[noreturn]] void reject_line(const std::string& reason) { throw std::invalid_argument(reason); }

void check_members(const json& object, std::initializer_list<std::string_view> known) {
  if (!object.is_object()) reject_line("expected a JSON object, as 'troupe tree-export' writes it");
  for (const auto& member : object.items()) {
    if (std::ranges::find(known, member.key()) != known.end()) continue;
    reject_line(formatted("unknown member \"{}\"; use {}", member.key().substr(0, 80),
                          joined(known, ", ")));
  }
}

const std::string& string_member(const json& object, const std::string& name) {
  const auto found = object.find(name);
  if (found == object.end() || !found->is_string())
    reject_line(formatted("\"{}\" must be a string", name));
  return found->get_ref<const std::string&>();
}

/// Reads the member `name` or `name_base64`.
std::string bytes_member(const json& object, const std::string& name) {
  const auto encoded = name + "_base64";
  if (!object.contains(encoded)) return string_member(object, name);
  if (object.contains(name))
    reject_line(formatted("both \"{}\" and \"{}\" are present; remove one of them", name, encoded));
  auto bytes = from_base64(string_member(object, encoded));
  if (!bytes)
    reject_line(
        formatted("\"{}\" is not valid base64; correct it, or export the subtree again", encoded));
  return std::move(*bytes);
}

acl acl_member(const json& object) {
  const auto found = object.find("acl");
  if (found == object.end()) return {{permission_all, {"world", "anyone"}}};
  if (!found->is_array() || found->empty())
    reject_line("\"acl\" must be a list of one or more entries");
  acl entries;
  for (const auto& entry : *found) {
    check_members(entry, {"scheme", "id", "id_base64", "permissions"});
    const auto& letters = string_member(entry, "permissions");
    const auto parsed = letters.find_first_not_of("cdrwa") == std::string::npos
                            ? read_acl("world:anyone:" + letters)
                            : std::nullopt;
    if (!parsed) reject_line("\"permissions\" must consist of the letters cdrwa");
    entries.push_back(
        {parsed->front().permissions, {string_member(entry, "scheme"), bytes_member(entry, "id")}});
  }
  return entries;
}

void read_kind_members(const json& object, create_op& znode) {
  const auto kind = object.contains("kind") ? string_member(object, "kind") : "persistent";
  if (kind != "persistent" && kind != "container" && kind != "ttl")
    reject_line("\"kind\" must be persistent, container or ttl");
  if (kind == "container") znode.kind = node_kind::container;
  const auto ttl = object.find("ttl_ms");
  if ((kind == "ttl") != (ttl != object.end()))
    reject_line(R"("ttl_ms" and "kind":"ttl" need each other; write both or neither)");
  if (kind != "ttl") return;
  if (!ttl->is_number_unsigned() || ttl->get<std::int64_t>() <= 0)
    reject_line("\"ttl_ms\" must be a positive integer");
  znode.kind = node_kind::ttl;
  znode.ttl_ms = ttl->get<std::int64_t>();
}

std::optional<std::uint32_t> next_sequence_member(const json& object) {
  const auto found = object.find("next_sequence");
  if (found == object.end()) return std::nullopt;
  constexpr std::uint64_t max_sequence = std::numeric_limits<std::int32_t>::max();
  if (!found->is_number_unsigned() || found->get<std::uint64_t>() > max_sequence)
    reject_line(formatted("\"next_sequence\" must be an integer from 0 to {}", max_sequence));
  return found->get<std::uint32_t>();
}

/// Returns the number after that in a sequential name, or 0 for another name. Ten digits without a
/// leading zero are more likely a time.
std::uint32_t sequence_after_name(std::string_view path) {
  const auto digits = path.substr(path.find_last_not_of("0123456789") + 1);
  if (digits.size() != 10 || !digits.starts_with('0')) return 0;
  return parse_number<std::uint32_t>(digits).value_or(0) + 1;
}

struct parsed_tree_line {
  create_op znode;
  std::optional<std::uint32_t> next_sequence;
};

parsed_tree_line parse_tree_line(std::string_view line) {
  std::vector<std::unordered_set<std::string>> keys;  // One set for each open object.
  const auto check_structure = [&keys](int depth, json::parse_event_t event, json& parsed) {
    if (depth > max_tree_line_depth)
      reject_line("the JSON is nested too deeply; use the format that 'troupe tree-export' writes");
    if (event == json::parse_event_t::object_start) keys.emplace_back();
    if (event == json::parse_event_t::object_end) keys.pop_back();
    if (event == json::parse_event_t::key) {
      const auto& name = parsed.get_ref<const std::string&>();
      if (!keys.back().insert(name).second)
        reject_line(
            formatted("the member \"{}\" occurs twice; remove one of the two", name.substr(0, 80)));
    }
    return true;
  };
  const auto object = json::parse(line, check_structure);
  check_members(object, {"path", "data", "data_base64", "acl", "kind", "ttl_ms", "next_sequence"});
  create_op znode;
  znode.path = string_member(object, "path");
  if (!is_valid_path(znode.path))
    reject_line("\"path\" must be a znode path that begins with / and does not end with /, without "
                "//, the names . and .., or characters that ZooKeeper forbids, such as emoji");
  if (object.contains("data_base64") || (object.contains("data") && !object.at("data").is_null()))
    znode.data = blob{std::string_view{bytes_member(object, "data")}};
  znode.acl = acl_member(object);
  read_kind_members(object, znode);
  return {std::move(znode), next_sequence_member(object)};
}

/// As std::getline, with a limit.
bool read_bounded_line(std::istream& input, std::string& line) {
  line.clear();
  auto& buffer = *input.rdbuf();
  for (auto next = buffer.sbumpc(); next != std::char_traits<char>::eof(); next = buffer.sbumpc()) {
    if (next == '\n') return true;
    if (line.size() == max_tree_line_bytes)
      reject_line(formatted("it is longer than {} bytes; put each znode on its own line",
                            max_tree_line_bytes));
    line += static_cast<char>(next);
    if (next == 0) return true;  // This is no text, and a binary file may have no line end.
  }
  return !line.empty();
}

}  // namespace

std::uint32_t next_sequence_of(const stat& parent) {
  // `cversion` counts the creations and the deletions of children, and may have wrapped.
  return (static_cast<std::uint32_t>(parent.cversion) +
          static_cast<std::uint32_t>(parent.num_children)) /
         2;
}

result<std::vector<tree_line>> parse_tree_lines(std::istream& input) {
  std::vector<tree_line> lines;
  std::vector<bool> states_sequence;  // One for each of `lines`.
  std::unordered_map<std::string, std::size_t> index_of;
  std::size_t number = 1;
  const auto error = [&](const std::string& reason) {
    return failure{formatted("line {}: {}", number, reason)};
  };
  try {
    for (std::string bytes; read_bounded_line(input, bytes); ++number) {
      const auto line = decode_text(bytes);
      if (!line) return error(std::string{encoding_error::message});
      if (trim_blanks(*line).empty()) continue;
      auto [znode, next_sequence] = parse_tree_line(*line);
      if (!index_of.emplace(znode.path, lines.size()).second)
        return error(znode.path + " occurs twice; remove one of the two lines");
      if (!lines.empty()) {
        const auto parent = index_of.find(std::string{parent_path(znode.path)});
        if (parent == index_of.end() || znode.path == "/")
          return error(
              formatted("no earlier line has the parent of {}; put each parent before its children",
                        znode.path));
        auto& above = lines[parent->second];
        ++above.children;
        if (!states_sequence[parent->second])
          above.next_sequence = std::max(above.next_sequence, sequence_after_name(znode.path));
      }
      lines.push_back({std::move(znode), 0, next_sequence.value_or(0)});
      states_sequence.push_back(next_sequence.has_value());
    }
  } catch (const std::invalid_argument& problem) {
    return error(problem.what());
  } catch (const json::parse_error& problem) {
    return error(formatted(
        "invalid JSON or UTF-8 at column {}; each line must hold one whole object", problem.byte));
  } catch (const json::out_of_range&) {
    return error("a number is too large; correct or remove it");
  }
  if (lines.empty())
    return error("the input has no znode; name a file that 'troupe tree-export' wrote");
  return lines;
}

}  // namespace troupe::cli::backup
