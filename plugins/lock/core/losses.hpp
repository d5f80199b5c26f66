/// What was taken away from sessions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/wait_graph.hpp"

namespace locks {

/// What sessions have lost though they had not given it back, and the calls by which they hear of
/// that. A session hears of the next loss by another call, so a loss is remembered as long as
/// somebody may ask for it: until its leases are dropped, or its session has ended. That takes no
/// more memory than the leases took. Without actors, I/O or a clock.
class losses {
public:
  /// In one answer.
  static constexpr std::size_t most_told = 1000;

  struct loss {
    std::string path;
    troupe::zxid token;
    std::uint64_t at = 0;  ///< grows from loss to loss, also over leaders
  };

  /// @param by the change that took it away.
  /// @param leases by which it was held.
  const loss& add(troupe::session_id session, const std::string& path, troupe::zxid token,
                  troupe::zxid by, const std::set<std::uint64_t>& leases);
  /// The first of what the session has lost after that one.
  [[nodiscard]] std::vector<loss> after(troupe::session_id session, std::uint64_t at) const;
  /// Nobody has the lease any more.
  void forget_lease(std::uint64_t lease);
  /// The session has ended.
  void forget_session(troupe::session_id session);
  /// Those of which losses are remembered.
  [[nodiscard]] std::vector<troupe::session_id> losers() const;

  /// The call waits for the session's next loss.
  void listen(call_number call, troupe::session_id session);
  /// The calls that do. They wait no longer.
  std::vector<call_number> take_listeners(troupe::session_id session);
  /// The call is over.
  void drop(call_number call);
  void clear();

private:
  using loss_key = std::pair<troupe::session_id, std::uint64_t>;  ///< with `at`
  struct remembered {
    loss what;
    std::set<std::uint64_t> leases;
  };

  std::map<loss_key, remembered> all_;
  std::set<std::pair<std::uint64_t, loss_key>> by_lease_;
  std::uint64_t newest_ = 0;
  std::set<std::pair<troupe::session_id, call_number>> listeners_;
  std::map<call_number, troupe::session_id> sessions_;  ///< of the listeners
};

}  // namespace locks
