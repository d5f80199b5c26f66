/// The part of a member's actor that listens, joins the group, follows it, reports and leaves.
#pragma once

#include <cstdint>
#include <exception>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <caf/actor_system.hpp>
#include <caf/send.hpp>

#include <troupe/adapter/relay.hpp>
#include <troupe/base/text.hpp>
#include <troupe/embed/supervisor.hpp>
#include <troupe/patterns/entities.hpp>
#include <troupe/recipes/group.hpp>

#include "core/router.hpp"

namespace troupe::groups {

/// Each membership has its own session.
class group_member : public adapter::relaying<embed::supervisor>, protected routing::effects {
public:
  group_member(caf::actor_config& config, endpoint servers, entities_options options, bool is_host);

  void on_exit() override;

protected:
  /// The group has changed. `members` has all that are alive or joining.
  virtual void on_members(const std::vector<member_status>& members) = 0;
  /// This member is drained. The subclass calls `leave_group` when no peer forwards to it.
  virtual void on_drained() = 0;
  /// The served partitions may have changed. Follows each tick and each change of the group.
  virtual void on_partitions() = 0;

  [[nodiscard]] static routing::duration steady_now();
  routing::router& core();
  [[nodiscard]] bool is_entity(routing::actor_ref actor) const { return router_.is_entity(actor); }
  /// Follows each event of the core.
  void after_event();
  /// Returns false if `content` is another message.
  bool on_listen_event(const caf::message& content);
  void leave_group();
  void adopt(const caf::actor& child);
  void on_child_end(const caf::actor_addr& child, const caf::error& reason) override;

  [[nodiscard]] const entities_options& setup() const noexcept { return setup_; }
  /// Zero unless the current session has joined.
  [[nodiscard]] std::uint64_t incarnation() const noexcept { return incarnation_; }
  /// Whether the last view of the group had a member that hosts entities.
  [[nodiscard]] bool has_host() const noexcept { return has_host_; }
  /// Explains an `incarnation` of zero.
  [[nodiscard]] const std::string& join_obstacle() const noexcept { return join_obstacle_; }
  [[nodiscard]] const std::string& guard_prefix() const noexcept { return guard_prefix_; }
  /// Set if the group has refused this member for good.
  [[nodiscard]] const std::optional<call_error>& fatal_error() const noexcept { return fatal_; }

  /// Calls the application's function `task`, which may block or throw, on a thread of its own.
  /// This actor then receives `event` with the task's `value` or `error`.
  template <class Event, class Task>
  void run_detached(Event event, Task task) {
    system().template spawn<caf::detached>([event, task, parent = address()] {
      auto outcome = event;
      try {
        if (auto returned = task())
          outcome.value = std::move(*returned);
        else
          outcome.error = "it returned " + adapter::error_text(returned.error());
      } catch (const std::exception& error) {
        outcome.error = formatted("it has thrown: {}", error.what());
      }
      if (const auto handle = caf::actor_cast<caf::actor>(parent))
        caf::anon_send(handle, std::move(outcome));
    });
  }

private:
  class listener;
  enum class stop_phase : std::uint8_t {
    serving,  ///< Also while it drains.
    farewell,
    leaving,  ///< It has called `leave`, or had no membership to end.
  };

  void on_session() override;
  void on_session_end() override;
  void on_stop() override;
  void release_partition(routing::partition_grant released) override;

  void listen();
  void join_group();
  void rejoin_or_fail(const call_error& error);
  void follow_group(const std::string& etag);
  void apply(const std::vector<member_status>& members);
  void send_releases();
  void schedule_report();
  void send_report();
  void end_actor();

  entities_options setup_;
  const bool is_host_;
  const std::string takeover_key_;
  routing::router router_;
  std::shared_ptr<listener> listener_;  ///< Set from the first attempt to listen.
  bool is_reachable_;                   ///< This member may join.
  bool has_session_ = false;
  bool has_host_ = true;
  std::string name_;
  std::uint64_t incarnation_ = 0;
  std::string join_obstacle_;
  std::string guard_prefix_;
  std::map<routing::member_id, std::string> names_;
  std::vector<grant> releases_;  ///< Unless it is empty, a call has its first grants.
  std::optional<call_error> fatal_;
  report reported_;  ///< What the group knows of this membership.
  bool is_report_scheduled_ = false, is_ticking_ = false;
  routing::duration next_report_{0};
  std::size_t live_actors_ = 0;
  stop_phase stop_phase_ = stop_phase::serving;
};

}  // namespace troupe::groups
