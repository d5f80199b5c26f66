/// The requests of this server that wait for their outcome.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include <troupe/base/request.hpp>
#include <troupe/base/session_claim.hpp>
#include <troupe/base/txn.hpp>

#include "actors/learner/core/messages.hpp"
#include "actors/learner/core/replica.hpp"

namespace troupe::zk_learner {

using delivery = std::variant<txn, verdict>;

/// ZooKeeper answers the requests of a link in their order. The tree needs the outcomes of a lane
/// in order too, so an answer that this server gives itself waits for the requests before it. The
/// gateways' write windows bound the queue.
class request_queue {
public:
  /// A SYNC that no client has sent. It is the observer's probe, or precedes the answer to `claim`.
  struct own_sync {
    std::optional<session_claim> claim = {};
  };

  explicit request_queue(std::size_t max_request_bytes) : max_request_bytes_(max_request_bytes) {}

  /// Returns the request for the leader. If ZooKeeper must not get it, the refusal is queued.
  std::optional<to_leader::request> add(write_request request, std::vector<delivery>& out);
  /// Queues an answer that needs no leader.
  void answer(const write_request& request, error_code error, const std::string& text,
              std::vector<delivery>& out);
  to_leader::request add(const own_sync& sync);
  /// A request whose outcome is not awaited.
  to_leader::request untracked(session_id session, write_op op);

  /// Appends the transaction, and the outcomes that it completes. Returns false, and appends only
  /// the transaction, if it has the number of a request but cannot be its outcome.
  [[nodiscard]] bool committed(applied_txn applied, std::vector<delivery>& out);
  [[nodiscard]] bool awaits_sync() const { return !waiting_.empty() && waiting_.front().is_sync; }
  /// The leader has sent the awaited SYNC.
  std::optional<own_sync> synced(std::vector<delivery>& out);

  /// The link is lost, and with it the outcomes. The gateways close their clients' connections.
  void abandon(std::vector<delivery>& out);
  /// The same for a request that has arrived since.
  void drop(const write_request& request, std::vector<delivery>& out);
  /// The session's client has connected again, and knows that its earlier writes may be lost.
  void resumed(session_id session) { interrupted_.erase(session); }
  /// Forgets the sessions that `live` lacks.
  void keep_sessions(const replica& live);

  [[nodiscard]] std::size_t size() const noexcept { return waiting_.size(); }

private:
  struct entry {
    verdict outcome;       ///< The results are final unless a transaction decides them.
    std::int32_t xid = 0;  ///< 0: the leader has not got the request.
    bool is_sync = false;
    std::optional<own_sync> own = {};
  };

  std::int32_t next_xid();
  void release_answers(std::vector<delivery>& out);
  void lose(verdict outcome, std::vector<delivery>& out);

  const std::size_t max_request_bytes_;
  std::deque<entry> waiting_;  ///< The first one waits for the leader.
  /// A write of these sessions may be lost, so no later one of that connection may take effect.
  std::set<session_id> interrupted_;
  std::uint32_t requests_ = 0;
};

}  // namespace troupe::zk_learner
