/// Whom the other servers of an ensemble have heard of, as far as their leader can know.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>

namespace troupe::session {

/// Until when the leader knows whom each of the others heard of. Who is cut off goes on hearing
/// its clients until it notices, and nothing of that arrives; the time stands still for it.
///
/// Each server has two times, which a slow link moves apart. The leader has its heartbeats up to
/// `until`. The server can answer clients for a limited time after `heard_at`.
class hearsay {
public:
  /// A leader begins. What was before does not matter: all sessions have a full timeout from here.
  void begin(monotonic_time now) {
    began_ = now;
    others_.clear();
  }
  /// The ensemble has this server, whether it is there or not.
  void has(server_id server) { find(server); }
  /// The server has told of everybody whom it heard of until `t`, unless it stood still before it
  /// spoke: then it has yet to read what its clients sent. So that counts from the next time on.
  void told(server_id server, monotonic_time t) {
    auto& one = find(server);
    one.until = one.newest;
    one.newest = std::max(one.newest, t);
  }
  /// See `role::broadcast::session_host::heard_at`. The server 0 stands for removed servers, whose
  /// time can precede this leader's start.
  void heard(server_id server, monotonic_time at) {
    auto& known = find(server).heard_at;
    known = server == server_id{} ? at : std::max(known, at);
  }
  /// A restart has erased the server's heartbeats up to `until`. If that is news, returns the same
  /// time of the restart before.
  [[nodiscard]] std::optional<monotonic_time> forgot(server_id server, monotonic_time until) {
    auto& known = find(server).forgotten_until;
    if (until <= known) return std::nullopt;
    return std::exchange(known, until);
  }

  /// Until when it is known whom `server` heard of, or any server if that is 0. A server that was
  /// last heard before `gone` is not waited for any more, and does not stand for the others: `now`
  /// if no other server is concerned.
  [[nodiscard]] monotonic_time until(server_id server, monotonic_time now,
                                     monotonic_time gone) const {
    for (const auto& [other, said] : others_)
      if ((server == server_id{} || server == other) && said.heard_at > gone)
        now = std::min(now, said.until);
    return now;
  }

private:
  struct word {
    monotonic_time until, newest;
    monotonic_time heard_at, forgotten_until;
  };
  word& find(server_id server) {
    return others_.try_emplace(server, word{began_, began_, began_, {}}).first->second;
  }

  monotonic_time began_;
  std::map<server_id, word> others_;
};

}  // namespace troupe::session
