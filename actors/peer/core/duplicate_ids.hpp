/// Decides which process has a server id, when two of them claim it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>

namespace troupe::peer {

/// The verdict on a process that asks for a link.
enum class admission : std::uint8_t {
  admitted,    ///< No other process with its id has a link.
  waiting,     ///< Another process has links, which may be the half-open ones of a crashed host.
  refused,     ///< That other process has answered a ping that was sent after this one's arrival.
  superseded,  ///< A later process has had its id, and may have acknowledged writes that it lacks.
};

/// An id belongs to the process that has links, its *holder*. A second process waits until those
/// links end, and is refused if the holder answers a ping first. Processes are told apart by their
/// random instance numbers.
///
/// Invariant: all links to one server id lead to its holder.
class duplicate_ids {
public:
  /// A rejected process is reported once its attempts span `min_span`, and until none has come for
  /// `max_pause`. A single attempt may be the delayed handshake of a process that has ended.
  duplicate_ids(server_id self, nanoseconds min_span, nanoseconds max_pause)
      : self_(self), min_span_(min_span), max_pause_(max_pause) {}

  // ------------------------------------------------------------ the ids of other servers

  [[nodiscard]] admission judge(server_id server, std::uint64_t instance) const {
    const auto found = ids_.find(server);
    if (found == ids_.end() || found->second.holder == instance) return admission::admitted;
    const auto& id = found->second;
    if (std::ranges::contains(id.superseded, instance)) return admission::superseded;
    if (!id.is_linked) return admission::admitted;
    return std::ranges::contains(id.refused, instance) ? admission::refused : admission::waiting;
  }

  /// A link to an admitted process has come up.
  void linked(server_id server, std::uint64_t instance) {
    TROUPE_CHECK(judge(server, instance) == admission::admitted,
                 "only an admitted process gets a link");
    auto& id = ids_[server];
    id.is_linked = true;
    if (id.holder == instance) return;
    if (id.holder) remember(id.superseded, *id.holder);
    id.holder = instance;
    id.refused.clear();
    attempts_.erase(server);
  }

  /// The last link to `server` has ended.
  void unlinked(server_id server) { ids_[server].is_linked = false; }

  /// The holder has answered the ping for the process `second`. That ping contained the process's
  /// instance number, so it was sent after its arrival.
  void answered(server_id server, std::uint64_t second) { remember(ids_[server].refused, second); }

  /// A process has completed its proof in a handshake that made no link.
  void saw(server_id server, std::uint64_t instance, std::string host, monotonic_time now) {
    const auto verdict = judge(server, instance);
    if (verdict == admission::refused || verdict == admission::superseded)
      record_attempt(server, std::move(host), now);
  }

  // ------------------------------------------------------------ this server's own id

  /// A link of this process has lasted longer than a second process could keep one.
  void establish() noexcept { is_established_ = true; }

  /// A member has rejected this process, because another one has its id.
  void rejected(monotonic_time now) { record_attempt(self_, {}, now); }

  /// A member has proven that another process with this id answers its pings. A new process then
  /// withdraws for good: otherwise it would take the id at the holder's next restart. An
  /// established one does not, because the member may have just restarted and met the other first.
  void refused() noexcept { has_withdrawn_ = has_withdrawn_ || !is_established_; }

  /// This process makes no links any more.
  [[nodiscard]] bool has_withdrawn() const noexcept { return has_withdrawn_; }

  /// Returns each id that two processes use, with the rejected one's host or an empty text.
  [[nodiscard]] std::map<server_id, std::string> current(monotonic_time now) const {
    std::map<server_id, std::string> all;
    for (const auto& [server, seen] : attempts_) {
      if (seen.last - seen.first >= min_span_ && now - seen.last <= max_pause_)
        all[server] = seen.host;
    }
    if (has_withdrawn_) all.try_emplace(self_);
    return all;
  }

private:
  struct id_state {
    std::optional<std::uint64_t> holder;  ///< The process of the latest link.
    bool is_linked = false;
    std::deque<std::uint64_t> refused;     ///< Processes for which the holder has answered a ping.
    std::deque<std::uint64_t> superseded;  ///< Earlier holders.
  };
  struct attempts {
    monotonic_time first, last;
    std::string host;
  };

  static void remember(std::deque<std::uint64_t>& instances, std::uint64_t instance) {
    constexpr std::size_t max_instances = 64;
    if (!std::ranges::contains(instances, instance)) instances.push_back(instance);
    if (instances.size() > max_instances) instances.pop_front();
  }

  void record_attempt(server_id server, std::string host, monotonic_time now) {
    auto& seen = attempts_.try_emplace(server, attempts{now, now, {}}).first->second;
    if (now - seen.last > max_pause_) seen.first = now;
    seen.last = now;
    seen.host = std::move(host);
  }

  server_id self_;
  nanoseconds min_span_, max_pause_;
  std::map<server_id, id_state> ids_;
  std::map<server_id, attempts> attempts_;
  bool is_established_ = false;
  bool has_withdrawn_ = false;
};

}  // namespace troupe::peer
