/// Takes each recipe call to the leader, and its answer back to the caller.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/traffic_meter.hpp>
#include <troupe/roles/recipe.hpp>

#include "actors/gateway/rpc/router/call_table.hpp"
#include "actors/gateway/rpc/router/mount_table.hpp"
#include "actors/gateway/rpc/router/peer_routes.hpp"
#include "runtime/base/internal/arrival_stamps.hpp"

namespace troupe::rpc {

/// Carries out the transitions of the records in `call_table`. It does no I/O except through its
/// ports and the recipes' handles.
///
/// A call goes to the recipe in this process if this member leads, and otherwise to the leader's
/// router. A lost attempt is repeated: the recipe recognises it by its request id, and lets it wait
/// only for the rest of its time. Capabilities stay on the client's member, and travel as numbers.
/// The leader forgets the calls of a member whose link is down.
class call_router {
public:
  /// Takes a session and its password, and reports later whether the session is alive.
  using session_check = std::function<void(session_id, std::string, std::function<void(bool)>)>;
  struct ports {
    std::function<role::recipe::caller()> self;  ///< Recipes send their answers to it.
    peer_routes::sender send;
    std::function<void()> retry_later;  ///< Must lead to one call of `retry`, after a short pause.
    std::function<std::uint64_t()> random;
    std::function<monotonic_time()> now;
    session_check check_session = {};
    /// The ensemble's elapsed time; nothing until this member has learned it.
    std::function<std::optional<wall_time>()> elapsed = [] { return std::optional<wall_time>{}; };
  };
  /// `audit` is null without an audit log.
  explicit call_router(ports system, std::shared_ptr<sdk::auditor> audit = nullptr)
      : ports_(std::move(system)), audit_(std::move(audit)), mounts_(ports_.random),
        peers_(ports_.send) {}

  // From this member's callers. A number whose call has ended is ignored.

  /// The `arrival` of a call that comes now, but must get its session before it starts.
  [[nodiscard]] std::uint64_t stamp();
  /// Returns the call's number. The sink may have its answer before that. The router sets the
  /// request's `from`, `number` and `capability`, and its `arrival` unless it has one.
  std::uint64_t start(call_origin origin, std::string mount, recipe_capability target,
                      role::recipe::call request, std::unique_ptr<recipe_sink> sink,
                      const std::vector<std::string>& certificate_ids = {},
                      std::optional<open_resume> resume = {});
  /// The leader has answered the resume that the call accompanies. After a refusal, the call still
  /// gets its answer, which is `session_expired` if no recipe has seen it.
  void resume_answered(std::uint64_t number, bool is_granted);
  /// The caller no longer wants the result. The call stays until a recipe has confirmed that, and
  /// the capabilities of its answer are released. `release` may be null.
  void cancel(std::uint64_t number, std::shared_ptr<recipe_release> release);
  /// The caller is gone, but its session may repeat the call and keeps what the call has acquired.
  void forget(std::uint64_t number);
  /// Cancels only the current attempt, and forgets the call. A cancellation that reached a later
  /// leader could release a lock that the client has acquired again in the meantime.
  void withdraw(std::uint64_t number);
  /// Answers the caller now, with an unknown outcome in the audit log. The attempt goes on until
  /// the call is cancelled, forgotten or withdrawn.
  void fail(std::uint64_t number, error_code error, std::string reason);
  /// Fails the call because its session has ended.
  void expire(std::uint64_t number);
  /// The client has dropped a capability. `release` may be null.
  void release(const std::string& mount, recipe_capability target,
               std::shared_ptr<recipe_release> release);

  // From the recipes and the supervisor.

  void on(role::recipe::answered& answer);
  void on(const role::recipe::mounted& recipe);
  /// A reload has removed the recipe. Its open calls fail as new ones do.
  void unmount(const std::string& mount);
  /// `host` is the name of this gateway.
  void set_failed(role::failures::changed lists, std::string_view host) {
    mounts_.set_failed(std::move(lists), host);
  }

  // From the ensemble.

  /// This member has applied everything up to `applied`, and has sent its events. An answer waits
  /// for that, so that the client's next read shows the call's effect.
  void applied_is(zxid applied);
  void epoch_is(std::uint32_t epoch) { mounts_.set_epoch(epoch); }
  void leader_is(std::optional<server_id> leader, bool this_member);
  /// A new leader that lacks a recipe usually hands over. Until `end`, other members' calls of that
  /// recipe wait for this.
  void expect_handover_until(monotonic_time end) noexcept { handover_until_ = end; }
  [[nodiscard]] bool awaits_handover(const std::string& mount) const {
    return !mounts_.contains(mount) && ports_.now() < handover_until_ &&
           !mounts_.failed().explain(mount);
  }
  void link_up(server_id member, std::uint64_t link);
  void link_down(server_id member, std::uint64_t link);
  void received(server_id from, recipe_message&& message);

  // From the gateway.

  void retry();
  /// Must be called regularly. It fails the calls whose sessions have ended.
  void tick();
  /// The gateway ends. Connections may still hold the router, but it sends nothing more.
  void close();

  [[nodiscard]] const mount_table& mounts() const noexcept { return mounts_; }
  [[nodiscard]] const call_table& calls() const noexcept { return calls_; }
  [[nodiscard]] bool reaches_leader() const { return peers_.leads() || peers_.to_leader(); }
  /// The calls of this member's clients, by mount.
  [[nodiscard]] traffic_meter& traffic() noexcept { return traffic_; }
  [[nodiscard]] std::uint64_t calls_begun() const noexcept { return calls_begun_; }

private:
  void route(call_record& call, monotonic_time now);
  void run(call_record& call, monotonic_time now);
  void forward(call_record& call, peer_route leader, monotonic_time now);
  void send_cancel(const call_record& call);
  void send_forget(const call_record& call);
  void repeat(call_record& call);
  void route_waiting();
  void repeat_forwarded();
  void repeat_local(const std::string& mount);
  void finish(call_record& call, role::recipe::answered&& answer, std::uint64_t generation);
  void finish_held(call_record& call);
  void lose(call_record& call);

  void take(server_id from, remote_call& message);
  void take(server_id from, const remote_release& message);
  void take(server_id from, const remote_cancel& message);
  void take(server_id from, const remote_forget& message);
  void take(server_id from, remote_answer& message);
  /// Returns null if it has refused the call.
  call_record* host(server_id from, std::uint64_t number, const std::string& mount,
                    recipe_capability target);
  void run_hosted(const call_record& call, remote_call&& message);
  void finish_hosted(call_record& call, role::recipe::answered&& answer);
  [[nodiscard]] bool is_misplaced(const call_record& call) const;

  const ports ports_;
  std::shared_ptr<sdk::auditor> audit_;
  mount_table mounts_;
  peer_routes peers_;
  call_table calls_;
  arrival_stamps stamps_;
  traffic_meter traffic_;
  std::uint64_t calls_begun_ = 0;
  zxid applied_;
  bool awaits_retry_ = false;  ///< `retry_later` has been called, and `retry` has not.
  monotonic_time handover_until_;
};

}  // namespace troupe::rpc
