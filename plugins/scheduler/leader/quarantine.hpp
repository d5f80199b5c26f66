/// The parts of the mount that the leader's decisions skip, and when it retries them.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <troupe/base/time.hpp>

#include "leader/step_queue.hpp"

namespace scheduler {

inline constexpr troupe::monotonic_time no_deadline{troupe::nanoseconds::max()};

/// A scope is a path. It is either an object (see `scope_of`), or one kind of an object's steps,
/// such as the firing of a job. In the second case, the object's other steps continue.
class scope_quarantine {
public:
  enum class cause : std::uint8_t {
    corrupt,         ///< A znode of the object is unreadable. Only a change releases the scope.
    failing_object,  ///< An error has named the object. It is retried with backoff.
    failing_step,    ///< A step has failed alone. It is retried with backoff.
  };
  struct released_scope {
    std::string scope;
    cause reason = cause::corrupt;
    std::set<loop_step> steps = {};  ///< Those given to `hold`.
  };

  /// The scope must not be excluded. Returns false if it has just failed a retry.
  bool exclude(const std::string& scope, cause reason, troupe::monotonic_time now);
  /// Keeps a step until the release of the scope, which must be excluded.
  void hold(const std::string& scope, const loop_step& step);
  /// Releases the scopes whose backoff has ended. Each stays listed for a probation period, in
  /// which another failure doubles its backoff.
  [[nodiscard]] std::vector<released_scope> release_due(troupe::monotonic_time now);
  /// Releases and forgets the scopes that a change of the znode `path` may have repaired.
  [[nodiscard]] std::vector<released_scope> release_changed(const layout& paths,
                                                            const std::string& path);

  [[nodiscard]] const std::set<std::string>& excluded() const noexcept { return excluded_; }
  /// Returns the scopes that are excluded or on probation.
  [[nodiscard]] std::vector<std::string> listed() const;
  [[nodiscard]] std::size_t size() const noexcept { return entries_.size(); }
  [[nodiscard]] std::size_t count_excluded(cause reason) const;
  /// `release_due` has nothing to do before this time.
  [[nodiscard]] troupe::monotonic_time deadline() const noexcept { return deadline_; }

private:
  struct entry {
    cause reason = cause::corrupt;
    troupe::milliseconds backoff{0};
    troupe::monotonic_time until = no_deadline;  ///< The end of the exclusion or the probation.
    std::set<loop_step> steps = {};              ///< Empty on probation.
  };

  std::map<std::string, entry> entries_;
  std::set<std::string> excluded_;  ///< The other entries are on probation.
  troupe::monotonic_time deadline_ = no_deadline;
};

/// Returns the job that a scope belongs to. A worker or a pool has none.
std::optional<std::string> job_of_scope(const layout& paths, std::string_view scope);

}  // namespace scheduler
