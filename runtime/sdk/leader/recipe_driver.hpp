/// Turns the messages of a recipe's actor into transitions, and runs the recipe's code.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/round_robin_queue.hpp>
#include <troupe/sdk/ensemble_clock.hpp>
#include <troupe/sdk/recipe.hpp>

#include "runtime/sdk/leader/call_admission.hpp"
#include "runtime/sdk/leader/call_responder.hpp"
#include "runtime/sdk/leader/call_table.hpp"
#include "runtime/sdk/leader/leadership.hpp"
#include "runtime/sdk/leader/outage_watch.hpp"
#include "runtime/sdk/leader/pending_decisions.hpp"
#include "runtime/sdk/leader/recipe_declarations.hpp"
#include "runtime/sdk/leader/recipe_report.hpp"
#include "runtime/sdk/leader/restore_runner.hpp"
#include "runtime/sdk/leader/served_methods.hpp"
#include "runtime/sdk/quarantine/keeper.hpp"
#include "runtime/sdk/quarantine/recipe_gate.hpp"

namespace troupe::sdk::detail {

/// Connects the parts of a `recipe_actor`. Its own state is the context of the code that runs now.
class recipe_driver {
public:
  recipe_driver(recipe_actor& actor, component_context& context, blob schema, blob console_page);
  /// For the typed SDK, whose calls make further transitions.
  [[nodiscard]] static recipe_driver& of(recipe_actor& actor) noexcept { return *actor.driver_; }

  // For the actor.

  [[nodiscard]] caf::behavior behavior();
  /// Runs each message in a `handler_scope`. Each change in a message counts as a message too.
  adapter::job::resume_result resume(adapter::run_context* unit, std::size_t max_messages);
  void exit();

  // For the recipe's code. `recipe_actor` describes them.

  void serve(recipe_method what, std::function<void(const recipe_call&)> handler);
  void guard(std::shared_ptr<const mount_guard> how);
  [[nodiscard]] decision_label label_decision(std::string_view what) const;
  void submit(std::shared_ptr<const decision> what, leader::pending_decisions::continuation then);
  [[nodiscard]] timer after(nanoseconds delay, std::function<void()> callback);
  void go_on_with(std::uint64_t attempt, const std::function<void()>& rest);

  [[nodiscard]] component_context& context() noexcept { return context_; }
  [[nodiscard]] const std::string& mount() const noexcept { return mount_; }
  [[nodiscard]] recipe_declarations& declared() noexcept { return declared_; }
  [[nodiscard]] leader::call_table& calls() noexcept { return calls_; }
  [[nodiscard]] leader::call_responder& responder() noexcept { return responder_; }
  [[nodiscard]] leader::leadership& lead() noexcept { return lead_; }
  [[nodiscard]] leader::restore_runner& restores() noexcept { return restores_; }
  [[nodiscard]] leader::outage_watch& outage_watch() noexcept { return outages_; }
  [[nodiscard]] const auto& gate() const noexcept { return gate_; }
  [[nodiscard]] const auto& releasing() const noexcept { return releasing_; }

private:
  // Calls.
  void on(role::recipe::call& message);
  void on(const role::recipe::cancel& message);
  void on(const role::recipe::forget& message);
  void on(const role::recipe::released& message);
  void on(const role::coordinator::policy_changed& message);
  /// Returns the answer for a call that gets no record.
  [[nodiscard]] std::optional<role::recipe::answered> screen(const role::recipe::call& message);
  void start_call(leader::open_call& call);
  void start_waiting_calls(bool at_least_one);
  /// Both return false if they have refused the attempt.
  [[nodiscard]] bool authorize(const recipe_call& attempt, bool is_page);
  [[nodiscard]] bool pass_quarantine(std::uint64_t attempt, const std::string& method);
  void run_handler(const leader::served_methods::method& method, const recipe_call& attempt);
  void send(const role::recipe::caller& to, role::recipe::answered&& answer) const;

  // Changes and outcomes.
  void on(role::coordinator::txn_applied& message);
  void on(role::coordinator::event& message);
  void on(const role::coordinator::transacted& message);

  // The mount and its terms.
  void attached(std::uint64_t client);
  void claim_mount();
  void announce_mount();
  void reconfigure(const option_values& options);
  void on(const role::broadcast::serving_changed& message);
  void on(const role::coordinator::read_done& message);
  void begin_term();
  void step_down();
  void quarantines_changed();
  void report_status(std::uint64_t token);

  /// Runs the recipe's code. An exception ends the component.
  template <class Body>
  void guarded(handler_kind kind, std::string_view name, const Body& body);
  /// The same for a hook, which runs only while the recipe serves.
  template <class Body>
  void run_hook(std::string_view name, const Body& body);

  recipe_actor& actor_;
  component_context context_;
  const std::string mount_;
  const std::string decision_prefix_;  ///< The component and the mount, for logs.
  const std::shared_ptr<const handler_owner> owner_;
  recipe_declarations declared_;
  std::size_t max_decisions_;
  std::uint64_t max_mount_bytes_;
  const role::coordinator::actor coordinator_;
  std::uint64_t client_ = 0;  ///< The coordinator's number for this actor, once it is attached.
  std::uint64_t next_token_ = 1;

  leader::recipe_report report_;
  leader::served_methods methods_;
  leader::leadership lead_;
  leader::restore_runner restores_{*this};
  leader::call_admission admission_;
  leader::call_table calls_{[this] { return elapsed_now(context_); }};
  leader::call_responder responder_;
  leader::pending_decisions decisions_;
  leader::outage_watch outages_{context_.ports.clock, context_.ports.timers, decisions_};
  /// The ids of the calls that wait for their turn, by client. Some may have ended.
  round_robin_queue<std::uint64_t, std::uint64_t> turns_;
  std::uint64_t outcomes_ = 0;  ///< Of decisions, so far.
  std::shared_ptr<const mount_guard> guard_;
  std::shared_ptr<const quarantine::recipe_gate> gate_;  ///< Null until the actor is attached.
  std::unique_ptr<quarantine::keeper> keeper_;           ///< Null without a fault board.

  std::size_t handled_ = 0;  ///< The messages and changes of the running `resume`.
  std::optional<handler_scope> message_scope_;  ///< Set while a message is handled.
  call_identity asked_by_;                      ///< The call that the running code works on.
  /// The caller of the running handler. Timers and continuations have none, because they may do the
  /// work of other callers.
  identities caller_;
  /// The parameters of the call whose handler runs, until its first decision is weighed by them.
  std::size_t unweighed_bytes_ = 0;
  std::shared_ptr<const void> releasing_;  ///< Set while `on_released` runs.
};

}  // namespace troupe::sdk::detail
