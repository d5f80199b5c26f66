#include "client/commands/apply_warnings.hpp"

#include <algorithm>
#include <optional>
#include <string_view>

#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>
#include <troupe/config/diagnostic.hpp>

#include "client/commands/job_set.hpp"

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

struct succession {
  job_change* created;
  const tasks::job_facts* old;
  int likeness;
};

/// Pairs each new line of a crontab with each deleted job of its set.
std::vector<succession> possible_successions(apply_plan& plan,
                                             const std::vector<tasks::job_facts>& listed) {
  std::vector<succession> pairs;
  for (const auto& old : listed) {
    const auto fate = std::ranges::find(plan.changes, old.job, &job_change::job);
    // A job without a schedule was replaced earlier, while its command ran.
    if (fate == plan.changes.end() || fate->source != nullptr || old.schedule.empty()) continue;
    for (auto& change : plan.changes)
      if (change.action == job_change::kind::create && change.source->tree.is_null() &&
          change.source->job.job_set == old.job_set)
        pairs.push_back({&change, &old, job_likeness(*change.source, old)});
  }
  return pairs;
}

}  // namespace

std::string likely_copies_message(const applied_path& path, const std::vector<std::string>& sets,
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
  return harmless(formatted(
      "likely copies from an earlier deployment would keep running: {}. --prune does not reach "
      "other sets, such as {}. Remove each copy with `troupe tasks delete JOB`, and pass "
      "`--job-set {}` in every deployment",
      shortened_job_list(copies), other_set, path.set));
}

void carry_over_pauses(apply_plan& plan, const std::vector<tasks::job_facts>& listed) {
  const auto pairs = possible_successions(plan, listed);
  for (const auto& pair : pairs) {
    const auto is_better = [&](const succession& other) {
      return other.likeness > pair.likeness &&
             (other.old == pair.old || other.created == pair.created);
    };
    if (pair.old->paused && std::ranges::none_of(pairs, is_better))
      pair.created->paused_like = pair.old->job;
  }
}

std::string takeover_warning(const std::string& job) {
  return formatted("troupe: warning: a program has defined the job {}, and after this change its "
                   "`define` fails unless it gives the same definition; `troupe tasks hand-over "
                   "{}` returns the job to the program\n",
                   job, job);
}

}  // namespace troupe::cli
