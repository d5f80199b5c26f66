/// Decides when the leader must read a lock again to find the waiters whose turn has come.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/token_floor.hpp"
#include "core/wait_graph.hpp"

namespace locks {

/// A decision that is *expected* will report a lock's holders. Until it has, the monitor asks for
/// no look at that lock, and defers deletions, which may be that decision's own.
class turn_monitor {
public:
  struct deletion {
    std::string node;
    troupe::zxid at;
  };
  /// A lock or semaphore on which calls have claims.
  struct watched_lock {
    std::set<call_number> calls;
    bool is_semaphore = false;
    bool has_priorities = false;
    bool needs_look = false;  ///< Even if the expected decisions have seen every change.
    bool paused = false;      ///< No look happens until a change or `wake`.
    int failed_looks = 0;     ///< In a row.
    troupe::zxid changed;     ///< The newest change that no look has seen, or zero.
    std::vector<deletion> deferred;
  };

  explicit turn_monitor(dialect how) : how_(how) {}

  void add_call(const std::string& path, call_number call, bool is_semaphore);
  void remove_call(const std::string& path, call_number call);
  /// Returns null if no call has a claim there.
  [[nodiscard]] const watched_lock* find(const std::string& path) const;
  [[nodiscard]] const std::map<std::string, watched_lock>& all() const noexcept { return locks_; }

  /// Returns the path of the lock that needs a look now, if any.
  [[nodiscard]] std::optional<std::string> changed(const std::string& path, bool deleted,
                                                   troupe::zxid at);
  void expect(const std::string& path) { ++expected_[path]; }
  void end_expectation(const std::string& path);
  /// Takes a report of the lock's holders. Returns whether the lock needs an election.
  bool observed(const lock_state& state, troupe::zxid as_of);
  /// Returns the deferred deletions that no expected decision can explain any more.
  [[nodiscard]] std::vector<std::string> take_deletions(const std::string& path,
                                                        troupe::zxid as_of);

  void request_look(const std::string& path);
  /// Returns whether the lock needs a look, given that a decision has seen it at `as_of`.
  [[nodiscard]] bool take_outdated(const std::string& path, troupe::zxid as_of);
  [[nodiscard]] bool may_look(const std::string& path) const;

  /// Each pauses the looks at the lock, and returns the length of the pause if it has.
  [[nodiscard]] std::optional<troupe::milliseconds> pause_after_failure(const std::string& path);
  [[nodiscard]] std::optional<troupe::milliseconds> pause_for_eligible(const std::string& path,
                                                                       troupe::zxid as_of);
  /// Ends a pause. Returns false if there was none.
  bool wake(const std::string& path);

private:
  watched_lock* entry(const std::string& path);

  dialect how_;
  std::map<std::string, watched_lock> locks_;
  std::map<std::string, std::string> semaphores_;  ///< By the parent of their permits or queue.
  std::map<std::string, int> expected_;
};

}  // namespace locks
