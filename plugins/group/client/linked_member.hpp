/// The part of a member's actor that talks to the other members. Members of different releases
/// exchange its messages (docs/internals/formats.md).
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "group_member.hpp"

namespace troupe::groups {

class linked_member : public group_member {
public:
  using group_member::group_member;

  void on_exit() override;

protected:
  struct forwarded_request {
    std::uint64_t token = 0;
    caf::message content;
    routing::forward_terms terms = {};
  };

  /// Ids of requests, of saves and of this class's own messages.
  routing::request_id next_id() noexcept { return ++last_id_; }
  void send_to_peer(routing::member_id peer, routing::request_id id, std::uint64_t token,
                    const caf::message& content, routing::forward_terms terms);
  [[nodiscard]] static std::optional<forwarded_request> as_forwarded(const caf::message& content);
  /// These two return false if the message does not concern a link.
  bool on_link_message(const caf::message& content);
  bool on_link_answer(routing::request_id id, const caf::message& answer);

private:
  struct connection {
    caf::actor target;
    routing::request_id probe = 0;  ///< The last one.
  };
  /// The first farewell stops a caller's requests. The answer to the second one shows that the
  /// caller has received the answers to all of them.
  struct farewell {
    caf::actor caller;
    bool is_second = false;
  };

  void connect(routing::member_id peer, const std::string& target) override;
  void probe(routing::member_id peer) override;
  void on_members(const std::vector<member_status>& members) override;
  void on_drained() override;
  void on_connected(routing::member_id peer, const caf::actor& target);
  void send_farewell(farewell next);
  /// Waits until each killed actor has ended or is stuck, reports the stuck ones, and leaves.
  void report_and_leave();

  routing::request_id last_id_ = 0;
  std::map<routing::member_id, connection> peers_;
  std::map<routing::member_id, caf::actor> callers_;  ///< The members that have probed this one.
  std::map<routing::request_id, farewell> farewells_;
  std::string own_name_;
  bool has_sent_last_report_ = false;
};

}  // namespace troupe::groups
