/// Finds the effects of a valid plan that its user is unlikely to expect.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include <troupe/recipes/scheduler.hpp>

#include "client/commands/apply_plan.hpp"

namespace troupe::cli {

/// A directory or a crontab on the command line.
struct applied_path {
  std::filesystem::path typed;  ///< Absolute, with its links unresolved.
  std::string default_set;
  std::string set;  ///< `--job-set`, or else the default.
};

/// Returns a message that names the jobs of earlier deployments of `path`, if there seem to be any.
/// @param sets are those of all paths on the command line.
std::string likely_copies_message(const applied_path& path, const std::vector<std::string>& sets,
                                  const apply_plan& plan,
                                  const std::vector<tasks::job_facts>& listed);

/// Sets `paused_like` for the new jobs of a crontab that replace its paused ones. An edited line
/// has no identity, so a new and a deleted job are paired if neither is more like another one.
void carry_over_pauses(apply_plan& plan, const std::vector<tasks::job_facts>& listed);

/// Returns the line that says that a file replaces a program's definition of `job`.
std::string takeover_warning(const std::string& job);

}  // namespace troupe::cli
