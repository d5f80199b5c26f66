/// What the leader remembers between batches: the workers, and why each kind of task waits.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/assignment/start_order.hpp"
#include "core/assignment/worker_index.hpp"
#include "decisions/nodes/book.hpp"
#include "decisions/nodes/ready_index.hpp"
#include "decisions/workers/roster.hpp"

namespace scheduler {

/// The outcome of a kind's last examination. It decides which change queues the kind again.
enum class kind_state : std::uint8_t {
  inactive,   ///< Paused, quarantined or not examined yet. Waits for a change of its job.
  unmatched,  ///< No worker suits its command, labels and job. Waits for a worker's offer.
  crowded,    ///< The matching workers have no room. Waits for a change of one of them.
  pool_full,  ///< Waits for a change of that pool.
  fitting,    ///< Stays queued. If a batch assigns nothing, it waits for any change.
};

struct kind_verdict {
  kind_state state = kind_state::inactive;
  closest_worker closest = {};
  std::string full_pool = {};
};

/// What a batch has listed of a kind's tasks. It holds until they or their job's backlog change.
struct known_queue {
  struct head {
    std::int32_t priority = 0;
    instant since = 0;
    wait_rank waits = {};
    bool operator==(const head&) const = default;
  };
  std::vector<head> heads;  ///< The first task, and each offer's first run, of each priority.
};

/// Returns nothing if a requeued task is older than one ahead of it, so that the first task of a
/// priority does not bound the others.
std::optional<known_queue> queue_of(const waiting_class& kind);

struct cached_kind {
  std::string name;
  std::uint64_t turn = 0;  ///< Unique; the key in the cache's orders.
  class_record record = {};
  kind_verdict verdict = {};
  std::optional<known_queue> queue = {};
};

inline open_task task_of_kind(const class_record& kind, importance matters = 1) {
  return {matters, kind.weight, &kind.needs, kind.job};
}

/// Returns the names of up to `count` of the kinds that have work of this priority, and that cost
/// less than `cost` on the worker: the cheapest ones. Each of `kinds` must have its `queue`.
std::set<std::string_view> cheaper_kinds(const std::vector<const cached_kind*>& kinds,
                                         const open_worker& worker, std::int32_t priority,
                                         std::int64_t cost, std::size_t count);

/// Only selects what a batch reads: every assignment rests on znodes that its own decision has
/// read. A decision may be refused or repeated, so all that a batch has read is read again, unless
/// the next batch confirms it. Only decisions use the cache, and they share one thread.
class match_cache {
public:
  /// Begins a batch and returns its number. `confirmed` is that of the last committed batch.
  std::uint64_t begin_batch(book& with, change_set changes, std::uint64_t confirmed);
  /// Begins a batch that counts as committed. If it fails, a later batch must read everything.
  void begin_unnumbered_batch(book& with, change_set changes);
  /// Reads up to `limit` changed workers. Returns false if more must be read before assigning.
  bool read_changed_workers(book& with, std::size_t limit);
  /// Returns whether the worker differs from its cached state.
  bool refresh_worker(book& with, const std::string& id);
  /// The same, unless this batch has already read the worker.
  bool verify_worker(book& with, const std::string& id);

  /// The kinds to examine, beginning with the one whose last turn is longest ago.
  [[nodiscard]] std::vector<const cached_kind*> queued_kinds(std::size_t limit) const;
  /// Stores the outcome of an examination. A kind that stays queued goes to the end.
  void record(const std::string& name, const class_record& kind, kind_verdict verdict, bool queued);
  /// The same for a kind that waits for the reason that its znode has, and that was not read.
  /// @param ends_turn whether the kind has competed for a slot, and so goes to the end
  void keep_waiting(const cached_kind& kind, kind_verdict verdict, bool ends_turn);
  void set_queue(const std::string& name, std::optional<known_queue> queue);
  void forget(const std::string& name);
  void queue_fitting_kinds();

  [[nodiscard]] worker_index& workers() noexcept { return workers_; }
  [[nodiscard]] std::size_t count(kind_state state) { return by_state_[state].size(); }
  [[nodiscard]] std::size_t kind_count() const noexcept { return kinds_.size(); }
  [[nodiscard]] bool has_work() const noexcept;
  /// Whether this batch has used up its comparisons of kinds with workers.
  [[nodiscard]] bool is_exhausted() const noexcept { return workers_.comparisons >= 65'536; }

private:
  using kinds_by_turn = std::map<std::uint64_t, const cached_kind*>;

  void take_changes(book& with, change_set changes);
  void note_quarantines(book& with, change_set& changes);
  void list_everything(book& with, change_set& changes);
  void queue_kinds(const change_set& changes);
  void queue_affected(kind_state state, const std::string& worker_id);
  void unlist(const cached_kind& kind);
  auto kinds_of_job(const std::string& job);

  worker_index workers_;
  /// Changed workers are read in rounds, so that a stream of changes cannot hold up assignment.
  std::set<std::string> this_round_, next_round_;
  std::map<std::string, cached_kind> kinds_;
  std::map<kind_state, kinds_by_turn> by_state_;
  kinds_by_turn queue_;
  std::set<std::string> quarantined_;
  change_set last_read_;  ///< By the current or last batch.
  /// What the batch with the number `batches_` has read, once an unnumbered one has followed it.
  std::optional<change_set> numbered_read_;
  std::uint64_t batches_ = 0, turns_ = 0;
};

}  // namespace scheduler
