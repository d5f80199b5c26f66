// Member lists, and the quorums that follow from them.
#include <catch2/catch.hpp>

#include <string>
#include <vector>

#include "actors/broadcast/core/zab/roster.hpp"
#include <troupe/base/prng.hpp>

namespace troupe::test {
namespace {

const char* const stored_list = "server.1=a:2888:3888:participant;0.0.0.0:2181\n"
                                "server.2=[::1]:2888:0:participant\n"
                                "server.3=c:2888:3888:observer;c:2181\n"
                                "group.1=1:2\n"
                                "weight.2=3\n"
                                "version=20000000a";

bool is_quorum_of(const quorum_system& voters, std::initializer_list<std::uint32_t> numbers) {
  std::vector<server_id> ids;
  for (const auto number : numbers)
    ids.push_back({number});
  return voters.is_quorum(ids);
}

}  // namespace

TEST_CASE("members: a typed list reads like the stored one") {
  const auto typed = parse_members(" weight.2 = 3,server.1=a:2888:3888;2181\r\n2=[::1]:2888,\n"
                                   "server.3=c:2888:3888:OBSERVER;c:2181,group.1=1:2,"
                                   "version=20000000a\n");
  REQUIRE(typed);
  CHECK(typed->text() == stored_list);
  CHECK(parse_members(stored_list).value() == *typed);
  CHECK(is_quorum_of(typed->voters(), {2}));
  CHECK_FALSE(is_quorum_of(typed->voters(), {1, 3}));
}

TEST_CASE("members: the TLS port of ZooKeeper 3.10 is checked, and not published") {
  const auto list = parse_members("server.1=a:2888:3888;2181;2281,server.2=b:2888:3888;;b:2281");
  REQUIRE(list);
  CHECK(list->lines() == "server.1=a:2888:3888:participant;0.0.0.0:2181\n"
                         "server.2=b:2888:3888:participant\n");
  CHECK_FALSE(parse_members("server.1=a:2888:3888;2181;2281;2381"));
}

TEST_CASE("members: a changed list is rejected with its entry, or reads back unchanged") {
  prng random{1};
  const std::string alphabet = "0123456789.:;,=[]|\n abserv";
  int accepted = 0;
  for (int round = 0; round < 20'000; ++round) {
    std::string text = stored_list;
    for (auto edits = 1 + random.below(3); edits > 0; --edits)
      text.replace(random.below(text.size()), random.below(3), 1, alphabet[random.below(25)]);
    INFO(text);
    const auto list = parse_members(text);
    accepted += list ? 1 : 0;
    if (list)
      REQUIRE(parse_members(list->text()).value() == *list);
    else
      REQUIRE(list.error().message.starts_with("'"));
  }
  CHECK(accepted > 1000);
}

TEST_CASE("members: a joining server takes the old voters from the log, not from its own file") {
  const auto file = parse_members("1=a:1,2=b:1,3=c:1,4=d:1,5=e:1").value();
  broadcast::zab::roster members{file, file.voters()};
  members.learn({{1}, "1=a:1,2=b:1,3=c:1,version=0"});
  members.appended({{2}, with_version(file.lines(), {2})});
  CHECK_FALSE(is_quorum_of(members.voters(), {1, 4, 5}));
  CHECK(is_quorum_of(members.voters(), {1, 2, 5}));
  members.committed({2});
  CHECK(is_quorum_of(members.voters(), {1, 4, 5}));
}

}  // namespace troupe::test
