#include "value_files.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <set>

#include <troupe/base/text.hpp>
#include <troupe/commands/command_spec.hpp>

#include "../core/release_limits.hpp"

namespace configuration {
namespace {

namespace fs = std::filesystem;
using troupe::cli::usage_error;

/// A key has no more levels. This also ends a cycle of links.
constexpr int max_depth = 16;
/// The highest value of the option `max_keys`. Links can multiply the entries of a directory.
constexpr std::size_t max_entries = 1'000'000;
constexpr std::size_t max_key_list_bytes = 256 * max_entries;

/// A Kubernetes ConfigMap consists of such links, to files and to directories.
bool leads_into(const fs::path& link, const fs::path& directory) {
  return fs::exists(link) &&
         *fs::canonical(link).lexically_relative(fs::canonical(directory)).begin() != "..";
}

bool starts_with_dot(const fs::path& name) { return name.string().starts_with('.'); }

/// Returns the paths in the directory's `dot_key_list`, and their ancestors.
std::set<fs::path> read_dot_keys(const fs::path& directory) {
  std::set<fs::path> paths;
  const auto list = directory / dot_key_list;
  if (!fs::is_regular_file(list)) return paths;
  if (::access(list.c_str(), R_OK) != 0)
    throw usage_error{list, "cannot read this file; check its permissions"};
  const auto text = troupe::read_text_file(list, max_key_list_bytes);
  if (!text) throw usage_error{text.error().message};
  for (const auto line : troupe::split(*text, "\r\n")) {
    // Joined files have a byte order mark on later lines too.
    for (fs::path path{troupe::without_byte_order_mark(line)}; path.has_relative_path();
         path = path.parent_path())
      paths.insert(path);
  }
  return paths;
}

/// While it exists, new files get the mode 0600 and new directories 0700, because values may be
/// secret. No other thread of a command creates files.
class private_umask {
public:
  private_umask() = default;
  ~private_umask() { ::umask(previous_); }
  private_umask(const private_umask&) = delete;
  private_umask& operator=(const private_umask&) = delete;

private:
  mode_t previous_ = ::umask(S_IRWXG | S_IRWXO);
};

void write_value_file(const fs::path& path, const std::string& data) {
  fs::create_directories(path.parent_path());
  std::ofstream file{path, std::ios::binary};
  file << data;
  file.close();
  if (!file)
    throw usage_error{path, "cannot write this file; check the free space and the permissions of "
                            "the file and its directory"};
}

}  // namespace

std::string read_value_file(const std::string& path) {
  std::ifstream file{path, std::ios::binary};
  std::string bytes;
  std::array<char, 4096> chunk{};
  while (file && bytes.size() <= max_release_bytes) {
    file.read(chunk.data(), static_cast<std::streamsize>(chunk.size()));
    bytes.append(chunk.data(), static_cast<std::size_t>(file.gcount()));
  }
  if (!file.is_open() || file.bad())
    throw usage_error{path, "cannot read this file; check its path and its permissions"};
  if (bytes.size() > max_release_bytes)
    throw usage_error{path, "the file has more than 1 MiB, which is too large for a value or a "
                            "schema; make it smaller"};
  return bytes;
}

std::string read_schema_file(const std::string& path) {
  const auto bytes = read_value_file(path);
  const auto text = troupe::decode_text(bytes);
  if (!text)
    throw usage_error{
        troupe::formatted("{}:{}: {}", path, text.error().line, troupe::encoding_error::message)};
  return std::string{*text};
}

std::vector<value_file> find_value_files(const std::string& directory, std::size_t& skipped) try {
  std::vector<value_file> files;
  std::size_t entries = 0;
  const auto dot_keys = read_dot_keys(directory);
  const auto options = fs::directory_options::follow_directory_symlink;
  for (fs::recursive_directory_iterator entry{directory, options}, end; entry != end; ++entry) {
    const auto& path = entry->path();
    if (++entries > max_entries)
      throw usage_error{directory,
                        "the directory has more than 1000000 entries; import a subdirectory"};
    const auto relative = path.lexically_relative(directory);
    if (relative == dot_key_list) {
      entry.disable_recursion_pending();
    } else if (starts_with_dot(path.filename()) && !dot_keys.contains(relative)) {
      entry.disable_recursion_pending();
      ++skipped;
    } else if (entry->is_symlink() && !leads_into(path, directory)) {
      throw usage_error{path, "this link is broken or leaves the directory; remove it, or replace "
                              "it with a copy of its target"};
    } else if (entry.depth() >= max_depth) {
      throw usage_error{path, "a key has at most 16 levels; nest the directories less deeply, and "
                              "remove any link to a parent directory"};
    } else if (entry->is_regular_file()) {
      if (entry->file_size() > max_release_bytes)
        throw usage_error{path, "the file has more than 1 MiB, which is too large for a value or a "
                                "schema; make it smaller"};
      files.push_back({relative, entry->file_size()});
    } else if (!entry->is_directory()) {
      throw usage_error{path, "this is a special file; remove it from the directory"};
    }
  }
  std::ranges::sort(files, {}, &value_file::name);
  if (files.empty())
    throw usage_error{directory, "there are no files to import (names that start with a dot are "
                                 "skipped); name a directory with one file for each key"};
  return files;
} catch (const fs::filesystem_error& error) {
  throw usage_error{directory, error.code().message() +
                                   "; check the path, and the permissions and links of "
                                   "the directory and its subdirectories"};
}

void write_value_files(const std::string& directory, const value_files& files) try {
  const private_umask only_for_the_owner;
  fs::create_directories(directory);
  if (!fs::is_empty(directory))
    throw usage_error{directory, "the directory is not empty; choose a new or empty directory"};
  std::string dot_keys;
  for (const auto& [name, data] : files) {
    const fs::path relative{name};
    if (relative.is_absolute() ||
        std::find(relative.begin(), relative.end(), "..") != relative.end())
      throw usage_error{name, "the server sent a key that leaves the directory; check the server's "
                              "address, or report a bug"};
    if (!relative.empty() && *relative.begin() == dot_key_list)
      throw usage_error{name, "an export needs this name for its list of keys; rename the key, or "
                              "choose another --prefix"};
    write_value_file(directory / relative, data);
    if (std::any_of(relative.begin(), relative.end(), starts_with_dot)) dot_keys += name + "\n";
  }
  if (!dot_keys.empty()) write_value_file(fs::path{directory} / dot_key_list, dot_keys);
} catch (const fs::filesystem_error& error) {
  throw usage_error{directory, error.code().message() +
                                   "; check the directory's path, permissions and free space"};
}

std::vector<std::vector<value_file>> releases_of(const std::vector<value_file>& files) {
  std::vector<std::vector<value_file>> releases;
  std::uintmax_t bytes = 0;
  for (const auto& file : files) {
    if (releases.empty() || releases.back().size() == max_release_keys ||
        bytes + file.bytes > max_release_bytes) {
      releases.emplace_back();
      bytes = 0;
    }
    releases.back().push_back(file);
    bytes += file.bytes;
  }
  return releases;
}

}  // namespace configuration
