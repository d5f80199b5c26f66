/// The actor behind every typed recipe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <troupe/roles/findings.hpp>
#include <troupe/sdk/ensemble_clock.hpp>
#include <troupe/sdk/typed_recipe.hpp>

#include "runtime/sdk/typed/call_runner.hpp"
#include "runtime/sdk/typed/change_follower.hpp"
#include "runtime/sdk/typed/session_watcher.hpp"
#include "runtime/sdk/typed/timer_driver.hpp"
#include "runtime/sdk/typed/tree_follower.hpp"
#include "runtime/sdk/versions/upgrader.hpp"

namespace troupe::sdk::typed {

/// Runs a recipe's typed handlers as decisions. All its state is for one term as leader: callers
/// repeat their calls at the next one.
class typed_actor final : public recipe_actor, public decider {
public:
  typed_actor(caf::actor_config& config, reactor_unit& home, component_context& context,
              const blob& schema, const blob& console_page,
              std::shared_ptr<const recipe::handlers> defined);

  caf::behavior make_behavior() override;
  void on_exit() override;
  const char* name() const override { return "recipe.typed"; }

  using findings_reader = std::function<void(std::vector<health::ensemble_finding>)>;
  void read_findings(findings_reader then);

private:
  struct findings_request {
    findings_reader then;
    timer delivery = {};
  };

  void take_findings(role::findings::report& report);
  void begin(std::size_t method_index, const recipe_call& call);
  /// Submits one run of the call's handler.
  void decide_call(const leader::open_call& open);
  /// Tasks run plugin code outside decisions too, so they start only when the quarantine allows it.
  void start_tasks();
  void read_data_version(versions::upgrader::on_reading then);
  void on_private_change(const recipe_change& change);
  /// Returns the token of the answer.
  std::uint64_t read_changes(const std::set<std::string>& subtrees, std::optional<zxid> after);
  void take_changes(role::tree::changes& page);

  void on_leader(bool leading) override;
  void on_change(const recipe_change& change) override;
  void on_quarantine_change() override;
  void add_facts(std::vector<std::pair<std::string, std::string>>& facts) override;
  void on_cancel(std::uint64_t attempt) override;
  void decide(std::string name, work what, completion then) override;
  timer start_timer(nanoseconds delay, std::function<void()> callback) override;
  sdk::ports& ports() override { return context().ports; }
  wall_time calendar_now() override { return sdk::calendar_now(context()); }
  wall_time elapsed_now() override { return sdk::elapsed_now(context()); }

  const std::shared_ptr<const recipe::handlers> handlers_;
  const std::shared_ptr<const versions::mount_versions> versions_;
  const role::tree::actor tree_;
  const std::string private_root_;
  const std::shared_ptr<const leader::line_place> last_place_;
  std::optional<call_runner> runner_;
  std::optional<versions::upgrader> upgrader_;
  std::optional<timer_driver> timers_;
  std::optional<session_watcher> sessions_;
  std::optional<change_follower> changes_;
  std::optional<tree_follower> whole_tree_;
  std::vector<std::unique_ptr<leader_task>> tasks_;
  timer tasks_retry_;  ///< Runs while the start of the tasks waits.
  std::map<std::uint64_t, findings_request> findings_requests_;  ///< By token.
  std::uint64_t last_token_ = 0;
  /// Of the newest question that each follower has put to the tree.
  std::uint64_t changes_token_ = 0, whole_tree_token_ = 0;
};

}  // namespace troupe::sdk::typed
