/// The surroundings of a leader's parts, so that a test can run one part alone.
#pragma once

#include <chrono>
#include <cstdint>
#include <vector>

#include <troupe/base/check.hpp>

#include "actors/broadcast/core/zab/leader.hpp"

namespace troupe::broadcast::zab {

/// Server 1 is the established leader of epoch 2. Servers 1 to 3 vote, and 4 observes.
struct leading_fixture {
  leading_fixture() {
    enable_audits();
    fixed.self = {1};
  }

  /// Returns the leader to the start of its attempt.
  void before_discovery() {
    term = {};
    stored = {1, 1, true, true};
  }
  learner& add(std::uint32_t id, learner_stage stage = learner_stage::accepted) {
    auto& added = *learners.admit({id}, 7, join{1, 1, {}, true, false, true});
    added.stage = stage;
    if (stage > learner_stage::joined) added.promise.report.epoch = term.epoch;
    return added;
  }
  /// The effects of one kind.
  template <class Effect>
  [[nodiscard]] std::vector<Effect> all() const {
    std::vector<Effect> found;
    for (const auto& each : out)
      if (const auto* match = std::get_if<Effect>(&each)) found.push_back(*match);
    return found;
  }
  /// The messages of one kind to one server.
  template <class Body>
  [[nodiscard]] std::vector<Body> sent(std::uint32_t to) const {
    std::vector<Body> found;
    for (const auto& each : all<effect::send>())
      if (const auto* match = std::get_if<Body>(&each.message.body); match && each.to.value == to)
        found.push_back(*match);
    return found;
  }
  static encoded_txn txn_at(std::uint32_t epoch, std::uint32_t counter) {
    return {zxid::of(epoch, counter), blob{"t"}};
  }

  settings fixed;
  history log{zxid{}, 1 << 20};
  epochs stored{2, 2, true, true};
  effects out;
  monotonic_time now{std::chrono::seconds{1}};
  std::uint64_t last_token = 0;
  doubt doubts = doubt::none;
  grant granted{monotonic_time{}};
  roster members{{}, quorum_system::majority(std::vector<server_id>{{1}, {2}, {3}})};
  feature_level required_level = feature_level::none;
  founding_evidence founding;
  common shared{fixed,   log,     stored,         out,     now, last_token, doubts,
                granted, members, required_level, founding};
  leader_term term{leader_phase::broadcast, 2};
  std::vector<server_id> removed;
  std::vector<std::uint64_t> confirmed;
  learner_table learners{shared, [this](server_id id) { removed.push_back(id); }};
  ping_rounds pings{shared, term, learners,
                    [this](std::uint64_t round) { confirmed.push_back(round); }};
};

}  // namespace troupe::broadcast::zab
