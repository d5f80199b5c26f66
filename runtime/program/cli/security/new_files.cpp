#include "runtime/program/cli/security/new_files.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <stdexcept>
#include <string_view>
#include <system_error>

#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>

#include "runtime/server/offline/pending_file.hpp"

namespace troupe::cli::security {
namespace {

using std::filesystem::path;

void require_system_call(bool succeeded, const char* action, const path& file) {
  if (succeeded) return;
  const char* const reason = std::strerror(errno);
  throw std::runtime_error(
      formatted("cannot {} {}: {}; check the path, its permissions and the free disk space", action,
                file.string(), reason));
}

void sync_directory(const path& directory) {
  const kj::AutoCloseFd handle{::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  require_system_call(handle.get() >= 0 && ::fsync(handle.get()) == 0, "sync", directory);
}

void ensure_directory(const path& directory) {
  std::error_code unreadable;
  if (std::filesystem::is_directory(directory, unreadable)) return;
  const auto parent = directory.parent_path();
  if (!parent.empty()) ensure_directory(parent);
  if (std::filesystem::is_directory(directory, unreadable)) return;  // It ends with a slash.
  require_system_call(::mkdir(directory.c_str(), 0700) == 0, "create the directory", directory);
  sync_directory(directory / "..");
}

void write_durably(int descriptor, std::string_view contents, const path& file) {
  while (!contents.empty()) {
    const auto written = ::write(descriptor, contents.data(), contents.size());
    require_system_call(written > 0, "write", file);
    contents.remove_prefix(static_cast<std::size_t>(written));
  }
  require_system_call(::fsync(descriptor) == 0, "sync", file);
}

template <class Consumer>
void read_in_chunks(const path& file, const Consumer& consume) {
  const kj::AutoCloseFd handle{::open(file.c_str(), O_RDONLY | O_CLOEXEC)};
  require_system_call(handle.get() >= 0, "read", file);
  for (std::array<char, 65536> chunk{};;) {
    const auto size = ::read(handle.get(), chunk.data(), chunk.size());
    require_system_call(size >= 0, "read", file);
    if (size == 0) return;
    consume(std::string_view{chunk.data(), static_cast<std::size_t>(size)});
  }
}

}  // namespace

void create_files(const path& directory, const std::vector<new_file>& files) {
  std::error_code ignored;
  for (const auto& file : files)
    if (std::filesystem::exists(std::filesystem::symlink_status(directory / file.name, ignored)))
      throw std::invalid_argument((directory / file.name).string() + " already exists");
  ensure_directory(directory);
  std::vector<path> created;
  try {
    for (const auto& file : files) {
      const auto target = directory / file.name;
      const kj::AutoCloseFd handle{::open(target.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
                                          file.is_secret ? 0600 : 0644)};
      require_system_call(handle.get() >= 0, "create", target);
      created.push_back(target);
      write_durably(handle.get(), file.contents, target);
    }
    sync_directory(directory);
  } catch (const std::runtime_error&) {
    for (const auto& file : created)
      std::filesystem::remove(file, ignored);  // The first error is the one to report.
    throw;
  }
}

void replace_file(const path& directory, const new_file& file) {
  const auto target = directory / file.name;
  auto draft = file;
  draft.name = '.' + target.filename().string() + ".new";
  const auto draft_path = target.parent_path() / draft.name;
  ::unlink(draft_path.c_str());  // An interrupted call may have left it.
  create_files(target.parent_path(), {draft});
  require_system_call(::rename(draft_path.c_str(), target.c_str()) == 0, "replace", target);
  sync_directory(target.parent_path());
}

void replace_by_copy(const path& target, const path& source) {
  ensure_directory(target.parent_path());
  offline::pending_file copy{std::filesystem::absolute(target),
                             harmless(std::filesystem::absolute(target).string())};
  read_in_chunks(source, [&](std::string_view chunk) { copy.append(chunk); });
  copy.commit();
}

kj::AutoCloseFd lock_directory(const path& directory) {
  ensure_directory(directory);
  kj::AutoCloseFd handle{::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  require_system_call(handle.get() >= 0, "open", directory);
  // NFS cannot lock a directory, which is no reason to refuse it.
  if (::flock(handle.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK)
    throw std::runtime_error(formatted(
        "another command is writing to {}; wait until it has finished", directory.string()));
  return handle;
}

std::optional<std::string> read_if_present(const path& file) {
  struct ::stat status{};
  if (::lstat(file.c_str(), &status) != 0 && errno == ENOENT) return std::nullopt;
  std::string contents;
  read_in_chunks(file, [&](std::string_view chunk) { contents.append(chunk); });
  return contents;
}

}  // namespace troupe::cli::security
