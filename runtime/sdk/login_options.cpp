#include <troupe/sdk/login_options.hpp>

#include <string>

namespace troupe::sdk {

void add_login_options(std::vector<option_spec>& options) {
  options.push_back(option_spec::list("super_users",
                                      "Identities that pass every ACL, each as SCHEME:ID, such as "
                                      "sasl:admin or x509:CN=admin.")
                        .by_default(std::vector<std::string>{})
                        .secret());
  options.push_back(
      option_spec::boolean("require_authentication",
                           "Serve only super users and clients with a sasl, x509 or user "
                           "identity. A digest identity does not count, because any "
                           "client can make one up.")
          .must_agree()
          .by_default(false));
}

void check_login_options(const option_values& values, std::vector<option_problem>& problems) {
  const auto& entries = values.list("super_users");
  for (std::size_t i = 0; i < entries.size(); ++i) {
    if (const auto user = parse_super_user(entries[i]); !user) {
      problems.push_back({"super_users[" + std::to_string(i) + "]", user.error().message,
                          "write an entry such as sasl:admin, and quote one that has a comma: "
                          "\"x509:CN=admin,O=Acme\""});
    }
  }
}

login_policy login_policy_of(const option_values& values) {
  login_policy policy;
  for (const auto& entry : values.list("super_users"))
    policy.super_users.push_back(parse_super_user(entry).value());
  policy.require_authentication = values.boolean("require_authentication");
  return policy;
}

}  // namespace troupe::sdk
