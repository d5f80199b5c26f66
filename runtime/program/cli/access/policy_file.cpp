#include "runtime/program/cli/access/policy_file.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/text.hpp>
#include <troupe/config/scalars.hpp>
#include <troupe/config/yaml_reader.hpp>
#include <troupe/sdk/component_type.hpp>

#include "runtime/base/config/fields.hpp"
#include "runtime/program/cli/zoo_cfg/document.hpp"

namespace troupe::cli::access_control {
namespace {

using config::located_entry;
using config::located_text;
using config::located_value;
using value_shape = located_value::shape;

constexpr config::yaml_limits policy_yaml_limits{.max_bytes = max_policy_file_bytes,
                                                 .max_values = 100'000};

/// A team also gets one znode for about the memory of one.
constexpr std::int64_t team_bytes_per_node = 256;

/// Whether a path or name, which may end in `*`, covers all that another one does.
bool covers_target(const std::string& outer, const std::string& inner) {
  return outer.starts_with('/') == inner.starts_with('/') && access_grant{outer}.covers(inner);
}

/// Reports a token in the text, without showing it. Returns whether there is one.
bool refuse_token(std::string_view text, config::place where, config::report& errors) {
  const auto token = find_token(text);
  if (token.empty()) return false;
  errors.hide_secret(where, std::string{token});
  errors.error(where, "the file must not contain a token",
               "remove and revoke it; `troupe token create USER` gives a user a token");
  return true;
}

/// YAML reads `/a,/b`, `/a /b` and lines without dashes as one value. Such a value is meant only if
/// it is an x509 subject, or is in quotes, which make its place longer than its text.
bool may_be_several_values(const located_text& given) {
  return given.text.find_first_of(" ,") != std::string::npos && !given.text.starts_with("x509:") &&
         given.where.length <= config::count_characters(given.text);
}

class policy_reader {
public:
  explicit policy_reader(policy_file& file) : file_(file), errors_(file.errors) {}

  void read(located_value root) {
    // As in a deployment file, these keys only hold anchors.
    std::erase_if(root.entries, [](const auto& entry) { return entry.key.text.starts_with("x-"); });
    if (!root.is_mapping()) {
      if (!root.broken)
        errors_.error(root.where, "the file must be a mapping", "begin with a line `teams:`");
      return;
    }
    config::refuse_unknown_keys(root, {"teams", "users", "roles", "quotas"}, "the file", errors_);
    for (const auto& team : entries_of(root, "teams"))
      read_team(team);
    for (const auto& user : entries_of(root, "users"))
      if (begin("user", user, {"roles", "identities"})) read_user(user);
    for (const auto& role : entries_of(root, "roles"))
      if (begin("role", role, {"read", "write", "admin"})) read_role(role);
    for (const auto& quota : entries_of(root, "quotas"))
      read_quota(quota);
  }

private:
  void add(std::string statement, config::place where) {
    // YAML's escapes can spell a token that the search of the text has missed.
    if (refuse_token(statement, where, errors_)) return;
    file_.statements.push_back(std::move(statement));
    file_.places.push_back(where);
  }

  const std::vector<located_entry>& entries_of(const located_value& root, const char* key) {
    static const std::vector<located_entry> none;
    const auto* const found = root.find(key);
    const bool has_entries = found != nullptr && !found->value.is_null() &&
                             config::expect_shape(found->value, value_shape::mapping, key, errors_);
    return has_entries ? found->value.entries : none;
  }

  /// Returns the items of a list. A single value is a list of one.
  std::vector<located_text> list_in(const located_entry& owner, const char* key) {
    std::vector<located_text> texts;
    const auto* const found = owner.value.find(key);
    if (found == nullptr) return texts;
    const auto& value = found->value;
    if (value.is_scalar() && !value.broken) return {located_text{value.text, value.where}};
    if (!config::expect_shape(value, value_shape::sequence, key, errors_)) return texts;
    for (const auto& item : value.items)
      if (config::expect_shape(item, value_shape::scalar, formatted("an item of {}", key), errors_))
        texts.push_back({item.text, item.where});
    return texts;
  }

  /// Whether the text has none of `forbidden`, and so fits into its place in a statement.
  bool is_field(const located_text& given, const char* noun, std::string_view forbidden) {
    const auto is_forbidden = [forbidden](char byte) {
      return static_cast<unsigned char>(byte) < ' ' || forbidden.find(byte) != forbidden.npos;
    };
    if (given.text.empty() || std::ranges::any_of(given.text, is_forbidden)) {
      errors_.error(given.where,
                    formatted("{} is not a valid {}", config::quoted(given.text), noun),
                    "write several values as a list: [ first, second ]");
      return false;
    }
    if (!may_be_several_values(given)) return true;
    errors_.error(given.where, formatted("this {} contains a space or a comma", noun),
                  "write several values as a list: [ first, second ]; put one value in quotes");
    return false;
  }
  bool is_name(const located_text& given) { return is_field(given, "name", " ,="); }

  bool is_target(const located_text& given) {
    const auto& text = given.text;
    if (text.starts_with('/') || text.find('/') == text.npos)
      return is_field(given, "name or path", "");
    errors_.error(given.where, config::quoted(text) + " is neither a name nor a path",
                  "a path begins with /, and a name has no /");
    return false;
  }

  /// An entry without a value is an empty mapping.
  bool has_keys(const char* kind, const located_entry& entry,
                const std::vector<std::string>& known) {
    const auto owner = formatted("{} {}", kind, config::quoted(entry.key.text));
    if (entry.value.text.find(":\xC2\xA0") != std::string::npos) {
      errors_.error(entry.value.where, "a no-break space (U+00A0) follows the colon",
                    "retype it as an ordinary space");
      return false;
    }
    if (!entry.value.is_null() &&
        !config::expect_shape(entry.value, value_shape::mapping, owner, errors_))
      return false;
    config::refuse_unknown_keys(entry.value, known, owner, errors_);
    return true;
  }

  /// Begins a user or a role.
  bool begin(const char* kind, const located_entry& entry, const std::vector<std::string>& known) {
    if (!is_name(entry.key) || !has_keys(kind, entry, known)) return false;
    if (std::ranges::count(teams_, entry.key.text) != 0) {
      errors_.error(
          entry.key.where,
          formatted("team {} already has a {} with its name", config::quoted(entry.key.text), kind),
          "choose another name; a team can have `roles:` and `identities:` too");
    }
    add(formatted("{} {}", kind, entry.key.text), entry.key.where);
    return true;
  }

  void read_user(const located_entry& user) {
    const auto head = "user " + user.key.text;
    for (const auto& role : list_in(user, "roles"))
      if (is_name(role)) add(formatted("{} role {}", head, role.text), role.where);
    for (const auto& subject : list_in(user, "identities")) {
      // A mistaken digest may contain a password.
      if (const auto colon = subject.text.rfind(':'); subject.text.starts_with("digest:"))
        errors_.hide_secret(subject.where, subject.text.substr(colon + 1));
      if (is_field(subject, "identity", ""))
        add(formatted("{} identity {}", head, subject.text), subject.where);
    }
  }

  void read_role(const located_entry& role) {
    for (const auto* const permission : {"read", "write", "admin"})
      for (const auto& target : list_in(role, permission))
        if (is_target(target))
          add(formatted("role {} {} {}", role.key.text, permission, target.text), target.where);
  }

  /// Returns -1 if the limit is absent or invalid.
  std::int64_t limit_in(const located_entry& owner, const std::string& key) {
    const auto* const found = owner.value.find(key);
    if (found == nullptr) return -1;
    const auto& value = found->value;
    if (key.ends_with("nodes"))
      return config::read_integer(value, key, 0, std::numeric_limits<std::int64_t>::max(), -1,
                                  errors_);
    if (!config::expect_shape(value, value_shape::scalar, key, errors_)) return -1;
    const auto size = config::parse_size(value.text);
    if (size.value) return static_cast<std::int64_t>(*size.value);
    errors_.error(value.where, size.problem.message, size.problem.hint);
    return -1;
  }

  void read_quota(const located_entry& quota) {
    const std::vector<std::string> keys{"hard_bytes", "hard_nodes", "bytes", "nodes", "group"};
    const auto errors_before = errors_.size();
    if (!is_target(quota.key) || !has_keys("quota", quota, keys)) return;
    std::vector<std::string> fields;
    for (const auto& key : keys)
      if (const auto limit = key == "group" ? -1 : limit_in(quota, key); limit >= 0)
        fields.push_back(formatted("{}={}", key, limit));
    if (fields.empty() && errors_.size() == errors_before)
      errors_.error(quota.key.where, "the quota has no limit", "write { hard_bytes: 64MiB }");
    if (const auto* const group = quota.value.find("group");
        group != nullptr &&
        config::expect_shape(group->value, value_shape::scalar, "group", errors_) &&
        is_name({group->value.text, group->value.where})) {
      fields.push_back("group=" + group->value.text);
      add("group " + group->value.text, group->value.where);
    }
    add(formatted("quota {} {}", joined(fields, ","), quota.key.text), quota.key.where);
  }

  void read_team(const located_entry& team) {
    const auto& [name, where] = team.key;
    if (!is_name(team.key) || !has_keys("team", team, {"quota", "owns", "identities", "roles"}))
      return;
    teams_.push_back(name);
    add("role " + name, where);
    add("user " + name, where);
    add(formatted("user {} role {}", name, name), where);
    add("team " + name, where);
    read_user(team);
    const auto bytes = limit_in(team, "quota");
    const auto quota = formatted("quota hard_bytes={},hard_nodes={},group={} ", bytes,
                                 bytes / team_bytes_per_node, name);
    auto owned = list_in(team, "owns");
    if (team.value.find("owns") == nullptr)
      owned = {{name, where}, {name + "-*", where}, {'/' + name, where}};
    for (const auto& target : owned) {
      if (!is_target(target) || !claim(name, target)) return;
      add(formatted("role {} admin {}", name, target.text), target.where);
      if (bytes >= 0) add(quota + target.text, target.where);
    }
  }

  /// Teams are separate, and a quota must not count a znode twice.
  bool claim(const std::string& team, const located_text& target) {
    const auto refuse = [&](const std::string& reason) {
      errors_.error(target.where,
                    formatted("team {} cannot own {}: {}", config::quoted(team),
                              config::quoted(target.text), reason),
                    "list other names and subtrees with `owns:`; to share one, add a role");
      return false;
    };
    if (covers_target(target.text, "/troupe") || covers_target(target.text, "/zookeeper"))
      return refuse("that includes the server's own znodes");
    for (const auto& [owner, held] : owned_)
      if (covers_target(held, target.text) || covers_target(target.text, held))
        return refuse(formatted("team {} owns {}", config::quoted(owner), config::quoted(held)));
    owned_.emplace_back(team, target.text);
    return true;
  }

  policy_file& file_;
  config::report& errors_;
  std::vector<std::string> teams_;
  std::vector<std::pair<std::string, std::string>> owned_;  ///< A team, and a name or a path.
};

/// The words of a statement. The last one may contain spaces.
struct statement_parts {
  std::string kind, name, field, value;

  explicit statement_parts(std::string_view rest) {
    const auto take = [&rest] {
      std::string word{rest.substr(0, rest.find(' '))};
      rest.remove_prefix(std::min(rest.size(), word.size() + 1));
      return word;
    };
    kind = take();
    name = take();
    if (kind != "quota") field = take();
    value = rest;
  }
};

located_value& entry_in(located_value& mapping, const std::string& key, value_shape kind) {
  // Sorted statements mostly continue the last entry.
  if (!mapping.entries.empty() && mapping.entries.back().key.text == key)
    return mapping.entries.back().value;
  if (auto* const found = mapping.find(key)) return found->value;
  mapping.entries.push_back({{key, {}}, {}});
  mapping.entries.back().value.kind = kind;
  return mapping.entries.back().value;
}

/// Returns the keys and values of a quota, as a file has them.
std::vector<std::pair<std::string, std::string>> quota_fields(std::string_view fields) {
  std::vector<std::pair<std::string, std::string>> pairs;
  for (const auto field : split(fields, ",")) {
    const auto sign = field.find('=');
    auto& [key, value] = pairs.emplace_back(field.substr(0, sign), field.substr(sign + 1));
    if (const auto bytes = config::parse_integer(value).value; bytes && key.ends_with("bytes"))
      value = config::format_size(static_cast<std::uint64_t>(*bytes));
  }
  return pairs;
}

}  // namespace

void policy_file::add_problem(std::size_t index, std::string message, std::string hint) {
  if (index >= places.size())
    return errors.error({0, 0, 0, 0}, std::move(message), std::move(hint));
  // The name of a team is the place of several statements.
  if (std::ranges::count(errors.sorted(), places[index], &config::diagnostic::where) != 0) return;
  if (const statement_parts failed{statements[index]}; failed.field == "role") {
    std::vector<std::string> roles;
    for (const auto& statement : statements)
      if (statement_parts parts{statement}; parts.kind == "role" && parts.field.empty())
        roles.push_back(std::move(parts.name));
    if (const auto meant = sdk::nearest(failed.value, roles); !meant.empty())
      hint = formatted("did you mean {}?", config::quoted(meant));
  }
  errors.error(places[index], std::move(message), std::move(hint));
}

bool is_policy_file(const std::string& text) {
  config::report ignored;
  const auto root = config::read_yaml(ignored.add_source({"", text}), ignored, policy_yaml_limits);
  const auto has = [&](const char* key) { return root->find(key) != nullptr; };
  return root && root->is_mapping() && !has("troupe") && !has("components") &&
         (has("teams") || has("users") || has("roles") || has("quotas"));
}

policy_file read_policy_file(const std::string& name, std::string text) {
  policy_file file;
  const auto source = file.errors.add_source({name, std::move(text)});
  std::uint32_t number = 0;
  for (const auto line : split(file.errors.source_at(source).text, "\n"))
    refuse_token(line, {source, ++number, 1}, file.errors);
  if (!file.errors.empty()) return file;
  if (auto root = config::read_yaml(source, file.errors, policy_yaml_limits))
    policy_reader{file}.read(*std::move(root));
  return file;
}

std::string policy_file_text(const std::vector<std::string>& statements) {
  auto root = zoo_cfg::mapping({});
  for (const auto* const section : {"users", "roles", "quotas"})
    entry_in(root, section, value_shape::mapping);
  for (const auto& statement : statements) {
    const auto [kind, name, field, value] = statement_parts{statement};
    auto& section = entry_in(root, kind + 's', value_shape::mapping);
    auto& entry = entry_in(section, kind == "quota" ? value : name, value_shape::mapping);
    if (kind == "quota") {
      for (const auto& [key, text] : quota_fields(name))
        entry_in(entry, key, value_shape::scalar).text = text;
    } else if (!field.empty()) {
      const auto key = field == "identity" ? "identities" : field == "role" ? "roles" : field;
      auto& item = entry_in(entry, key, value_shape::sequence).items.emplace_back();
      item.kind = value_shape::scalar;
      item.text = value;
    }
  }
  return zoo_cfg::to_yaml(root);
}

std::string statement_text(std::string_view statement) {
  auto [kind, name, field, value] = statement_parts{statement};
  if (kind != "user" && !value.empty() && !value.starts_with('/')) value += " in every recipe";
  if (kind != "quota")
    return formatted("{} {}{}", kind, name,
                     field.empty() ? "" : formatted(": {} {}", field, value));
  const auto limits = joined(quota_fields(name), ", ", [](const auto& entry) {
    return formatted("{} {}", entry.first, entry.second);
  });
  return formatted("quota {}{}{}", value, limits.empty() ? "" : ": ", limits);
}

}  // namespace troupe::cli::access_control
