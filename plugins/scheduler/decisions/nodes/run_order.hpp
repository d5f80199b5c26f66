/// The index by time of a job's runs outside the history.
///
/// An entry is ZXID.RUN, with the transaction that has created the run, so entries sort by start
/// and never move. Compaction and eviction read the index from its oldest end, and lists from its
/// newest. Compaction also adds the runs that began below level 7, and removes stale entries.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/decision.hpp>

#include "core/znodes/layout.hpp"
#include "decisions/nodes/job_lists.hpp"

namespace scheduler {

/// `started` has all runs, and `failed` repeats the entries of the failed ones.
enum class run_list : std::uint8_t { started, failed };

std::string order_entry(troupe::zxid created, std::string_view run);
std::string run_in_entry(std::string_view entry);

class run_order {
public:
  run_order(troupe::decision_tree& tree, const layout& paths, std::string job, job_lists& lists)
      : tree_(tree), paths_(paths), job_(std::move(job)), lists_(lists) {}

  /// Whether every run has its entry.
  [[nodiscard]] bool is_complete();
  [[nodiscard]] std::size_t size(run_list list);

  /// Does nothing if the entry exists.
  void insert(run_list list, const std::string& entry);
  void erase(run_list list, const std::string& entry);
  /// Adds the missing entries of a run as the tree has it, if there is room for them.
  void adopt(const std::string& run);
  /// Removes the znode of a run that has no children, and its entries.
  void remove_run(const std::string& run);

  /// Returns the entries that follow `cursor`, oldest first. An empty cursor is the list's start.
  std::vector<std::string> after(run_list list, const std::string& cursor, std::size_t limit);
  /// Returns the entries that precede `cursor`, newest first. An empty cursor is the list's end.
  /// Adds its cost to `accesses`: a few for each entry, and at most some thousand for the search.
  std::vector<std::string> before(run_list list, const std::string& cursor, std::size_t limit,
                                  std::size_t& accesses);

private:
  troupe::decision_tree& tree_;
  const layout& paths_;
  const std::string job_;
  job_lists& lists_;
};

}  // namespace scheduler
