/// Limits the work of one decision.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace scheduler {

/// The work that a decision counts. Each comment names the unit.
enum class work_kind : std::uint8_t {
  run_task,          ///< A task of a run that is begun, cancelled, repaired or archived as a whole.
  batch_task,        ///< A task that changes for its group or for a bulk operation.
  search,            ///< An access that looks for a run.
  eviction,          ///< An access.
  announcement,      ///< An access, or 256 bytes of a failure's event.
  listed_start,      ///< A run of a list that joins a backlog, or work that takes as long.
  backlog_start,     ///< A run that leaves a backlog.
  backlog_move,      ///< A run that changes its state in a backlog.
  backlog_deletion,  ///< A deleted run that is removed from a backlog.
};

/// Estimates the accesses and the bytes of one decision, so that it stays within the tree's limits
/// of 20,000 accesses and 4 MiB, and ends soon. A caller asks before a step, records the step's
/// cost, and leaves a refused step to a later decision.
///
/// * All kinds of work draw on one total. Each also has a share, so that it cannot use up the rest.
/// * The total is the sum of all units at their prices. The two kinds of task mostly count the same
///   tasks, so only the larger counts, up to its share: a larger run changes in batches.
/// * No count ever decreases.
/// * An unused budget allows any one step, so every decision makes progress.
/// * Only a step that has begun, or that uses the reserve, exceeds a share or `max_accesses`.
class work_budget {
public:
  static constexpr std::size_t max_accesses = 14'000;
  /// For the steps that the end of a run cannot leave to a later decision.
  static constexpr std::size_t reserved_accesses = 3'000;
  /// Of payloads, parameters, results, items and index chunks. All other data is small.
  static constexpr std::size_t max_bytes = 2 << 20;

  /// The share of `listed_start`. So many runs join a backlog in well under 20 ms.
  static constexpr std::size_t max_listed_starts = 400;

  /// The units of `kind` that one decision may use.
  [[nodiscard]] static std::size_t share(work_kind kind);

  /// Whether a step of `units` fits. The first step of a kind may be larger than its share.
  [[nodiscard]] bool allows(work_kind kind, std::size_t units = 1) const;
  /// Whether one more unit fits, if the total and the share both grow by `reserved_accesses`.
  [[nodiscard]] bool allows_from_reserve(work_kind kind) const;
  void spend(work_kind kind, std::size_t units = 1);
  [[nodiscard]] std::size_t spent(work_kind kind) const;
  /// The tasks of both kinds.
  [[nodiscard]] std::size_t spent_tasks() const;

  [[nodiscard]] bool may_write() const noexcept { return bytes_ < max_bytes; }
  void add_bytes(std::size_t bytes) noexcept { bytes_ += bytes; }
  /// Uses up the bytes, so that the decision begins no further step that writes much.
  void stop_writing() noexcept;
  [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }

private:
  using unit_counts =
      std::array<std::size_t, static_cast<std::size_t>(work_kind::backlog_deletion) + 1>;
  [[nodiscard]] static std::size_t total_accesses(const unit_counts& units);

  unit_counts units_{};
  std::size_t bytes_ = 0;
};

}  // namespace scheduler
