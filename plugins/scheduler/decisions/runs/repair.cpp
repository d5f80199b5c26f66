#include "decisions/runs/repair.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>
#include <vector>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

#include "core/cron/dates.hpp"
#include "core/runs/repair_plan.hpp"
#include "decisions/nodes/backlog_store.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/runs/admitting.hpp"
#include "decisions/runs/bulk.hpp"
#include "decisions/runs/ending.hpp"
#include "decisions/tasks/successors.hpp"

namespace scheduler {
namespace {

/// What a repair has to know about one task of the job's definition and its items.
struct task_survey {
  std::string started;                               ///< The task or an item, if it is under way.
  std::string started_item;                          ///< An item that is under way.
  std::array<std::size_t, repair_steps> repeated{};  ///< How many tasks each step would repeat.
};

/// Reads a task without keeping it in the transaction context, which would encode it again.
task_record read_for_repair(book& with, const task_name& name) {
  const auto stored = stored_task(with.tree(), with.paths(), name);
  if (!stored) {
    refuse(
        troupe::error_code::no_node,
        troupe::formatted(
            "run {} is moving to the history, and some of its tasks are deleted; start a new run",
            name.run));
  }
  task_record task;
  if (!decode(stored->view(), task)) refuse_unreadable(with.task_znode(name));
  return task;
}

task_survey survey_task(book& with, const task_name& name, const task_record& record) {
  task_survey survey;
  const auto note = [&](const task_name& part, const task_record& task, const task_record* group) {
    if (is_under_way(task)) survey.started = part.task;
    if (is_under_way(task) && group != nullptr) survey.started_item = part.task;
    for (std::size_t step = 0; step < repair_steps; ++step)
      survey.repeated.at(step) += is_repeated(static_cast<repair_step>(step), task, group) ? 1 : 0;
  };
  note(name, record, nullptr);
  for (std::uint32_t i = 0; i < record.items; ++i) {
    const auto item = item_name(name, i);
    note(item, read_for_repair(with, item), &record);
  }
  return survey;
}

run_record& repairable_run(book& with, const std::string& job, const std::string& run) {
  auto* record = with.run(job, run);
  if (record == nullptr) {
    refuse_if_in_backlog(with, job, run);
    refuse(troupe::error_code::no_node,
           troupe::formatted("there is no run {}, or it has moved to the history; `troupe tasks "
                             "runs` lists the runs",
                             run));
  }
  refuse_during_bulk(with, job, run);
  if (is_being_deleted(with, job, run)) {
    refuse(troupe::error_code::no_node,
           troupe::formatted(
               "job \"{}\" is being deleted; when it is gone, define it again and start a new run",
               job));
  }
  return *record;
}

/// Reads a run for `plan_repair`, and checks and stores the plan. Nothing changes until `start`.
class run_repair {
public:
  run_repair(book& with, std::string job, std::string run)
      : with_(with), job_(std::move(job)), run_name_(std::move(run)),
        run_(repairable_run(with, job_, run_name_)), known_(&with.definition(job_, run_.revision)) {
    with.commit();
    for (const auto& task : tasks()) {
      const task_name name{job_, run_name_, task.name};
      records_.push_back(read_for_repair(with, name));
      surveys_.push_back(survey_task(with, name, records_.back()));
    }
  }

  /// Plans with the job's current definition, if that fits.
  void use_latest() {
    const auto newest = with_.job(job_)->revision;
    if (newest == run_.revision) return;
    const auto& latest = with_.definition(job_, newest);
    if (const auto change = graph_difference(tasks(), latest.job.tasks); !change.empty()) {
      refuse(troupe::error_code::bad_arguments,
             troupe::formatted("revision {} of job \"{}\" does not fit run {}, which has revision "
                               "{}: {}; rerun without --latest, or start a new run",
                               newest, job_, run_name_, run_.revision, change));
    }
    // The ready index, the pools and the workers count started tasks by their definitions.
    for (const auto& survey : surveys_)
      refuse_if_started(survey.started, "--latest changes its definition");
    known_ = &latest;
    new_revision_ = newest;
  }

  void plan_from(const task_name& name) {
    repair_request request{repair_kind::from_task, index_of(name)};
    if (name.task != tasks()[request.root].name) {
      plan_item(name, request.root);
    } else {
      refuse_if_skipped_again(request.root);
      refuse_if_items_are_lost(request.root);
      request.root_step = repair_step::all;
    }
    plan(request);
  }

  void plan_rerun(const rerun_options& options) {
    if (options.latest) use_latest();
    if (options.task.empty()) return plan({});
    plan_from({job_, run_name_, options.task});
  }

  /// Begins the planned rerun, and returns the number of tasks that it repeats.
  std::size_t rerun(const rerun_options& options) {
    const auto repeated = count();
    if (repeated > 0) start(options);
    if (options.now) release_run(with_, job_, run_name_);
    if (repeated > 0) continue_bulk(with_, job_, run_name_);
    return repeated;
  }

  void plan_resolution(const task_name& name, task_state to) {
    const auto root = index_of(name);
    repair_request request{repair_kind::resolve, root, repair_step::keep, records_[root].state};
    first_.push_back(name);
    if (name.task == tasks()[root].name) {
      request.root_state = to;
      request.root_step =
          to == task_state::succeeded ? repair_step::succeed_items : repair_step::skip_items;
    } else if (records_[root].state == task_state::dead) {
      auto items = records_[root].upstream;
      items.take_back(task_state::dead);
      items.add(to);
      request.root_state = state_of_group(items);
      first_.push_back({job_, run_name_, tasks()[root].name});
    }
    plan(request);
  }

  /// Repeats a task in any state, and the tasks that have run on its outcome.
  void plan_repeat(const task_name& name) {
    plan({repair_kind::resolve, index_of(name), repair_step::all});
  }

  [[nodiscard]] std::size_t count() const {
    auto count = first_.size();
    for (std::size_t i = 0; i < surveys_.size(); ++i)
      count += surveys_[i].repeated.at(static_cast<std::size_t>(plan_.steps[i]));
    return count;
  }

  /// Stores the plan, which freezes the run. The caller does the first batch.
  void start(const rerun_options& options) {
    if (is_before_start_time()) {
      if (!options.now) refuse_early_start();
      run_.due = with_.now();
    }
    if (new_revision_ != 0) run_.revision = new_revision_;
    run_.withdrawn = false;
    run_.repaired_by = options.user;
    admit_repair(with_, job_, run_name_, options.now);
    bulk_record bulk{bulk_phase::reset};
    const auto& steps = plan_.steps;
    if (std::ranges::any_of(steps, [](auto step) { return step != repair_step::unsuccessful; }))
      bulk.plan = steps;
    with_.set_bulk(job_, run_name_, std::move(bulk));
    for (const auto i : plan_.stale_groups)
      with_.task({job_, run_name_, tasks()[i].name})->stale = true;
    for (const auto& name : first_)
      reset_task(with_, name, *with_.task(name));
  }

private:
  [[nodiscard]] const std::vector<task_definition>& tasks() const { return known_->job.tasks; }

  /// Whether the run was cancelled in the backlog, and its start time has not come yet.
  [[nodiscard]] bool is_before_start_time() const {
    return run_.cause == run_cause::request && run_.repaired == 0 &&
           run_.due > std::max(run_.begun, with_.now());
  }

  [[noreturn]] void refuse_early_start() const {
    const auto words = troupe::formatted("{} {}", job_, run_name_);
    refuse(troupe::error_code::bad_arguments,
           troupe::formatted("run {} was cancelled before its start time {}, which has not come; "
                             "`troupe tasks rerun {} --now` starts it early, or use `troupe tasks "
                             "delete {}` and start it again with a start time",
                             run_name_, local_time_text({}, run_.due), words, words));
  }

  /// Returns the position of the task, or of an item's group, in the definition.
  std::uint32_t index_of(const task_name& name) {
    const auto* task = with_.task(name);
    if (task == nullptr) {
      refuse(troupe::error_code::no_node,
             troupe::formatted("there is no task {}; `troupe tasks explain` lists the tasks",
                               entry_of(name)));
    }
    if (task->definition >= records_.size()) refuse_unreadable(with_.paths().task(name));
    return task->definition;
  }

  void plan(const repair_request& request) {
    plan_ = plan_repair(known_->graph, records_, request);
    for (std::size_t i = 0; i < surveys_.size(); ++i) {
      if (request.kind == repair_kind::from_task && plan_.steps[i] != repair_step::keep)
        refuse_if_started(surveys_[i].started, "the rerun would repeat it");
      if (deletes_items(plan_.steps[i]))
        refuse_if_started(surveys_[i].started_item, "the repair would replace it");
    }
  }

  /// The group waits for this item again, and keeps its other items.
  void plan_item(const task_name& name, std::uint32_t group) {
    const auto& record = records_[group];
    if (record.stale) {
      refuse(troupe::error_code::bad_arguments,
             troupe::formatted("a repair has repeated the inputs of \"{}\"; rerun it as a whole",
                               tasks()[group].name));
    }
    if (!record.expanded || !is_over(with_.task(name)->state)) {
      refuse(troupe::error_code::bad_arguments,
             troupe::formatted(
                 "the task {} has not run to its end; wait for it, or rerun \"{}\" as a whole",
                 entry_of(name), tasks()[group].name));
    }
    first_.push_back(name);
    if (is_over(record.state)) first_.push_back({job_, run_name_, tasks()[group].name});
  }

  void refuse_if_started(const std::string& started, const std::string& conflict) const {
    if (started.empty()) return;
    refuse(troupe::error_code::bad_arguments,
           troupe::formatted("the task {} has not ended, and {}; let it finish, or cancel it",
                             entry_of({job_, run_name_, started}), conflict));
  }

  void refuse_if_skipped_again(std::uint32_t root) const {
    const auto read = [&](std::uint32_t i) { return standing_of(records_[i]); };
    if (derive_readiness(known_->graph, root, read) != readiness::skip) return;
    std::string obstacle;
    for (const auto i : known_->graph.nodes[root].upstream) {
      const auto state = records_[i].state;
      if (!is_over(state) || state == task_state::succeeded) continue;
      if (obstacle.empty() || state != task_state::skipped)
        obstacle = troupe::formatted("\"{}\" is {}", tasks()[i].name, to_string(state));
    }
    refuse(
        troupe::error_code::bad_arguments,
        troupe::formatted("the task \"{}\" would be skipped, because {}; rerun that task instead",
                          tasks()[root].name, obstacle));
  }

  /// Releases before 0.5.0 discarded the items of a task that was marked as succeeded.
  void refuse_if_items_are_lost(std::uint32_t root) const {
    const auto source = known_->graph.nodes[root].source;
    if (!source || records_[*source].why != reason::completed) return;
    if (records_[root].why != reason::marked_success || records_[root].items > 0) return;
    refuse(troupe::error_code::bad_arguments,
           troupe::formatted("the task \"{}\" has no items; rerun their source \"{}\" instead",
                             tasks()[root].name, tasks()[*source].name));
  }

  book& with_;
  const std::string job_, run_name_;
  run_record& run_;
  const known_job* known_;
  std::uint32_t new_revision_ = 0;  ///< 0: the run keeps its revision.
  std::vector<task_survey> surveys_;
  std::vector<task_record> records_;
  repair_plan plan_;
  std::vector<task_name> first_;  ///< Tasks that are reset apart from the plan, before it.
};

void repeat_premature_task(book& with, const task_name& name) {
  std::optional<run_repair> repair;
  try {
    repair.emplace(with, name.job, name.run).plan_repeat(name);
  } catch (const troupe::decision_refused& refusal) {
    with.seen.notices.push_back(
        {"scheduler_task_ran_early", name.job, name.run, name.task, refusal.what()});
    return;
  }
  repair->start({.user = with.run(name.job, name.run)->repaired_by});
  continue_bulk(with, name.job, name.run);
}

}  // namespace

void repeat_premature_tasks(book& with, const task_name& input) {
  if (is_frozen(with, input.job, input.run) || is_being_deleted(with, input.job, input.run)) return;
  const auto& run = *with.run(input.job, input.run);
  const auto& known = with.definition(input.job, run.revision);
  const auto index = with.task(input)->definition;
  const auto* whole = with.task({input.job, input.run, known.job.tasks.at(index).name});
  if (run.withdrawn || whole == nullptr || is_over(whole->state)) return;
  if (whole->expanded && whole->upstream.over() + 1 < whole->items) return;
  for (const auto next : known.downstream[index]) {
    const auto& node = known.graph.nodes[next];
    if (node.rule == dependency_rule::one_success && node.source != index) continue;
    const task_name name{input.job, input.run, known.job.tasks[next].name};
    const auto* task = with.task(name);
    if (task == nullptr || task->stale) continue;
    if (is_under_way(*task) ||
        (task->state == task_state::succeeded && task->why != reason::marked_success))
      repeat_premature_task(with, name);
  }
}

std::size_t rerun(book& with, const std::string& job, const std::string& run,
                  const rerun_options& options) {
  run_repair repair{with, job, run};
  repair.plan_rerun(options);
  return repair.rerun(options);
}

std::optional<std::string> try_rerun(book& with, const std::string& job, const std::string& run,
                                     const rerun_options& options) {
  with.commit();  // A refused write must end the decision.
  std::optional<run_repair> repair;
  try {
    repair.emplace(with, job, run).plan_rerun(options);
  } catch (const troupe::decision_refused& refusal) {
    return refusal.what();
  }
  repair->rerun(options);
  return std::nullopt;
}

void resolve_dead_task(book& with, const task_name& name, task_state to,
                       const rerun_options& options) {
  TROUPE_CHECK(with.task(name)->state == task_state::dead, "a task that is not dead is resolved");
  run_repair repair{with, name.job, name.run};
  repair.plan_resolution(name, to);
  repair.start(options);
  if (options.now) release_run(with, name.job, name.run);
  end_by_request(with, name, *with.task(name), to);
  settle(with);
  continue_bulk(with, name.job, name.run);
}

}  // namespace scheduler
