/// Runs the program rclone, through which backups leave this machine.
#pragma once

#include <chrono>
#include <cstddef>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/result.hpp>

namespace troupe::cli::backup {

/// Accepts only REMOTE:PATH, whose credentials are in rclone's configuration. The error does not
/// repeat `target`, which may hold a password.
std::string rclone_target_problem(const std::string& target);

/// A directory of an rclone remote. No failure quotes rclone, whose messages can hold credentials.
class rclone_directory {
public:
  using sink = std::function<void(std::string_view)>;

  /// @param timeout bounds all calls together.
  rclone_directory(std::string target, std::chrono::milliseconds timeout);

  /// Returns the time after which every call fails.
  [[nodiscard]] std::chrono::milliseconds time_left() const;
  /// Returns the same directory with a new, short timeout, to clean up after a failure.
  [[nodiscard]] rclone_directory for_cleanup() const;

  /// Returns the file's name as rclone takes it.
  [[nodiscard]] std::string path_of(const std::string& name) const;

  /// Returns the names of the files. A missing directory has none.
  [[nodiscard]] result<std::vector<std::string>> list() const;
  /// Creates the directory, and its bucket. No other call creates a bucket.
  [[nodiscard]] std::optional<failure> create() const;
  [[nodiscard]] std::optional<failure> upload(const std::filesystem::path& file,
                                              const std::string& name) const;
  /// Some remotes return no bytes for a missing file, instead of an error.
  [[nodiscard]] std::optional<failure> read(const std::string& name, const sink& take) const;
  [[nodiscard]] result<std::string> read_start(const std::string& name, std::size_t size) const;
  [[nodiscard]] std::optional<failure> rename(const std::string& from, const std::string& to) const;
  [[nodiscard]] std::optional<failure> remove(const std::string& name) const;

private:
  /// @param harmless_code is an exit code that also counts as success.
  [[nodiscard]] std::optional<failure> run(std::vector<std::string> command,
                                           const std::vector<std::string>& paths,
                                           const sink& take = {}, int harmless_code = 0) const;

  std::string target_;
  std::chrono::milliseconds timeout_;
  std::chrono::steady_clock::time_point deadline_;
};

}  // namespace troupe::cli::backup
