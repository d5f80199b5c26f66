/// The workers that take tasks, by kind, label and load.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/assignment/placement.hpp"

namespace scheduler {

struct indexed_worker : open_worker {
  std::uint32_t all_slots = 0, tasks = 0;
};

struct worker_totals {
  std::size_t workers = 0, slots = 0, free_slots = 0;
  std::size_t full = 0, idle = 0;  ///< Workers without a free slot, and others without a task.
  bool operator==(const worker_totals&) const = default;
};

/// The worker that comes closest to taking a task.
struct closest_worker {
  obstacle reason = obstacle::no_worker;
  std::string id = {};
  std::size_t free_slots = 0;  ///< Of the workers that fit, as far as they were counted.
};

class worker_index {
public:
  using id_set = std::set<std::string>;
  /// `offer` means the worker's presence, kind, labels or jobs; `room` means anything else.
  enum class change : std::uint8_t { none, room, offer };

  worker_index() = default;
  worker_index(const worker_index&) = delete;
  worker_index& operator=(const worker_index&) = delete;

  /// Adds, replaces or removes a worker.
  change update(const std::string& id, std::optional<indexed_worker> worker);
  [[nodiscard]] const open_worker* find(const std::string& id) const;
  [[nodiscard]] const worker_totals& totals() const noexcept { return totals_; }

  /// Stops once it has found `enough_slots` for the task.
  /// @param fitting gets the workers whose slots it has counted
  closest_worker closest(const open_task& task, std::size_t enough_slots,
                         std::set<const open_worker*>* fitting = nullptr);
  /// Adds the workers among which `count` such tasks find their best places.
  void shortlist(const open_task& task, std::size_t count, id_set& ids);
  /// Adds the least loaded workers until there are `size`.
  void fill(std::size_t size, id_set& ids) const;
  /// Credits all tasks of the task's spread group in each zone to the first of `some` in that zone.
  void copy_zone_counts(const open_task& task, std::vector<open_worker>& some) const;

  /// Returns `obstacle_to`, and counts the comparison.
  obstacle compare(const open_task& task, const open_worker& worker);
  std::size_t comparisons = 0;

private:
  /// Full workers come last.
  struct by_load {
    bool operator()(const open_worker* left, const open_worker* right) const;
  };
  using ranking = std::set<const open_worker*, by_load>;
  using zone_counts = std::map<std::string_view, std::int64_t>;

  void set_listed(const indexed_worker& worker, bool listed);
  [[nodiscard]] const ranking& with_label(const std::string& label) const;
  [[nodiscard]] const ranking& able_to_execute(worker_kind needed) const;
  /// Returns the smallest ranking that has all workers that match the task.
  [[nodiscard]] const ranking& candidates_for(const open_task& task) const;
  [[nodiscard]] zone_counts tasks_by_zone(const open_task& task) const;
  void add_fitting(const open_task& task, const ranking& workers, std::size_t count, id_set& ids);
  void add_emptiest_zones(const open_task& task, std::size_t count, id_set& ids);

  std::map<std::string, indexed_worker> workers_;
  ranking all_;
  ranking shells_, handlers_;  ///< A worker of the kind `any` is in both.
  ranking specific_handlers_;  ///< `handlers_` without the general handlers.
  std::map<std::string, ranking> by_label_;
  worker_totals totals_;
};

}  // namespace scheduler
