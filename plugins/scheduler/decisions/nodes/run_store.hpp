/// The records of runs and tasks, and the parameters of runs, within one decision.
///
/// From level 9, the znode of a run with one task also holds that task and the run's parameters,
/// while they are small. Otherwise they are its children. They only ever move out of that znode, so
/// one job can have runs of all layouts. The limits keep a pass over a thousand runs short, and a
/// rewrite of all of them within one transaction.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/decision.hpp>

#include "codec/run_codec.hpp"
#include "core/znodes/layout.hpp"
#include "decisions/nodes/table.hpp"
#include "decisions/nodes/work_budget.hpp"

namespace scheduler {

inline constexpr std::size_t max_embedded_task_bytes = 2'048, max_embedded_parameter_bytes = 1'024;

/// Returns the encoded record of a task as the tree has it. Nothing if there is no such task, or if
/// it would be in the znode of a corrupt run.
std::optional<troupe::blob> stored_task(troupe::tree_view& tree, const layout& paths,
                                        const task_name& name);

/// `book` describes the functions. Pointers stay valid when a task moves to its own znode.
///
/// Invariant: a run's znode that holds a task has no other task below it, once it is committed.
class run_store {
public:
  run_store(troupe::decision_tree& tree, const layout& paths, work_budget& budget)
      : tree_(tree), paths_(paths), budget_(budget) {}

  run_record* run(std::string_view job, std::string_view name);
  task_record* task(const task_name& name);
  std::string parameters(std::string_view job, std::string_view name);

  std::vector<std::string> parts(const std::string& job, const std::string& name);
  std::vector<std::string> task_names(const std::string& job, const std::string& name,
                                      const std::string& after, std::size_t limit);
  std::string task_znode(const task_name& name);
  std::string parameters_znode(std::string_view job, std::string_view name);
  [[nodiscard]] record_zxids run_zxids(std::string_view job, std::string_view name) const;
  std::optional<troupe::zxid> creation(std::string_view job, std::string_view name);
  [[nodiscard]] record_zxids task_zxids(const task_name& name) const;
  [[nodiscard]] bool is_unwritten(std::string_view job, std::string_view name) const;

  run_record& add_run(std::string_view job, std::string_view name, run_record record,
                      troupe::acl list);
  task_record& add_task(const task_name& name, task_record record);
  void set_parameters(std::string_view job, std::string_view name, std::string text);
  [[nodiscard]] bool embeds_parameters(std::string_view job, std::string_view name);
  void move_parameters_out(std::string_view job, std::string_view name);
  void remove_part(const task_name& name);
  void forget_run(std::string_view job, std::string_view name);

  void commit();
  /// The run's znode must exist.
  void commit_run(std::string_view job, std::string_view name);

private:
  struct embedded_task {
    task_name name;
    run_znode* host;
    task_record* record;
  };

  run_znode* znode(std::string_view job, std::string_view name);
  /// The name of the task in the run's znode. Empty if it has none, or is corrupt.
  std::string embedded_name(const std::string& job, const std::string& name);
  bool may_embed(const run_znode& host);
  task_record& embed(const task_name& name, run_znode& host, task_record record);
  /// Updates the task in its run's znode. Returns false if it has to move out instead.
  bool store_in_host(const embedded_task& embedded);

  troupe::decision_tree& tree_;
  const layout& paths_;
  work_budget& budget_;
  table<run_znode> runs_;
  table<task_record> tasks_;
  std::map<std::string, embedded_task> embedded_;      ///< The decoded ones, by their runs' paths.
  std::map<std::string, std::string> new_parameters_;  ///< The znodes that `commit` creates.
};

}  // namespace scheduler
