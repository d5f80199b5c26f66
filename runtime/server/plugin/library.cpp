#include "runtime/server/plugin/library.hpp"

#include <dlfcn.h>
#include <elf.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>
#include <mutex>
#include <optional>
#include <set>

#include <troupe/base/text.hpp>
#include <troupe/config/diagnostic.hpp>
#include <troupe/sdk/log.hpp>

#include "runtime/server/plugin/elf_file.hpp"
#include "runtime/server/plugin/needed_libraries.hpp"
#include "runtime/server/plugin/private_copy.hpp"

namespace troupe::plugin {

namespace {

namespace fs = std::filesystem;

/// The runtime of a sanitizer that this program does not have would end the process while it is
/// being loaded, without asking; so this one field is looked at before.
std::optional<refusal> look_for_sanitizers(std::istream& file, const std::string& shown) {
  const std::string ours = own_fingerprint().sanitizers;
  for (const auto& library : needed_libraries(file)) {
    const bool address = library.starts_with("libasan.") && ours != "address";
    const bool thread = library.starts_with("libtsan.") && ours != "thread";
    // A runtime that is loaded already does no harm, and the fingerprint then decides.
    if ((address || thread) && ::dlopen(library.c_str(), RTLD_LAZY | RTLD_NOLOAD) == nullptr)
      return sanitizers_differ(address ? "address" : "thread", shown);
  }
  return std::nullopt;
}

/// Finds a half-copied file: the plugin's own, or that of a needed library in the same directory.
std::optional<refusal> look_for_incomplete(std::istream& file, const std::string& path,
                                           const std::string& shown) {
  const char* const hint = "wait until the copy has finished, or copy the file again";
  if (is_incomplete(file)) return refusal{shown + " is incomplete", hint};
  for (const auto& name : needed_libraries(file)) {
    const auto neighbour = fs::path{path}.parent_path() / name;
    std::error_code absent;
    if (!fs::is_regular_file(neighbour, absent)) continue;
    std::ifstream needed(neighbour, std::ios::binary);
    if (needed && is_incomplete(needed))
      return refusal{formatted("{} needs {}, which is incomplete", shown, config::quoted(name)),
                     hint};
  }
  return std::nullopt;
}

/// Looks at the file before the dynamic linker does, whose words are for programmers, and which
/// would wait for ever on a named pipe.
std::optional<refusal> look_at(const std::string& path, const std::string& shown) {
  std::error_code failed;
  const auto status = fs::status(path, failed);
  if (fs::is_directory(status)) {
    return refusal{shown + " is a directory, not a plugin", "name the library in it, a .so file"};
  }
  if (!fs::is_regular_file(status)) {
    return refusal{shown + " is not a file", "a plugin is a shared library, a .so file"};
  }
  errno = 0;
  std::ifstream file(path, std::ios::binary);
  char begin[SELFMAG] = {};
  if (!file || (!file.read(begin, sizeof begin) && !file.eof())) {
    return refusal{formatted("{} cannot be read: {}", shown, std::strerror(errno)),
                   "make it readable for the user that runs Troupe"};
  }
  if (std::memcmp(begin, ELFMAG, SELFMAG) != 0) {
    return refusal{shown + " is not a shared library",
                   "give the path of the libtroupe_NAME.so that troupe_add_plugin builds"};
  }
  if (auto incomplete = look_for_incomplete(file, path, shown)) return incomplete;
  return look_for_sanitizers(file, shown);
}

/// The dynamic linker's words without the path in front, which the message has already.
std::string linker_error(const std::string& path) {
  const char* words = ::dlerror();
  std::string text = words == nullptr ? "unknown error" : words;
  const auto prefix = path + ": ";
  if (text.starts_with(prefix)) text.erase(0, prefix.size());
  return text;
}

result<void*, refusal> link_library(const std::string& path, const std::string& shown) {
  void* library = ::dlopen(path.c_str(), RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE);
  if (library == nullptr) {
    return refusal{formatted("{} cannot be loaded: {}", shown, linker_error(path)),
                   "install any missing library that it needs; otherwise build it again for this "
                   "machine and this version of Troupe"};
  }
  return library;
}

result<const troupe_plugin_info*, refusal> find_constant(void* library, const std::string& shown,
                                                         const char* symbol) {
  const auto* info = ::dlsym(library, symbol);
  if (info == nullptr) {
    return refusal{formatted("{} is not a plugin: it does not export {}", shown, symbol),
                   "declare the plugin with the macro TROUPE_PLUGIN, which exports that constant"};
  }
  return static_cast<const troupe_plugin_info*>(info);
}

/// Whether the library is in the directory of the C library.
bool is_system_library(const mapped_library& library, const std::vector<mapped_library>& all) {
  return std::ranges::any_of(all, [&](const mapped_library& other) {
    const fs::path file{other.path};
    std::error_code gone;
    return file.filename().string().starts_with("libc.so") &&
           fs::equivalent(file.parent_path(), fs::path{library.path}.parent_path(), gone);
  });
}

/// Copies the plugin at `path` and the libraries that it needs, unless they were loaded `before`.
void copy_new_libraries(const std::string& path, const std::vector<mapped_library>& before) {
  std::set<std::string> wanted{fs::path{path}.filename()};
  // The dynamic linker lists a library behind the first one that needs it.
  for (const auto& library : mapped_libraries()) {
    if (std::ranges::find(before, library.base, &mapped_library::base) != before.end() ||
        !wanted.contains(fs::path{library.path}.filename()) ||
        (library.path != path && is_system_library(library, before)))
      continue;
    std::ifstream file(library.path, std::ios::binary);
    for (const auto& name : needed_libraries(file))
      wanted.insert(fs::path{name}.filename());
    if (const auto error = make_private_copy(library))
      sdk::log::warning("plugin_not_copied", {{"file", library.path}, {"reason", error.message()},
                                              {"do", "allow memfd_create, or raise the limits on "
                                                     "file size, open files and memory; until "
                                                     "then, replace the file only with `mv` or "
                                                     "`install`, because overwriting it can "
                                                     "crash the server"}});
  }
}

}  // namespace

std::optional<refusal> find_file_problem(const std::string& path, const std::string& shown) {
  return look_at(path, shown);
}

std::string digest_of_file(const std::string& path) {
  std::error_code unreadable;
  if (!fs::is_regular_file(path, unreadable)) return {};
  std::ifstream file(path, std::ios::binary);
  return code_digest(file);
}

result<const troupe_plugin_info*, refusal>
open_library(const std::string& path, const std::string& shown, const char* symbol) {
  if (auto wrong = look_at(path, shown)) return *std::move(wrong);
  const auto library = link_library(path, shown);
  if (!library) return library.error();
  return find_constant(*library, shown, symbol);
}

result<plugin_library, refusal> open_plugin(const std::string& path, const std::string& shown) {
  static std::mutex loading;  // No deployment may run a plugin while its pages are being copied.
  static std::map<void*, std::string> digests;  // Empty: the file changed during the load.
  const std::lock_guard lock{loading};
  std::error_code gone;
  const auto written_at = fs::last_write_time(path, gone);
  if (auto wrong = look_at(path, shown)) return *std::move(wrong);
  const auto before = mapped_libraries();
  const auto library = link_library(path, shown);
  if (!library) return library.error();
  const auto [entry, is_first_load] = digests.try_emplace(*library);
  auto& digest = entry->second;
  if (is_first_load) {
    copy_new_libraries(path, before);
    digest = digest_of_file(path);
    if (fs::last_write_time(path, gone) != written_at) digest.clear();
  }
  if (digest.empty()) {
    return refusal{shown + " changed while this process was loading it",
                   "restart this process when the file is complete"};
  }
  const auto info = find_constant(*library, shown, TROUPE_PLUGIN_SYMBOL);
  if (!info) return code_differs(path, digest) ? replaced_after_load(shown) : info.error();
  return plugin_library{*info, digest};
}

/// The dynamic linker knows a library by its path and its inode, so new code needs another file.
result<plugin_library, refusal> open_present_code(const std::string& path,
                                                  const std::string& shown) {
  if (auto wrong = look_at(path, shown)) return *std::move(wrong);
  auto first = open_plugin(path, shown);
  const auto digest = digest_of_file(path);
  const bool is_loaded = ::dlopen(path.c_str(), RTLD_NOW | RTLD_NOLOAD) != nullptr;
  if (!is_loaded || (first && first->digest == digest)) return first;
  static std::mutex copying;
  static std::map<std::string, std::string> copies;  // By digest. Their descriptors stay open.
  const std::lock_guard lock{copying};
  if (!copies.contains(digest)) {
    const int copy = ::memfd_create("troupe-plugin", MFD_CLOEXEC);
    const auto copy_path = "/proc/self/fd/" + std::to_string(copy);
    std::ofstream output{copy_path, std::ios::binary};
    if (!(output << std::ifstream{path, std::ios::binary}.rdbuf() << std::flush)) {
      const std::string reason = std::strerror(errno);
      ::close(copy);
      return refusal{formatted("{} cannot be copied into memory: {}", shown, reason),
                     "restart the server"};
    }
    copies[digest] = copy_path;
  }
  return open_plugin(copies[digest], shown);
}

bool code_differs(const std::string& path, const std::string& digest) {
  return digest_of_file(path) != digest;
}

refusal replaced_after_load(const std::string& shown) {
  return {shown + " has changed since this process loaded and rejected it",
          "only a restart loads the new file; test it with `troupe check` first"};
}

}  // namespace troupe::plugin
