/// The sessions in the connections of a native gateway.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <absl/container/btree_map.h>
#include <absl/container/node_hash_map.h>

#include <troupe/base/client_info.hpp>

#include "actors/gateway/rpc/clients.hpp"
#include "actors/gateway/rpc/operation_queue.hpp"
#include "actors/gateway/sessions/session_core.hpp"

namespace troupe::rpc {

/// All requests of `roles/api.hpp` count as this connection. Real connections are numbered from 1.
inline constexpr std::uint64_t api_link = 0;

/// The totals of one connection's sessions.
struct link_sums {
  std::size_t sessions = 0;       ///< Granted, and not ended.
  std::size_t held = 0;           ///< The bytes of incomplete batches.
  bool watches_refused = false;   ///< A restoreWatches stays unanswered; the connection must end.
  bool has_late_session = false;  ///< See `member_table::renew`. The connection must end.
};

/// One session in one connection.
struct session_member : gateways::session_client {
  /// The `renew_by` of a member that holds no session in a connection. It precedes every time.
  static constexpr monotonic_time no_deadline{nanoseconds{-1}};

  session_member(link_sums& sums, std::uint64_t& outstanding)
      : connection(sums), operations(sums.held, outstanding) {}

  /// Says whether the session counts in `link_sums::sessions`.
  void set_counted(bool counts);
  void send_events();

  std::uint64_t number = 0;
  std::uint64_t link = 0;
  link_sums& connection;
  session_id session;
  identities caller;
  /// The sequence of an unanswered close, or zero. The tree may hold that reply for seconds, so
  /// later operations must not reach the tree.
  std::uint64_t closing = 0;
  std::optional<session_end> ended;
  monotonic_time renew_by = no_deadline;  ///< The session cannot expire before this time.
  nanoseconds timeout{0};
  bool dropped = false;  ///< The member is removed when its batches are answered.
  bool passive = false;  ///< Its operations do not count as signs of life.
  operation_queue operations;
  // Most operations do not need the rest.
  std::unique_ptr<opening_sink> opening;  ///< Set until the session is granted or refused.
  std::unique_ptr<watcher_sink> watcher;
  std::string client_name;
  bool resumes = false;
  bool counted = false;
  bool is_local_admin = false;  ///< As in `admin_policy::decide`.
  std::vector<event> events;    ///< Not sent yet.
};

/// Owns the members, and registers them with the session core.
class member_table {
public:
  /// The arguments outlive the table. `outstanding` is as in `operation_queue`.
  member_table(gateways::session_core& core, std::uint64_t& outstanding)
      : core_(core), outstanding_(outstanding) {}

  session_member& add(std::uint64_t link, identities caller, session_id session);
  /// Drops the member's batches unanswered.
  void remove(session_member& member);
  [[nodiscard]] session_member* find(std::uint64_t number) const {
    return static_cast<session_member*>(core_.find(number));
  }
  [[nodiscard]] std::vector<std::uint64_t> of_link(std::uint64_t link) const;
  /// The result stays at its address until `remove_link`.
  [[nodiscard]] link_sums& sums_of(std::uint64_t link) { return links_[link]; }
  void remove_link(std::uint64_t link) { links_.erase(link); }
  [[nodiscard]] std::size_t size() const noexcept { return members_.size(); }

  /// The member has received its session.
  void start_timeout(session_member& member, milliseconds timeout, monotonic_time now);
  /// Restarts the timeout of the member's session. Returns false if that timeout had passed. The
  /// leader may then be closing the session, so the request must get no answer. The connection
  /// ends, and the client learns the session's state when it resumes.
  [[nodiscard]] bool renew(session_member& member, monotonic_time now) {
    if (now > member.renew_by) [[unlikely]]
      return renew_after_deadline(member, now);
    member.renew_by = now + member.timeout;
    core_.hint().heard(member.link, now);
    core_.touch(member.session);
    return true;
  }

  /// Outcomes say how many events precede them, so the events of one output can leave together.
  void queue_event(session_member& member, event fired);
  void send_events();
  void release_idle_memory();

  /// Returns the native clients that hold one of the sessions.
  [[nodiscard]] std::vector<client_info> clients_in(session_range sessions) const;
  void close_sessions_of_removed_users(const gateways::access_change& change);
  /// Returns the connections with a session from which `change` takes something away.
  [[nodiscard]] std::map<std::uint64_t, gateways::access_loss>
  losses(const gateways::access_change& change) const;

private:
  [[nodiscard]] bool renew_after_deadline(session_member& member, monotonic_time now);

  gateways::session_core& core_;
  std::uint64_t& outstanding_;
  absl::node_hash_map<std::uint64_t, link_sums> links_;
  /// Ordered, so that equal input has equal effects.
  absl::btree_map<std::uint64_t, std::unique_ptr<session_member>> members_;
  std::vector<std::uint64_t> with_events_;
};

}  // namespace troupe::rpc
