/// The component: a thin actor around the decisions.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <troupe/roles/overview.hpp>
#include <troupe/sdk/recipe.hpp>

#include "bulk_queue.hpp"
#include "decisions/nodes/ready_index.hpp"
#include "decisions/work.hpp"
#include "decisions/workers/batch_turns.hpp"
#include "job_monitor.hpp"
#include "methods.hpp"
#include "numbers.hpp"
#include "zone_reader.hpp"

namespace scheduler {

class alert_sender;

/// Serves the interface Scheduler, and does on the leader what is to be done: one decision at a
/// time for everything that came up during the last one, so that many steps share a transaction.
class scheduler_actor final : public troupe::sdk::recipe_actor {
public:
  scheduler_actor(caf::actor_config& config, troupe::sdk::reactor_unit& home,
                  troupe::sdk::component_context& context);
  ~scheduler_actor() override;

  caf::behavior make_behavior() override;
  void on_exit() override;
  const char* name() const override { return "recipe.scheduler"; }

protected:
  void on_leader(bool leading) override;
  void on_change(const troupe::sdk::recipe_change& change) override;
  void on_policy_change() override;
  void on_cancel(std::uint64_t call) override;
  void on_forget(std::uint64_t call) override;
  void add_facts(std::vector<std::pair<std::string, std::string>>& facts) override;

private:
  using method = const served_call*;

  struct planned_call {
    troupe::sdk::recipe_call call;
    method served = nullptr;
    call_plan plan;
  };

  /// A worker that waits for something new in its inbox.
  struct waiting_poll {
    planned_call what;
    troupe::sdk::timer limit;
    bool looking = false;  ///< a decision is under way that looks into the inbox
    bool again = false;    ///< something has changed since that began
    bool last = false;     ///< the time is over: it is answered whatever there is
  };

  void serve_all();
  /// Now, or when the beginning is done.
  void handle(const troupe::sdk::recipe_call& call, method how);
  auto decision_for(const planned_call& planned);
  void decide(const planned_call& planned);
  void poll(const planned_call& planned);
  /// Finds the trigger component, which a reload may have added, and then decides the call.
  void find_triggers(const planned_call& planned);
  void take_overview(const troupe::role::overview::report& report);

  /// Counts what a decision did, and logs what people should hear of.
  void tell(const tally& seen);
  /// Forgets what the metrics and findings show. A new leader reads it from the tree.
  void restart_surveys(bool leading);
  void survey_all_jobs();
  /// Reads the health of `unsurveyed_` after a pause, so that many changes share a decision.
  void survey_soon();
  void survey();
  /// Shows the workers and waiting tasks that a batch has seen. If that was not all, counts them.
  void show_batch(const batch_reply& batch);
  void census_soon();
  void take_census(const census& so_far);
  /// Logs what is tried again several times a second: once, as long as the reason stays the same.
  void complain(const char* event, troupe::error_code error, std::string why);
  [[nodiscard]] std::shared_ptr<const settings> common();
  /// Reads the zones that are not known yet. `done` gets a reason for each unreadable one.
  void learn_zones(std::vector<std::string> names,
                   std::function<void(const std::vector<std::string>&)> done);
  /// Later calls wait too, so that all keep their order.
  void await_zone(const troupe::sdk::recipe_call& call, method how, const std::string& zone);

  void begin();
  void find_jobs();
  void read_zones(std::vector<std::string> jobs);
  /// After a clock step, fires the jobs behind `after_job` whose timers no longer fit the calendar.
  void review_schedules(const std::string& after_job);
  void look_into(std::shared_ptr<const std::vector<std::string>> inboxes, inbox_place from);
  void look_into_all_inboxes();
  /// What cannot be read, or cannot be done, is passed over from now on. False if that is not the
  /// trouble, or helps no more.
  bool put_aside(troupe::error_code error, const std::string& why, const std::string& path);
  bool put_scope_aside(const std::string& scope, const std::string& why);
  void changed_aside(const std::string& path);
  void take_back(const std::set<std::string>& scopes);
  /// What could not be done, although all could be read, is tried again now and then.
  void try_again();
  /// Begins a decision, if there is something to do and none is under way.
  void pump();
  [[nodiscard]] work take_work();
  void take_many(work& what);
  void take_one(work& what);
  [[nodiscard]] bool take_assignment();
  /// Something is to be done, beside what takes much.
  [[nodiscard]] bool is_busy() const;
  [[nodiscard]] bool is_something_large() const;
  void worked(const work& what, const troupe::sdk::decided<work_done>& outcome);
  void failed(const work& what, troupe::error_code error, const std::string& why,
              const std::string& path);
  void bulk_failed(const run_name& run, troupe::error_code error, const std::string& why,
                   const std::string& path);
  void look_again(std::uint64_t call, bool last);
  void wait_for_timer(std::optional<duration> wait);
  void compact_later();
  void balance_later();
  void preempt_later();
  void measure_later();
  void measure();
  void changed_worker(std::string_view rest, bool deleted);
  void changed_inbox(std::string_view rest, bool deleted);

  const layout paths_;
  const batch_limits limits_;
  const ageing growth_;
  const duration keep_;
  const duration patience_;  ///< with workers that do not begin; 0: endless
  const bool may_preempt_;
  const std::size_t max_log_bytes_;
  std::shared_ptr<definition_cache> definitions_;
  const std::shared_ptr<worker_logins> logins_ = std::make_shared<worker_logins>();
  std::shared_ptr<const zone_table> zones_;
  zone_reader zone_reader_{context().ports.workers, [this](std::function<void()> callback) {
                             return after({}, std::move(callback));
                           }};
  bool awaits_zone_ = false;  ///< Calls go to `early_` meanwhile.
  std::vector<std::pair<troupe::sdk::recipe_call, method>> early_;  ///< calls before `ready_`
  std::set<std::string> aside_;                                     ///< scopes
  std::set<std::string> failing_;           ///< those of them that could be read
  std::shared_ptr<const settings> common_;  ///< made of these when it is needed
  bool ready_ = false;                      ///< the beginning is done
  bool working_ = false;                    ///< a decision is under way
  bool alone_ = false;                      ///< the last one was of those that take much
  std::size_t careful_ = 0;                 ///< one failed: so many things one at a time
  std::size_t turn_ = 0;                    ///< of these, whose kind comes first
  bool left_ = false;                       ///< some of these could not be done even so
  std::string complaint_;                   ///< the last one; empty: all goes well
  std::set<std::string> came_, fire_;
  std::map<std::string, std::string> gone_;  ///< workers, and how far their inboxes were seen to
  std::map<std::string, compact_place> compact_;  ///< jobs, and how far that has got
  std::set<std::pair<std::string, std::string>> reports_;
  bool time_ = false, assign_ = false, balance_ = false, preempt_ = false;
  bool stuck_ = false;  ///< some tasks fit no worker when that was last tried
  batch_turns turns_;
  bulk_queue bulk_;
  std::string balanced_;
  duration clock_offset_ = 0;  ///< The offset for which the schedules were last reviewed.
  troupe::sdk::timer reviewing_;
  queue_age measured_;  ///< so far
  std::map<std::uint64_t, waiting_poll> polls_;
  troupe::sdk::timer timer_, compacting_, balancing_, preempting_, measuring_, retry_, looking_;
  const numbers numbers_;
  job_monitor job_monitor_;
  std::set<std::string> unsurveyed_;  ///< Jobs that have changed since `job_monitor_` got them.
  bool surveying_ = false, counting_ = false;  ///< A survey or census is planned or under way.
  bool is_batch_partial_ = false;              ///< The newest batch has not seen everything.
  bool is_census_stale_ = false;               ///< There was a batch after the census began.
  troupe::sdk::timer survey_timer_, census_timer_;
  std::map<std::uint64_t, planned_call> awaiting_overview_;  ///< By the number of the call.
  announcement_route announcements_;
  troupe::monotonic_time route_expiry_{};  ///< Until then, a mount in `announcements_` is reused.
  std::unique_ptr<alert_sender> alerts_;  ///< null if nobody wants to be told
};

}  // namespace scheduler
