#include "commands/apply_warnings.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <string_view>

#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>
#include <troupe/config/diagnostic.hpp>

#include "commands/job_set.hpp"

namespace troupe::cli {
namespace {

std::string shortened_job_list(std::vector<std::string> names) {
  constexpr std::size_t max_names = 20;
  if (const auto count = names.size(); count > max_names) {
    names.resize(max_names);
    names.push_back(formatted("{} more", count - max_names));
  }
  return config::all_of(names);
}

/// The name of a crontab's job is its program and a hash.
bool has_same_program(const sourced_job& line, const tasks::job_facts& old) {
  const auto program = [](std::string_view name) { return name.substr(0, name.rfind('-')); };
  return line.tree.is_null() && program(line.job.name) == program(old.job);
}

/// Counts which of the program and the schedule a new job shares with an old one.
int job_likeness(const sourced_job& created, const tasks::job_facts& old) {
  return (has_same_program(created, old) ? 1 : 0) + (created.job.schedule == old.schedule ? 1 : 0);
}

/// Returns the only directory in which two sets of one host differ, as `set` names it. It is empty
/// if `other` is `set` or lies below it.
std::optional<std::string> differing_directory(std::string_view set, std::string_view other) {
  const auto own = split(set, "/"), theirs = split(other, "/");
  if (own.empty() || theirs.size() < own.size() || own[0] != theirs[0] || !own[0].ends_with(':'))
    return std::nullopt;
  std::string directory;
  for (std::size_t i = 1; i < own.size(); ++i) {
    if (own[i] == theirs[i]) continue;
    const bool is_file = set.starts_with("crontab:") && i + 1 == own.size();
    if (is_file || !directory.empty()) return std::nullopt;
    directory = own[i];
  }
  return directory;
}

bool is_likely_copy(const tasks::job_facts& old, const applied_path& path, const apply_plan& plan) {
  const auto directory = differing_directory(path.default_set, old.job_set);
  if (!directory) return false;
  // A directory that the user has not typed is the target of a link.
  if (directory->empty() || std::count(path.typed.begin(), path.typed.end(), *directory) == 0)
    return true;
  return std::ranges::any_of(plan.changes, [&](const job_change& change) {
    return change.action == job_change::kind::create && job_likeness(*change.source, old) == 2;
  });
}

/// Returns the new jobs of the old job's set that are most like it.
std::vector<std::string> likely_successors(const tasks::job_facts& old, const apply_plan& plan) {
  std::vector<std::string> names;
  int best = 0;
  for (const auto& change : plan.changes) {
    if (change.action != job_change::kind::create || change.source->job.job_set != old.job_set)
      continue;
    const auto likeness = job_likeness(*change.source, old);
    if (likeness > best) names.clear();
    best = std::max(best, likeness);
    if (likeness == best) names.push_back(change.job);
  }
  return names;
}

}  // namespace

std::string likely_copies_warning(const applied_path& path, const std::vector<std::string>& sets,
                                  const apply_plan& plan,
                                  const std::vector<tasks::job_facts>& listed) {
  std::vector<std::string> copies;
  std::string other_set;
  for (const auto& old : listed) {
    const auto covers = [&](const std::string& set) { return job_set_covers(set, old.job_set); };
    if (std::ranges::any_of(sets, covers) || !is_likely_copy(old, path, plan)) continue;
    copies.push_back(old.job);
    other_set = old.job_set;
  }
  if (copies.empty()) return {};
  return harmless(
             formatted("troupe: warning: likely copies from an earlier deployment keep running: "
                       "{}. --prune does not reach other sets, such as {}. Remove each copy with "
                       "`troupe tasks delete JOB`, and pass `--job-set {}` in every deployment",
                       shortened_job_list(copies), other_set, path.set)) +
         '\n';
}

std::string lost_pause_warnings(const apply_plan& plan,
                                const std::vector<tasks::job_facts>& listed) {
  std::set<std::string> gone{plan.orphans.begin(), plan.orphans.end()};
  for (const auto& change : plan.changes)
    if (change.source == nullptr) gone.insert(change.job);
  std::string warnings;
  for (const auto& old : listed) {
    if (!old.paused || !gone.contains(old.job)) continue;
    const auto names = likely_successors(old, plan);
    if (names.empty()) continue;
    warnings += formatted("troupe: warning: the job {} is paused, but the new {} replaces that "
                          "job, run `troupe tasks pause {}`\n",
                          old.job,
                          names.size() == 1
                              ? formatted("job {} is not; if it", names.front())
                              : formatted("jobs {} are not; if one", shortened_job_list(names)),
                          names.size() == 1 ? names.front() : "JOB");
  }
  return warnings;
}

std::string takeover_warning(const std::string& job) {
  return formatted("troupe: warning: a program has defined the job {}, and after this change its "
                   "`define` fails unless it gives the same definition; `troupe tasks hand-over "
                   "{}` returns the job to the program\n",
                   job, job);
}

}  // namespace troupe::cli
