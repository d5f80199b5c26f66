/// The files of `troupe config import` and `export`. Errors are thrown as `usage_error`.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace configuration {

/// A file at the top of a directory. Each line is the path of a key that has a name with a leading
/// dot. The list tells such keys from `.git`, editors' files and the insides of a ConfigMap.
inline constexpr const char* dot_key_list = ".troupe-keys";

/// Contents by path, relative to a directory.
using value_files = std::map<std::string, std::string>;

struct value_file {
  std::string name;  ///< The path, relative to a directory.
  std::uintmax_t bytes = 0;
};

/// Returns the exact bytes.
std::string read_value_file(const std::string& path);
/// Returns the text without a byte order mark. It must be UTF-8.
std::string read_schema_file(const std::string& path);
/// Returns the files below a directory, sorted by name. It follows the symbolic links that stay
/// inside the directory, and refuses other links and special files. It skips names that start with
/// a dot, unless `dot_key_list` has them, and adds their number to `skipped`.
std::vector<value_file> find_value_files(const std::string& directory, std::size_t& skipped);
/// The directory must be new or empty, so that no file is overwritten. It gets a `dot_key_list` if
/// a key needs one.
void write_value_files(const std::string& directory, const value_files& files);

/// Splits the files, in order, into groups that each fit one release.
std::vector<std::vector<value_file>> releases_of(const std::vector<value_file>& files);

}  // namespace configuration
