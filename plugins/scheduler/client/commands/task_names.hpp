/// Resolves the words of a command line to a scheduler's mount and to runs.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/commands/session.hpp>
#include <troupe/commands/workplace.hpp>

#include "client/tasks.hpp"

namespace troupe::cli {

/// Returns text that a shell reads as exactly this word, for a command in a message.
std::string typed_word(const std::string& word);

/// Returns the mount that `--mount` names by its path or its component, else the default one.
/// Returns `/tasks` for a server that reports no scheduler.
/// @throws usage_error if no mount can be chosen.
std::string scheduler_mount(const std::string& chosen, const std::vector<client::mount>& mounts);

/// Returns the name of the run that `word` stands for: a run's name, a fire time in ISO 8601, or
/// the key that started the run, with or without `k-`. A name wins over a key that is spelled the
/// same. A date that is no run's key stands for the job's only fire time on that date.
std::string run_named(const std::string& word, const std::string& job_name,
                      const std::string& mount, task_door& door);

/// Whether the target's run is the word `latest`, and no run has that key.
bool means_newest_run(const task_target& target, const std::string& mount, task_door& door);

enum class run_preference : std::uint8_t { none, not_waiting };

/// Returns the name of the job's run that started last, among the preferred ones if there are any.
/// @throws call_refused if the job has no run.
std::string newest_run_of(const std::string& job, const std::string& mount, task_door& door,
                          run_preference preference = run_preference::none);

/// Completes the arguments JOB, RUN and TASK.
std::vector<std::string> complete_task_names(session& with, const std::vector<std::string>& given);

}  // namespace troupe::cli
