#include "value_files.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>

#include <troupe/commands/command_spec.hpp>

namespace configuration {
namespace {

namespace fs = std::filesystem;
using troupe::cli::usage_error;

/// The size of a release.
constexpr std::size_t max_read_bytes = std::size_t{1} << 20U;

/// A Kubernetes ConfigMap consists of such links.
bool links_to_own_file(const fs::path& link, const fs::path& directory) {
  return fs::is_regular_file(link) &&
         *fs::canonical(link).lexically_relative(fs::canonical(directory)).begin() != "..";
}

}  // namespace

std::string read_value_file(const std::string& path) {
  std::ifstream file{path, std::ios::binary};
  std::string bytes(max_read_bytes + 1, '\0');
  file.read(bytes.data(), static_cast<std::streamsize>(bytes.size()));
  if (!file.is_open() || file.bad()) throw usage_error{path, "cannot read this file"};
  if (!file.eof()) throw usage_error{path, "the file has more than 1 MiB"};
  return bytes.substr(0, static_cast<std::size_t>(file.gcount()));
}

value_files read_value_files(const std::string& directory, std::size_t& skipped) try {
  value_files files;
  std::size_t bytes = 0;
  for (fs::recursive_directory_iterator entry{directory}, end; entry != end; ++entry) {
    const auto& path = entry->path();
    if (path.filename().string().starts_with('.')) {
      entry.disable_recursion_pending();
      ++skipped;
    } else if (fs::is_regular_file(entry->symlink_status()) || links_to_own_file(path, directory)) {
      bytes += (files[path.lexically_relative(directory)] = read_value_file(path)).size();
    } else if (!fs::is_directory(entry->symlink_status())) {
      throw usage_error{path, "this is a link or a special file; replace it with a copy"};
    }
    if (bytes > max_read_bytes)
      throw usage_error{directory, "the files have more than 1 MiB; import them in parts"};
  }
  if (files.empty()) throw usage_error{directory, "there are no files to import"};
  return files;
} catch (const fs::filesystem_error& error) {
  throw usage_error{directory, error.code().message()};
}

void write_value_files(const std::string& directory, const value_files& files) try {
  fs::create_directories(directory);
  if (!fs::is_empty(directory)) throw usage_error{directory, "choose a new or empty directory"};
  for (const auto& [name, data] : files) {
    const fs::path relative{name};
    if (relative.is_absolute() ||
        std::find(relative.begin(), relative.end(), "..") != relative.end())
      throw usage_error{name, "the server sent a key that leaves the directory"};
    const auto path = directory / relative;
    fs::create_directories(path.parent_path());
    std::ofstream file{path, std::ios::binary};
    file << data;
    file.close();
    if (!file) throw usage_error{path, "cannot write this file"};
  }
} catch (const fs::filesystem_error& error) {
  throw usage_error{directory, error.code().message()};
}

}  // namespace configuration
