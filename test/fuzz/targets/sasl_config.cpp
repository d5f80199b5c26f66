#include <string>

#include <troupe/base/check.hpp>
#include <troupe/base/login_policy.hpp>

#include "actors/gateway/zookeeper/core/principal_rules.hpp"
#include "actors/gateway/zookeeper/core/sasl_users.hpp"
#include "test/fuzz/targets.hpp"

namespace troupe::fuzz {

void sasl_config(std::string_view input) {
  if (const auto users = zk::parse_sasl_users(input)) {
    std::string text = "\n";  // A name may begin with a byte order mark, which only a file loses.
    for (const auto& [user, password] : *users)
      text.append(user).append(":").append(password).append("\n");
    const auto again = zk::parse_sasl_users(text);
    TROUPE_CHECK(text.size() >= zk::sasl_users_file_limit || (again && *again == *users),
                 "users survive being written and parsed");
  }
  if (const auto user = parse_super_user(input))
    TROUPE_CHECK(user->scheme + ":" + user->id == input, "a super user loses no character");

  // Arbitrary rules are only parsed, because a regular expression may take exponential time.
  if (const auto rules = zk::principal_rules::parse(input); !rules)
    TROUPE_CHECK(rules.error().message.starts_with("rule "), "an error names its rule");

  static const auto shortening = [] {
    auto rules = zk::principal_rules::parse("RULE:[2:$2@$0](.*@B)s/@B// DEFAULT").value();
    rules.remove_host = rules.remove_realm = true;
    return rules;
  }();
  if (const auto id = shortening.map(input, "A")) {
    TROUPE_CHECK(!id->empty(), "an identity has an ID");
    TROUPE_CHECK(*id == input || input.ends_with("@A") || input.ends_with("@B"),
                 "a principal of a realm without a rule stays unchanged");
  }
}

}  // namespace troupe::fuzz
