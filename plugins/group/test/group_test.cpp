/// The assignment of partitions, and a group on three simulated servers.
#include <catch2/catch.hpp>

#include <algorithm>
#include <functional>
#include <map>
#include <numeric>
#include <set>
#include <string>
#include <vector>

#include <troupe/base/prng.hpp>
#include <troupe/testing/recipe_fixture.hpp>

#include "component.hpp"
#include "core/assignment.hpp"
#include "schemas/group.capnp.h"

namespace {

namespace api = troupe::api::groups;
using namespace std::chrono_literals;
using groups::member_index;
using groups::no_member;
using troupe::error_code;
using troupe::testing::call_settings;
using methods = api::Groups::Client;
using placement = std::vector<member_index>;
using weight_list = std::vector<std::uint32_t>;

// ---------------------------------------------------------------- the assignment

bool is_balanced(const placement& placed, const weight_list& weights) {
  const auto total = std::accumulate(weights.begin(), weights.end(), std::int64_t{0});
  for (std::size_t member = 0; member < weights.size(); ++member) {
    const auto count = std::ranges::count(placed, static_cast<member_index>(member));
    if (std::abs(count * total - std::ssize(placed) * weights[member]) >= total) return false;
  }
  return std::ranges::count(placed, no_member) == 0;
}

std::size_t moves(const placement& from, const placement& to) {
  return std::inner_product(from.begin(), from.end(), to.begin(), std::size_t{0}, std::plus{},
                            std::not_equal_to{});
}

/// Tries every placement.
std::size_t fewest_moves(const placement& previous, const weight_list& weights) {
  auto fewest = previous.size();
  for (placement tried(previous.size(), 0);;) {
    if (is_balanced(tried, weights)) fewest = std::min(fewest, moves(previous, tried));
    auto digit = tried.begin();
    for (; digit != tried.end() && ++*digit == std::ssize(weights); ++digit)
      *digit = 0;
    if (digit == tried.end()) return fewest;
  }
}

// ---------------------------------------------------------------- the simulated group

using token_map = std::map<std::uint32_t, std::uint64_t>;  ///< By partition.

token_map tokens_of(capnp::List<api::Grant>::Reader grants) {
  token_map tokens;
  for (const auto grant : grants)
    tokens[grant.getPartition()] = grant.getToken();
  return tokens;
}

/// Such as "3 a b +b -c:failed".
std::string text_of(api::View::Reader view) {
  auto text = std::to_string(view.getNumber());
  for (const auto member : view.getMembers())
    text += std::string{" "} + member.getMember().cStr();
  for (const auto name : view.getJoined())
    text += std::string{" +"} + name.cStr();
  for (const auto departure : view.getDeparted())
    text += std::string{" -"} + departure.getMember().cStr() + ":" +
            kj::str(departure.getReason()).cStr();
  return text;
}

struct membership {
  std::string name;
  troupe::session_id session = {};
  std::uint64_t incarnation = 0;
};

struct world : troupe::testing::recipe_fixture {
  explicit world(const std::string& options = {}, std::uint64_t seed = 1)
      : recipe_fixture(seed, groups::register_types, "/groups", "type: recipe.group" + options) {}

  template <class Method, class Fill>
  auto begin_in_group(Method method, const call_settings& how, Fill fill) {
    return begin(method, how, [&](auto params) {
      params.setGroup("g");
      fill(params);
    });
  }
  template <class Method, class Fill>
  auto begin_as(const membership& member, Method method, std::int64_t wait_ms, Fill fill) {
    return begin_in_group(method, {member.session, wait_ms}, [&](auto params) {
      params.setMember(member.name);
      params.setIncarnation(member.incarnation);
      fill(params);
    });
  }

  error_code configure(std::int64_t partitions, std::int64_t settle_ms = -1) {
    const auto fill = [&](auto params) {
      params.setPartitions(partitions);
      params.setSettleMs(settle_ms);
    };
    return finish(begin_in_group(&methods::configureRequest, {}, fill)).error;
  }
  auto begin_join(const std::string& name, const call_settings& how) {
    return begin_in_group(&methods::joinRequest, how, [&](auto params) { params.setMember(name); });
  }
  membership join(const std::string& name, std::uint32_t server) {
    const auto owner = session(server);
    return {name, owner, finish(begin_join(name, {owner}))->getIncarnation()};
  }
  auto begin_leave(const membership& member) {
    return begin_as(member, &methods::leaveRequest, 0, [](auto) {});
  }
  auto begin_assignment(const membership& member, const std::string& etag = {},
                        std::int64_t wait_ms = 0) {
    return begin_as(member, &methods::assignmentRequest, wait_ms,
                    [&](auto params) { params.setEtag(etag); });
  }
  token_map owned(const membership& member) {
    return tokens_of(finish(begin_assignment(member))->getAssignment().getOwned());
  }
  token_map revoked(const membership& member) {
    return tokens_of(finish(begin_assignment(member))->getAssignment().getRevoked());
  }
  auto begin_release(const membership& member, const token_map& tokens) {
    return begin_as(member, &methods::releaseRequest, 0, [&](auto params) {
      auto grants = params.initGrants(static_cast<unsigned>(tokens.size()));
      for (unsigned i = 0; const auto& [partition, token] : tokens) {
        grants[i].setPartition(partition);
        grants[i++].setToken(token);
      }
    });
  }
  error_code release(const membership& member, const token_map& tokens) {
    return finish(begin_release(member, tokens)).error;
  }
  error_code verify(std::uint32_t partition, std::uint64_t token) {
    const auto fill = [&](auto params) {
      params.setPartition(partition);
      params.setToken(token);
    };
    return finish(begin_in_group(&methods::verifyRequest, {}, fill)).error;
  }
  auto begin_views(std::int64_t after, std::int64_t wait_ms = -1) {
    return begin_in_group(&methods::viewsRequest, {.wait_ms = wait_ms},
                          [&](auto params) { params.setAfter(after); });
  }
  std::string view(std::int64_t number) {
    return text_of(finish(begin_views(number - 1))->getViews()[0]);
  }
  auto describe() {
    return finish(begin_in_group(&methods::describeRequest, {}, [](auto) {}));
  }
};

/// Members join, leave and lose their sessions while servers fail. Each has one call in flight.
class workload {
public:
  explicit workload(std::uint64_t seed) : test_(", max_views: 1000", seed), random_(seed) {
    REQUIRE(test_.configure(partitions, random_.chance(1, 2) ? 200 : 0) == error_code::ok);
    for (std::uint32_t i = 0; i < workers_.size(); ++i) {
      workers_[i].member.name = "m" + std::to_string(i);
      workers_[i].server = i % 3 + 1;
    }
    test_.ensemble().disturb(3s);
    observe();
    for (int round = 0; round < 100; ++round)
      step();
    REQUIRE(test_.ensemble().heal());
    churning_ = false;
    for (int round = 0; !is_settled(); ++round) {
      REQUIRE(round < 2000);
      step();
    }
  }

  /// The observer's views are the stored ones, and each follows from its predecessor.
  void check_views() {
    std::vector<std::string> stored;
    std::set<std::string> members;
    while (stored.size() < observed_.size()) {
      const auto page = test_.finish(test_.begin_views(std::ssize(stored)));
      for (const auto view : page->getViews()) {
        stored.push_back(text_of(view));
        REQUIRE(view.getNumber() == std::ssize(stored));
        for (const auto departure : view.getDeparted())
          REQUIRE(members.erase(departure.getMember()) == 1);
        for (const auto name : view.getJoined())
          REQUIRE(members.insert(name).second);
        REQUIRE(members.size() == view.getMembers().size());
      }
    }
    stored.resize(observed_.size());
    CHECK(stored == observed_);
    CHECK(observed_.size() > 1);
  }

private:
  static constexpr std::uint32_t partitions = 8;

  struct worker {
    membership member;  ///< Its incarnation is zero while it is no member.
    std::uint32_t server = 0;
    bool busy = false;
    token_map working;  ///< The partitions that it believes to own.
  };

  template <class Results, class Then>
  void then(troupe::testing::pending_call<Results> call, Then next) {
    steps_.emplace_back([this, call, next] {
      if (test_.is_answered(call)) next(test_.finish(call));
      return test_.is_answered(call);
    });
  }

  void step() {
    test_.run_for(30ms);
    for (auto& pending : std::exchange(steps_, {}))
      if (!pending()) steps_.push_back(std::move(pending));
    for (auto& idle : workers_)
      if (!idle.busy) act(idle);
  }

  [[nodiscard]] bool is_settled() const {
    return std::ranges::all_of(workers_, [&](const worker& candidate) {
      return has_session(candidate) && candidate.working.size() == partitions / workers_.size();
    });
  }

  [[nodiscard]] bool has_session(const worker& candidate) const {
    return candidate.member.session == test_.ensemble().client(candidate.server).session();
  }

  void observe() {
    then(test_.begin_views(std::ssize(observed_)), [this](const auto& page) {
      for (const auto view : page->getViews())
        observed_.push_back(text_of(view));
      observe();
    });
  }

  void act(worker& self) {
    auto& member = self.member;
    if (!has_session(self)) stop(self);
    if (member.incarnation == 0) return join(self);
    self.busy = true;
    if (churning_ && random_.chance(1, 12)) {
      self.working.clear();
      return then(test_.begin_leave(member), [&self](const auto&) { stop(self); });
    }
    then(test_.begin_assignment(member), [this, &self](const auto& reply) {
      if (reply.error != error_code::ok) return stop(self);
      work_on(self, tokens_of(reply->getAssignment().getOwned()));
      auto revoked = tokens_of(reply->getAssignment().getRevoked());
      // A slow member goes on working on its revoked partitions.
      if (revoked.empty() || (churning_ && random_.chance(1, 2))) {
        self.working.merge(revoked);
        self.busy = false;
        return;
      }
      then(test_.begin_release(self.member, revoked), [&self](const auto&) { self.busy = false; });
    });
  }

  void join(worker& self) {
    auto& client = test_.ensemble().client(self.server);
    if (!client.session() && (!client.connected() || !client.open(4s))) return;
    self.busy = true;
    self.member.session = client.session();
    then(test_.begin_join(self.member.name, {self.member.session}), [&self](const auto& reply) {
      self.busy = false;
      if (reply.error == error_code::ok) self.member.incarnation = reply->getIncarnation();
    });
  }

  static void stop(worker& self) {
    self.working.clear();
    self.member.incarnation = 0;
    self.busy = false;
  }

  /// A token has one owner, tokens grow, and members with live sessions never share a partition.
  void work_on(worker& self, const token_map& tokens) {
    self.working = tokens;
    for (const auto& [partition, token] : tokens) {
      auto& owners = grants_[partition];
      const auto grant = owners.emplace(token, self.member.incarnation).first;
      REQUIRE(grant->second == self.member.incarnation);
      if (!has_session(self)) continue;  // The answer may be older than the session's end.
      REQUIRE(token == owners.rbegin()->first);
      for (const auto& other : workers_)
        REQUIRE((&other == &self || !has_session(other) || !other.working.contains(partition)));
    }
  }

  mutable world test_;
  troupe::prng random_;
  std::vector<worker> workers_{4};
  std::vector<std::function<bool()>> steps_;  ///< Each returns true when it has run.
  std::vector<std::string> observed_;
  /// The incarnation of each grant, by partition and token.
  std::map<std::uint32_t, std::map<std::uint64_t, std::uint64_t>> grants_;
  bool churning_ = true;
};

}  // namespace

TEST_CASE("an assignment is balanced and stable, and no other one moves fewer partitions") {
  for (std::uint64_t seed = 1; seed <= 3 * troupe::testing::seed_count(); ++seed) {
    INFO("seed " << seed);
    troupe::prng random{seed};
    weight_list weights(1 + random.below(4));
    for (auto& weight : weights)
      weight = static_cast<std::uint32_t>(random.below(4));
    placement previous(random.below(7));
    for (auto& member : previous)
      member = static_cast<member_index>(random.below(weights.size() + 1)) - 1;
    const auto next = groups::assign(previous, weights);
    if (std::ranges::max(weights) == 0) {
      REQUIRE(next == placement(previous.size(), no_member));
      continue;
    }
    REQUIRE(is_balanced(next, weights));
    REQUIRE(moves(previous, next) == fewest_moves(previous, weights));
    REQUIRE(groups::assign(next, weights) == next);
  }
}

TEST_CASE("with equal weights, partitions move only to a joining or from a departing member") {
  for (std::uint64_t seed = 1; seed <= troupe::testing::seed_count(); ++seed) {
    INFO("seed " << seed);
    troupe::prng random{seed};
    weight_list weights(2 + random.below(30));
    weights[0] = 1;
    auto placed = groups::assign(placement(random.below(200), no_member), weights);
    for (int change = 0; change < 40; ++change) {
      const auto member = 1 + random.below(weights.size() - 1);
      weights[member] ^= 1U;
      const auto next = groups::assign(placed, weights);
      REQUIRE(is_balanced(next, weights));
      const auto its_own = std::ranges::count(weights[member] == 1 ? next : placed,
                                              static_cast<member_index>(member));
      REQUIRE(moves(placed, next) == static_cast<std::size_t>(its_own));
      placed = next;
    }
  }
}

TEST_CASE("a partition moves only after its owner has released it", "[simulation]") {
  world test;
  REQUIRE(test.configure(4) == error_code::ok);
  const auto ann = test.join("ann", 1);
  const auto first = test.owned(ann);
  REQUIRE(first.size() == 4);
  const auto bob = test.join("bob", 2);
  const auto revoked = test.revoked(ann);
  REQUIRE(revoked == token_map{{2, first.at(2)}, {3, first.at(3)}});
  const auto waiting =
      test.begin_assignment(bob, test.finish(test.begin_assignment(bob))->getEtag(), -1);
  CHECK(test.release(bob, revoked) == error_code::ok);
  CHECK(test.release({"ann", bob.session, ann.incarnation}, revoked) == error_code::no_auth);
  CHECK(test.release(ann, {{3, first.at(3) - 1}}) == error_code::ok);
  CHECK(test.configure(3) == error_code::bad_arguments);
  test.run_for(1s);
  CHECK_FALSE(test.is_answered(waiting));
  CHECK(test.verify(3, first.at(3)) == error_code::ok);
  CHECK(test.release(ann, revoked) == error_code::ok);
  const auto second = tokens_of(test.finish(waiting)->getAssignment().getOwned());
  CHECK(second.at(3) > first.at(3));
  CHECK(test.verify(3, first.at(3)) == error_code::fenced);
  CHECK(test.verify(3, second.at(3)) == error_code::ok);
  CHECK(test.owned(ann) == token_map{{0, first.at(0)}, {1, first.at(1)}});
}

TEST_CASE("views tell leaving from failing, and report the views that are missed", "[simulation]") {
  world test{", max_views: 5"};
  const auto ann = test.join("ann", 1);
  test.join("bob", 2);
  const auto successor = test.begin_join("bob", {test.session(3), -1});
  test.finish(test.begin_leave(ann));
  CHECK(test.finish(test.begin_assignment(ann)).error == error_code::fenced);
  CHECK_FALSE(test.is_answered(successor));
  REQUIRE(test.ensemble().client(2).close());
  CHECK(test.finish(successor)->getJoined());
  CHECK(test.view(3) == "3 bob -ann:left");
  CHECK_THAT(test.view(4), Catch::EndsWith("-bob:failed"));
  const auto last = test.describe()->getSummary().getView();
  REQUIRE(test.ensemble().client(1).create("/groups/g/zk") == error_code::ok);
  CHECK_THAT(test.view(last + 1), Catch::EndsWith(" bob zk +zk"));
  REQUIRE(test.ensemble().client(1).remove("/groups/g/zk") == error_code::ok);
  CHECK_THAT(test.view(last + 2), Catch::EndsWith(" bob -zk:gone"));
  CHECK(test.finish(test.begin_views(0))->getMissed() == last + 2 - 5);
}

TEST_CASE("a restart within the settle period is one view and moves nothing", "[simulation]") {
  world test;
  REQUIRE(test.configure(4, 2000) == error_code::ok);
  const auto ann = test.join("ann", 1);
  const auto bob = test.join("bob", 2);
  CHECK(test.view(2) == "2 ann bob +ann +bob");
  const auto of_ann = test.owned(ann), of_bob = test.owned(bob);
  test.finish(test.begin_leave(ann));
  CHECK(test.verify(0, of_ann.at(0)) == error_code::fenced);
  const auto restarted = test.join("ann", 3);
  CHECK(test.owned(restarted).empty());
  test.ensemble().crash(test.ensemble().leader().value());
  CHECK(test.view(3) == "3 ann bob +ann -ann:left");
  CHECK(test.owned(restarted).at(0) > of_ann.at(0));
  CHECK(test.owned(restarted).at(1) > of_ann.at(1));
  CHECK(test.owned(bob) == of_bob);
}

TEST_CASE("each member of a rolling restart gets a whole settle period", "[simulation]") {
  world test;
  REQUIRE(test.configure(17, 10'000) == error_code::ok);
  const auto ann = test.join("ann", 1), bob = test.join("bob", 2), cat = test.join("cat", 3);
  REQUIRE(test.view(2) == "2 ann bob cat +ann +bob +cat");
  const auto numbers = [&](const membership& member) {
    std::set<std::uint32_t> owned;
    for (const auto& [partition, token] : test.owned(member))
      owned.insert(partition);
    return owned;
  };
  const auto of_ann = numbers(ann), of_bob = numbers(bob);
  const auto of_cat = test.owned(cat);
  test.finish(test.begin_leave(ann));
  test.run_for(6s);
  const auto new_ann = test.join("ann", 1);
  test.finish(test.begin_leave(bob));
  CHECK(test.view(3) == "3 ann bob cat +ann -ann:left");
  CHECK(numbers(new_ann) == of_ann);
  SECTION("the second member returns") {
    const auto new_bob = test.join("bob", 2);
    CHECK(test.view(4) == "4 ann bob cat +bob -bob:left");
    CHECK(numbers(new_bob) == of_bob);
    CHECK(test.owned(cat) == of_cat);
  }
  SECTION("it stays away") {
    CHECK(test.view(4) == "4 ann cat -bob:left");
    CHECK(numbers(new_ann).size() + numbers(cat).size() == 17);
  }
}

TEST_CASE("a new leader finds the members that its predecessor has not seen", "[simulation]") {
  world test;
  REQUIRE(test.configure(1) == error_code::ok);
  const auto leader = test.ensemble().leader().value();
  auto& client = test.ensemble().client(leader);
  REQUIRE(client.create("/groups/earlier") == error_code::ok);
  REQUIRE(client.create("/groups/g/zk") == error_code::ok);
  test.ensemble().crash(leader);
  CHECK(test.view(2) == "2 zk +zk");
}

TEST_CASE("a partition has one owner and views have one order, whatever fails", "[simulation]") {
  for (std::uint64_t seed = 1; seed <= troupe::testing::seed_count(10); ++seed) {
    INFO("seed " << seed);
    workload{seed}.check_views();
  }
}
