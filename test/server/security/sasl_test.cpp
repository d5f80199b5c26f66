#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <catch2/catch.hpp>
#include <rapidcheck.h>

#include <troupe/base/login_policy.hpp>

#include "actors/gateway/zookeeper/core/principal_rules.hpp"
#include "actors/gateway/zookeeper/core/sasl_users.hpp"
#include "runtime/program/cli/shell/acl_words.hpp"
#include "test/unit/zookeeper/connection_fixture.hpp"

namespace troupe::zk {
namespace {

using namespace test;

bool holds(const identities& all, const identity& wanted) {
  return std::ranges::find(*all, wanted) != all->end();
}

rc::Gen<std::string> word_of(const std::string& alphabet) {
  return rc::gen::resize(
      12, rc::gen::nonEmpty(rc::gen::container<std::string>(rc::gen::elementOf(alphabet))));
}

std::optional<std::string> mapped(std::string_view rules, std::string_view principal,
                                  bool remove_host = true, bool remove_realm = true) {
  auto parsed = principal_rules::parse(rules);
  REQUIRE(parsed);
  parsed->remove_host = remove_host;
  parsed->remove_realm = remove_realm;
  return parsed->map(principal, "HOME");
}

TEST_CASE("only verified identities count as authenticated") {
  const login_policy policy{{{"digest", digest_id("root:secret")}}, true};
  const auto admits = [&](const identity& added) {
    identity_set caller{"10.0.0.7"};
    caller.add(added);
    policy.grant_super(caller);
    return policy.admits(caller);
  };
  CHECK(admits({"sasl", "ann"}));
  CHECK(admits({"x509", "CN=ann"}));
  CHECK(admits({"digest", digest_id("root:secret")}));
  CHECK_FALSE(admits({"digest", digest_id("root:guess")}));
  CHECK_FALSE(admits({"ip", "10.0.0.8"}));
  CHECK(login_policy{}.admits(identity_set{"10.0.0.7"}));
}

TEST_CASE("a super user matches by scheme and ID") {
  const login_policy policy{{{"x509", "CN=admin"}}, false};
  for (const auto& [added, expected] : {std::pair{identity{"x509", "CN=admin"}, true},
                                        {identity{"x509", "CN=admin,O=Other"}, false},
                                        {identity{"sasl", "CN=admin"}, false}}) {
    identity_set caller{"10.0.0.7"};
    caller.add(added);
    policy.grant_super(caller);
    CHECK(holds(caller.current(), {"super", ""}) == expected);
  }
}

TEST_CASE("an x509 auth packet needs a certificate") {
  identity_set caller{"10.0.0.7"};
  CHECK(caller.authenticate("x509", "CN=admin", "") == identity_set::outcome::refused);
  caller.add({"x509", "CN=ann"});
  CHECK(caller.authenticate("x509", "CN=admin", "") == identity_set::outcome::accepted);
  CHECK_FALSE(holds(caller.current(), {"x509", "CN=admin"}));
}

TEST_CASE("entries of super_users") {
  for (const std::string valid :
       {"sasl:a/b@C", "x509:CN=a,O=b:c", "ip:::1", "digest:super:D/InIHSb7yEEbrWz8b9l71RjZJU="}) {
    const auto user = parse_super_user(valid);
    REQUIRE(user);
    CHECK(user->scheme + ":" + user->id == valid);
  }
  for (const auto* invalid : {"", "admin", "sasl:", "sasl: admin", "world:anyone", "super:x",
                              "x509:admin", "digest:root:secret", "ip:10.0.0.0/8", "ip:0::1"}) {
    CAPTURE(invalid);
    CHECK_FALSE(parse_super_user(invalid));
  }
}

TEST_CASE("the shell's ACL syntax allows commas in an x509 ID") {
  CHECK(cli::read_acl(R"(x509:CN=h:a,OU=x\,y:z,O=b:rw,sasl:a/b@C:r,x509:CN=c:a)") ==
        acl{{permission_read | permission_write, {"x509", R"(CN=h:a,OU=x\,y:z,O=b)"}},
            {permission_read, {"sasl", "a/b@C"}},
            {permission_admin, {"x509", "CN=c"}}});
  CHECK_FALSE(cli::read_acl("x509:CN=a,O=b"));
  CHECK_FALSE(cli::read_acl("x509:CN=a,world:anyone:r"));
}

TEST_CASE("a users file may have any layout") {
  CHECK(rc::check("the users that were written are parsed", [] {
    const auto users = *rc::gen::resize(
        8, rc::gen::nonEmpty(rc::gen::container<sasl_users>(word_of("ab@/."), word_of("xy:#\""))));
    const auto blank = [] { return *rc::gen::element<std::string>("", " ", "\t "); };
    auto text = *rc::gen::element<std::string>("", "\xef\xbb\xbf");
    for (const auto& [user, password] : users) {
      text += *rc::gen::element<std::string>("", "\n", " # c:d\r\n");
      text += blank() + user + blank() + ":" + blank() + password + blank();
      text += *rc::gen::element<std::string>("\n", "\r\n");
    }
    if (*rc::gen::arbitrary<bool>()) text.pop_back();
    const auto parsed = parse_sasl_users(text);
    RC_ASSERT(parsed.ok());
    RC_ASSERT(*parsed == users);
  }));
}

TEST_CASE("an error in a users file names its line and no password") {
  const std::vector<std::pair<std::string, std::string>> cases{
      {"# none\n", "it names no user"},
      {"a:b\nsecret", "line 2 does not have the form USER:PASSWORD"},
      {"\n\n:secret", "line 3 has no user name"},
      {"a: ", "line 1 has no password"},
      {"a:b\na :secret", "line 2 repeats an earlier user; list each user once"},
      {{"a\0:\0b", 5}, "line 1: the text is not UTF-8; save the file as UTF-8"},
      {"a:b\nc:s\xe9same", "line 2: the text is not UTF-8; save the file as UTF-8"},
      {"a:b\rc:d", "line 1 contains a control character; remove it"},
      {"a:" + std::string(sasl_users_file_limit - 2, 'b'), "it must be smaller than 64 KiB"}};
  for (const auto& [text, message] : cases) {
    const auto parsed = parse_sasl_users(text);
    REQUIRE_FALSE(parsed);
    CHECK(parsed.error().message == message);
  }
}

TEST_CASE("principal rules") {
  CHECK(mapped("DEFAULT", "kafka/h@HOME") == "kafka");
  CHECK(mapped("DEFAULT", "kafka/h@HOME", false, true) == "kafka/h");
  CHECK(mapped("DEFAULT", "kafka/h@HOME", true, false) == "kafka@HOME");
  CHECK(mapped("DEFAULT", "kafka/h@HOME", false, false) == "kafka/h@HOME");
  const auto* rules = "RULE:[2:$1@$0](nn@AWAY)s/.*@AWAY/hdfs/\n RULE:[1:$1@$0](.*@AWAY)s/@.*//";
  CHECK(mapped(rules, "nn/h@AWAY") == "hdfs");
  CHECK(mapped(rules, "nn/h@AWAY", false, false) == "hdfs/h@AWAY");
  CHECK(mapped(rules, "nn@AWAY") == "nn");
  CHECK(mapped(rules, "xnn/h@AWAY") == "xnn/h@AWAY");
  CHECK(mapped("RULE:[1:$1]s/a/o/", "banana@X") == "bonana");
  CHECK(mapped("RULE:[1:$1]s/a/o/g", "banana@X") == "bonono");
  CHECK(mapped(R"(RULE:[1:$1]s/(a)(n)/$21\$\x/)", "ann@X") == "n1$xn");
  // An unusable result ends the search, so that DEFAULT does not apply either.
  CHECK(mapped("RULE:[1:$1@$0] DEFAULT", "ann@HOME") == "ann@HOME");
  CHECK(mapped("RULE:[1:$1]s/.*// DEFAULT", "ann@HOME") == "ann@HOME");
  for (const auto* rejected :
       {"ann", "@HOME", "a/b/c@HOME", "a/@HOME", "a\\/b@HOME", "WELLKNOWN/ANONYMOUS@HOME"}) {
    CAPTURE(rejected);
    CHECK_FALSE(mapped("DEFAULT", rejected));
  }
}

TEST_CASE("a principal of another realm cannot pass for a local user") {
  CHECK(rc::check("DEFAULT shortens only principals of the default realm", [] {
    const auto name = *word_of("ab.");
    const auto host = *rc::gen::element<std::string>("", "/h");
    const auto realm = *rc::gen::element<std::string>("HOME", "home", "HOME.X", "X.HOME");
    const auto principal = name + host + "@" + realm;
    RC_ASSERT(mapped("DEFAULT", principal).value_or("") == (realm == "HOME" ? name : principal));
  }));
}

TEST_CASE("an invalid principal rule is named by its number") {
  for (const std::string invalid : {"default", "RULE:[3:$1]", "RULE:[1:$1", "RULE:[1:$2]",
                                    "RULE:[1:$]", "RULE:[2:$10]", "RULE:[1:$1](a", "RULE:[1:$1]([)",
                                    "RULE:[1:$1]s/a", "RULE:[1:$1]s/a/$1/", "RULE:[1:$1]s/a/\\/"}) {
    CAPTURE(invalid);
    const auto parsed = principal_rules::parse("DEFAULT " + invalid);
    REQUIRE_FALSE(parsed);
    CHECK(parsed.error().message.starts_with("rule 2 "));
  }
}

TEST_CASE_METHOD(connection_fixture, "requests behind a SASL step wait for its identity") {
  limits.offers_sasl = true;
  limits.logins.super_users = {{"sasl", "ann"}};
  establish();
  send(set_data_request(1, "/a") + request(2, opcode::sasl, path_body("token")) +
       set_data_request(3, "/a"));
  it.resume_input(now);
  REQUIRE(host.writes.size() == 1);
  CHECK_FALSE(it.wants_input());

  it.sasl_done({.token = "proof", .user = "ann"}, now);
  it.resume_input(now);
  CHECK(take().empty());
  REQUIRE(host.writes.size() == 2);
  CHECK_FALSE(holds(host.writes[0].who, {"sasl", "ann"}));
  CHECK(holds(host.writes[1].who, {"sasl", "ann"}));
  CHECK(holds(host.writes[1].who, {"super", ""}));
  CHECK(host.identity_changes == 1);
  reply_write(0);
  reply_write(1);
  CHECK(xids_of(take()) == std::vector{1, 2, 3});
}

TEST_CASE_METHOD(connection_fixture, "an unfinished SASL login does not authenticate") {
  limits.offers_sasl = true;
  limits.logins.require_authentication = true;
  establish();
  send(request(1, opcode::sasl, path_body("")) + set_data_request(2, "/a"));
  it.sasl_done({.token = "challenge"}, now);
  it.resume_input(now);
  const auto frames = frames_of(take());
  REQUIRE(frames.size() == 2);
  CHECK(header_of(frames[0]) == header{1, 0, 0});
  CHECK(header_of(frames[1]) == header{2, 0, -124});
  CHECK(host.writes.empty());
  CHECK(it.state() == connection::phase::closing);
}

TEST_CASE_METHOD(connection_fixture, "an identity from before the session can be a super user") {
  limits.logins = {{{"ip", "10.0.0.7"}}, true};
  establish();
  send(set_data_request(1, "/a"));
  REQUIRE(host.writes.size() == 1);
  CHECK(holds(host.writes[0].who, {"super", ""}));
}

}  // namespace
}  // namespace troupe::zk
