/// When sessions expire, as a pure state machine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>

namespace troupe::session {

/// Who has the connection of a session, as far as this server knows.
struct session_owner {
  server_id server;        ///< 0: not known, or another one
  std::uint32_t lane = 0;  ///< of the gateway, if the server is this one; 0: not known
  bool operator==(const session_owner&) const = default;
};

/// What is known of one session besides that it exists.
struct session_record {
  milliseconds timeout{0};   ///< that of the history
  monotonic_time since;      ///< the timeout counts from here: mostly when it was heard of last
  monotonic_time next_look;  ///< where it stands in the calendar
  /// A restarted server may have had a heartbeat as late as this. It takes the place of `since` if
  /// it is later.
  monotonic_time forgotten_until;
  session_owner owner;
  /// The client may still be at a former owner, if the owner's claim was a delayed one.
  bool has_moved = false;
  bool closing = false;       ///< its end was asked for
  std::uint32_t reports = 0;  ///< how often `expire` has given it
};

/// Until when it is known whom the server heard of that has the session: later than `gone`, because
/// one that has told of nobody since then is not waited for any more.
using hearing = std::function<monotonic_time(session_id, session_owner, monotonic_time gone)>;

/// The calendar of sessions.
///
/// A session that was not heard of for its timeout expires at the next tick: never earlier, so that
/// a client that pings in time never loses its session, and at most one tick later, if its server
/// is this one. Expired sessions are *closing* until the transaction that closes them is applied
/// and `closed` is called.
///
/// To hear of a session only notes the time. It is looked at when its timeout would have been over,
/// and then again when that may be so next: about once per timeout, however often it is heard of.
class deadlines {
public:
  explicit deadlines(nanoseconds tick) : tick_(tick) {}

  /// A session exists from now on, with a full timeout ahead of it. `server`: where it was opened,
  /// or 0.
  void opened(session_id session, milliseconds timeout, monotonic_time now, server_id server = {});
  /// The history has another timeout for the session, which counts from when that was heard of.
  void retimed(session_id session, milliseconds timeout);
  /// A session is gone.
  void closed(session_id session);
  /// Forgets everything.
  void clear();

  /// The session was heard of. One that is closing stays so here, but the next leader may want to
  /// know.
  void touch(session_id session, monotonic_time now);

  /// A client goes on with the session at `owner`, with a full timeout ahead of it, also if it was
  /// closing. Returns the former owner. The session must exist.
  session_owner resume(session_id session, session_owner owner, monotonic_time now);
  /// As `resume`, but another server decides about the session, and may know of it earlier.
  session_owner moved(session_id session, session_owner owner);

  /// Sessions whose time is over, in the same order on every run; they are closing from then on.
  /// One that is still there a timeout later is reported again, because the request to close it may
  /// have been refused, for example for want of space.
  std::vector<session_id> expire(monotonic_time now) {
    return expire(now, [now](session_id, session_owner, monotonic_time) { return now; }, {});
  }
  /// As above, where clients are at other servers, too: a session stays until it is known that its
  /// server did not hear of it in time. A server that is cut off may go on for as long as
  /// `unnoticed`, and whom it heard of then has a full timeout from there to go elsewhere.
  std::vector<session_id> expire(monotonic_time now, const hearing& heard_until,
                                 nanoseconds unnoticed);

  /// Every session gets a full timeout again: while nobody led, nobody could be heard. Nor can it
  /// be known who owns which.
  void restart_all(monotonic_time now);
  /// From `t` on nobody was heard for so long. It does not count for those who wait since before.
  void postpone(monotonic_time t, nanoseconds by);
  /// A restart has erased the heartbeats at `server` up to `until`. The sessions that may have been
  /// there get a full timeout from then. A session that has been silent since `previous`, the
  /// `until` of the restart before, gets none, so a crash loop keeps no session alive.
  void extend_forgotten(server_id server, monotonic_time previous, monotonic_time until);

  [[nodiscard]] const session_record* find(session_id session) const;
  [[nodiscard]] std::size_t size() const noexcept { return sessions_.size(); }
  /// The first tick that is not before `t`.
  [[nodiscard]] monotonic_time round_up(monotonic_time t) const noexcept;
  /// Sessions whose timeout counts from `t` or later.
  [[nodiscard]] std::vector<session_id> heard_since(monotonic_time t) const;
  /// The first `most` sessions that are not closing, by deadline.
  [[nodiscard]] std::vector<std::pair<session_id, monotonic_time>>
  list(std::size_t most = std::numeric_limits<std::size_t>::max()) const;

private:
  /// Whether its time is over. If not, it is looked at again when that may be known.
  bool is_over(session_id session, monotonic_time now, const hearing& heard_until,
               nanoseconds unnoticed);
  void look_at(session_id session, session_record& record, monotonic_time t);
  void strike_out(session_id session, const session_record& record);

  const nanoseconds tick_;
  absl::flat_hash_map<session_id, session_record> sessions_;
  std::map<monotonic_time, absl::flat_hash_set<session_id>> calendar_;  ///< by ticks
};

}  // namespace troupe::session
