/// What this server knows about the histories of other servers.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <troupe/base/history_verdict.hpp>
#include <troupe/base/time.hpp>

namespace troupe::peer {

/// Collects evidence from links, from this server's probes, and from the probes of other servers.
class member_survey {
public:
  /// The result of one handshake.
  struct sighting {
    evidence::member member;
    std::uint64_t instance = 0;  ///< Of the other process; 0 if unknown.
    bool link_lost = false;      ///< The process may have ended with its link.
  };

  /// Keeps what is known about the servers that remain members.
  void set_members(server_id self, const std::set<server_id>& members);

  /// A link has come up, or a probe of this server has ended. A result without an answer keeps the
  /// member's earlier history.
  void record(const sighting& seen);
  /// The last link to `server` has ended. The history from its handshake may be outdated.
  void unlink(server_id server, bool keep_history);
  /// Another server has probed this one. It need not be a member, and may have a member's id.
  void record_visit(const sighting& seen, monotonic_time now);
  /// Returns whether there was a visitor whose last probe came before `limit`.
  bool forget_visitors(monotonic_time limit);

  [[nodiscard]] bool is_linked(server_id server) const;
  /// The members in the order of their ids, and then the visitors.
  [[nodiscard]] std::vector<evidence::member> findings() const;
  /// The visitors that have data and are no members.
  [[nodiscard]] std::vector<server_id> unlisted_with_data() const;
  /// The members that answer probes but make no link, each with the reason as a predicate.
  [[nodiscard]] std::map<server_id, std::string> waiting() const;

private:
  struct visit {
    sighting seen;
    monotonic_time at;
  };

  std::map<server_id, sighting> members_;
  /// Processes that this server has not reached itself. At most one for each valid server id.
  std::map<server_id, visit> visitors_;
};

}  // namespace troupe::peer
