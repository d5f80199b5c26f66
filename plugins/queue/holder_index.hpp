/// Finds the messages that a session holds, without reading those of other sessions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/sdk/txn.hpp>

namespace queues {

/// Lives in the leader's memory for one epoch. It has every message that was taken with a session
/// in that epoch, and a scan adds the older ones. A refused transaction can leave a surplus entry,
/// so the stored message decides. An `id` names a message's record or a lease.
/// `now` is always the id of the calling transaction.
class holder_index {
public:
  /// Returns the id behind which a scan must continue, or nothing if the queue is fully indexed.
  [[nodiscard]] std::optional<std::string> scan_position(troupe::zxid now,
                                                         const std::string& queue);
  void set_scan_position(troupe::zxid now, const std::string& queue,
                         std::optional<std::string> position);

  void add(troupe::zxid now, const std::string& queue, troupe::session_id session,
           const std::string& id);
  /// Call it after `now` has committed. An entry that `now` or a later transaction has added stays.
  void remove(troupe::zxid now, const std::string& queue, troupe::session_id session,
              const std::string& id);
  void remove_queue(const std::string& queue);

  /// Returns up to `limit` ids behind `after`, in order. The queue must be fully indexed.
  [[nodiscard]] std::vector<std::string> held_by(troupe::zxid now, const std::string& queue,
                                                 troupe::session_id session,
                                                 const std::string& after, std::size_t limit);

private:
  struct queue_index {
    std::optional<std::string> scan_position{std::in_place};
    /// By session and id: the transaction that has added the entry.
    std::map<std::pair<std::uint64_t, std::string>, troupe::zxid> held;
  };

  queue_index& index_of(troupe::zxid now, const std::string& queue);

  std::mutex mutex_;         ///< `remove` runs on the recipe's thread, the rest on the tree's.
  std::uint32_t epoch_ = 0;  ///< Of `queues_`, which lacks the takes of other leaders.
  std::map<std::string, queue_index> queues_;
};

}  // namespace queues
