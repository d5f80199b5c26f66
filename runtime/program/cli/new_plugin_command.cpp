#include <stdlib.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <ostream>
#include <random>
#include <stdexcept>
#include <system_error>

#include "runtime/program/cli/commands.hpp"
#include "runtime/program/cli/shipped_file.hpp"
#include "runtime/program/cli/skeleton.hpp"
#include <troupe/base/text.hpp>
#include <troupe/config/diagnostic.hpp>

namespace troupe::cli {

namespace {

namespace fs = std::filesystem;

constexpr std::string_view template_suffix = ".in";

[[noreturn]] void cannot(const std::string& what, const fs::path& which) {
  throw std::runtime_error(
      formatted("cannot {} {}: {}; check the permissions and the free disk space", what,
                which.string(), std::strerror(errno)));
}

std::string read_file(const fs::path& path) {
  errno = 0;
  std::ifstream file(path, std::ios::binary);
  std::string text{std::istreambuf_iterator<char>(file), {}};
  if (!file) cannot("read", path);
  return text;
}

void write_file(const fs::path& path, const std::string& text) {
  errno = 0;
  std::ofstream file(path, std::ios::binary);
  file << text;
  file.close();
  if (!file) cannot("write", path);
}

/// Any number with the first bit set is the id of a schema, if nobody else has it.
std::uint64_t new_schema_id() {
  std::random_device source;
  const std::uint64_t high = source();
  return (high << 32 | source()) | std::uint64_t{1} << 63;
}

/// A folder that is there under its name only when all of it is, and else not at all.
class new_folder {
public:
  explicit new_folder(fs::path name) : name_(std::move(name)) {
    auto pattern = name_.string() + ".XXXXXX";
    if (::mkdtemp(pattern.data()) == nullptr) cannot("create a directory in", name_.parent_path());
    unfinished_ = pattern;
  }
  ~new_folder() {
    std::error_code ignored;  // what is left over is in nobody's way
    if (!unfinished_.empty()) fs::remove_all(unfinished_, ignored);
  }
  new_folder(const new_folder&) = delete;
  new_folder& operator=(const new_folder&) = delete;

  [[nodiscard]] const fs::path& path() const noexcept { return unfinished_; }
  void finish() {
    // mkdtemp's folder is its owner's only; others may look at what is no secret.
    constexpr auto look = fs::perms::group_read | fs::perms::group_exec | fs::perms::others_read |
                          fs::perms::others_exec;
    fs::permissions(unfinished_, look, fs::perm_options::add);
    fs::rename(unfinished_, name_);
    unfinished_.clear();
  }

private:
  const fs::path name_;
  fs::path unfinished_;
};

/// Writes what the templates make of `name`, and gives the number of files.
std::size_t write_files(const fs::path& templates, const std::string& name, const fs::path& into) {
  const auto id = new_schema_id();
  std::size_t files = 0;
  for (const auto& one : fs::recursive_directory_iterator(templates)) {
    const auto relative = one.path().lexically_relative(templates).string();
    if (!one.is_regular_file() || !relative.ends_with(template_suffix)) continue;
    const auto target =
        into / fill_in(relative.substr(0, relative.size() - template_suffix.size()), name, id);
    fs::create_directories(target.parent_path());
    write_file(target, fill_in(read_file(one.path()), name, id));
    ++files;
  }
  if (files == 0) {
    throw std::runtime_error(
        formatted("there are no templates in {}; install the package libtroupe-dev again",
                  templates.string()));
  }
  return files;
}

}  // namespace

int new_plugin(const new_plugin_request& request, const surroundings& around) {
  const auto refuse = [&](const std::string& why) {
    around.err << "troupe new-plugin: " << why << '\n';
    return exit_usage;
  };
  if (const auto why = name_problem(request.name); !why.empty())
    return refuse(formatted("{}: {}", config::quoted(request.name), why));
  const auto target = fs::path{request.folder} / request.name;
  std::error_code unknown;
  if (!fs::is_directory(request.folder, unknown))
    return refuse(formatted("there is no directory {}; create it first", request.folder));
  if (fs::exists(fs::symlink_status(target, unknown)))
    return refuse(target.string() + " already exists, and was not changed; choose another name");
  const auto templates = around.skeleton.empty() ? shipped_file("skeleton") : around.skeleton;
  if (!fs::is_directory(templates, unknown))
    return refuse(
        formatted("this installation has no SDK ({} is missing), and the archive never has one. "
                  "Install the packages troupe and libtroupe-dev, or run `./dev install PREFIX` in "
                  "the source tree; then use the `troupe` of that installation",
                  templates));
  try {
    new_folder made{target};
    const auto files = write_files(templates, request.name, made.path());
    made.finish();
    around.out << "wrote " << files << " files to " << target.string()
               << ": a working recipe and its tests. Next:\n"
               << "  cd " << target.string() << '\n'
               << "  cmake -S . -B build && cmake --build build && ctest --test-dir build\n";
    return exit_ok;
  } catch (const std::exception& problem) {
    around.err << "troupe new-plugin: " << problem.what() << '\n';
    return exit_failure;
  }
}

}  // namespace troupe::cli
