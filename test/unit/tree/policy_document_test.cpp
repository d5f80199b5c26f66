// `troupe auth apply` and `export`, from the file to the leader's transaction.
#include <catch2/catch.hpp>

#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include <troupe/base/prng.hpp>

#include "runtime/program/cli/access/policy_file.hpp"
#include "test/unit/tree/policy_fixture.hpp"

namespace troupe::tree::test::policies {
namespace {

namespace files = cli::access_control;
using statement_list = std::vector<std::string>;

struct file_tree : governed_tree {
  file_tree() {
    tree_.committed().set_mount("/troupe/locks", {});
    tree_.committed().set_mount("/troupe/tasks", {.object_parents = {"jobs", "workers"}});
  }

  static access_op planning(const std::string& text, bool prunes) {
    const auto file = files::read_policy_file("f", text);
    INFO(text << file.errors.text());
    REQUIRE(file.errors.empty());
    access_op op{.what = action::plan, .document = prunes ? "prune\n" : ""};
    for (const auto& statement : file.statements)
      op.document += statement + '\n';
    return op;
  }
  nlohmann::json plan(const std::string& text, bool prunes = false) {
    return nlohmann::json::parse(administer(planning(text, prunes)));
  }
  access_op applying(const std::string& text, bool prunes = false) {
    auto op = planning(text, prunes);
    op.token = plan(text, prunes).at("id").get<std::string>();
    op.what = action::apply;
    return op;
  }
  statement_list statements() {
    const auto answer = nlohmann::json::parse(administer({.what = action::export_document}));
    return answer.at("statements").get<statement_list>();
  }
};

/// A valid file in which identities move between users, and paths need quotes.
std::string random_policy_file(prng& random) {
  const auto pick = [&random](const statement_list& all) { return all[random.below(all.size())]; };
  const statement_list targets{"x",      "x-*",      "'*'",           "/a",
                               "/a/b*",  "'/a: #b'", "'/${c} \"d\"'", "/troupe/locks/x",
                               "/grüße", "'null'"};
  std::string teams, users, roles, quotas;
  for (const std::string team : {"red", "blue"})
    if (random.chance(1, 2))
      teams +=
          "  " + team + ": " + pick({"", "{ quota: 1MiB }", "{ owns: /" + team + "2 }"}) + '\n';
  statement_list subjects{"'sasl:a'", "'x509:CN=b, O=c'", "'ip:::1'",
                          "'digest:d:" + std::string(28, 'A') + "'"};
  for (const std::string name : {"u1", "u2", "u3"}) {
    users += "  " + name + ": { roles: [ " + pick({"", "r1", "r1, r2"}) + " ], identities: [ ";
    if (random.chance(2, 3)) {
      std::swap(subjects[random.below(subjects.size())], subjects.back());
      users += subjects.back();
      subjects.pop_back();
    }
    users += " ] }\n";
  }
  for (const std::string name : {"r1", "r2"}) {
    roles += "  " + name + ":\n";
    for (const std::string permission : {"read", "write", "admin"})
      if (random.chance(1, 2))
        roles += "    " + permission + ": [ " + pick(targets) + ", " + pick(targets) + " ]\n";
  }
  if (random.chance(2, 3))
    quotas = "  " + pick(targets) + ": " +
             pick({"{ nodes: 0 }", "{ hard_bytes: 1500B, group: g }", "{ bytes: 2KiB }"}) + '\n';
  return "teams:\n" + teams + "users:\n" + users + "roles:\n" + roles + "quotas:\n" + quotas;
}

}  // namespace

TEST_CASE("policy file: any file applies as one transaction, and its export changes nothing",
          "[policy]") {
  prng random{GENERATE(range(std::uint64_t{1}, std::uint64_t{21}))};
  file_tree server;
  for (int round = 0; round < 10; ++round) {
    const auto text = random_policy_file(random);
    const bool prunes = random.chance(1, 2);
    CAPTURE(text, prunes);
    const auto before = server.tree_.committed().applied();
    REQUIRE(server.plan(text, prunes).at("problems").dump() == "[]");
    const auto op = server.applying(text, prunes);
    REQUIRE(server.tree_.committed().applied() == before);
    server.administer(op);
    server.administer(op);
    const auto after = server.tree_.committed().applied();
    CHECK((after == before || after == before.next()));
    CHECK(server.plan(text, prunes).at("changes").dump() == "[]");

    const auto statements = server.statements();
    const auto exported = server.plan(files::policy_file_text(statements), true);
    CHECK(exported.at("problems").dump() + exported.at("changes").dump() == "[][]");
    for (const auto& [name, user] : server.policy().users())
      for (const auto& subject : user->identities)
        CHECK(server.policy().owner_of(subject) == name);
    if (!prunes) continue;
    file_tree fresh;
    fresh.administer(fresh.applying(text, true));
    CHECK(fresh.statements() == statements);
  }
}

TEST_CASE("policy file: a damaged file has errors in its own lines, or only whole statements",
          "[policy]") {
  prng random{GENERATE(range(std::uint64_t{1}, std::uint64_t{21}))};
  const statement_list insertions{"\"\\nprune\"", " ", ",", ":", "[", "{", "\n", "*", "\t", "\xff"};
  for (int round = 0; round < 25; ++round) {
    auto text = random_policy_file(random);
    text.replace(random.below(text.size()), random.below(4),
                 insertions[random.below(insertions.size())]);
    CAPTURE(text);
    const auto file = files::read_policy_file("f", text);
    for (const auto& error : file.errors.sorted())
      CHECK(error.where.line <= 2 + static_cast<std::size_t>(std::ranges::count(text, '\n')));
    for (const auto& statement : file.statements)
      CHECK(statement.find('\n') == statement.npos);
    CHECK(file.places.size() == file.statements.size());
  }
}

TEST_CASE("policy file: a team owns its names in every recipe, within one quota", "[policy]") {
  file_tree server;
  server.administer(server.applying("teams: { red: { quota: 1MiB, identities: 'sasl:red' } }"));
  const auto red = sasl_client("red");
  for (const auto* const path : {"/red/a", "/troupe/locks/red/a", "/troupe/tasks/jobs/red-etl"})
    CHECK(server.policy().grants(red, grant_write, path));
  for (const auto* const path : {"/redis", "/troupe/locks/redis", "/troupe/tasks/red"})
    CHECK_FALSE(server.policy().grants(red, grant_read, path));
  const auto& quotas = server.tree_.committed().quotas();
  CHECK(quotas.size() == 7);
  CHECK(quotas.find("/troupe/tasks/workers/red-*")->limits ==
        quota_limits{-1, -1, 4096, 1 << 20, true, "red"});

  server.administer(server.applying("teams: { red: }"));
  CHECK(quotas.empty());
  CHECK(server.read(get_children_op{"/zookeeper/quota"}, server.root).names.empty());
  CHECK_FALSE(server.policy().grants(red, grant_write, "/red"));
}

TEST_CASE("policy file: a team gets nothing of another team, even of an earlier file", "[policy]") {
  file_tree server;
  const auto problem = [&server](const std::string& text, bool prunes = false) {
    const auto problems = server.plan(text, prunes).at("problems");
    return problems.empty() ? "" : problems.at(0).at("message").get<std::string>();
  };
  CHECK(problem("teams: { a: , b: { owns: /troupe/locks/a-x } }") ==
        "team b cannot own /troupe/locks/a-x: team a owns /troupe/locks/a-*");
  server.administer(server.applying("teams: { a-b: }"));
  CHECK(problem("teams: { a: }") ==
        "team a cannot own /troupe/locks/a-*: team a-b owns /troupe/locks/a-b");
  CHECK(problem("teams: { a-b-c: }") ==
        "team a-b-c cannot own /troupe/locks/a-b-c: team a-b owns /troupe/locks/a-b-*");
  CHECK(problem("teams: { a: }", true).empty());
  CHECK(problem("teams: { a: { owns: [ a, /a ] }, a-bc: }").empty());
  CHECK(problem("{ teams: { a: }, roles: { a-b: { admin: a-b } } }").empty());
}

TEST_CASE("policy file: explain does not show which users exist", "[policy]") {
  file_tree server;
  server.allow(grant_read, "/");
  const auto allowed = [&server](const std::string& user) {
    const access_op op{.what = action::explain,
                       .user = "ann",
                       .path = "/zookeeper/access/users/" + user,
                       .permissions = grant_read};
    return nlohmann::json::parse(server.one(op, alice, server.root).path).at("allowed").get<bool>();
  };
  CHECK_FALSE(allowed("ann"));
  CHECK_FALSE(allowed("nobody"));
}

TEST_CASE("policy file: an outdated plan, or one with a problem, is not applied", "[policy]") {
  file_tree server;
  const auto outdated = server.applying("teams: { red: }", true);
  server.administer({.what = action::add_user, .user = "newcomer"});
  const auto before = server.statements();
  CHECK(server.attempt(outdated).error == error_code::bad_version);
  const auto invalid = server.applying("teams: { red: { identities: 'sasl:ann' } }");
  CHECK(server.attempt(invalid).error == error_code::bad_version);
  CHECK(server.one(server.applying("teams: { red: }"), alice, server.ann).error ==
        error_code::no_auth);
  CHECK(server.statements() == before);
}

}  // namespace troupe::tree::test::policies
