// The comparison of members' reports, their bound and their encoding.
#include <optional>
#include <string>
#include <vector>

#include <catch2/catch.hpp>

#include <troupe/base/prng.hpp>

#include "actors/peer/codec/report_codec.hpp"
#include "runtime/server/compose/members/core/differences.hpp"
#include "runtime/server/compose/members/core/quorum_risk.hpp"
#include "runtime/server/compose/members/own_report.hpp"
#include "test/unit/peer/connection_pair.hpp"

namespace troupe::member_report_tests {
namespace {

using messages = std::vector<std::string>;

member_report usual_report() {
  return {"0.3.0",
          {{"lock", "1.0"}},
          {{"tree", "tree.znode", "tree", "", "", "", {{"skip_acl", "false"}}},
           {"locks", "recipe.lock", "recipe", "lock", "/locks", "aa", {{"dialect", "kazoo"}}}}};
}

/// Compares member 2 with members 1 and 3, which have the usual report.
messages differences_with(std::optional<member_report> second) {
  const auto usual = usual_report();
  messages found;
  for (const auto& difference : compose::compare_members(
           {{server_id{1}, usual}, {server_id{2}, std::move(second)}, {server_id{3}, usual}}))
    found.push_back(difference.message());
  return found;
}

role::overview::report random_overview(prng& random) {
  const auto longest = random.chance(1, 2) ? 9U : 900U;
  const auto values = [&](std::uint64_t most) {
    role::overview::values made(random.below(most));
    for (auto& [name, value] : made) {
      name.assign(random.below(longest), 'n');
      value.assign(random.below(longest), static_cast<char>(random()));
    }
    return made;
  };
  role::overview::report overview;
  overview.plugins = values(10);
  overview.components.resize(random.below(random.chance(1, 2) ? 20 : 2000));
  for (auto& component : overview.components) {
    component.name.assign(random.below(longest), 'c');
    component.agreed_options = values(4);
    component.facts = values(10);
  }
  return overview;
}

TEST_CASE("a difference of releases stands for that of their bundled plugins", "[members]") {
  const auto member = [](const std::string& release, const char* plugin, const char* schema) {
    auto report = usual_report();
    report.version = release;
    report.plugins = {{"lock", plugin}};
    report.components[1].schema_hash = schema;
    return report;
  };
  const auto count_with = [&](const member_report& second) {
    return compose::compare_members(
               {{server_id{1}, member("0.4.0", "0.4.0", "aa")}, {server_id{2}, second}})
        .size();
  };
  CHECK(count_with(member("0.5.0", "0.5.0", "bb")) == 1);
  CHECK(count_with(member("0.5.0", "0.5.1", "bb")) == 3);
  CHECK(count_with(member("0.4.0", "0.4.0", "bb")) == 1);
}

TEST_CASE("the quorum is at risk if a voter is missing and no other may fail", "[members]") {
  const auto risk = [](const std::string& weights, const std::vector<server_id>& working) {
    member_report own{"0.3.0", {}, {{"broadcast", "broadcast.zab", "broadcast"}}};
    for (std::size_t i = 0; i < weights.size(); ++i)
      own.components[0].status.emplace_back("member_weight:" + std::to_string(i + 1),
                                            weights.substr(i, 1));
    return compose::quorum_risk(own, working);
  };
  CHECK(risk("11", {{1}, {2}}).empty());
  CHECK(risk("1110", {{1}, {2}, {3}}).empty());
  CHECK(risk("11111", {{1}, {2}, {3}, {5}}).empty());
  CHECK(risk("1110", {{1}, {2}, {4}}).starts_with("member 3 does not serve"));
  CHECK(risk("11111", {{1}, {3}, {5}}).starts_with("members 2, 4 do not serve"));
  CHECK_FALSE(risk("31111", {{1}, {2}, {3}, {4}}).empty());
  CHECK_FALSE(risk("111", {}).empty());
  CHECK_FALSE(risk("", {{1}}).empty());
}

}  // namespace

TEST_CASE("member reports: each kind of difference is found once", "[member_reports]") {
  auto report = usual_report();
  auto& locks = report.components[1];
  messages expected;
  SECTION("plugin and schema") {
    report.plugins[0].second = "2.0";
    locks.schema_hash = "bb";
    expected = {"the version of plugin lock is 1.0 on members 1, 3 and 2.0 on member 2",
                "the schema of /locks is aa on members 1, 3 and bb on member 2"};
  }
  SECTION("options") {
    report.components[0].options[0].second = "true";
    locks.options[0].second = "curator";
    expected = {"the option dialect of /locks is kazoo on members 1, 3 and curator on member 2",
                "the option skip_acl of tree.znode is false on members 1, 3 and true on member 2"};
  }
  SECTION("a moved mount") {
    locks.mount = "/l";
    expected = {"the mount /l is not mounted on members 1, 3 and recipe.lock on member 2",
                "the mount /locks is recipe.lock on members 1, 3 and not mounted on member 2"};
  }
  SECTION("another type hides the schema and the options") {
    locks = {"locks", "recipe.sync", "recipe", "sync", "/locks", "bb", {{"dialect", "none"}}};
    expected = {"the mount /locks is recipe.lock on members 1, 3 and recipe.sync on member 2"};
  }
  CHECK(differences_with(report) == expected);
}

TEST_CASE("member reports: names, status and unknowns never differ", "[member_reports]") {
  auto report = usual_report();
  report.components[1].name = "mutexes";
  report.components[1].status = {{"leads", "true"}};
  report.components[1].schema_hash.clear();
  report.plugins.emplace_back("dns", "1.0");
  report.components.push_back({"dns", "gateway.dns", "dns", "dns", "", "", {{"ttl", "1s"}}});
  CHECK(differences_with(report).empty());

  CHECK(differences_with(std::nullopt).empty());
  CHECK(differences_with(member_report{"0.3.0", {}, {}, {}, true}).empty());
  CHECK(differences_with(member_report{"0.2.0", {}, {}, {}, true}) ==
        messages{"the version of Troupe is 0.3.0 on members 1, 3 and 0.2.0 on member 2"});
}

TEST_CASE("member reports: long values are cut and still differ", "[member_reports]") {
  const auto reported = [](const std::string& value) {
    role::overview::report overview;
    overview.components.emplace_back().agreed_options = {{"guards", value}};
    return compose::report_from(overview).components.at(0).options.at(0).second;
  };
  const std::string start(5000, 'x');
  CHECK(reported(start + "a").size() == compose::max_report_text_bytes);
  CHECK(reported(start + "a") != reported(start + "b"));
}

TEST_CASE("member reports: any overview fits a frame, and decodes", "[member_reports]") {
  bool any_truncated = false;
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    INFO("seed " << seed);
    prng random{seed};
    const auto overview = random_overview(random);
    const auto report = compose::report_from(overview);
    any_truncated = any_truncated || report.truncated;
    CHECK((report.truncated || report.components.size() == overview.components.size()));
    const auto bytes = peer::encode_report(report);
    REQUIRE(bytes.size() <= member_report::max_bytes);
    CHECK((peer::decode_report(bytes) == report));
    CHECK_FALSE(peer::decode_report(std::string_view{bytes}.substr(0, bytes.size() - 8)));
  }
  CHECK(any_truncated);
}

TEST_CASE("member reports: a corrupt one leaves the link up", "[member_reports]") {
  test::link_end sender{2}, receiver{1};
  sender.dial(1);
  receiver.accept();
  test::talk(sender, receiver);
  std::string frames;
  peer::put_frame(frames, peer::frame_kind::report, peer::encode_report(usual_report()));
  peer::put_frame(frames, peer::frame_kind::report, std::string(16, '\xff'));
  receiver->receive(frames, receiver.now);
  CHECK(receiver.is_up());
  CHECK((receiver->take_report() == usual_report()));
  CHECK_FALSE(receiver->take_report_request());
  CHECK(receiver.take().empty());
}

TEST_CASE("member reports: a list of clients is cut to one frame", "[member_reports]") {
  test::link_end sender{2}, receiver{1};
  sender.dial(1);
  receiver.accept();
  test::talk(sender, receiver);
  const client_info client{{7}, "http", "10.0.0.7", "mailer", "user:ann", true, 12};
  const client_exchange small{3, true, {{5}, {9}}, {client}};
  std::string frame;
  peer::put_frame(frame, peer::frame_kind::clients, peer::encode_clients(small));
  receiver->receive(frame, receiver.now);
  CHECK((receiver->take_clients() == std::vector{small}));

  auto large = small;
  large.clients.front().name.assign(400, 'x');
  large.clients.resize(client_exchange::max_clients, client_info{large.clients.front()});
  const auto cut = peer::decode_clients(peer::encode_clients(large)).value();
  CHECK(cut.clients.size() > 400);
  CHECK(cut.clients.size() < large.clients.size());
}

}  // namespace troupe::member_report_tests
