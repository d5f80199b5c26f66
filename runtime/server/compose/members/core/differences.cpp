#include "runtime/server/compose/members/core/differences.hpp"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include <troupe/base/text.hpp>

namespace troupe::compose {
namespace {

/// Returns the plugins that have the version of Troupe on every member that loads them.
std::set<std::string> bundled_plugins(const known_reports& members) {
  std::set<std::string> bundled, separate;
  for (const auto& [id, report] : members) {
    if (!report) continue;
    for (const auto& [name, version] : report->plugins)
      (version == report->version ? bundled : separate).insert(name);
  }
  std::erase_if(bundled, [&](const std::string& name) { return separate.contains(name); });
  return bundled;
}

/// Collects the value that each member has for each subject.
class value_table {
public:
  /// Only values with the same `type` are compared with each other.
  void add(difference_kind kind, const std::string& subject, const std::string& type,
           server_id member, const std::string& value) {
    rows_[{kind, subject, type}][member].insert(value);
  }

  void add_report(server_id member, const member_report& report,
                  const std::set<std::string>& bundled) {
    add(difference_kind::version, "Troupe", {}, member, report.version);
    for (const auto& [name, version] : report.plugins)
      if (!bundled.contains(name)) add(difference_kind::plugin, name, {}, member, version);
    for (const auto& component : report.components) {
      const auto& mount = component.mount;
      if (!mount.empty()) add(difference_kind::mount, mount, {}, member, component.type);
      const auto release = bundled.contains(component.plugin) ? " " + report.version : "";
      if (!component.schema_hash.empty())
        add(difference_kind::schema, mount, component.type + release, member,
            component.schema_hash);
      const auto owner = " of " + (mount.empty() ? component.type : mount);
      for (const auto& [name, value] : component.options)
        add(difference_kind::option, name + owner, component.type, member, value);
    }
  }

  /// Call it after all reports have been added.
  void add_missing_mounts(server_id member) {
    for (auto& [key, row] : rows_) {
      if (std::get<difference_kind>(key) == difference_kind::mount && !row.contains(member))
        row[member].emplace(not_mounted);
    }
  }

  [[nodiscard]] std::vector<member_difference> differences() const {
    std::vector<member_difference> found;
    for (const auto& [key, row] : rows_) {
      auto variants = variants_of(row);
      if (variants.size() > 1)
        found.push_back({std::get<0>(key), std::get<1>(key), std::move(variants)});
    }
    return found;
  }

private:
  /// A member has several values if it has several components of one type.
  using member_values = std::map<server_id, std::set<std::string>>;

  static std::vector<member_difference::variant> variants_of(const member_values& row) {
    std::vector<member_difference::variant> variants;
    for (const auto& [member, values] : row) {
      auto text = joined(values, " or ");
      const auto same = std::ranges::find(variants, text, &member_difference::variant::value);
      if (same == variants.end())
        variants.push_back({std::move(text), {member}});
      else
        same->members.push_back(member);
    }
    return variants;
  }

  std::map<std::tuple<difference_kind, std::string, std::string>, member_values> rows_;
};

struct kind_texts {
  std::string_view name;
  std::string_view before_subject;
  std::string_view advice;
};

constexpr std::array<kind_texts, difference_kinds.size()> texts_by_kind{{
    {"version", "the version of ", "finish the rolling upgrade, one member at a time"},
    {"plugin", "the version of plugin ",
     "install the same version of the plugin on every member, and restart one member at a time"},
    {"mount", "the mount ",
     "give every member's deployment file the same recipe at this mount, and run `troupe reload` "
     "on each member whose file you changed"},
    {"schema", "the schema of ",
     "install the same build of the recipe's plugin on every member, and restart one member at a "
     "time"},
    {"option", "the option ",
     "give the option the same value in every member's deployment file, and run `troupe reload` "
     "on each member whose file you changed; if the change needs a restart, restart one member at "
     "a time"},
}};

const kind_texts& texts_of(difference_kind kind) noexcept {
  return texts_by_kind[static_cast<std::size_t>(kind)];
}

}  // namespace

std::string_view name_of(difference_kind kind) noexcept { return texts_of(kind).name; }

std::string_view advice_for(difference_kind kind) noexcept { return texts_of(kind).advice; }

std::string member_difference::message() const {
  auto text = formatted("{}{} is ", texts_of(kind).before_subject, subject);
  for (const auto& [value, members] : values) {
    if (&value != &values.front().value) text += " and ";
    text +=
        (value.empty() ? "empty" : value) + (members.size() > 1 ? " on members " : " on member ");
    text += joined(members, ", ", &server_id::value);
  }
  return text;
}

std::vector<member_difference> compare_members(const known_reports& members) {
  value_table table;
  const auto bundled = bundled_plugins(members);
  for (const auto& [id, report] : members) {
    if (report) table.add_report(id, *report, bundled);
  }
  for (const auto& [id, report] : members) {
    if (report && !report->truncated) table.add_missing_mounts(id);
  }
  return table.differences();
}

}  // namespace troupe::compose
