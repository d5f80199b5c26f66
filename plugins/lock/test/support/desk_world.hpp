/// A desk with a leader, callers, clients of another make, and everything that can happen to them,
/// in an order that a seed chooses.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/base/prng.hpp>
#include <troupe/testing/memory_tree.hpp>

#include "core/calls/call_tracker.hpp"
#include "core/guard.hpp"

namespace locks::test {

/// Decisions are made at once, as the leader does; the desk hears of them, and of all changes,
/// later, in their order. What it has not heard of may be lost with the leader.
class desk_world {
public:
  struct options {
    dialect how = dialect::curator;
    std::vector<claim_kind> kinds{claim_kind::mutex};
    bool semaphores = false;
    bool several = false;  ///< calls for two locks at once
    int callers = 5;
    bool transfers = false;
    bool lock_delay = false;
    bool priorities = false;  ///< of candidates
  };

  desk_world(std::uint64_t seed, options what);

  /// One thing happens.
  void step();
  /// Nothing goes wrong any more: everybody who waits gets its turn, and gives everything back.
  /// False if somebody waits for ever, or if something stays behind.
  bool come_to_rest();

  [[nodiscard]] const std::string& violation() const noexcept { return violation_; }
  struct counts {
    int granted = 0, refused = 0, deadlocks = 0, expired = 0, leaders = 0, waited = 0, fenced = 0,
        handed = 0, delays = 0;
    int shared = 0, full = 0;  ///< how often readers held together, and all permits were out
  };
  [[nodiscard]] const counts& happened() const noexcept { return counts_; }

private:
  struct held {
    std::string path;
    troupe::zxid token;
    std::string node;
    std::size_t permits = 0;  ///< how many; none: it is a lock
    bool exclusive = false;
  };
  struct wish {
    std::variant<acquire_ask, permits_ask> ask;
    call_number call = 0;
    bool ends = false;  ///< it was told to end
  };
  struct caller {
    party who;
    std::map<std::uint64_t, wish> wishes;  ///< by request id
    std::vector<held> has;
  };
  struct event {
    std::string path;
    bool deleted = false;
  };
  struct reply {
    std::uint64_t ticket = 0;
    decision_outcome outcome;
  };
  /// A caller that gives something back, until it is told so.
  struct giving {
    troupe::session_id session;
    held what;
  };
  /// A caller that hands something on, until it is told so.
  struct handing {
    std::size_t from = 0;  ///< callers, and the sessions that they had
    troupe::session_id session;
    held what;
    std::size_t to = 0;
    party heir;
    std::uint64_t request = 0;
  };
  struct handed {
    std::uint64_t handing = 0;
    answer_or_refusal<transfer_done> outcome;
  };
  struct told {
    std::uint64_t giving = 0;
    answer_or_refusal<release_done> outcome;
  };
  /// Who believes to hold something, though the session has expired.
  struct zombie {
    troupe::session_id session;
    held what;
  };
  struct belief {
    troupe::session_id session;  ///< each party has its own
    const held* what = nullptr;
  };
  struct item {
    troupe::zxid at;
    std::variant<event, reply, told, handed> what;
    troupe::testing::memory_tree::state after;
  };

  template <class F>
  auto transact(F f);
  void carry_out();
  void hear_one();
  void wish_something(caller& who);
  void send(wish& one);
  void end_something(caller& who);
  void give_back(caller& who, std::size_t which);
  void send(std::uint64_t number, const giving& one);
  void hand_on(std::size_t from, std::size_t which);
  void send(std::uint64_t number, const handing& one);
  void hear(told& heard, troupe::zxid at);
  void hear(handed& heard, troupe::zxid at);
  void receive(caller& who, const taken& one);
  void write_something();
  std::vector<belief> beliefs();
  void judge_exclusion();
  void judge_pair(const belief& one, const belief& other);
  void judge_beside_others(const held& one);
  void other_client();
  void expire(caller& who);
  void end(troupe::session_id session);
  void end_delay();
  void change_leader();
  void answered(const call_tracker::answer& answer);
  void take(caller& who, const call_tracker::outcome& result);
  void complain(const std::string& what);
  caller* find(call_number call, std::uint64_t& request);

  options options_;
  const mount_rules rules_;
  const dialect_guard guard_;
  troupe::prng random_;
  troupe::testing::memory_tree tree_;
  std::optional<call_tracker> desk_;
  std::vector<caller> callers_;
  std::vector<zombie> zombies_;
  std::map<troupe::session_id, troupe::session_id>
      heirs_;  ///< who has the ghosts, by whose they are
  std::map<std::uint64_t, giving> givings_;
  std::map<std::uint64_t, handing> handings_;
  std::uint64_t next_giving_ = 1;
  std::set<std::string> others_;  ///< nodes of the other make
  troupe::session_id other_session_;
  std::deque<item> stream_;
  std::map<std::string, troupe::zxid> stores_;  ///< the newest token that each store has seen
  call_number next_call_ = 1;
  std::uint64_t next_request_ = 1;
  counts counts_;
  std::string violation_;
  bool resting_ = false;
};

}  // namespace locks::test
