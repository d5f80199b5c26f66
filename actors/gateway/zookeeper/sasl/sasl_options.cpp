#include "actors/gateway/zookeeper/sasl/sasl_options.hpp"

#include <troupe/sdk/file_option.hpp>

#include "actors/gateway/zookeeper/sasl/cyrus_session.hpp"

namespace troupe::zk {
namespace {

std::string optional_text(const sdk::option_values& values, const char* name) {
  return values.has(name) ? values.text(name) : std::string{};
}

std::optional<failure> check_users_file(const sdk::option_values& values) {
  const auto contents = sdk::examined_file(values, "sasl_users_file");
  if (!contents) return std::nullopt;
  if (!contents->ok())
    return failure{contents->error().message +
                   "; name a readable file (a relative path starts at node.data_dir)"};
  if (const auto users = parse_sasl_users(contents->value()); !users)
    return failure{users.error().message + "; the file must have one USER:PASSWORD per line"};
  return cyrus_session::check_installed(sasl_mechanism::digest_md5);
}

std::optional<failure> check_keytab(const sdk::option_values& values) {
  const auto option = std::string{"sasl_keytab"} + sdk::keytab_path_suffix;
  if (!values.has(option)) return std::nullopt;
  const auto acceptor = open_keytab(values.text(option), optional_text(values, "sasl_principal"));
  if (!acceptor) return acceptor.error();
  return cyrus_session::check_installed(sasl_mechanism::gssapi);
}

}  // namespace

void add_sasl_options(std::vector<sdk::option_spec>& options) {
  using sdk::option_spec;
  options.insert(
      options.end(),
      {option_spec::text("sasl_users_file", "Enables SASL logins with DIGEST-MD5 for the users in "
                                            "this file, one USER:PASSWORD per line.")
           .not_required()
           .for_example("/etc/troupe/sasl-users")
           .reloadable(),
       option_spec::text("sasl_keytab",
                         "Enables SASL logins with Kerberos, using the keys in this file.")
           .not_required()
           .for_example("/etc/troupe/zookeeper.keytab"),
       option_spec::text("sasl_principal",
                         "The server's Kerberos principal. If left out, the keytab must have a "
                         "key for a principal zookeeper/HOST.")
           .not_required()
           .for_example("zookeeper/zk1.example.com@EXAMPLE.COM"),
       option_spec::text("sasl_auth_to_local", "Rules that shorten a client's Kerberos principal. "
                                               "ZooKeeper's zookeeper.security.auth_to_local.")
           .by_default("DEFAULT"),
       option_spec::boolean("sasl_remove_host",
                            "Remove the host from a principal to which a rule applies. ZooKeeper's "
                            "kerberos.removeHostFromPrincipal.")
           .by_default(false),
       option_spec::boolean("sasl_remove_realm",
                            "Remove the realm from a principal to which a rule applies. "
                            "ZooKeeper's kerberos.removeRealmFromPrincipal.")
           .by_default(false)});
}

void check_sasl_options(const sdk::option_values& values,
                        std::vector<sdk::option_problem>& problems) {
  for (const std::string name : {"sasl_users_file", "sasl_keytab", "sasl_principal"}) {
    if (values.has(name) && values.text(name).empty())
      problems.push_back({name, name + " is empty", "give it a value, or remove the option"});
  }
  const auto needs_keytab = [&](const std::string& name, bool is_set) {
    if (!is_set || values.has("sasl_keytab")) return;
    problems.push_back({name, name + " has no effect without sasl_keytab",
                        "set sasl_keytab to the file that holds the principal's keys"});
  };
  needs_keytab("sasl_principal", values.has("sasl_principal"));
  needs_keytab("sasl_auth_to_local", values.text("sasl_auth_to_local") != "DEFAULT");
  needs_keytab("sasl_remove_host", values.boolean("sasl_remove_host"));
  needs_keytab("sasl_remove_realm", values.boolean("sasl_remove_realm"));
  if (const auto rules = principal_rules::parse(values.text("sasl_auth_to_local")); !rules) {
    problems.push_back({"sasl_auth_to_local", rules.error().message,
                        "write rules such as RULE:[2:$1@$0](.*@EXAMPLE.COM)s/@.*// and DEFAULT, "
                        "separated by spaces"});
  }
  if (const auto error = check_users_file(values)) {
    problems.push_back({"sasl_users_file", "sasl_users_file: " + error->message, {}});
  }
  if (const auto error = check_keytab(values)) {
    problems.push_back({"sasl_keytab", "sasl_keytab: " + error->message, {}});
  }
}

std::optional<sasl_settings> sasl_settings_of(const sdk::option_values& values) {
  if (!values.has("sasl_users_file") && !values.has("sasl_keytab")) return std::nullopt;
  sasl_settings settings{optional_text(values, "sasl_users_file"),
                         optional_text(values, "sasl_keytab"),
                         optional_text(values, "sasl_principal"),
                         principal_rules::parse(values.text("sasl_auth_to_local")).value()};
  settings.rules.remove_host = values.boolean("sasl_remove_host");
  settings.rules.remove_realm = values.boolean("sasl_remove_realm");
  return settings;
}

}  // namespace troupe::zk
