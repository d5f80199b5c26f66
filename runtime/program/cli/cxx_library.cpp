#include "runtime/program/cli/cxx_library.hpp"

#include <unistd.h>

#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include "runtime/server/plugin/private_copy.hpp"

namespace troupe::cli {
namespace {

constexpr const char* cxx_soname = "libstdc++.so.6";
constexpr const char* preload_variable = "LD_PRELOAD";
/// Is set while the last entry of LD_PRELOAD is the program's own.
constexpr const char* restart_variable = "_TROUPE_PRELOADED";

/// Returns an empty path unless the library `name` is loaded.
std::filesystem::path loaded_from(const std::vector<plugin::mapped_library>& libraries,
                                  std::string_view name) {
  for (const auto& library : libraries) {
    if (library.path.ends_with(name)) return std::filesystem::path{library.path}.parent_path();
  }
  return {};
}

/// The soname is a link to a file with the full version, such as libstdc++.so.6.0.34.
std::string versioned_cxx_name(const std::filesystem::path& directory) {
  std::error_code missing;
  return std::filesystem::canonical(directory / cxx_soname, missing).filename();
}

/// Returns the libstdc++ beside the C library, if an older bundled one is loaded instead.
std::optional<std::string> shadowed_cxx_library() {
  const auto libraries = plugin::mapped_libraries();
  const auto own = loaded_from(libraries, "/libtroupe.so");
  const auto host = loaded_from(libraries, "/libc.so.6");
  const auto bundle = loaded_from(libraries, cxx_soname);
  // The archive has it beside Troupe's libraries. The package shares that directory with others.
  if (own.empty() || host.empty() || (bundle != own && bundle != own / "troupe"))
    return std::nullopt;
  const auto bundled = versioned_cxx_name(bundle);
  // A copy of the archive may have lost the link, and with it the version.
  if (bundled == cxx_soname || ::strverscmp(versioned_cxx_name(host).c_str(), bundled.c_str()) <= 0)
    return std::nullopt;
  return host / cxx_soname;
}

/// Returns only if the restart fails. The bundled library then still serves Troupe itself.
void restart_with_preload(const std::string& library, char** argv) {
  const char* const earlier = std::getenv(preload_variable);
  const auto list = earlier == nullptr ? library : std::string{earlier} + ':' + library;
  ::setenv(preload_variable, list.c_str(), 1);
  ::setenv(restart_variable, "1", 1);
  // Executing the link itself would rename the process to "exe".
  std::error_code no_proc;
  ::execv(std::filesystem::read_symlink("/proc/self/exe", no_proc).c_str(), argv);
}

void remove_own_preload() {
  const char* const value = std::getenv(preload_variable);
  const std::string list = value == nullptr ? "" : value;
  if (const auto last = list.rfind(':'); last != std::string::npos)
    ::setenv(preload_variable, list.substr(0, last).c_str(), 1);
  else
    ::unsetenv(preload_variable);
  ::unsetenv(restart_variable);
}

}  // namespace

void use_newest_cxx_library(char** argv) {
  if (std::getenv(restart_variable) == nullptr) {
    const auto newer = shadowed_cxx_library();
    if (!newer) return;
    restart_with_preload(*newer, argv);
  }
  remove_own_preload();
}

}  // namespace troupe::cli
