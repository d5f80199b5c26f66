/// What cannot be read is set aside, so that it stops nobody but itself.
#pragma once

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "core/znodes/layout.hpp"

namespace scheduler {

/// Refuses the decision, because the node at `path` is not what the scheduler wrote there, or is
/// missing. The error is `marshalling_error`, about that path.
[[noreturn]] void refuse_unreadable(const std::string& path);

/// Does something for what is at `path`: a timer's entry, a job, a class. If that is refused, or
/// takes too much, the error is about the path, so that the leader can do without it.
void on_behalf_of(const std::string& path, const std::function<void()>& what);

/// What a node that cannot be read takes with it: a run with all its tasks, a job, a worker, a
/// class of waiting tasks, a pool; as a path. The entry of a timer stands for its run or job.
/// Nothing if it is no node of these.
std::optional<std::string> scope_of(const layout& paths, std::string_view path);

/// Scopes that decisions of the leader pass over. Empty for a new leader, which finds them again.
class set_aside {
public:
  set_aside() = default;
  explicit set_aside(std::set<std::string> scopes) : scopes_(std::move(scopes)) {}

  [[nodiscard]] bool has(const std::string& scope) const { return scopes_.contains(scope); }
  [[nodiscard]] bool has_run(const layout& paths, std::string_view job,
                             std::string_view run) const {
    return !scopes_.empty() && (has(paths.run(job, run)) || has_job(paths, job));
  }
  [[nodiscard]] bool has_job(const layout& paths, std::string_view job) const {
    return !scopes_.empty() && has(paths.job(job));
  }
  [[nodiscard]] const std::set<std::string>& scopes() const noexcept { return scopes_; }

private:
  std::set<std::string> scopes_;
};

}  // namespace scheduler
