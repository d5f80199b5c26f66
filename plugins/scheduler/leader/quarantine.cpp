#include "leader/quarantine.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/check.hpp>

namespace scheduler {
namespace {

constexpr troupe::milliseconds min_scope_backoff{500}, scope_probation{5'000};
/// The retry of an object costs more, because it includes a scan of all inboxes.
constexpr troupe::milliseconds max_step_backoff{15'000}, max_object_backoff{60'000};

}  // namespace

bool scope_quarantine::exclude(const std::string& scope, cause reason, troupe::monotonic_time now) {
  TROUPE_CHECK(!excluded_.contains(scope), "a scope is excluded only once");
  excluded_.insert(scope);
  const bool is_new = !entries_.contains(scope);
  auto& state = entries_[scope];
  state.reason = reason;
  state.backoff = std::clamp(state.backoff * 2, min_scope_backoff,
                             reason == cause::failing_step ? max_step_backoff : max_object_backoff);
  state.until = reason == cause::corrupt ? no_deadline : now + state.backoff;
  deadline_ = std::min(deadline_, state.until);
  return is_new;
}

void scope_quarantine::hold(const std::string& scope, const loop_step& step) {
  TROUPE_CHECK(excluded_.contains(scope), "only an excluded scope holds steps");
  entries_.at(scope).steps.insert(step);
}

std::vector<scope_quarantine::released_scope>
scope_quarantine::release_due(troupe::monotonic_time now) {
  std::vector<released_scope> released;
  if (now < deadline_) return released;
  deadline_ = no_deadline;
  for (auto& [scope, state] : entries_) {
    if (state.until <= now && excluded_.erase(scope) > 0) {
      released.push_back({scope, state.reason, std::exchange(state.steps, {})});
      state.until = now + scope_probation;
    }
    if (state.until > now) deadline_ = std::min(deadline_, state.until);
  }
  std::erase_if(entries_, [&](const auto& named) { return named.second.until <= now; });
  return released;
}

std::vector<scope_quarantine::released_scope>
scope_quarantine::release_changed(const layout& paths, const std::string& path) {
  std::vector<released_scope> released;
  const auto changed = entries_.empty() ? std::nullopt : scope_of(paths, path);
  if (!changed) return released;
  const auto release = [&](const std::string& scope) {
    auto found = entries_.extract(scope);
    if (excluded_.erase(scope) > 0)
      released.push_back({scope, found.mapped().reason, std::move(found.mapped().steps)});
  };
  const auto job = job_of_scope(paths, *changed);
  const auto known = entries_.find(*changed);
  // A failing object changes all the time, so only a new definition ends its backoff.
  if (job && path.starts_with(paths.folder("jobs") + "/")) {
    release(*changed);
    release(paths.trigger(*job));
  } else if (known != entries_.end() && known->second.reason == cause::corrupt) {
    release(*changed);
    // A corrupt run may have caused the quarantine of its job.
    if (job && changed->starts_with(paths.runs(*job))) release(paths.job(*job));
  }
  return released;
}

std::vector<std::string> scope_quarantine::listed() const {
  std::vector<std::string> scopes;
  scopes.reserve(entries_.size());
  for (const auto& named : entries_)
    scopes.push_back(named.first);
  return scopes;
}

std::size_t scope_quarantine::count_excluded(cause reason) const {
  return static_cast<std::size_t>(std::ranges::count_if(
      excluded_, [&](const std::string& scope) { return entries_.at(scope).reason == reason; }));
}

std::optional<std::string> job_of_scope(const layout& paths, std::string_view scope) {
  for (const auto* const parent : {"jobs", "triggers", "runs", "ready"}) {
    const auto prefix = paths.folder(parent) + "/";
    if (!scope.starts_with(prefix)) continue;
    scope.remove_prefix(prefix.size());
    return std::string{scope.substr(0, scope.find_first_of("/."))};
  }
  return std::nullopt;
}

}  // namespace scheduler
