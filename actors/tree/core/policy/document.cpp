#include "actors/tree/core/policy/document.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <map>
#include <memory>
#include <set>

#include <nlohmann/json.hpp>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/base/znode_path.hpp>

#include "actors/tree/core/policy/plan_warnings.hpp"
#include "actors/tree/core/policy/records.hpp"
#include "actors/tree/core/state/acl_schemes.hpp"

namespace troupe::tree {
namespace {

/// These bound the leader's work for one document.
constexpr std::size_t max_document_paths = 100'000, max_document_problems = 100;

constexpr std::array<std::pair<std::string_view, std::int64_t quota_limits::*>, 4> limit_fields{
    {{"hard_bytes", &quota_limits::bytes_hard},
     {"hard_nodes", &quota_limits::count_hard},
     {"bytes", &quota_limits::bytes},
     {"nodes", &quota_limits::count}}};

/// One fact of the state. Two states are equal if they have the same statements.
struct statement {
  std::string head;
  std::string path = {};
  std::string hidden = {};  ///< A digest with its hash, which no answer shows.
  auto operator<=>(const statement&) const = default;
};
using statement_set = std::set<statement>;

statement_set statements_of(const std::string& name, const access_user& user) {
  const auto head = "user " + name;
  statement_set found{statement{head}};
  for (const auto& subject : user.identities)
    found.insert({formatted("{} identity {}", head, masked_text(subject)), {}, subject.id});
  for (const auto& role : user.roles)
    found.insert({std::string{head}.append(" role ").append(role)});
  return found;
}

statement_set statements_of(const std::string& name, const access_role& role) {
  const auto head = "role " + name;
  statement_set found{statement{head}};
  for (const auto& [path, permissions] : role.grants)
    for (const auto permission : {grant_read, grant_write, grant_admin})
      if ((permissions & permission) != 0)
        found.insert({formatted("{} {}", head, grant_permissions_text(permission)), path});
  return found;
}

/// A quota without a limit has no statement.
statement_set statements_of(const std::string& path, const quota_limits& limits) {
  std::vector<std::string> fields;
  for (const auto& [name, field] : limit_fields)
    if (limits.*field >= 0) fields.push_back(formatted("{}={}", name, limits.*field));
  if (fields.empty()) return {};
  if (!limits.group.empty()) fields.push_back("group=" + limits.group);
  return {statement{"quota " + joined(fields, ","), path}};
}

/// The parents of the objects of all mounted recipes.
std::set<std::string> object_parents_of(const mount_table& mounts) {
  std::set<std::string> parents;
  for (const auto& mount : mounts.all()) {
    if (mount.removed) continue;
    if (mount.limits.object_parents.empty()) parents.insert(mount.path);
    for (const auto& kind : mount.limits.object_parents)
      parents.insert(mount.path + '/' + kind);
  }
  return parents;
}

/// Statements that differ only in the object parent, and cover all of them, become one with a name.
std::set<std::string> lines_of(const statement_set& statements,
                               const std::set<std::string>& parents) {
  std::set<std::string> lines;
  for (const auto& fact : statements) {
    auto target = fact.path;
    if (parents.size() > 1 && target.size() > 1 &&
        parents.contains(std::string{parent_path(target)})) {
      const std::string name{base_name(target)};
      const auto has_name = [&](const std::string& parent) {
        return statements.contains({fact.head, parent + '/' + name});
      };
      if (std::ranges::all_of(parents, has_name)) target = name;
    }
    lines.insert(target.empty() ? fact.head : formatted("{} {}", fact.head, target));
  }
  return lines;
}

std::string document_json(const nlohmann::json& answer) {
  return answer.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

/// Reads a document into the wanted state, and compares that with the present one.
class document_planner {
public:
  explicit document_planner(const document_scope& scope)
      : scope_(scope), parents_(object_parents_of(scope.mounts)), after_(scope.policy) {}

  document_plan run(std::string_view document, const identities& caller) {
    for (const auto line : split(document, "\n")) {
      if (problems_.size() >= max_document_problems || paths_ > max_document_paths) break;
      if (!line.empty()) read_statement(line);
      ++line_;
    }
    if (paths_ > max_document_paths) refuse_size(max_document_paths, "paths in one file");
    if (problems_.empty()) {
      plan_roles();
      plan_users();
      plan_quotas();
    }
    if (problems_.empty()) check_result(caller);
    if (problems_.empty()) check_teams();
    return finish();
  }

private:
  /// A user as the document describes it, with the line of each identity and role.
  struct listed_user {
    std::map<std::string, std::pair<identity, std::size_t>> identities;
    std::map<std::string, std::size_t> roles;
  };

  void refuse(nlohmann::json line, const std::string& message, const std::string& hint = {}) {
    if (problems_.size() < max_document_problems)
      problems_.push_back({{"at", std::move(line)}, {"message", message}, {"hint", hint}});
  }
  void refuse_size(std::size_t limit, const char* things, nlohmann::json line = nullptr) {
    refuse(std::move(line), over_limit(limit, things).path);
  }

  void read_statement(std::string_view rest) {
    const std::string kind{take_field(rest)};
    const std::string name{take_field(rest)};
    if (kind == "prune" && name.empty()) {
      prunes_ = true;
    } else if (kind == "quota") {
      read_quota(name, rest);
    } else if (kind != "user" && kind != "role" && kind != "group" && kind != "team") {
      refuse(line_, "the leader does not know this statement", "upgrade all members");
    } else if (!is_user_name(name)) {
      refuse(line_, invalid_name(kind).path);
    } else if (kind == "user") {
      read_user(name, rest);
    } else if (kind == "role") {
      read_role(name, rest);
    } else {
      groups_.insert(name);
      if (kind == "team") teams_.emplace(name, line_);
    }
  }

  void read_user(const std::string& name, std::string_view rest) {
    auto& user = users_[name];
    const auto field = take_field(rest);
    if (field == "role") {
      user.roles.emplace(rest, line_);
      if (!is_user_name(rest)) refuse(line_, invalid_name("role").path);
    } else if (field == "identity") {
      for (const auto& subject : identities_meant(name, rest))
        user.identities.emplace(subject.scheme + ':' + subject.id, std::pair{subject, line_});
    } else if (!field.empty()) {
      refuse(line_, "a user has only roles and identities");
    }
    if (user.roles.size() > access_limits::roles_per_user)
      refuse_size(access_limits::roles_per_user, "roles for one user", line_);
    if (user.identities.size() > access_limits::identities_per_user)
      refuse_size(access_limits::identities_per_user, "identities for one user", line_);
  }

  /// An export hides a digest's hash, so that text stands for the user's present digests.
  std::vector<identity> identities_meant(const std::string& user, std::string_view text) {
    std::vector<identity> meant;
    if (const auto found = scope_.policy.users().find(user); found != scope_.policy.users().end())
      std::ranges::copy_if(found->second->identities, std::back_inserter(meant),
                           [text](const identity& held) { return masked_text(held) == text; });
    if (!meant.empty()) return meant;
    const std::string scheme{take_field(text, ':')};
    const auto subject = checked_identity({scheme, std::string{text}});
    if (subject) return {*subject};
    refuse(line_, subject.error().path);
    return {};
  }

  void read_role(const std::string& name, std::string_view rest) {
    auto& grants = roles_[name];
    if (rest.empty()) return;
    const auto permissions = parse_grant_permissions(take_field(rest)).value_or(0);
    for (const auto& path : paths_meant(rest)) {
      if (const auto refusal = check_grant(path, permissions)) return refuse(line_, refusal->path);
      grants[path] |= permissions;
    }
    if (grants.size() > access_limits::grants_per_role)
      refuse_size(access_limits::grants_per_role, "grants for one role", line_);
  }

  void read_quota(std::string_view fields, std::string_view target) {
    quota_limits limits;
    for (auto value : split(fields, ",")) {
      const auto name = take_field(value, '=');
      if (name == "group" && is_user_name(value)) {
        limits.group = value;
        continue;
      }
      if (name == "group") return refuse(line_, invalid_name("group").path);
      const auto known = std::ranges::find_if(
          limit_fields, [name](const auto& field) { return field.first == name; });
      const auto number = parse_number<std::int64_t>(value).value_or(-1);
      if (known == limit_fields.end() || number < 0)
        return refuse(line_, "a quota's limit must be a number that is not negative");
      limits.*known->second = number;
    }
    for (const auto& path : paths_meant(target)) {
      // A quota of ZooKeeper or of release 0.3.0 takes `*` literally, and goes on doing so.
      const auto* const present = present_quota(path);
      limits.pattern = present != nullptr ? present->pattern : path.ends_with('*');
      if (path == "/" || !is_valid_path(path) ||
          (present == nullptr && path.find('*') < path.size() - 1))
        return refuse(line_, "the path of a quota must be a valid znode path below /; only its "
                             "last character may be `*`");
      if (present == nullptr && limits.pattern && path.find_first_of("{}[]") != std::string::npos)
        return refuse(line_, "the pattern of a quota has no braces or brackets, only a final `*`",
                      "write one quota for each alternative");
      if (!quotas_.emplace(path, limits).second)
        return refuse(line_, "the file has another quota on " + path, "remove one of the two");
    }
  }

  /// A target is a path, or a name in every recipe.
  std::vector<std::string> paths_meant(std::string_view target) {
    std::vector<std::string> paths;
    if (target.starts_with('/')) {
      paths.emplace_back(target);
    } else {
      for (const auto& parent : parents_)
        paths.push_back(parent + '/' + std::string{target});
    }
    paths_ += paths.size();
    return paths;
  }

  [[nodiscard]] const quota_limits* present_quota(std::string_view path) const {
    const auto* const found = scope_.quotas.find(path);
    return found != nullptr && found->has_limits ? &found->limits : nullptr;
  }

  /// Records the difference between two records, either of which may be null. Returns whether
  /// there is one.
  template <class Record>
  bool differ(const std::string& name, const Record* before, const Record* after) {
    auto old = before != nullptr ? statements_of(name, *before) : statement_set{};
    auto now = after != nullptr ? statements_of(name, *after) : statement_set{};
    std::ranges::set_difference(old, now, std::inserter(removed_, removed_.end()));
    std::ranges::set_difference(now, old, std::inserter(added_, added_.end()));
    return old != now;
  }

  template <class Record>
  static const Record* record_in(const access_policy::by_name<Record>& records,
                                 const std::string& name) {
    const auto found = records.find(name);
    return found == records.end() ? nullptr : found->second.get();
  }

  void write_role(const std::string& name, const access_role* role) {
    plan_.records.push_back({std::string{roles_path} + '/' + name, {}});
    if (role != nullptr) plan_.records.back().data = to_record(*role);
    after_.set_role(name, role != nullptr ? std::make_shared<access_role>(*role) : nullptr);
  }

  void write_user(const std::string& name, const access_user* user) {
    plan_.records.push_back({std::string{users_path} + '/' + name, {}});
    if (user != nullptr) plan_.records.back().data = to_record(*user);
    after_.set_user(name, user != nullptr ? std::make_shared<access_user>(*user) : nullptr);
  }

  void plan_roles() {
    for (const auto& [name, role] : scope_.policy.roles())
      if (prunes_ && !roles_.contains(name) && differ<access_role>(name, role.get(), nullptr))
        write_role(name, nullptr);
    for (const auto& [name, grants] : roles_) {
      access_role role;
      for (const auto& [path, permissions] : grants)
        role.grants.push_back({path, permissions});
      sort_grants(role);
      if (differ(name, record_in(scope_.policy.roles(), name), &role)) write_role(name, &role);
    }
  }

  /// An identity has one user at any moment, so all users release identities before any gets one.
  void plan_users() {
    for (const auto& [name, user] : scope_.policy.users()) {
      const auto listed = users_.find(name);
      if (listed == users_.end()) {
        if (prunes_) prune_user(name, *user);
        continue;
      }
      auto rest = *user;
      const auto is_dropped = [&listed](const identity& held) {
        return !listed->second.identities.contains(held.scheme + ':' + held.id);
      };
      if (std::erase_if(rest.identities, is_dropped) != 0) write_user(name, &rest);
    }
    for (const auto& [name, listed] : users_)
      plan_user(name, listed);
  }

  /// The file can bring back everything else, but not a token.
  void prune_user(const std::string& name, const access_user& user) {
    differ<access_user>(name, &user, nullptr);
    write_user(name, nullptr);
    if (user.tokens.empty()) return;
    warnings_.push_back(formatted("removing user {} revokes its tokens for good", name));
  }

  void plan_user(const std::string& name, const listed_user& listed) {
    const auto* const before = record_in(scope_.policy.users(), name);
    access_user user;
    if (before != nullptr) user.tokens = before->tokens;
    for (const auto& [text, entry] : listed.identities) {
      const auto& [subject, line] = entry;
      if (const auto owner = after_.owner_of(subject); !owner.empty() && owner != name)
        refuse(line, formatted("{} belongs to user {}", masked_text(subject), owner),
               "an identity has one user; list that user in the file without it");
      user.identities.push_back(subject);
    }
    for (const auto& [role, line] : listed.roles) {
      if (!after_.roles().contains(role))
        refuse(line, (prunes_ ? "--prune leaves no role " : "there is no role ") + role,
               "add it below `roles:`");
      user.roles.push_back(role);
    }
    if (differ(name, before, &user)) write_user(name, &user);
  }

  void plan_quotas() {
    for (const auto& [path, limits] : quotas_)
      if (differ(path, present_quota(path), &limits)) plan_.quotas.emplace_back(path, limits);
    for (const auto& [path, quota] : scope_.quotas.all()) {
      const bool is_dropped = quota.has_limits && !quotas_.contains(path) &&
                              (prunes_ || groups_.contains(quota.limits.group));
      if (is_dropped && differ<quota_limits>(path, &quota.limits, nullptr))
        plan_.quotas.emplace_back(path, std::nullopt);
    }
  }

  void check_result(const identities& caller) {
    if (after_.users().size() > access_limits::users) refuse_size(access_limits::users, "users");
    if (after_.roles().size() > access_limits::roles) refuse_size(access_limits::roles, "roles");
    if (count_grants(after_) > access_limits::grants)
      refuse_size(access_limits::grants, "grants of all roles together");
    if (count_logins(after_) > access_limits::logins)
      refuse_size(access_limits::logins, "identities and tokens of all users together");
    if (!scope_.policy.is_admin(caller) || after_.is_admin(caller)) return;
    refuse(nullptr, "the file would lock out its caller, " + scope_.policy.describe(caller),
           "keep that user, its login and its role with `admin: [ / ]` in the file; `troupe auth "
           "export` prints them");
  }

  /// A team of an earlier file is a user with a role of the same name.
  [[nodiscard]] bool is_team(const std::string& name) const {
    if (roles_.contains(name)) return teams_.contains(name);
    const auto* const user = record_in(after_.users(), name);
    return user != nullptr && std::ranges::count(user->roles, name) != 0;
  }

  /// The command cannot see an overlap with a team of another file, or of a name with a path.
  void check_teams() {
    if (teams_.empty() || added_.empty()) return;
    std::multimap<std::string_view, std::pair<std::string_view, const access_grant*>> owned;
    for (const auto& [name, role] : after_.roles())
      for (const auto& grant : role->grants)
        // No team owns all recipes, so such a role is an operator's.
        if (grant.gives(grant_admin) && !grant.covers("/troupe") && is_team(name))
          owned.emplace(grant.stem(), std::pair{std::string_view{name}, &grant});
    const auto refuse_if_new = [&](const auto& claim, const auto& held) {
      const std::string team{claim.first};
      const auto listed = teams_.find(team);
      if (listed == teams_.end() ||
          !added_.contains({formatted("role {} admin", team), claim.second->path}))
        return false;
      refuse(listed->second,
             formatted("team {} cannot own {}: team {} owns {}", team, claim.second->path,
                       held.first, held.second->path),
             "give one of them other names with `owns:`; if one is no team, list its role below "
             "`roles:`");
      return true;
    };
    // All stems that a grant can cover follow its own.
    for (const auto& [stem, outer] : owned) {
      for (auto inner = owned.lower_bound(stem);
           inner != owned.end() && inner->first.starts_with(stem); ++inner) {
        const auto& [team, grant] = inner->second;
        if (team == outer.first || !outer.second->covers(grant->path)) continue;
        if (refuse_if_new(inner->second, outer) || refuse_if_new(outer, inner->second)) return;
      }
    }
  }

  document_plan finish() {
    std::vector<std::string> changes;
    if (problems_.empty()) {
      for (const auto& line : lines_of(removed_, parents_))
        changes.push_back("- " + line);
      for (const auto& line : lines_of(added_, parents_))
        changes.push_back("+ " + line);
      TROUPE_CHECK(changes.empty() == (plan_.records.empty() && plan_.quotas.empty()),
                   "a plan shows a change exactly if it makes one");
      std::ranges::move(leftover_warnings(scope_, after_), std::back_inserter(warnings_));
      plan_.id = token_id(token_hash(document_json(changes)));
    } else {
      plan_ = {};
    }
    if (scope_.policy.mode() != access_mode::on)
      warnings_.emplace_back("grants are not enforced until you run `troupe auth enable`");
    if (std::ranges::any_of(quotas_, [&](const auto& quota) {
          return !quota.second.is_enforced(scope_.enforces_quotas);
        }))
      warnings_.emplace_back("the quotas of single paths are not enforced; set `enforce_quota: "
                             "true` on tree.znode");
    if (auto warning = overcommit_warning(scope_, plan_)) warnings_.push_back(*std::move(warning));
    plan_.answer = document_json(
        {{"problems", problems_}, {"changes", changes}, {"id", plan_.id}, {"warnings", warnings_}});
    return std::move(plan_);
  }

  const document_scope& scope_;
  const std::set<std::string> parents_;
  std::size_t line_ = 0, paths_ = 0;  ///< How many have been read.

  // The document.
  bool prunes_ = false;
  std::map<std::string, listed_user> users_;
  std::map<std::string, std::map<std::string, std::int32_t>> roles_;
  std::map<std::string, quota_limits> quotas_;
  std::set<std::string> groups_;              ///< The document has all quotas of these.
  std::map<std::string, std::size_t> teams_;  ///< With their lines.

  access_policy after_;  ///< The policy with the records of `plan_`.
  statement_set removed_, added_;
  nlohmann::json problems_ = nlohmann::json::array();
  std::vector<std::string> warnings_;
  document_plan plan_;
};

}  // namespace

std::string export_document(const document_scope& scope) {
  statement_set statements;
  for (const auto& [name, user] : scope.policy.users())
    statements.merge(statements_of(name, *user));
  for (const auto& [name, role] : scope.policy.roles())
    statements.merge(statements_of(name, *role));
  for (const auto& [path, quota] : scope.quotas.all())
    if (quota.has_limits) statements.merge(statements_of(path, quota.limits));
  return document_json({{"statements", lines_of(statements, object_parents_of(scope.mounts))}});
}

document_plan plan_document(const document_scope& scope, std::string_view document,
                            const identities& caller) {
  return document_planner{scope}.run(document, caller);
}

}  // namespace troupe::tree
