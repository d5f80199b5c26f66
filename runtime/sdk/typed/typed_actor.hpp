/// The actor behind every typed recipe.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/sdk/ensemble_clock.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "runtime/sdk/typed/change_follower.hpp"
#include "runtime/sdk/typed/running_calls.hpp"
#include "runtime/sdk/typed/session_watcher.hpp"
#include "runtime/sdk/typed/shared_results.hpp"
#include "runtime/sdk/typed/timer_driver.hpp"
#include "runtime/sdk/typed/tree_follower.hpp"
#include "runtime/sdk/typed/wait_queues.hpp"
#include "runtime/sdk/typed/woken_calls.hpp"

namespace troupe::sdk::typed {

/// Turns each call into decisions, and keeps the calls that wait. All its state is for one term as
/// leader: callers repeat their calls at the next one.
class typed_actor final : public recipe_actor, private decider {
public:
  typed_actor(caf::actor_config& config, reactor_unit& home, component_context& context,
              const blob& schema, const blob& console_page,
              std::shared_ptr<const recipe::handlers> defined);

  caf::behavior make_behavior() override;
  void on_exit() override;
  const char* name() const override { return "recipe.typed"; }

private:
  struct run_result {
    blob results;
    std::optional<txn::wait> waits_for = {};
    bool runs_again = false;
    bool changed = false;
    txn::actions after_commit = {};
    std::vector<required_grant> grants = {};
    std::string note = {};
    bool keeps_results = false;
    bool recalled = false;  ///< The results come from the retry store.
  };

  void begin(const recipe::served& method, const recipe_call& call);
  void run(running_call& call);
  void ran(std::uint64_t id, std::string_view method, const decided<run_result>& outcome);
  void refused(running_call& call, const decided<run_result>& outcome);
  void park(running_call& call);
  void unpark(running_call& call);
  void end_wait(std::uint64_t attempt);
  /// Answers an attempt with the results of the call's last run.
  void answer_attempt(const running_call& call, std::uint64_t attempt);
  void finish_call(running_call& call);
  /// Removes the attempts for which `ends` returns true, and the call with its last attempt.
  /// Returns whether the call goes on.
  template <class Predicate>
  bool end_attempts(running_call& call, Predicate ends);
  void wake_calls(std::string_view path, wake which);
  /// Runs a woken call again. Returns false if the call has ended.
  bool run_woken(std::uint64_t id);
  /// Tasks run plugin code outside decisions too, so they start only when the quarantine allows it.
  void start_tasks();
  void wake_for(const recipe_change& change);
  void on_private_change(const recipe_change& change);
  /// Returns the token of the answer.
  std::uint64_t read_changes(const std::set<std::string>& subtrees, std::optional<zxid> after);
  void take_changes(role::tree::changes& page);

  void on_leader(bool leading) override;
  void on_change(const recipe_change& change) override;
  void on_quarantine_change() override;
  void add_facts(std::vector<std::pair<std::string, std::string>>& facts) override;
  void on_cancel(std::uint64_t attempt) override;
  void on_forget(std::uint64_t attempt) override;
  void decide(std::string name, work what, completion then) override;
  timer start_timer(nanoseconds delay, std::function<void()> callback) override;
  sdk::ports& ports() override { return context().ports; }
  wall_time calendar_now() override { return sdk::calendar_now(context()); }
  wall_time elapsed_now() override { return sdk::elapsed_now(context()); }

  const std::shared_ptr<const recipe::handlers> handlers_;
  const role::tree::actor tree_;
  const std::uint64_t remembered_bytes_;
  const std::string private_root_;
  running_calls running_;
  wait_queues waiting_;
  std::optional<woken_calls> woken_;
  shared_results results_{*this};
  std::optional<timer_driver> timers_;
  std::optional<session_watcher> sessions_;
  std::optional<change_follower> changes_;
  std::optional<tree_follower> whole_tree_;
  std::vector<std::unique_ptr<leader_task>> tasks_;
  timer tasks_retry_;  ///< Runs while the start of the tasks waits.
  std::uint64_t last_token_ = 0;
  /// Of the newest question that each follower has put to the tree.
  std::uint64_t changes_token_ = 0, whole_tree_token_ = 0;
};

}  // namespace troupe::sdk::typed
