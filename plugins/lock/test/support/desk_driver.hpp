/// The desk with a leader that decides and tells at once.
#pragma once

#include <catch2/catch.hpp>

#include <limits>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <troupe/testing/memory_tree.hpp>

#include "core/calls/call_tracker.hpp"

namespace locks::test {

struct desk_driver {
  /// Decides what is asked for by now, and tells the changes before the outcomes. False: there was
  /// nothing to do.
  bool round() {
    auto effects = desk.take_effects();
    for (const auto& one : effects.pauses)
      paused.push_back(one.path);
    for (auto& one : effects.answers)
      answers.emplace(one.call, std::move(one.result));
    for (const auto& one : effects.decisions)
      carry_out(one);
    return !effects.answers.empty() || !effects.decisions.empty();
  }
  void carry_out(const call_tracker::decision& one) {
    try {
      auto outcome = tree.run([&](auto& t) { return decide(t, rules, one.ask); }, {accesses});
      tell();
      desk.decided(one.ticket, std::move(outcome), {tree.contents().last_zxid});
    } catch (const troupe::decision_over_budget& error) {
      ++failures;
      desk.failed(one.ticket, {refusal_kind::failed, error.what()});
    }
  }
  /// Until nothing is left to do.
  void pump() {
    for (int rounds = 0; rounds < 1'000; ++rounds)
      if (!round()) return;
    FAIL("the desk does not come to rest");
  }
  void tell() {
    for (const auto& one : tree.changes())
      desk.changed(one.path, one.deleted, {tree.contents().last_zxid});
  }
  call_number acquire(const party& who, std::vector<std::string> paths, bool wait = true) {
    acquire_ask ask{{}, who, ++requests, "", wait};
    for (auto& path : paths)
      ask.locks.push_back({std::move(path), claim_kind::mutex});
    desk.acquire(++calls, std::move(ask));
    pump();
    return calls;
  }
  /// Stands for election.
  call_number stand(const party& who, const candidacy& as) {
    const wanted_lock office{"/locks/a", claim_kind::leader, as};
    desk.acquire(++calls, acquire_ask{{office}, who, ++requests, "", true});
    pump();
    return calls;
  }
  call_number permits(const party& who, std::int32_t count) {
    desk.acquire(++calls, permits_ask{"/locks/s", count, 3, who, ++requests, "", true});
    pump();
    return calls;
  }
  const std::vector<taken>* granted(call_number call) {
    const auto found = answers.find(call);
    return found == answers.end() ? nullptr : std::get_if<std::vector<taken>>(&found->second);
  }
  const permits_taken* permitted(call_number call) {
    const auto found = answers.find(call);
    return found == answers.end() ? nullptr : std::get_if<permits_taken>(&found->second);
  }
  const refusal* refused(call_number call) {
    const auto found = answers.find(call);
    return found == answers.end() ? nullptr : std::get_if<refusal>(&found->second);
  }

  mount_rules rules{"/locks", dialect::curator, 100, 100};
  troupe::testing::memory_tree tree;
  call_tracker desk{rules};
  std::map<call_number, call_tracker::outcome> answers;
  call_number calls = 0;
  std::uint64_t requests = 0;
  std::vector<std::string> paused;  ///< what is to be looked at again later
  std::size_t accesses = std::numeric_limits<std::size_t>::max();  ///< that a decision may have
  int failures = 0;                                                ///< decisions that needed more
};

}  // namespace locks::test
