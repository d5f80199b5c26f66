/// Names the set of job files that owns a job, so that `apply --prune` deletes only its own jobs.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>

namespace troupe::cli {

/// Returns the set of a directory. In a Git checkout with the remote `origin`, this is the remote
/// and the path in the repository, such as `git.example/team/app/jobs`. Elsewhere it is the host
/// and the absolute path, such as `db-1:/srv/jobs`.
/// @throws std::filesystem::filesystem_error
std::string job_set_of_directory(const std::filesystem::path& directory);

/// Whether the crontab comes from stdin or a pipe such as /dev/fd/63, whose name identifies
/// nothing.
/// @throws std::filesystem::filesystem_error
bool is_piped_crontab(const std::filesystem::path& file);

/// Returns the set of a crontab, or of this user's stdin for `-`. No directory's set covers it.
/// @throws std::filesystem::filesystem_error
std::string job_set_of_crontab(const std::filesystem::path& file);

/// Makes a path absolute, but keeps its links and those of the shell's working directory.
/// @throws std::filesystem::filesystem_error
std::filesystem::path path_as_typed(const std::filesystem::path& path);

/// Whether `set` is `root`, or belongs to a subdirectory that `apply` reads with `root`.
bool job_set_covers(std::string_view root, std::string_view set);

}  // namespace troupe::cli
