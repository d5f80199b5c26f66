#include "runtime/base/config/option_reader.hpp"

#include <algorithm>

#include <troupe/base/text.hpp>
#include <troupe/sdk/named_options.hpp>

#include "runtime/base/config/fields.hpp"
#include "runtime/base/config/option_scalar.hpp"

namespace troupe::config {

namespace {

using sdk::component_type;
using sdk::option_spec;
using shape = located_value::shape;

/// Matches the keys of one component with the declared options.
class option_reader {
public:
  option_reader(const component_entry& component, const component_type& type, server_id server,
                report& errors)
      : component_(component), type_(type), server_(server), errors_(errors) {}

  sdk::option_values run() {
    const auto before = errors_.size();
    values_ = sdk::option_values::defaults_of(type_.options);
    for (const auto& entry : component_.options.entries)
      read_top(entry);
    refuse_missing();
    if (errors_.size() == before && !broken_ && type_.check) tell(type_.check(values_));
    if (errors_.size() == before && !broken_ && type_.check_for_server) {
      tell(type_.check_for_server(values_, server_));
    }
    return std::move(values_);
  }

private:
  const option_spec* find(std::string_view name) const {
    const auto found = std::find_if(type_.options.begin(), type_.options.end(),
                                    [&](const option_spec& spec) { return spec.name == name; });
    return found == type_.options.end() ? nullptr : &*found;
  }

  /// Options of a group without the group's name; empty when there is no such group.
  std::vector<std::string> members_of(const std::string& group) const {
    std::vector<std::string> members;
    for (const auto& spec : type_.options) {
      if (spec.name.starts_with(group + '.')) members.push_back(spec.name.substr(group.size() + 1));
    }
    return members;
  }

  void read_top(const located_entry& entry) {
    const auto& key = entry.key.text;
    if (key.empty()) return;
    if (const auto* spec = find(key); spec != nullptr && key.find('.') == std::string::npos) {
      read(*spec, entry);
      return;
    }
    const auto members = members_of(key);
    if (members.empty()) {
      refuse_unknown(entry.key);
    } else if (members.front().starts_with("*.")) {
      if (!expect_secret_mapping(entry.value, key)) return;
      for (const auto& named : entry.value.entries)
        read_entry(key, named);
    } else {
      read_group(entry, members);
    }
  }

  void read_group(const located_entry& group, const std::vector<std::string>& members) {
    const auto& name = group.key.text;
    if (group.value.broken) return;
    if (!group.value.is_mapping()) {
      const auto example =
          joined(members, ", ", [](const std::string& member) { return member + ": ..."; });
      errors_.error(group.value.where, name + " is a group of options",
                    formatted("write {}: {{ {} }}", name, example));
      return;
    }
    refuse_unknown_keys(group.value, members, name, errors_);
    for (const auto& entry : group.value.entries) {
      if (const auto* spec = find(name + '.' + entry.key.text)) read(*spec, entry);
    }
  }

  /// Named entries describe other services, so a misplaced value may be a URL with a token.
  bool expect_secret_mapping(const located_value& value, const std::string& name) {
    if (value.is_mapping()) return true;
    broken_ = true;
    if (value.broken) return false;
    errors_.hide_line(value.where);
    errors_.error(value.where, name + " must be a mapping",
                  formatted("`troupe describe {}` lists its keys", type_.name));
    return false;
  }

  void read_entry(const std::string& group, const located_entry& named) {
    const auto& name = named.key.text;
    const auto is_allowed = [](char c) { return ascii::is_alnum(c) || c == '-' || c == '_'; };
    if (name.empty() || name.size() > 64 || !std::ranges::all_of(name, is_allowed)) {
      errors_.error(named.key.where, "this is no valid name in " + group,
                    "use 1 to 64 letters, digits, - and _");
      return;
    }
    const auto path = group + '.' + name;
    if (!expect_secret_mapping(named.value, path)) return;
    const auto members = members_of(group + ".*");
    for (const auto& entry : named.value.entries)
      if (std::ranges::count(members, entry.key.text) == 0) errors_.hide_line(entry.key.where);
    refuse_unknown_keys(named.value, members, path, errors_);
    for (const auto& member : members) {
      auto spec = *find(group + ".*." + member);
      spec.name = path + '.' + member;
      values_.set(spec.name, spec.default_value);
      if (const auto* entry = named.value.find(member)) {
        read_entry_option(spec, *entry);
      } else if (spec.required) {
        errors_.error(named.key.where, formatted("{} lacks the option {}", path, member),
                      formatted("write {}: {}", member, spec.example));
      }
    }
  }

  void read_entry_option(const option_spec& spec, const located_entry& entry) {
    if (!spec.name.ends_with("_file") || entry.value.text.find(':') == std::string::npos)
      return read(spec, entry);
    errors_.hide_line(entry.value.where);
    errors_.error(entry.value.where,
                  spec.name + " names no file; its value is not shown, because it may be a secret",
                  "write the value to a file, and give that file's path, without a colon");
  }

  void read(const option_spec& spec, const located_entry& entry) {
    places_.push_back({spec.name, entry.value.where});
    // Errors may name a file. `refuse_pasted_secrets` has found the secrets in its place.
    if (spec.is_secret && !entry.value.broken && !spec.name.ends_with("_file")) {
      errors_.hide_secret(entry.value.where, entry.value.text);
      for (const auto& item : entry.value.items)
        errors_.hide_secret(item.where, item.text);
    }
    for (std::size_t i = 0; i < entry.value.items.size(); ++i)
      places_.push_back({spec.name + '[' + std::to_string(i) + ']', entry.value.items[i].where});
    if (auto value = read_option(spec, entry.value, errors_)) {
      values_.set(spec.name, std::move(*value));
    } else {
      broken_ = true;
    }
  }

  void refuse_unknown(const located_text& key) {
    std::vector<std::string> known{"type", "on", "wires"};
    for (const auto& spec : type_.options) {
      const auto top = spec.name.substr(0, spec.name.find('.'));
      if (known.back() != top) known.push_back(top);
    }
    std::string hint;
    if (const auto dot = key.text.find('.'); dot != std::string::npos && find(key.text)) {
      hint =
          formatted("write {}: {{ {}: ... }}", key.text.substr(0, dot), key.text.substr(dot + 1));
    } else if (std::ranges::count(type_.needs, key.text, &sdk::need::wire) > 0) {
      hint = formatted("{} is a wire; write wires: {{ {}: COMPONENT }}", key.text, key.text);
    } else if (const auto meant = sdk::nearest(key.text, known); !meant.empty()) {
      hint = formatted("did you mean {}?", quoted(meant));
    } else if (type_.options.empty()) {
      hint = "this type has no options; remove the option";
    } else {
      hint = "its options: " + all_of({known.begin() + 3, known.end()});
    }
    errors_.error(key.where, formatted("{} has no option {}", type_.name, quoted(key.text)),
                  std::move(hint));
  }

  void refuse_missing() {
    for (const auto& spec : type_.options) {
      if (!spec.required || sdk::is_per_entry(spec) || place_of(spec.name) != nullptr) continue;
      const auto dot = spec.name.find('.');
      auto example = formatted("{}: {}", spec.name, spec.example.empty() ? "..." : spec.example);
      if (const std::string_view placeholder = "/NAME"; example.ends_with(placeholder))
        example.replace(example.size() - placeholder.size(), placeholder.size(),
                        "/" + component_.name.text);
      if (dot != std::string::npos) {
        example = formatted("{}: {{ {} }}", spec.name.substr(0, dot), example.substr(dot + 1));
      }
      errors_.error(
          component_.name.where,
          formatted("component {} lacks the option {}", quoted(component_.name.text), spec.name),
          formatted("write {}{}", example, spec.doc.empty() ? "" : formatted(" ({})", spec.doc)));
    }
  }

  void tell(std::vector<sdk::option_problem> problems) {
    for (auto& problem : problems) {
      const auto* where = place_of(problem.option);
      errors_.error(where != nullptr ? *where : component_.name.where, std::move(problem.message),
                    std::move(problem.hint));
    }
  }

  const place* place_of(std::string_view option) const {
    for (const auto& [name, where] : places_) {
      if (name == option) return &where;
    }
    // Lists of the command line have no entries with places.
    const auto entry = option.find('[');
    return entry == std::string_view::npos ? nullptr : place_of(option.substr(0, entry));
  }

  const component_entry& component_;
  const component_type& type_;
  const server_id server_;
  report& errors_;
  sdk::option_values values_;
  bool broken_ = false;
  std::vector<std::pair<std::string, place>> places_;
};

}  // namespace

sdk::option_values read_options(const component_entry& component, const component_type& type,
                                server_id server, report& errors) {
  return option_reader(component, type, server, errors).run();
}

}  // namespace troupe::config
