/// The connections to the other members. A link opens when a request first needs it.
///
/// Probes ask a peer for its clock. The answers show that the peer is reachable, and translate
/// deadlines, so the hosts' clocks need not agree.
#pragma once

#include <map>

#include "effects.hpp"

namespace troupe::groups::routing {

class link_table {
public:
  explicit link_table(environment& shared) : shared_(shared) {}

  /// Follows the group's members, and returns the addresses of those that have departed.
  std::map<member_id, std::string> update(const std::map<member_id, std::string>& addresses,
                                          member_id self);
  /// Whether a request can go to `peer` now. Starts a connection or a probe if one is due.
  [[nodiscard]] bool prepare(member_id peer);
  /// `prepare` must have returned true.
  [[nodiscard]] forward_terms terms_for(member_id peer, caller_kind caller,
                                        duration deadline) const;
  /// Returns the members whose pause after a failure has ended.
  [[nodiscard]] std::vector<member_id> on_tick();

  /// The events ignore a member that has departed or said farewell. The first then returns false.
  bool on_connected(member_id peer);
  void on_failed(member_id peer, const std::string& reason);
  void on_probe_answer(member_id peer, duration clock);
  void on_farewell(member_id peer);

  /// Empty for an unknown member.
  [[nodiscard]] std::string address_of(member_id peer) const;
  /// Returns why `peer` takes no requests. Empty unless an attempt to reach it is unanswered.
  [[nodiscard]] std::string obstacle(member_id peer) const;
  [[nodiscard]] std::vector<member_id> unreachable() const;
  [[nodiscard]] bool needs_ticks() const;

private:
  enum class link_phase : std::uint8_t {
    closed,
    connecting,
    handshake,  ///< Connected, and the first probe is unanswered.
    open,
    failed,   ///< Counts as closed again after a pause.
    retired,  ///< The peer is about to leave the group.
  };
  struct link {
    std::string address;
    link_phase phase = link_phase::closed;
    duration since{0};  ///< Of the last answer while it is open, and otherwise of the last failure.
    std::optional<duration> probed_at = {};      ///< Set while a probe is unanswered.
    std::optional<duration> waiting_since = {};  ///< Of the first attempt after the last answer.
    /// The peer's clock was at least this much ahead at `since`. Unset until a probe is answered.
    std::optional<duration> offset = {};
    bool has_repeated_probe = false;
    std::string error = {};  ///< Of the last failure after the last answer.
  };

  [[nodiscard]] link* find_active(member_id peer);
  void connect(member_id peer, link& state);
  void probe(member_id peer, link& state);
  [[nodiscard]] duration current_offset(const link& state) const;

  environment& shared_;
  std::map<member_id, link> links_;
};

}  // namespace troupe::groups::routing
