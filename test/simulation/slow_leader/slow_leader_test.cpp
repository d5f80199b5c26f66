/// Checks progress behind slow links, on whole members with the default timeouts.
#include <catch2/catch.hpp>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/prng.hpp>
#include <troupe/base/text.hpp>
#include <troupe/testing/sim_ensemble.hpp>

#include "test/simulation/slow_leader/taps.hpp"
#include "test/simulation/world.hpp"

namespace troupe::test::slow_leader {
namespace {

using namespace std::chrono_literals;
using member_ids = std::vector<std::uint32_t>;

constexpr nanoseconds sync_limit = 2s;
constexpr nanoseconds slow_round_trip = sync_limit / 2;
constexpr milliseconds session_timeout = 4s;
constexpr nanoseconds max_link_delay = 5s;

enum class scenario : std::uint8_t {
  // The leader must be replaced.
  growing_delay,
  sudden_delay,
  backlog,
  previous_leader,
  previous_follower_of_five,
  leaders_in_turn,
  // No member may ask for an election.
  tolerable_delay,
  brief_delay,
  slow_minority,
  all_slow,
  previous_follower_of_three,
};
constexpr std::uint64_t scenario_count =
    std::to_underlying(scenario::previous_follower_of_three) + 1;

class slow_ensemble {
public:
  slow_ensemble(std::uint64_t seed, scenario course, bug planted)
      : random_(seed), course_(course), voters_(choose_voters()), ensemble_(seed, deployment()) {
    if (!ensemble_.start() || ensemble_.client(1).create("/written") != error_code::ok)
      throw std::runtime_error{"the ensemble does not start"};
    write_for(milliseconds{500 + random_.below(500)});
    taps_.planted = planted;
  }

  std::vector<std::string> run() {
    taps_.looks = 0;
    if (course_ == scenario::leaders_in_turn)
      replace_in_turn();
    else if (course_ < scenario::leaders_in_turn)
      replace_leader();
    else
      keep_leader();
    return violations_;
  }

private:
  std::uint32_t choose_voters() {
    if (course_ == scenario::previous_follower_of_five) return 5;
    if (course_ == scenario::previous_follower_of_three || course_ == scenario::leaders_in_turn)
      return 3;
    return random_.chance(1, 2) ? 3 : 5;
  }

  testing::sim_ensemble_options deployment() {
    testing::sim_ensemble_options options;
    options.members = voters_;
    if (random_.chance(1, 3))
      options.peer_options = formatted("observers: [ {} ]", ++options.members);
    options.components = formatted("  broadcast: {{ type: broadcast.zab, init_limit: 10s, "
                                   "sync_limit: 2s, ping_interval: 200ms, lease: {} }}\n",
                                   random_.chance(1, 4) ? "500ms" : "0s");
    options.add = [this](sdk::catalog& types) { add_taps(types, taps_); };
    return options;
  }

  void replace_leader() {
    const auto slow = ensemble_.leader().value();
    auto healthy = others(slow);
    if (course_ == scenario::previous_leader) taps_.previous_release = server_id{slow};
    if (course_ == scenario::previous_follower_of_five) {
      taps_.previous_release = server_id{healthy.front()};
      healthy.erase(healthy.begin());
    }
    open_sessions(healthy);
    nanoseconds until_slow{0};
    if (course_ == scenario::sudden_delay) {
      // Above `sync_limit`, some or all links break.
      for (const auto peer : others(slow))
        delay(slow, peer, milliseconds{700 + random_.below(2000)});
    } else if (course_ == scenario::backlog) {
      taps_.backlogged = server_id{slow};
      taps_.backlog_delay = 1500ms;
    } else {
      until_slow = congest(slow, others(slow), course_ == scenario::growing_delay ? 6 : 3);
    }
    write_for(until_slow + 3 * sync_limit);
    if (!check_progress(healthy)) return;
    write_for(session_timeout);
    heal();
    check_sessions_and_writes();
  }

  void replace_in_turn() {
    for (const auto wait : {sync_limit, 2 * sync_limit, 4 * sync_limit}) {
      const auto slow = ensemble_.leader().value();
      taps_.looks = 0;
      const auto until_slow = congest(slow, others(slow), 3);
      write_for(wait);
      if (taps_.looks > 0) {
        violations_.emplace_back("an early election");
        return;
      }
      write_for(until_slow + 2 * sync_limit);
      if (!check_progress(others(slow))) return;
      heal();
    }
    check_sessions_and_writes();
  }

  void keep_leader() {
    const auto leader = ensemble_.leader().value();
    auto peers = others(leader);
    if (course_ == scenario::all_slow) {
      slow_all_links();
    } else if (course_ == scenario::slow_minority) {
      // The observer, if there is one, is the last peer.
      peers.erase(peers.begin(), peers.begin() + voters_ / 2);
      congest(leader, peers, 3);
    } else if (course_ == scenario::previous_follower_of_three) {
      taps_.previous_release = server_id{peers.front()};
      congest(leader, peers, 3);
    } else {
      const milliseconds one_way{course_ == scenario::brief_delay ? 800 : 200 + random_.below(250)};
      for (const auto peer : peers)
        delay(leader, peer, one_way);
    }
    write_for(course_ == scenario::brief_delay ? nanoseconds{900ms} : 4 * sync_limit);
    heal();
    if (taps_.looks > 0) violations_.emplace_back("a needless election");
    check_sessions_and_writes();
  }

  void slow_all_links() {
    const bool grows = random_.chance(1, 2);
    for (const auto from : others(0)) {
      for (const auto to : others(from)) {
        if (grows)
          network().congest(host(from), host(to), {1, max_link_delay});
        else
          delay(from, to, 750ms);
      }
    }
  }

  /// Lets the delay grow in one direction or in both, by at most `max_halves` half seconds in each
  /// second. Up to 3, no member finds another silent. Returns the time until a round trip is slow.
  nanoseconds congest(std::uint32_t member, const member_ids& peers, std::uint64_t max_halves) {
    const auto direction = random_.below(3);
    const auto halves = static_cast<int>(1 + random_.below(max_halves));
    const testing::sim_congestion queue{halves / 2.0, milliseconds{1600 + random_.below(3400)}};
    for (const auto peer : peers) {
      if (direction != 0) network().congest(host(peer), host(member), queue);
      if (direction != 1) network().congest(host(member), host(peer), queue);
    }
    return 2 * slow_round_trip / halves;
  }

  void delay(std::uint32_t member, std::uint32_t peer, nanoseconds one_way) {
    network().delay(host(member), host(peer), one_way);
  }

  void heal() {
    taps_.backlogged = {};
    taps_.backlog_delay = 0s;
    for (const auto from : others(0)) {
      for (const auto to : others(from)) {
        network().decongest(host(from), host(to));
        delay(from, to, 0s);
      }
    }
    ensemble_.run_for(max_link_delay + sync_limit);
    if (!ensemble_.heal()) throw std::runtime_error{"not all members serve in the end"};
  }

  /// The writes keep the slow leader's history ahead of the others.
  void write_for(nanoseconds length) {
    const auto end = now() + length;
    while (now() < end) {
      const auto name = std::to_string(++last_write_);
      const auto member = static_cast<std::uint32_t>(1 + random_.below(ensemble_.size()));
      ensemble_.client(member).begin_write(
          create_op{"/written/" + name, blob{}, {{permission_all, {"world", "anyone"}}}},
          [this, name](const testing::sim_client::write_answer& answer) {
            if (answer && answer->front().error == error_code::ok) acknowledged_.push_back(name);
          });
      ensemble_.run_for(std::min<nanoseconds>(end - now(), 400ms));
    }
  }

  void open_sessions(const member_ids& members) {
    for (const auto member : members) {
      auto& client = ensemble_.client(member);
      if (!client.open(session_timeout)) throw std::runtime_error{"a session does not open"};
      sessions_[member] = client.session();
    }
  }

  /// A write through the slow leader would take at least `slow_round_trip`.
  bool check_progress(const member_ids& healthy) {
    const auto end = now() + slow_round_trip;
    for (const auto member : healthy) {
      if (ensemble_.client(member).set("/written", "") == error_code::ok && now() < end) continue;
      violations_.push_back(formatted("no progress at member {}", member));
      return false;
    }
    return true;
  }

  void check_sessions_and_writes() {
    for (const auto& [member, session] : sessions_) {
      auto& client = ensemble_.client(member);
      if (client.set("/written", "") != error_code::ok || client.session() != session)
        violations_.push_back(formatted("the session at member {} is lost", member));
    }
    const auto stored = ensemble_.client(ensemble_.leader().value()).children("/written");
    for (const auto& name : acknowledged_)
      if (!std::ranges::binary_search(stored, name))
        violations_.push_back(formatted("the write {} is lost", name));
  }

  /// Ascending.
  [[nodiscard]] member_ids others(std::uint32_t member) const {
    member_ids found;
    for (std::uint32_t id = 1; id <= ensemble_.size(); ++id)
      if (id != member) found.push_back(id);
    return found;
  }
  std::string host(std::uint32_t member) { return ensemble_.server(member).host(); }
  testing::sim_network& network() { return ensemble_.world().network(); }
  monotonic_time now() { return ensemble_.world().now(); }

  prng random_;
  const scenario course_;
  const std::uint32_t voters_;
  tap_state taps_;
  std::uint64_t last_write_ = 0;
  std::vector<std::string> acknowledged_;
  std::map<std::uint32_t, session_id> sessions_;
  std::vector<std::string> violations_;
  testing::sim_ensemble ensemble_;  ///< Its members use the fields above until they end.
};

std::vector<std::string> run_scenario(std::uint64_t seed, scenario course, bug planted) {
  try {
    return slow_ensemble{seed, course, planted}.run();
  } catch (const std::exception& error) {
    return {std::string{error.what()}};
  }
}

}  // namespace

TEST_CASE("simulation: a healthy majority replaces a slow leader", "[simulation]") {
  for_each_seed(3 * scenario_count, [](std::uint64_t seed) {
    return run_scenario(seed, static_cast<scenario>(seed % scenario_count), bug::none);
  });
}

TEST_CASE("simulation: every bug planted in the replacement of a leader is found", "[simulation]") {
  struct expectation {
    bug planted;
    scenario course;
    const char* finding;
  };
  static constexpr std::array<expectation, 8> all{{
      {bug::never_replaces, scenario::growing_delay, "no progress"},
      {bug::limit_too_low, scenario::tolerable_delay, "a needless election"},
      {bug::no_wait, scenario::brief_delay, "a needless election"},
      {bug::everyone_agrees, scenario::slow_minority, "a needless election"},
      {bug::two_are_a_quorum, scenario::slow_minority, "a needless election"},
      {bug::slow_is_prompt, scenario::all_slow, "a needless election"},
      {bug::slow_member_wins, scenario::backlog, "no progress"},
      {bug::wait_not_doubled, scenario::leaders_in_turn, "an early election"},
  }};
  for (const auto& [planted, course, finding] : all) {
    bool is_found = false;
    for (std::uint64_t seed = 1; seed <= 30 && !is_found; ++seed) {
      for (const auto& violation : run_scenario(seed, course, planted))
        is_found = is_found || violation.starts_with(finding);
    }
    INFO("bug " << static_cast<int>(planted) << ": " << finding);
    CHECK(is_found);
  }
}

}  // namespace troupe::test::slow_leader
