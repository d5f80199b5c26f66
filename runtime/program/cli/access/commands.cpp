#include "runtime/program/cli/access/commands.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <functional>
#include <memory>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/access_policy.hpp>
#include <troupe/base/delegation.hpp>
#include <troupe/base/text.hpp>
#include <troupe/commands/recipe_commands.hpp>
#include <troupe/config/diagnostic.hpp>

#include "runtime/program/cli/access/policy_file.hpp"
#include "runtime/program/cli/access/views.hpp"
#include "runtime/program/cli/parser.hpp"
#include "runtime/server/reactor/system_ports.hpp"

namespace troupe::cli::access_control {
namespace {

using action = access_op::action;

/// The arguments of any command of this file.
struct access_arguments {
  access_op op;  ///< Receives the names, the path and the token's id.
  std::vector<std::string> identities;
  std::string permissions;
  std::int64_t lifetime_ms = 0;
  bool audit_only = false;
  std::string file;
  bool dry_run = false, prune = false, keep_rules = false;

  [[nodiscard]] access_op request(action what) const {
    auto made = op;
    made.what = what;
    for (const auto& text : identities) {
      const auto colon = text.find(':');
      made.subjects.push_back({text.substr(0, colon), text.substr(colon + 1)});
    }
    made.permissions = parse_grant_permissions(permissions).value_or(0);
    made.lifetime = milliseconds{lifetime_ms};
    return made;
  }
};

using access_handler = std::function<int(const access_arguments&, workplace&)>;

/// Sends `op`, and passes the leader's answer to `print`.
int ask_leader(workplace& at, access_op op, const std::function<void(const std::string&)>& print) {
  const auto result = at.with.write(std::move(op)).at(0);
  if (result.error != error_code::ok) return refused(at, "", result.error);
  print(result.path);
  return exit_ok;
}

int change_policy(workplace& at, access_op op) {
  return ask_leader(at, std::move(op), [&at](const std::string&) { at.show.done(); });
}

access_handler changing(action what) {
  return [what](const access_arguments& given, workplace& at) {
    return change_policy(at, given.request(what));
  };
}

/// Prints the part of a query's answer that `select` returns, by default all of it.
access_handler showing(action what, std::string (*as_text)(const json&),
                       json (*select)(const json&) = nullptr) {
  return [=](const access_arguments& given, workplace& at) {
    return ask_leader(at, given.request(what), [&](const std::string& answer) {
      auto document = json::parse(answer);
      if (select != nullptr) document = select(document);
      at.show.record(backup::json_line(document), as_text(document));
    });
  };
}

int remove_user_or_identities(const access_arguments& given, workplace& at) {
  return change_policy(at, given.request(given.identities.empty() ? action::remove_user
                                                                  : action::remove_identities));
}

/// Whether a grant on `path`, which may end in `*`, covers a part of the mount.
bool grant_reaches(const std::string& path, const std::string& mount) {
  const auto prefix = path.ends_with('*') ? path.substr(0, path.size() - 1) : path + '/';
  return prefix.starts_with(mount + '/') || (mount + '/').starts_with(prefix);
}

std::vector<std::string> mount_paths(workplace& at) {
  std::vector<std::string> mounts;
  for (const auto& mount : at.with.mounts())
    mounts.push_back(mount.path);
  return mounts;
}

/// A mount can be added later, so a path outside all mounts is no error. Returns the start of a
/// warning, or nothing.
std::string missed_mounts(const std::string& path, const std::vector<std::string>& mounts) {
  const auto is_reached = [&path](const std::string& mount) { return grant_reaches(path, mount); };
  if (!path.starts_with("/troupe/") || std::ranges::any_of(mounts, is_reached)) return {};
  return harmless(formatted("no recipe is mounted at {} or above it; this server's mounts: {}",
                            path, mounts.empty() ? "none" : config::all_of(mounts)));
}

int grant_to_role(const access_arguments& given, workplace& at) {
  const auto& path = given.op.path;
  const auto warning = path.starts_with("/troupe/") ? missed_mounts(path, mount_paths(at)) : "";
  const int code = change_policy(at, given.request(action::grant));
  if (code != exit_ok || warning.empty()) return code;
  at.err << "troupe: warning: the grant is stored, but " << warning
         << ". If the path is a mistake, remove the grant with `troupe role revoke`\n";
  return code;
}

/// For the actions on documents.
int ask_about_document(workplace& at, access_op op, json& answer) {
  const auto keep = [&answer](const std::string& text) {
    answer = text.empty() ? json::object() : json::parse(text);
  };
  return ask_leader(at, std::move(op), keep);
}

int export_policy(const access_arguments& given, workplace& at) {
  json answer;
  const int code = ask_about_document(at, given.request(action::export_document), answer);
  if (code != exit_ok) return code;
  const auto text = policy_file_text(answer.at("statements").get<std::vector<std::string>>());
  at.show.record(backup::json_line({{"file", text}}), text);
  return exit_ok;
}

policy_file load_policy_file(const std::string& path) {
  std::ifstream input{path == "-" ? "/dev/stdin" : path, std::ios::binary};
  // A byte order mark and one byte more than allowed show that the file is too large.
  std::string text(max_policy_file_bytes + 4, '\0');
  if (input) input.read(text.data(), std::ssize(text));
  if (!input.is_open() || input.bad()) {
    const std::string reason = std::strerror(errno);
    policy_file file;
    file.errors.add_source({path, {}});
    file.add_problem(0, "cannot read the file: " + reason, "name a readable YAML file");
    return file;
  }
  text.resize(static_cast<std::size_t>(input.gcount()));
  return read_policy_file(path, std::move(text));
}

void print_plan(const json& plan, bool is_applied, workplace& at) {
  const auto& changes = plan.at("changes");
  const auto mounts = mount_paths(at);
  auto warnings = plan.at("warnings").get<std::vector<std::string>>();
  std::string text;
  for (const auto& change : changes) {
    const auto line = change.get<std::string>();
    text += harmless(line.substr(0, 2) + statement_text(line.substr(2))) + '\n';
    if (const auto path = line.find(" /"); line.starts_with('+') && path != line.npos)
      warnings.push_back(missed_mounts(line.substr(path + 1), mounts));
  }
  text += changes.empty()
              ? "no changes\n"
              : std::to_string(changes.size()) + (changes.size() == 1 ? " change" : " changes") +
                    (is_applied ? " applied\n" : "; --dry-run applied nothing\n");
  at.show.record(backup::json_line({{"changes", changes}, {"applied", is_applied}}), text);
  for (const auto& warning : warnings)
    if (!warning.empty()) at.err << "troupe: warning: " << harmless(warning) << '\n';
}

/// The leader first plans the changes, and then makes exactly those in one transaction.
int apply_policy(const access_arguments& given, workplace& at) {
  auto file = load_policy_file(given.file);
  auto op = given.request(action::plan);
  for (const auto& statement : file.statements)
    op.document += statement + '\n';
  if (given.prune) op.document += "prune\n";
  json plan, outcome;
  if (file.errors.empty()) {
    if (const int code = ask_about_document(at, op, plan); code != exit_ok) return code;
    for (const auto& problem : plan.at("problems")) {
      const auto& index = problem.at("at");
      file.add_problem(index.is_null() ? file.places.size() : index.get<std::size_t>(),
                       problem.at("message"), problem.at("hint"));
    }
  }
  if (!file.errors.empty()) {
    at.err << file.errors.text("nothing was changed");
    return exit_usage;
  }
  const bool applies = !given.dry_run && !plan.at("changes").empty();
  op.what = action::apply;
  op.token = plan.at("id").get<std::string>();
  const int code = applies ? ask_about_document(at, std::move(op), outcome) : exit_ok;
  if (code == exit_ok) print_plan(plan, applies, at);
  return code;
}

/// The server receives only the token's hash.
int create_token(const access_arguments& given, workplace& at) {
  const auto token = make_token(reactor::system_entropy{}.secret(token_entropy_bytes));
  auto op = given.request(action::create_token);
  op.token = token_hash(token);
  const json created{{"token", token}, {"id", token_id(op.token)}, {"user", op.user}};
  return ask_leader(at, std::move(op), [&](const std::string&) {
    at.show.record(backup::json_line(created), token + '\n');
  });
}

/// A recipe that acts for stored callers serves `rules_of_token`.
std::vector<std::string> token_rules_in(const std::string& mount, const std::string& id,
                                        workplace& at) {
  std::vector<std::string> names;
  json_value params{{"token", id}};
  try {
    do {
      const auto page = recipe_client{at, mount}.call("rules_of_token", params);
      for (const auto& name : page.at("rules"))
        names.push_back(name.get<std::string>());
      params["after"] = page.at("next");
    } while (!params["after"].get<std::string>().empty());
  } catch (const recipe_refusal& refusal) {
    if (refusal.error != error_code::unimplemented) throw;
  }
  return names;
}

/// Runs after the revocation, which a stalled recipe must neither delay nor fail.
void name_token_rules(const std::string& id, bool are_kept, workplace& at) {
  try {
    for (const auto& mount : mount_paths(at)) {
      for (const auto& name : token_rules_in(mount, id, at)) {
        at.err << "troupe: the rule " << harmless(name) << " in " << harmless(mount)
               << (are_kept ? " now acts for the token's user\n"
                            : " is paused; define or apply it again to resume it\n");
      }
    }
  } catch (const std::runtime_error& error) {
    at.err << "troupe: the token is revoked, but its rules could not be listed ("
           << harmless(error.what()) << "); `troupe doctor` names the paused ones\n";
  }
}

int revoke_token(const access_arguments& given, workplace& at) {
  auto op = given.request(action::revoke_token);
  if (is_token(op.token)) op.token = std::string{token_id(token_hash(op.token))};
  const auto id = op.token;
  if (given.keep_rules) op.token += keep_rules_suffix;
  const int code = change_policy(at, std::move(op));
  if (code == exit_ok) name_token_rules(id, given.keep_rules, at);
  return code;
}

int enable_access_control(const access_arguments& given, workplace& at) {
  auto op = given.request(action::set_mode);
  op.mode = given.audit_only ? access_mode::audit_only : access_mode::on;
  return change_policy(at, std::move(op));
}

/// Declares one subcommand. Each method adds an argument, and returns the object for chaining.
class access_command {
public:
  access_command(command_spec& command, const take_job& take, access_handler run)
      : command_(command) {
    command_.callback([take, run = std::move(run), given = given_] {
      take([run, given](workplace& at) { return run(*given, at); });
    });
  }

  access_command& user(bool is_required = true) {
    return word("USER", given_->op.user, "The user's name", is_required);
  }
  access_command& role() { return word("ROLE", given_->op.role, "The role's name"); }
  access_command& token() {
    command_.add_flag("--keep-rules", given_->keep_rules,
                      "For a planned rotation: hand the token's rules and failure alerts to its "
                      "user, instead of pausing them");
    return word("ID", given_->op.token, "The id from `token list`, or the token itself");
  }

  access_command& identities(const char* help) {
    command_.add_option("--identity", given_->identities, help)
        ->type_name("SCHEME:ID")
        ->check([](const std::string& text) {
          return text.find(':') == text.npos ? "write SCHEME:ID, such as x509:CN=ann or sasl:ann"
                                             : "";
        });
    return *this;
  }

  access_command& permissions_and_path() {
    command_
        .add_option("PERMISSIONS", given_->permissions,
                    "The permissions: read, write or admin, or several separated by commas")
        ->required()
        ->check([](const std::string& text) {
          return parse_grant_permissions(text)
                     ? ""
                     : "use read, write or admin, or several separated by commas";
        });
    return path("A znode with its subtree. The last part may end in *");
  }

  access_command& permission_and_path() {
    command_
        .add_option("PERMISSION", given_->permissions,
                    "The permission to check: read, write or admin")
        ->required()
        ->one_of({"read", "write", "admin"});
    return path("A znode, which need not exist");
  }

  access_command& lifetime() {
    command_
        .add_option("--expires", given_->lifetime_ms,
                    "The token's lifetime, such as 30d (default: until it is revoked)")
        ->duration_ms(bare_number::refused)
        ->check([](const std::string& ms) {
          return ms == "0" ? "write a positive duration, or omit the option" : "";
        });
    return *this;
  }

  access_command& audit_only() {
    command_.add_flag("--audit-only", given_->audit_only,
                      "Enforce only ACLs, and log missing grants at a limited rate");
    return *this;
  }

  access_command& policy_file_and_flags() {
    backup::add_file_name(command_, "-f,FILE", given_->file,
                          "A YAML file with teams, users, roles and quotas; - reads standard input")
        ->required();
    command_.add_flag("--dry-run", given_->dry_run, "Print the changes, and make none");
    command_.add_flag("--prune", given_->prune,
                      "Also remove all users, roles and quotas that the file does not list");
    return *this;
  }

private:
  /// An empty name would select all users or roles.
  access_command& word(const char* name, std::string& into, const char* help,
                       bool is_required = true) {
    command_.add_option(name, into, help)
        ->required(is_required)
        ->check([](const std::string& text) {
          return text.empty() ? "the argument is empty; write a name or an id" : "";
        });
    return *this;
  }

  /// `role grant ops write /teams/$NAME` must not grant /teams when the variable is empty.
  access_command& path(const char* help) {
    keep_trailing_slash(command_.add_option("PATH", given_->op.path, help)
                            ->required()
                            ->check(backup::znode_path_problem));
    return *this;
  }

  command_spec& command_;
  const std::shared_ptr<access_arguments> given_ = std::make_shared<access_arguments>();
};

struct access_group {
  command_spec& command;
  const take_job& take;

  access_command add(const char* name, const char* summary, const char* example,
                     access_handler run) const {
    return {*command.add_subcommand(name, summary)->example(example), take, std::move(run)};
  }
};

void declare_user(const access_group& group) {
  group
      .add("add", "Create a user, or add identities to one", "user add ann --identity x509:CN=ann",
           changing(action::add_user))
      .user()
      .identities("A certificate, SASL name or other identity that logs in as this user");
  group.add("list", "List the users", "user list", showing(action::list_users, users_text));
  const auto only_user = [](const json& answer) { return answer.at("users").at(0); };
  group
      .add("show", "Show a user's roles, identities and tokens", "user show ann",
           showing(action::list_users, user_text, only_user))
      .user();
  group.add("grant", "Give a role to a user", "user grant ann shop", changing(action::assign_role))
      .user()
      .role();
  group
      .add("revoke", "Take a role from a user", "user revoke ann shop",
           changing(action::unassign_role))
      .user()
      .role();
  group
      .add("remove", "Remove a user, with its tokens and identities", "user remove ann",
           remove_user_or_identities)
      .user()
      .identities("Remove only this identity, and keep the user");
}

void declare_token(const access_group& group) {
  group
      .add("create", "Create a token and print it. It cannot be shown again",
           "token create ann --expires 30d", create_token)
      .user()
      .lifetime();
  group
      .add("list", "List the ids of all tokens, or of one user's tokens", "token list ann",
           showing(action::list_users, tokens_text, tokens_in))
      .user(false);
  group.add("revoke", "Revoke a token", "token revoke 3f9a1c0b7d2e4a68", revoke_token).token();
}

void declare_role(const access_group& group) {
  group
      .add("grant", "Give permissions to a role, and create the role if necessary",
           "role grant shop read,write /apps/shop", grant_to_role)
      .role()
      .permissions_and_path();
  group
      .add("revoke", "Take permissions from one grant of a role",
           "role revoke shop write /apps/shop", changing(action::revoke))
      .role()
      .permissions_and_path();
  group.add("list", "List the roles", "role list", showing(action::list_roles, roles_text));
  const auto only_role = [](const json& answer) { return answer.at("roles").at(0); };
  group
      .add("show", "Show a role's grants and users", "role show shop",
           showing(action::list_roles, role_text, only_role))
      .role();
  group
      .add("remove", "Remove a role that no user has", "role remove shop",
           changing(action::remove_role))
      .role();
}

void declare_auth(const access_group& group) {
  group
      .add("apply", "Set up the teams, users, roles and quotas of a file, in one transaction",
           "auth apply teams.yaml --dry-run", apply_policy)
      .policy_file_and_flags();
  group.add("export", "Print the users, roles and quotas as a file for `auth apply`", "auth export",
            export_policy);
  group
      .add("enable", "Enforce the roles' grants and the ACLs", "auth enable --audit-only",
           enable_access_control)
      .audit_only();
  group.add("disable", "Apply only ACLs, and keep the users and roles", "auth disable",
            changing(action::set_mode));
  group.add("status", "Show the mode, and count users, roles, grants and tokens", "auth status",
            showing(action::status, fields_text));
  group
      .add("explain", "Show why a user's request is allowed or denied",
           "auth explain ann write /apps/shop/cart", showing(action::explain, explanation_text))
      .user()
      .permission_and_path();
}

}  // namespace

void declare_commands(command_spec& program, const take_job& take) {
  const auto declare_group = [&](const char* name, const char* summary, auto declare) {
    if (program.find_subcommand(name) != nullptr) return;
    declare(access_group{*program.add_subcommand(name, summary)->require_subcommand(), take});
  };
  declare_group("user", "Add, list and remove users, and give them roles", declare_user);
  declare_group("token", "Create, list and revoke the users' tokens", declare_token);
  declare_group("role", "Grant permissions on subtrees to roles", declare_role);
  declare_group("auth", "Set up teams from a file, switch access control, or explain it",
                declare_auth);
}

}  // namespace troupe::cli::access_control
