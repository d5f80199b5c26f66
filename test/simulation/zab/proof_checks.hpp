/// Checks the bounds of the proof of a quorum against the true time.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "actors/broadcast/core/zab/member.hpp"

namespace troupe::test::zab {

/// A member's clock, which runs at `speed` percent of the true time.
struct drifting_clock {
  monotonic_time shows;
  unsigned speed = 100;
  nanoseconds true_now{0};

  [[nodiscard]] nanoseconds true_time_of(monotonic_time time) const {
    return true_now + (time - shows) * 100 / speed;
  }
};

/// What a leader's session component relies on. If these bounds hold, no session expires within its
/// timeout after a member has answered its client.
///
/// Each check returns a violation, or an empty text.
class proof_checks {
public:
  explicit proof_checks(nanoseconds extra_time) : extra_time_(extra_time) {}

  /// A new leader's extra time outlasts the proofs of all earlier epochs.
  [[nodiscard]] std::string established(std::uint32_t epoch, const drifting_clock& leader);
  [[nodiscard]] std::string proven(server_id member, std::uint32_t epoch, nanoseconds until);
  /// The leader's extra time for `member` outlasts that member's proof. It also covers the
  /// heartbeats that a restart of the member has erased.
  [[nodiscard]] std::string check_host(server_id member, const broadcast::zab::overview& leader,
                                       const drifting_clock& clock) const;
  /// The leader has each heartbeat that a learner has had before the time that `ping_age` gives.
  [[nodiscard]] std::string check_heartbeats(const broadcast::zab::overview& leader,
                                             const drifting_clock& clock) const;

  /// Returns the session that the member must report to its leader.
  [[nodiscard]] session_id heard(server_id member, nanoseconds now);
  void reported(const std::vector<session_id>& sessions);
  /// The member repeats its unreported heartbeats when it serves again.
  void stopped_serving(server_id member) { members_[member].unreported.clear(); }
  void crashed(server_id member, nanoseconds now);

private:
  struct term {
    nanoseconds established{0};
    nanoseconds extra_time_until{0};
    nanoseconds proofs_until{0};  ///< The latest end of any member's proof.
  };
  struct heartbeat {
    session_id session;
    nanoseconds at{0};
  };
  struct member_state {
    std::uint32_t epoch = 0;  ///< Of its newest proof.
    nanoseconds proof_until{0};
    std::uint32_t forgotten_epoch = 0;
    nanoseconds forgotten_until{0};
    std::deque<heartbeat> unreported;
  };

  [[nodiscard]] std::string compare_terms() const;

  const nanoseconds extra_time_;
  std::map<std::uint32_t, term> terms_;
  std::map<server_id, member_state> members_;
  std::uint64_t last_session_ = 0;
};

}  // namespace troupe::test::zab
