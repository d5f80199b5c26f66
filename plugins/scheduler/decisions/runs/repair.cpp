#include "decisions/runs/repair.hpp"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include <troupe/base/check.hpp>

#include "decisions/runs/bulk.hpp"
#include "decisions/runs/deleting.hpp"
#include "decisions/runs/repair_rules.hpp"
#include "decisions/runs/runs.hpp"
#include "decisions/tasks/settle.hpp"

namespace scheduler {
namespace {

/// The planner's input for one task of the job's definition and its items.
struct task_survey {
  task_record record;
  std::string started;  ///< The task or an item, if it has left BLOCKED and has not ended.
  std::array<std::size_t, repair_steps> repeated{};  ///< How many tasks each step would repeat.
};

bool is_under_way(const task_record& task) {
  if (is_over(task.state)) return false;
  const auto state = task.state == task_state::paused ? task.before : task.state;
  return state != task_state::blocked || task.expanded;
}

bool is_marked_success(const task_record& task) {
  return task.state == task_state::succeeded && task.why == reason::marked_success;
}

/// Reads a task without keeping it in the transaction context, which would encode it again.
task_record read_for_repair(book& with, const task_name& name) {
  const auto path = with.paths().task(name);
  const auto node = with.tree().node(path);
  if (!node) {
    refuse(troupe::error_code::no_node,
           "run " + name.run +
               " is moving to the history, and some of its tasks are deleted; start a new run");
  }
  task_record task;
  if (!decode(node->data.view(), task)) refuse_unreadable(path);
  return task;
}

task_survey survey_task(book& with, const task_name& name) {
  task_survey survey;
  survey.record = read_for_repair(with, name);
  const auto note = [&](const task_name& part, const task_record& task, const task_record* group) {
    if (is_under_way(task)) survey.started = part.task;
    for (std::size_t step = 0; step < repair_steps; ++step)
      survey.repeated.at(step) += is_repeated(static_cast<repair_step>(step), task, group) ? 1 : 0;
  };
  note(name, survey.record, nullptr);
  for (std::uint32_t i = 0; i < survey.record.items; ++i) {
    const auto item = item_name(name, i);
    note(item, read_for_repair(with, item), &survey.record);
  }
  return survey;
}

run_record& repairable_run(book& with, const std::string& job, const std::string& run) {
  auto* record = with.run(job, run);
  if (record == nullptr) {
    refuse(troupe::error_code::no_node,
           "there is no run " + run +
               ", or it has moved to the history; `troupe tasks runs` lists the runs");
  }
  refuse_during_bulk(with, job, run);
  if (is_being_deleted(with, job, run)) {
    refuse(troupe::error_code::no_node,
           "job \"" + job +
               "\" is being deleted; when it is gone, define it again and start a new run");
  }
  return *record;
}

/// The plan of one repair. Nothing changes until `start`.
class repair_planner {
public:
  repair_planner(book& with, std::string job, std::string run)
      : with_(with), job_(std::move(job)), run_name_(std::move(run)),
        run_(repairable_run(with, job_, run_name_)), known_(&with.definition(job_, run_.revision)),
        plan_(tasks().size(), repair_step::keep) {
    with.commit();
    for (const auto& task : tasks())
      surveys_.push_back(survey_task(with, {job_, run_name_, task.name}));
  }

  /// Plans with the job's current definition, if that fits.
  void use_latest() {
    const auto newest = with_.job(job_)->revision;
    if (newest == run_.revision) return;
    const auto& latest = with_.definition(job_, newest);
    if (const auto change = graph_difference(tasks(), latest.job.tasks); !change.empty()) {
      refuse(troupe::error_code::bad_arguments,
             "revision " + std::to_string(newest) + " of job \"" + job_ + "\" does not fit run " +
                 run_name_ + ", which has revision " + std::to_string(run_.revision) + ": " +
                 change + "; rerun without --latest, or start a new run");
    }
    // The ready index, the pools and the workers count started tasks by their definitions.
    for (const auto& survey : surveys_)
      refuse_if_started(survey, "--latest changes its definition");
    known_ = &latest;
    new_revision_ = newest;
  }

  void plan_unsuccessful() {
    std::ranges::fill(plan_, repair_step::unsuccessful);
    if (!with_.tree().has_level(troupe::feature_level::v0_4)) return;
    std::vector<bool> stale(plan_.size());
    for (const auto i : upstream_first(*known_)) {
      const auto& task = surveys_[i].record;
      if (stale[i] && surveys_[i].started.empty() && !is_marked_success(task)) {
        if (has_stale_items(i)) {
          plan_[i] = repair_step::new_items;
        } else if (task.state == task_state::succeeded || task.expanded) {
          plan_[i] = repair_step::all;
        }
      }
      if (!is_repeated(plan_[i], task, nullptr)) continue;
      for (const auto next : known_->downstream[i]) {
        // `one_success` did not wait for a task that has failed.
        stale[next] = stale[next] || task.state == task_state::succeeded ||
                      tasks()[next].rule != dependency_rule::one_success ||
                      tasks()[next].each_of == tasks()[i].name;
      }
    }
  }

  void plan_from(const task_name& name) {
    const auto root = index_of(name);
    if (name.task != tasks()[root].name) {
      plan_item(name, root);
    } else {
      refuse_if_started(surveys_[root], "the rerun would repeat it");
      refuse_if_skipped_again(root);
      plan_[root] = repair_step::all;
    }
    plan_below(root, [&](std::uint32_t i) {
      refuse_if_started(surveys_[i], "the rerun would repeat it");
      return has_stale_items(i) ? repair_step::new_items : repair_step::all;
    });
  }

  void plan_resolution(const task_name& name, task_state to) {
    const auto root = index_of(name);
    const task_name group{job_, run_name_, tasks()[root].name};
    first_.push_back(name);
    if (name == group) {
      plan_[root] =
          to == task_state::succeeded ? repair_step::succeed_items : repair_step::skip_items;
    } else if (surveys_[root].record.state == task_state::dead) {
      first_.push_back(group);
    } else {
      return;
    }
    plan_below(root, [&](std::uint32_t i) {
      const bool was_skipped = is_repeated(repair_step::skipped, surveys_[i].record, nullptr);
      return was_skipped ? repair_step::skipped : repair_step::keep;
    });
  }

  [[nodiscard]] std::size_t count() const {
    auto count = first_.size();
    for (std::size_t i = 0; i < plan_.size(); ++i)
      count += surveys_[i].repeated.at(static_cast<std::size_t>(plan_[i]));
    return count;
  }

  /// Stores the plan, which freezes the run. The caller does the first batch.
  void start() {
    if (new_revision_ != 0) run_.revision = new_revision_;
    run_.withdrawn = false;
    reactivate_run(with_, job_, run_name_, run_);
    bulk_record bulk{bulk_phase::reset};
    if (std::ranges::any_of(plan_, [](auto step) { return step != repair_step::unsuccessful; }))
      bulk.plan = plan_;
    with_.set_bulk(job_, run_name_, std::move(bulk));
    for (const auto& name : first_)
      reset_task(with_, name, *with_.task(name));
  }

private:
  [[nodiscard]] const std::vector<task_definition>& tasks() const { return known_->job.tasks; }

  /// Returns the position of the task, or of an item's group, in the definition.
  std::uint32_t index_of(const task_name& name) {
    const auto* task = with_.task(name);
    if (task == nullptr) {
      refuse(troupe::error_code::no_node,
             "there is no task " + entry_of(name) + "; `troupe tasks explain` lists the tasks");
    }
    if (task->definition >= plan_.size()) refuse_unreadable(with_.paths().task(name));
    return task->definition;
  }

  /// Whether the task has the items of a source that is repeated. The source is planned already.
  [[nodiscard]] bool has_stale_items(std::uint32_t group) const {
    const auto& record = surveys_[group].record;
    if (tasks()[group].each_of.empty() || (record.items == 0 && !record.expanded)) return false;
    const auto source = std::ranges::find(tasks(), tasks()[group].each_of, &task_definition::name);
    const auto i = static_cast<std::size_t>(source - tasks().begin());
    return is_repeated(plan_.at(i), surveys_.at(i).record, nullptr);
  }

  /// Asks `choose` for the step of each task below `root`. A path ends at a task that is kept.
  template <class Choose>
  void plan_below(std::uint32_t root, Choose choose) {
    std::vector<bool> reached(plan_.size());
    for (const auto i : upstream_first(*known_)) {
      if (reached[i]) plan_[i] = choose(i);
      if (i != root && plan_[i] == repair_step::keep) continue;
      for (const auto next : known_->downstream[i])
        reached[next] = true;
    }
  }

  /// The group waits for this item again, and keeps its other items.
  void plan_item(const task_name& name, std::uint32_t group) {
    const auto& record = surveys_[group].record;
    if (!record.expanded || !is_over(with_.task(name)->state)) {
      refuse(troupe::error_code::bad_arguments,
             "the task " + entry_of(name) + " has not run to its end; wait for it, or rerun \"" +
                 tasks()[group].name + "\" as a whole");
    }
    first_.push_back(name);
    if (is_over(record.state)) first_.push_back({job_, run_name_, tasks()[group].name});
  }

  void refuse_if_started(const task_survey& survey, const std::string& conflict) const {
    if (survey.started.empty()) return;
    refuse(troupe::error_code::bad_arguments,
           "the task " + entry_of({job_, run_name_, survey.started}) + " has not ended, and " +
               conflict + "; let it finish, or cancel it");
  }

  void refuse_if_skipped_again(std::uint32_t root) const {
    upstream_counts counts{static_cast<std::uint32_t>(tasks()[root].upstream.size()), 0, 0, 0};
    std::string obstacle;
    for (std::size_t i = 0; i < tasks().size(); ++i) {
      const auto state = surveys_[i].record.state;
      if (!is_over(state) || std::ranges::count(known_->downstream[i], root) == 0) continue;
      counts.add(state);
      if (state != task_state::succeeded && (obstacle.empty() || state != task_state::skipped))
        obstacle = "\"" + tasks()[i].name + "\" is " + std::string{to_string(state)};
    }
    if (judge(tasks()[root].rule, counts) != readiness::skip) return;
    refuse(troupe::error_code::bad_arguments, "the task \"" + tasks()[root].name +
                                                  "\" would be skipped, because " + obstacle +
                                                  "; rerun that task instead");
  }

  book& with_;
  const std::string job_, run_name_;
  run_record& run_;
  const known_job* known_;
  std::uint32_t new_revision_ = 0;  ///< 0: the run keeps its revision.
  std::vector<task_survey> surveys_;
  std::vector<repair_step> plan_;
  std::vector<task_name> first_;  ///< Tasks that are reset apart from the plan, before it.
};

}  // namespace

std::size_t rerun(book& with, const std::string& job, const std::string& run,
                  const rerun_options& options) {
  repair_planner planner{with, job, run};
  if (options.latest) planner.use_latest();
  if (options.task.empty()) {
    planner.plan_unsuccessful();
  } else {
    with.tree().require_level(troupe::feature_level::v0_4, "rerunning a single task");
    planner.plan_from({job, run, options.task});
  }
  const auto count = planner.count();
  if (count == 0) return 0;
  planner.start();
  continue_bulk(with, job, run);
  return count;
}

void resolve_dead_task(book& with, const task_name& name, task_state to) {
  TROUPE_CHECK(with.task(name)->state == task_state::dead, "a task that is not dead is resolved");
  with.tree().require_level(troupe::feature_level::v0_4, "skipping or marking a dead task");
  repair_planner planner{with, name.job, name.run};
  planner.plan_resolution(name, to);
  planner.start();
  end_by_request(with, name, *with.task(name), to);
  settle(with);
  continue_bulk(with, name.job, name.run);
}

}  // namespace scheduler
