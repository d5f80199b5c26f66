/// Two parties, each with two attempts of one call, around the real tracker and the real decisions.
/// `explore` walks every order of their events, and checks each state.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/calls/call_tracker.hpp"
#include "record_tree.hpp"

namespace locks::test {

struct call_scenario {
  /// The model fills in the party, the request id, `wait` and `detached`.
  std::array<call_request, 2> requests;
  bool compatible = false;  ///< Both requests can hold at once.
  bool detached = false;
  /// Bounds the cancellations, lost connections, timeouts and faults of one run.
  int max_disruptions = 0;
  /// Bounds the leader changes, session ends, and throttled or failed decisions of one run.
  int max_faults = 0;
  call_tracker::planted_bug bug = call_tracker::planted_bug::none;
};

struct exploration {
  std::size_t states = 0;
  std::set<call_state> call_states;  ///< Those in which a call was seen.
  std::string violation;             ///< The first one, with the events that lead to it.
};

[[nodiscard]] exploration explore(const call_scenario& scenario);

class call_model {
public:
  enum class action : std::uint8_t {
    arrive,  ///< The party's next attempt reaches the leader.
    cancel,  ///< Of the attempt `index`.
    forget,  ///< The connection of the attempt `index` is lost.
    time_out,
    release,  ///< The party has received the reply, and releases.
    decide,   ///< The leader runs the oldest submitted decision.
    deliver,  ///< The oldest change or outcome has committed, and reaches the tracker.
    wake,
    throttle,  ///< Of the oldest submitted decision, as is `fail`.
    retry,
    fail,
    end_session,
    change_leader,  ///< The first `index` undelivered messages have committed.
  };
  struct step {
    action what = action::arrive;
    std::size_t client = 0, index = 0;
  };

  explicit call_model(const call_scenario& scenario);

  [[nodiscard]] std::vector<step> possible_steps() const;
  void take(const step& next);
  /// Empty unless a step has broken a guarantee.
  [[nodiscard]] const std::string& violation() const noexcept { return violation_; }
  [[nodiscard]] std::uint64_t digest() const;
  [[nodiscard]] const call_tracker& tracker() const noexcept { return tracker_; }

private:
  enum class phase : std::uint8_t { unsent, open, cancelled, ended };
  struct granted_part {
    std::string path, node;
    troupe::zxid token;
  };
  struct client_state {
    std::array<phase, 2> attempts{};
    std::vector<granted_part> grant;  ///< The first one that was sent.
    std::uint64_t lease = 0;          ///< The newest one of this leader.
    bool holds = false;               ///< The client may believe so.
    bool released_by_token = false;
    bool must_release_again = false;  ///< A leader change may have undone the release.
    bool may_leave_claims = false;    ///< The leader cannot know that the client wants none.
  };
  struct snapshot {
    troupe::testing::memory_tree::state tree;
    record_tree::records records;
  };
  /// An outcome, or else a change of `path`. Ticket zero is a client's release by token.
  struct message {
    std::shared_ptr<const snapshot> after;
    troupe::testing::memory_tree::change change = {};
    std::optional<call_tracker::decision> decision = {};
    decision_outcome outcome = {};
  };

  void add_client_steps(std::size_t client, std::vector<step>& steps) const;
  void arrive(std::size_t client);
  void cancel(std::size_t client, std::size_t index);
  void release(std::size_t client);
  template <class F>
  void transact(F change);
  void decide_oldest();
  void deliver_oldest();
  void change_leader(std::size_t committed);
  void collect_effects();
  void receive(const call_tracker::answer& answer);
  void receive_grant(client_state& client, const call_tracker::answer& answer);
  void check_holders();
  void check_at_rest();
  [[nodiscard]] bool has_claims(std::size_t client) const;
  void require(bool condition, const char* guarantee);

  const call_scenario* scenario_;
  mount_rules rules_{"/locks", dialect::curator, 100, 100};
  call_tracker tracker_;
  std::array<client_state, 2> clients_;
  std::shared_ptr<const snapshot> committed_, decided_;
  std::vector<call_tracker::decision> submitted_;
  std::vector<message> messages_;
  std::optional<call_tracker::decision> throttled_;
  std::set<std::string> paused_;
  int disruptions_ = 0, faults_ = 0;
  std::string violation_;
};

}  // namespace locks::test
