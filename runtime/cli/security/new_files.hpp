/// Creates a set of files without replacing any.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

namespace troupe::cli::security {

struct new_file {
  std::string name;  ///< Relative to the directory.
  std::string purpose;
  std::string contents;
  bool is_secret = false;  ///< Only the owner may read the file.
};

/// Creates the files durably, and the directory with mode 0700 if it is missing. After an error,
/// none of the new files remains.
/// @throws std::invalid_argument if one of the names is taken, also by a symbolic link.
/// @throws std::runtime_error if a system call fails.
void create_files(const std::filesystem::path& directory, const std::vector<new_file>& files);

}  // namespace troupe::cli::security
