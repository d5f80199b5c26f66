/// The files of `troupe config import` and `export`. Errors are thrown as `usage_error`.
#pragma once

#include <map>
#include <string>

namespace configuration {

/// Contents by path, relative to a directory.
using value_files = std::map<std::string, std::string>;

std::string read_value_file(const std::string& path);
/// Reads the files below a directory, and refuses symbolic links and special files. It skips names
/// that start with a dot, such as `.git`, and passes their number to `skipped`.
value_files read_value_files(const std::string& directory, std::size_t& skipped);
/// The directory must be new or empty, so that no file is overwritten.
void write_value_files(const std::string& directory, const value_files& files);

}  // namespace configuration
