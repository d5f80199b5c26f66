#include "decisions/archive/past_size.hpp"

#include <algorithm>
#include <vector>

#include "decisions/archive/surplus.hpp"
#include "decisions/nodes/job_state.hpp"
#include "decisions/nodes/log_store.hpp"

namespace scheduler {
namespace {

constexpr std::size_t max_measured_folders = 256, max_sorted_runs = 5'000;
constexpr std::size_t packed_entry_bytes = 64;

std::size_t estimate_history(book& with, const std::string& job) {
  const auto history = with.paths().history(job);
  std::size_t entries = 0, entry_bytes = 0;
  for (const auto& name : with.tree().children_after(history, {}, max_measured_folders)) {
    const auto count = children_count(with.tree(), history + "/" + name);
    // Samples a folder that has more entries than all before it.
    if (count > entries) entry_bytes = estimate_children(with, history + "/" + name) / count;
    entries += count;
    with.budget.spend(work_kind::eviction, 2);
  }
  const auto folders = children_count(with.tree(), history);
  if (folders > max_measured_folders) entries = entries * folders / max_measured_folders;
  const auto keys = children_count(with.tree(), with.paths().trigger(job) + "/keys");
  return entries * entry_bytes + keys * index_entry_bytes;
}

std::size_t estimate_finished_runs(book& with, const std::string& job) {
  const auto parent = with.paths().runs(job);
  const auto count = children_count(with.tree(), parent);
  const auto active = trigger_of(with, job).active_count();
  if (count <= active) return 0;
  // The first names are more often those of finished runs, but the tree has to sort all for them.
  const auto names = count <= max_sorted_runs ? with.tree().children_after(parent, {}, 3)
                                              : with.tree().sample_children(parent);
  std::vector<std::size_t> sizes;
  for (const auto& name : names)
    sizes.push_back(estimate_run(with, parent + "/" + name));
  std::ranges::sort(sizes);
  // The lower quartile, because an estimate that is too high would evict too early.
  auto run_bytes = sizes.at(sizes.size() / 4);
  if (with.common().retention->of(job).finished)
    run_bytes += with.lists_of(job).packs() ? packed_entry_bytes : index_entry_bytes;
  return (count - active) * run_bytes;
}

}  // namespace

std::size_t estimate_children(book& with, const std::string& parent) {
  std::vector<std::size_t> sizes;
  for (const auto& name : with.tree().sample_children(parent)) {
    const auto path = parent + "/" + name;
    sizes.push_back(stored_bytes(path, with.tree().node(path).value().data.size()));
  }
  std::ranges::sort(sizes);
  return sizes.empty() ? 0 : sizes[sizes.size() / 2] * children_count(with.tree(), parent);
}

std::size_t estimate_run(book& with, const std::string& path) {
  const auto node = with.tree().node(path);
  if (!node) return 0;
  const auto own = std::max(small_record_bytes, stored_bytes(path, node->data.size()));
  return node->stat.num_children == 0 ? own : own + estimate_children(with, path);
}

std::size_t estimate_past(book& with, const std::string& job) {
  std::size_t accesses = 0;
  const auto logs = log_store{with}.estimate_bytes(job, accesses);
  with.budget.spend(work_kind::eviction, accesses);
  return logs + estimate_history(with, job) + estimate_finished_runs(with, job);
}

}  // namespace scheduler
