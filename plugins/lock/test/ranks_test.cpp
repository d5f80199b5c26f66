/// Elections with priorities.

#include <catch2/catch.hpp>

#include <string>
#include <utility>
#include <vector>

#include "core/guard.hpp"
#include "core/listing.hpp"
#include "support/desk_driver.hpp"

using namespace locks;
using namespace locks::test;

namespace {

struct ranked_campaign : desk_driver {
  party party_of_new_session() { return {tree.open(), ""}; }
  bool leads(call_number call) { return granted(call) != nullptr; }
  taken office_of(call_number call) { return granted(call)->front(); }

  /// The leader gives up.
  void resign(const party& who, call_number call) {
    const auto had = office_of(call);
    desk.expect(had.path);
    const auto done = tree.run([&](auto& t) {
      return release(t, rules, {had.path, who.session, had.token});
    });
    REQUIRE(done);
    tell();
    desk.learned(done->after, {tree.contents().last_zxid});
    pump();
  }
  void vanish(const party& who) {
    tree.close(who.session);
    tell();
    pump();
  }
  std::string content_of(const taken& office) {
    return std::string{tree.node(below(office.path, office.name))->data.view()};
  }
};

constexpr const char* plain = "/locks/a/_c_6a2f1c0e-7d57-4a8e-9a52-2f0a3f3d9b11-latch-";

TEST_CASE("the best candidate leads next, of equal ones who came first", "[ranks]") {
  ranked_campaign c;
  const auto one = c.party_of_new_session(), low = c.party_of_new_session();
  const auto high = c.party_of_new_session(), late = c.party_of_new_session();
  const auto first = c.stand(one, {1});
  REQUIRE(c.leads(first));
  const auto second = c.stand(low, {});  // who says nothing has the priority 0
  const auto third = c.stand(high, {5}), fourth = c.stand(late, {5});
  CHECK_FALSE((c.leads(second) || c.leads(third) || c.leads(fourth)));
  c.resign(one, first);
  REQUIRE(c.leads(third));
  CHECK_FALSE((c.leads(second) || c.leads(fourth)));
  CHECK(c.office_of(third).token > c.office_of(first).token);
  // Everybody who looks at the znodes sees who leads, and which token it has.
  const auto all = c.tree.run([&](auto& t) { return list(t, c.rules, "/locks/a"); }).value();
  REQUIRE(all.size() == 3);
  CHECK((all[0].holds && all[0].session == high.session));
  CHECK(all[0].token == c.office_of(third).token);
  CHECK_FALSE((all[1].holds || all[2].holds));
  c.vanish(high);
  REQUIRE(c.leads(fourth));
  CHECK(c.office_of(fourth).token > c.office_of(third).token);
  c.resign(late, fourth);
  REQUIRE(c.leads(second));
  CHECK(c.office_of(second).token > c.office_of(fourth).token);
  CHECK(c.desk.waiting() == 0);
}

TEST_CASE("an election gets its priorities with the first candidate that has one", "[ranks]") {
  ranked_campaign c;
  const auto one = c.party_of_new_session(), two = c.party_of_new_session();
  const auto high = c.party_of_new_session();
  const auto first = c.stand(one, {}), second = c.stand(two, {}), third = c.stand(high, {-1});
  const auto fourth = c.stand(c.party_of_new_session(), {7});
  REQUIRE(c.leads(first));
  c.resign(one, first);
  CHECK(c.leads(fourth));
  CHECK_FALSE((c.leads(second) || c.leads(third)));
}

TEST_CASE("priorities may come while those who wait are to get newer tokens", "[ranks]") {
  ranked_campaign c;
  const auto one = c.party_of_new_session(), heir = c.party_of_new_session();
  const auto first = c.stand(one, {}), second = c.stand(c.party_of_new_session(), {});
  const auto had = c.office_of(first);
  const auto given = c.tree.run([&](auto& t) {
    return transfer(t, c.rules, {{"/locks/a", one.session, had.token}, heir, 99, ""});
  });
  REQUIRE(given);
  c.tree.close(heir.session);  // nobody has looked since
  const auto third = c.stand(c.party_of_new_session(), {2});
  REQUIRE(c.leads(third));
  CHECK(c.office_of(third).token > given->given.token);
  CHECK_FALSE(c.leads(second));
}

TEST_CASE("who leads stays, but is asked to give up for one who preempts", "[ranks]") {
  ranked_campaign c;
  const auto one = c.party_of_new_session(), two = c.party_of_new_session();
  const auto first = c.stand(one, {3});
  c.stand(two, {9});
  CHECK(c.content_of(c.office_of(first)).empty());
  c.stand(c.party_of_new_session(), {3, true});  // not better
  CHECK(c.content_of(c.office_of(first)).empty());
  const auto better = c.stand(c.party_of_new_session(), {9, true});
  CHECK(c.content_of(c.office_of(first)) == revoke_request);
  CHECK_FALSE(c.leads(better));  // nobody takes it away
}

TEST_CASE("a candidate is not elected while its znode is missing", "[ranks]") {
  ranked_campaign c;
  const auto one = c.party_of_new_session(), two = c.party_of_new_session();
  const auto first = c.stand(one, {9, false, "/healthy/one"});
  CHECK_FALSE(c.leads(first));
  CHECK(c.paused == std::vector<std::string>{"/locks/a"});
  const auto second = c.stand(two, {1});
  REQUIRE(c.leads(second));
  c.resign(two, second);
  CHECK_FALSE(c.leads(first));
  // Nobody tells that it is there: it is looked for.
  c.tree.put("/healthy");
  c.tree.put("/healthy/one");
  c.desk.wake("/locks/a");
  c.pump();
  CHECK(c.leads(first));
  // Who leads stays so.
  c.tree.erase("/healthy/one");
  c.stand(two, {9, true, "/healthy/two"});
  CHECK(c.content_of(c.office_of(first)).empty());
}

TEST_CASE("a znode is looked for also after a release that was refused", "[ranks]") {
  ranked_campaign c;
  const auto call = c.stand(c.party_of_new_session(), {1, false, "/healthy"});
  c.tree.put("/healthy");
  c.desk.expect("/locks/a");
  c.desk.wake("/locks/a");
  c.pump();
  CHECK_FALSE(c.leads(call));
  c.desk.not_learned("/locks/a");
  c.pump();
  CHECK(c.leads(call));
}

TEST_CASE("a candidate that gives up leaves nothing, whoever may lead", "[ranks]") {
  ranked_campaign c;
  const auto call = c.stand(c.party_of_new_session(), {1, false, "/missing"});
  c.desk.time_out(call);
  c.pump();
  REQUIRE(c.refused(call));
  CHECK(c.refused(call)->kind == refusal_kind::timed_out);
  CHECK(c.tree.children("/locks/a").empty());
}

TEST_CASE("who is first in the line without being elected holds nothing", "[ranks]") {
  ranked_campaign c;
  const auto one = c.party_of_new_session();
  c.stand(one, {1, false, "/missing"});
  const auto node = below("/locks/a", c.tree.children("/locks/a").front());
  const release_ask by{"/locks/a", one.session, c.tree.node(node)->stat.czxid};
  const auto said = c.tree.run([&](auto& t) { return proclaim(t, c.rules, by, "mine"); });
  REQUIRE_FALSE(said);
  CHECK(said.error().kind == refusal_kind::not_held);
  // Nor was the lead handed to it.
  const transfer_ask ask{{"/locks/a", c.tree.open(), {1}}, one, 99, ""};
  const auto handed = c.tree.run([&](auto& t) { return transfer(t, c.rules, ask); });
  REQUIRE_FALSE(handed);
  CHECK(handed.error().kind == refusal_kind::not_held);
}

TEST_CASE("a candidate that asks again finds its place, or that it leads", "[ranks]") {
  ranked_campaign c;
  const auto one = c.party_of_new_session(), two = c.party_of_new_session();
  const auto first = c.stand(one, {1});
  c.stand(two, {2});
  // The next leader's desk knows nobody.
  c.tree.close(one.session);
  c.desk = call_tracker{c.rules};
  c.desk.take_effects();
  const auto again = c.stand(two, {2});
  REQUIRE(c.leads(again));
  CHECK(c.office_of(again).token > c.office_of(first).token);
  CHECK(c.office_of(c.stand(two, {2})).token == c.office_of(again).token);
  CHECK(c.tree.children("/locks/a").size() == 1);
}

TEST_CASE("clients that know no priorities keep their turn, or stay away", "[ranks]") {
  ranked_campaign c;
  const dialect_guard guard{c.rules};
  const auto other = c.tree.open();
  const auto joins = [&] {
    const std::string path = std::string{plain} + "0000000099";
    troupe::mount_guard::write what;
    what.path = path;
    what.sequential = true;
    what.node = troupe::node_kind::ephemeral;
    what.session = other;
    return !guard.objection(c.tree, what);
  };
  const auto one = c.party_of_new_session();
  const auto first = c.stand(one, {1});
  REQUIRE(joins());
  const auto waits = c.tree.put_sequential(plain, other);
  const auto second = c.stand(c.party_of_new_session(), {2});
  CHECK_FALSE(joins());
  c.resign(one, first);
  CHECK_FALSE(c.leads(second));
  c.tree.erase(waits);
  c.tell();
  c.pump();
  CHECK(c.leads(second));
  CHECK(joins());
}

TEST_CASE("an election in which a plain client waits gets no priorities", "[ranks]") {
  ranked_campaign c;
  c.stand(c.party_of_new_session(), {});
  c.tree.put_sequential(plain, c.tree.open());
  const auto call = c.stand(c.party_of_new_session(), {2});
  REQUIRE(c.refused(call));
  CHECK(c.refused(call)->kind == refusal_kind::foreign_waits);
}

TEST_CASE("only candidates have priorities", "[ranks]") {
  const mount_rules rules{"/locks"};
  const party who{{1}, ""};
  const auto ask = [&](claim_kind kind, candidacy as) {
    const auto checked = canonical(rules, {{{"/locks/a", kind, std::move(as)}}, who, 1, "", true});
    return checked ? std::optional<refusal_kind>{} : checked.error().kind;
  };
  CHECK_FALSE(ask(claim_kind::leader, {3, true, "/x"}));
  CHECK(ask(claim_kind::mutex, {3}) == refusal_kind::bad_request);
  CHECK(ask(claim_kind::leader, {0, false, "x"}) == refusal_kind::bad_path);
}

}  // namespace
