/// The runs that each client of `await_runs` waits for.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <troupe/base/acl.hpp>
#include <troupe/base/time.hpp>

#include "core/znodes/layout.hpp"
#include "decisions/runs/nested_waits.hpp"
#include "decisions/workers/starved_runs.hpp"

namespace scheduler {

struct awaited_name {
  std::string job;
  std::string run;         ///< The name in the tree. Empty if the job or the run is invalid.
  std::string given = {};  ///< The run as the caller has spelled it.
  auto operator<=>(const awaited_name&) const = default;
};

/// The parameters of one call.
struct await_request {
  struct addition {
    awaited_name name;
    std::string waiting_task = {};
  };

  std::string waiter;
  std::uint64_t serial = 0;
  bool reset = false;
  std::vector<awaited_name> remove = {};
  std::vector<addition> add = {};
};

/// A call that waits for any run of its waiter.
struct waiting_call {
  std::uint64_t number = 0;
  std::uint64_t serial = 0;
  troupe::identities caller = {};
};

struct waiter_limits {
  std::size_t runs = 100'000;     ///< Of one waiter.
  std::size_t bytes = 128 << 20;  ///< Of all waiters. A client takes no more than it leaves free.
};

/// A run is *due* from its addition or a change until a read has found it active. So an ended run
/// stays due until it is removed, and a waiting call has to read only the due runs.
///
/// The actor changes the sets. Decisions, which may run on another thread, only use `listeners`.
class waiter_sets {
public:
  using id = std::uint64_t;
  /// Counts the marks, so that a read cannot clear one that was made after the read began.
  using mark_count = std::uint64_t;

  static constexpr troupe::milliseconds idle_lifetime{120'000};

  struct update {
    id waiter = 0;              ///< 0: the request has added nothing.
    std::string exceeded = {};  ///< The limit that has refused it. Empty: the waiter is unknown.
  };
  struct listener {
    waiting_call call;
    awaited_name name;
  };
  using entry_key = std::pair<awaited_name, id>;
  struct nested_check {
    entry_key key;
    nested_wait wait;
  };

  explicit waiter_sets(waiter_limits limits = {}) : limits_(limits) {}

  update apply(const await_request& request, const troupe::identities& caller,
               troupe::monotonic_time now);
  void erase(id waiter);
  /// Erases the waiters that have had no call for `idle_lifetime`.
  void expire(troupe::monotonic_time now);

  /// Makes a run due in all sets, or all runs of the job if `run` is empty. Returns the waiters.
  std::vector<id> mark(const std::string& job, const std::string& run);
  [[nodiscard]] mark_count marks() const;
  /// Returns the runs that have been due longest.
  [[nodiscard]] std::vector<awaited_name> due(id waiter, std::size_t limit) const;
  /// A read that began at `began` has found these runs active, and their jobs readable.
  void note_active(id waiter, const std::vector<awaited_name>& runs, mark_count began);
  /// Returns the jobs in the set that the caller could read at some time.
  [[nodiscard]] std::vector<std::string> readable_jobs(id waiter) const;

  void set_call(id waiter, std::optional<waiting_call> call);
  [[nodiscard]] std::optional<waiting_call> call_of(id waiter) const;
  /// Returns up to `limit` calls that wait for the run now.
  [[nodiscard]] std::vector<listener> listeners(const run_name& run, std::size_t limit) const;

  /// Returns up to `limit` waits of handlers.
  [[nodiscard]] std::vector<handler_wait> handler_waits(std::size_t limit) const;
  /// Returns up to `limit` runs for which a task of their own job waits, and which are new or have
  /// changed. `retry_nested` offers them again, unless `note_served` has got them.
  std::vector<nested_check> take_nested(std::size_t limit);
  void note_served(const std::vector<entry_key>& keys);
  void retry_nested();

  [[nodiscard]] std::size_t waiter_count() const;
  [[nodiscard]] std::size_t run_count() const;

private:
  struct entry {
    std::uint64_t serial = 0;  ///< The highest among the calls that have added the run.
    mark_count marked = 0;     ///< The key in `due`, or 0.
    std::vector<std::string> waiting_tasks = {};
    bool is_nested = false;  ///< One of those tasks belongs to the run's job.
  };
  using entries = std::map<awaited_name, entry>;
  struct waiter_set {
    std::string key;     ///< The caller's login and the waiter's name.
    std::string client;  ///< Pays for the set.
    troupe::monotonic_time last_call = {};
    entries runs = {};
    std::map<mark_count, const awaited_name*> due = {};
    std::set<std::string> readable_jobs = {};
    std::optional<waiting_call> call = {};
    troupe::identities caller = {};  ///< Of the last call.
  };

  [[nodiscard]] std::string exceeded_limit(const waiter_set& set, const await_request& request,
                                           bool is_new) const;
  void add_run(id waiter, const await_request::addition& added, std::uint64_t serial);
  entries::iterator remove_run(id waiter, entries::iterator run);
  void remove_waiter(id waiter);
  void make_due(waiter_set& set, entries::value_type& run);
  void charge(const std::string& client, std::size_t bytes);
  void refund(const std::string& client, std::size_t bytes);

  const waiter_limits limits_;
  mutable std::mutex mutex_;
  std::map<id, waiter_set> sets_;
  std::map<std::string, id> by_key_;
  /// An index of all entries, by their job and run.
  std::map<entry_key, entries::value_type*> by_run_;
  std::set<entry_key> of_handlers_;  ///< The entries with `waiting_tasks`.
  /// Nested entries that need a check now, and those that were taken and not served.
  std::set<entry_key> nested_due_, nested_taken_;
  std::map<std::string, std::size_t> bytes_of_client_;
  std::size_t bytes_ = 0;
  id last_id_ = 0;
  mark_count marks_ = 0;
};

}  // namespace scheduler
