/// Three routers, with a model of the group, the network and the actors.
#include <catch2/catch.hpp>

#include <deque>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <troupe/testing/recipe_fixture.hpp>

#include "plugins/group/client/core/router.hpp"

namespace troupe::groups::routing {
namespace {

constexpr router::limits model_limits{4, 12, duration{800}, duration{3000}, duration{600}};

struct model_actor {
  std::string key;
  std::uint32_t partition = 0;
  std::uint64_t token = 0;
  bool must_end = false;
  std::deque<request_id> mailbox = {};
};

struct model_call {
  std::string key;
  bool is_delivered = false, is_over = false, is_answered = false;
  bool is_safe_to_repeat = false;
  std::uint64_t token = 0;  ///< Of its last forward.
};

struct model_member;

struct model_group {
  std::mt19937_64 random;
  group_state truth{0, {}, std::vector<ownership>(model_limits.partitions)};
  std::uint64_t zxid = 0;
  std::map<member_id, model_member*> members = {};  ///< Also by their former incarnations.
  std::deque<model_call> calls = {};
  std::set<failure> failures = {};
  bool has_faults = true;

  bool fault(std::uint64_t one_in) { return has_faults && random() % one_in == 0; }
};

struct model_member final : effects {
  struct pending {
    model_call* call = nullptr;
    model_member* origin = nullptr;  ///< Set for a forwarded request.
    request_id origin_id = 0;
  };

  explicit model_member(model_group& shared) : group(shared) {}

  void submit(const pending& request, std::uint64_t token) {
    requests[++last_id] = request;
    core->on_request(last_id, request.call->key, token);
  }

  /// Ends a request here, and passes its outcome on.
  void finish(request_id id, std::optional<failure> error) {
    REQUIRE(requests.contains(id));
    const auto request = requests.extract(id).mapped();
    if (request.origin != nullptr) {
      if (group.fault(40)) return;
      request.origin->network.emplace_back(
          [request, error] { request.origin->take_answer(request.origin_id, error); });
      return;
    }
    auto& call = *request.call;
    REQUIRE_FALSE(std::exchange(call.is_over, true));
    REQUIRE(error != failure::returned);
    call.is_answered = !error;
    call.is_safe_to_repeat = error && *error < failure::entity_failed;
  }

  void take_answer(request_id id, std::optional<failure> error) {
    if (!requests.contains(id)) return;
    if (error == failure::returned) return core->on_returned(id);
    core->on_answer(id);
    finish(id, error);
  }

  spawn_outcome spawn_actor(const std::string& key, std::uint32_t partition,
                            std::uint64_t token) override {
    if (group.fault(50)) return {};
    // Only one token is valid at a time, so two actors of a key must differ in theirs.
    for (const auto& [id, member] : group.members)
      for (const auto& actor : member->actors)
        if (actor.key == key) REQUIRE((member != this && actor.token != token));
    return {&actors.emplace_back(model_actor{key, partition, token})};
  }
  void stop_actor(actor_ref actor, bool kills) override {
    if (kills || !group.fault(5)) static_cast<model_actor*>(actor)->must_end = true;
  }
  void deliver(request_id id, actor_ref target) override {
    auto& actor = *static_cast<model_actor*>(target);
    auto& call = *requests.at(id).call;
    REQUIRE_FALSE(std::exchange(call.is_delivered, true));
    REQUIRE((actor.key == call.key && !actor.must_end));
    if (!group.fault(40)) actor.mailbox.push_back(id);
  }
  void forward(request_id id, member_id owner, std::uint64_t token) override {
    const auto request = requests.at(id);
    REQUIRE(request.origin == nullptr);
    REQUIRE(std::exchange(request.call->token, token) < token);
    if (group.fault(40)) {
      network.emplace_back([this, owner] { core->on_disconnected(owner); });
      if (group.fault(2)) return;
    }
    auto* const target = group.members.at(owner);
    target->network.emplace_back([=, this] { target->submit({request.call, this, id}, token); });
  }
  void reject(request_id id, failure reason, const std::string&) override {
    group.failures.insert(reason);
    finish(id, reason);
  }
  void connect(member_id peer, const std::string&) override {
    network.emplace_back([this, peer] {
      if (group.fault(5)) return core->on_connect_failed(peer, {});
      core->on_connected(peer);
    });
  }
  void release_partition(std::uint32_t partition, std::uint64_t token) override {
    for (const auto& actor : actors)
      REQUIRE(actor.partition != partition);
    network.emplace_back([&grant = group.truth.partitions[partition], token] {
      if (grant.token == token) grant = {};
    });
  }

  void run_actor() {
    if (actors.empty()) return;
    actors.splice(actors.end(), actors, actors.begin());
    auto& actor = actors.back();
    if (group.fault(60) || (actor.must_end && actor.mailbox.empty())) {
      std::list<model_actor> ended;
      ended.splice(ended.end(), actors, --actors.end());
      core->on_actor_end(&actor, {});
    } else if (!actor.mailbox.empty()) {
      take_answer(actor.mailbox.front(), {});
      actor.mailbox.pop_front();
    }
  }

  /// Takes the answer to the last call to the group, which may be stale, and makes the next call.
  void follow_group() {
    if (seen) core->on_group(*std::exchange(seen, {}));
    if (is_leaving && core->is_drained()) {
      group.truth.addresses.erase(self);
      core.emplace(model_limits, *this);
      is_leaving = false;
    } else if (group.truth.addresses.contains(self)) {
      seen.emplace(group.truth).self = self;
    } else {
      core->on_membership_lost();
      if (is_leaving || group.random() % 4 != 0) return;
      self = ++group.zxid;
      group.truth.addresses[self] = "address";
      group.members[self] = this;
    }
  }

  void step(duration now) {
    if (group.fault(500)) group.truth.addresses.erase(self);
    if (group.fault(700)) paused_until = now + duration{group.random() % 4000};
    if (now < paused_until) return;
    core->set_time(now);
    if (group.fault(700)) {
      is_leaving = true;
      core->stop();
    }
    if (group.fault(6)) add_call(group.random() % 10);
    if (group.random() % 2 == 0) run_actor();
    if (group.random() % 2 == 0 && !network.empty()) {
      network.front()();
      network.pop_front();
    }
    if (group.random() % 8 == 0) core->on_tick();
    if (group.random() % 6 == 0) follow_group();
  }

  void add_call(std::uint64_t key) {
    submit({&group.calls.emplace_back(model_call{"key" + std::to_string(key)})}, 0);
  }

  model_group& group;
  std::optional<router> core{std::in_place, model_limits, *this};
  member_id self = 0;
  request_id last_id = 0;
  std::map<request_id, pending> requests;
  std::list<model_actor> actors;
  std::deque<std::function<void()>> network;
  std::optional<group_state> seen;
  duration paused_until{0};
  bool is_leaving = false;
};

void assign_partitions(model_group& group) {
  const auto& alive = group.truth.addresses;
  const bool is_restored = group.fault(600);
  auto assignee = alive.begin();
  for (auto& grant : group.truth.partitions) {
    if (!alive.contains(grant.owner)) grant = {};
    if (alive.empty()) continue;
    if (grant.owner == 0 || is_restored) grant.token = ++group.zxid;
    if (grant.owner == 0) grant.owner = assignee->first;
    grant.is_revoked = grant.owner != assignee->first;
    if (++assignee == alive.end()) assignee = alive.begin();
  }
}

std::set<failure> run_seed(std::uint64_t seed) {
  INFO("seed " << seed);
  model_group group{std::mt19937_64{seed}};
  std::deque<model_member> members;
  for (int i = 0; i < 3; ++i)
    members.emplace_back(group);
  duration now{0};
  const auto run_for = [&](duration period) {
    for (const auto end = now + period; now < end; now += duration{10}) {
      for (auto& member : members) {
        assign_partitions(group);
        member.step(now);
      }
    }
  };
  run_for(duration{20'000});
  group.has_faults = false;
  run_for(duration{12'000});

  // Without faults, each member reaches each key, and then all entities become idle.
  const auto faulty_calls = group.calls.size();
  for (auto& member : members)
    for (std::uint64_t key = 0; key < 10; ++key)
      member.add_call(key);
  run_for(duration{5'000});
  for (std::size_t i = 0; i < group.calls.size(); ++i) {
    const auto& call = group.calls[i];
    REQUIRE(call.is_over);
    REQUIRE_FALSE((call.is_safe_to_repeat && call.is_delivered));
    REQUIRE((call.is_answered ? call.is_delivered : i < faulty_calls));
  }
  for (const auto& member : members)
    REQUIRE(member.core->is_drained());
  return group.failures;
}

}  // namespace

TEST_CASE("entities: routers keep their guarantees through random faults") {
  std::set<failure> failures;
  for (std::uint64_t seed = 1; seed <= 20 + testing::seed_count(); ++seed)
    failures.merge(run_seed(seed));
  CHECK(failures.size() == static_cast<std::size_t>(failure::returned) + 1);
}

}  // namespace troupe::groups::routing
