#include "runtime/server/reactor/posix_disk.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <optional>
#include <utility>

#include <troupe/base/text.hpp>

#include "runtime/server/reactor/direct_writer.hpp"

namespace troupe::reactor {
namespace {

using sdk::io_error;
using sdk::io_result;
using sdk::io_status;

/// What a person can do about an error.
const char* advice(int code) {
  switch (code) {
  case ENOSPC:
  case EDQUOT:
    return "; free some space on this file system";
  case EACCES:
  case EPERM:
    return "; give the user that runs Troupe access to this path";
  case EFBIG:
    return "; raise the limit of file sizes (ulimit -f)";
  case EROFS:
    return "; make this file system writable, or use another path";
  case EMFILE:
  case ENFILE:
    return "; raise the limit of open files (ulimit -n, or the system's fs.file-max)";
  case ENOENT:
  case ENOTDIR:
    return "; check the path";
  case EIO:
    return "; check the disk and the kernel's log";
  default:
    return "; check this path and its file system";
  }
}

io_error error(const char* operation, const std::string& path, int code = errno) {
  return {code,
          formatted("cannot {} {}: {}{}", operation, path, std::strerror(code), advice(code))};
}

/// Calls `f` until it is not interrupted by a signal.
template <class F>
auto uninterrupted(F f) {
  while (true) {
    const auto outcome = f();
    if (outcome >= 0 || errno != EINTR) return outcome;
  }
}

/// A file descriptor that is closed with its owner.
class descriptor {
public:
  explicit descriptor(int fd) noexcept : fd_(fd) {}
  descriptor(descriptor&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  descriptor& operator=(descriptor&&) = delete;
  ~descriptor() {
    if (fd_ >= 0) ::close(fd_);
  }
  [[nodiscard]] int get() const noexcept { return fd_; }

private:
  int fd_;
};

class posix_file final : public sdk::file {
public:
  posix_file(descriptor fd, std::string path, bool keeps_path)
      : fd_(std::move(fd)), path_(std::move(path)), keeps_path_(keeps_path) {}

  io_result<std::size_t> read_at(std::uint64_t offset, std::span<std::byte> into) override {
    std::size_t got = 0;
    while (got < into.size()) {
      const auto n = uninterrupted([&] {
        return ::pread(fd_.get(), into.data() + got, into.size() - got,
                       static_cast<off_t>(offset + got));
      });
      if (n < 0) return error("read", path_);
      if (n == 0) break;
      got += static_cast<std::size_t>(n);
    }
    return got;
  }

  io_status write_at(std::uint64_t offset, std::span<const std::byte> bytes) override {
    for (std::size_t done = 0; done < bytes.size();) {
      const auto n = uninterrupted([&] {
        return ::pwrite(fd_.get(), bytes.data() + done, bytes.size() - done,
                        static_cast<off_t>(offset + done));
      });
      if (n < 0) return error("write", path_);
      done += static_cast<std::size_t>(n);
    }
    return {};
  }

  io_status write_through(std::uint64_t offset, std::span<const std::byte> bytes) override {
    if (!uncached_) uncached_.emplace(fd_.get());
    const auto wrote = uncached_->write(offset, bytes);
    if (wrote.error != 0) return error("write", path_, wrote.error);
    if (auto bad = write_at(offset + wrote.bytes, bytes.subspan(wrote.bytes))) return bad;
    if (auto bad = sync()) return io_error{EIO, std::move(bad->message)};
    return {};
  }

  io_status write_zeros(std::uint64_t offset, std::uint64_t size) override {
    const auto end = offset + size;
    // Not by `uncached_`: a segment that waits for its turn shall hold one descriptor only.
    const auto wrote = direct_writer{fd_.get()}.write_zeros(offset, size);
    if (wrote.error != 0) return error("write", path_, wrote.error);
    const auto zeros = direct_writer::zeros();
    for (offset += wrote.bytes; offset < end;) {
      const auto bytes = zeros.first(std::min<std::uint64_t>(zeros.size(), end - offset));
      if (auto bad = write_at(offset, bytes)) return bad;
      if (auto bad = write_back(offset, bytes.size())) return bad;
      offset += bytes.size();
    }
    return {};
  }

  io_status allocate(std::uint64_t offset, std::uint64_t size) override {
    const int failed = uninterrupted([&] {
      return ::fallocate(fd_.get(), 0, static_cast<off_t>(offset), static_cast<off_t>(size));
    });
    // Not every file system has the call. Any other cause makes the zeros fail too.
    return failed == 0 ? io_status{} : write_zeros(offset, size);
  }

  io_status sync() override {
    // Not retried after EINTR: whatever a failed fdatasync dropped, a second one would not report.
    if (::fdatasync(fd_.get()) != 0) return error("sync", path_);
    return {};
  }

  io_status write_back(std::uint64_t offset, std::uint64_t size) override {
    constexpr unsigned all =
        SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    const int failed =
        ::sync_file_range(fd_.get(), static_cast<off64_t>(offset), static_cast<off64_t>(size), all);
    // Not every file system has it. What it reports otherwise, a sync would not report again.
    if (failed != 0 && (errno == ENOSYS || errno == EINVAL)) return sync();
    if (failed != 0) return error("write back", path_);
    return {};
  }

  io_status truncate(std::uint64_t size) override {
    if (uninterrupted([&] { return ::ftruncate(fd_.get(), static_cast<off_t>(size)); }) != 0) {
      return error("truncate", path_);
    }
    return {};
  }

  io_result<std::uint64_t> size() override {
    struct ::stat facts {};
    if (::fstat(fd_.get(), &facts) != 0) return error("stat", path_);
    if (keeps_path_) {
      if (auto bad = check_path(facts)) return *bad;
    }
    return static_cast<std::uint64_t>(facts.st_size);
  }

private:
  /// Fails if the path no longer leads to the open file.
  io_status check_path(const struct ::stat& opened) const {
    struct ::stat named {};
    if (::stat(path_.c_str(), &named) != 0) return error("stat", path_);
    if (named.st_dev == opened.st_dev && named.st_ino == opened.st_ino) return {};
    return io_error{ESTALE, path_ + " was replaced by another file; "
                                    "stop the process that changes the data directory"};
  }

  const descriptor fd_;
  const std::string path_;
  const bool keeps_path_;  ///< Writes to this file are useless unless `path_` still names it.
  std::optional<direct_writer> uncached_;
};

class posix_lock final : public sdk::directory_lock {
public:
  posix_lock(descriptor directory, descriptor file)
      : directory_(std::move(directory)), file_(std::move(file)) {}

private:
  const descriptor directory_, file_;
};

/// What the holder of a lock file wrote into it: its process id.
std::string holder_of(int fd) {
  char text[32];
  const auto n = ::pread(fd, text, sizeof text, 0);
  std::string holder{text, n > 0 ? static_cast<std::size_t>(n) : 0};
  holder.erase(
      std::find_if_not(holder.begin(), holder.end(), [](char c) { return c >= '0' && c <= '9'; }),
      holder.end());
  return holder;
}

/// Writes this process's id into the lock file, unless the file holds another program's content.
io_status write_holder(int fd, const std::string& path) {
  char text[32];
  const auto found = ::pread(fd, text, sizeof text, 0);
  if (found < 0) return error("read", path);
  const auto is_ours = [](char c) { return (c >= '0' && c <= '9') || c == '\n' || c == '\0'; };
  if (found == static_cast<ssize_t>(sizeof text) || !std::all_of(text, text + found, is_ours))
    return {};
  const int length = std::snprintf(text, sizeof text, "%ld\n", static_cast<long>(::getpid()));
  if (::ftruncate(fd, 0) != 0 || ::pwrite(fd, text, length, 0) != length) {
    return error("write", path);
  }
  return {};
}

/// Takes an exclusive lock without waiting. Returns 0 or the error number.
int try_flock(const descriptor& fd) {
  return uninterrupted([&] { return ::flock(fd.get(), LOCK_EX | LOCK_NB); }) == 0 ? 0 : errno;
}

io_error directory_in_use(const std::string& root, const std::string& lock_path) {
  const descriptor fd{
      uninterrupted([&] { return ::open(lock_path.c_str(), O_RDONLY | O_CLOEXEC); })};
  const auto holder = fd.get() < 0 ? std::string{} : holder_of(fd.get());
  return {EWOULDBLOCK,
          formatted(
              "another server uses the data directory {}{}; stop it, or use another data directory",
              root, holder.empty() ? "" : formatted(" (process {})", holder))};
}

io_status sync_names(const std::string& directory) {
  const descriptor fd{
      uninterrupted([&] { return ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC); })};
  if (fd.get() < 0) return error("open directory", directory);
  if (::fsync(fd.get()) != 0) return error("sync directory", directory);
  return {};
}

std::string parent_of(const std::string& path) {
  const auto slash = path.rfind('/');
  if (slash == std::string::npos) return ".";
  return slash == 0 ? "/" : path.substr(0, slash);
}

}  // namespace

posix_disk::posix_disk(std::string root) : root_(std::move(root)) {}

std::string posix_disk::full_path(const std::string& path) const {
  if (path.starts_with('/')) return path;
  return path.empty() ? root_ : root_ + "/" + path;
}

io_result<std::unique_ptr<sdk::file>> posix_disk::open(const std::string& path, mode how) {
  const auto full = full_path(path);
  const int flags = how == mode::read             ? O_RDONLY
                    : how == mode::write_existing ? O_RDWR
                                                  : O_RDWR | O_CREAT | O_TRUNC;
  const int fd = uninterrupted([&] { return ::open(full.c_str(), flags | O_CLOEXEC, 0640); });
  if (fd < 0) return error(how == mode::create ? "create" : "open", full);
  return std::unique_ptr<sdk::file>{
      std::make_unique<posix_file>(descriptor{fd}, full, how == mode::write_existing)};
}

io_status posix_disk::make_directory(const std::string& path) {
  const auto full = full_path(path);
  for (std::size_t slash = full.find('/', 1);; slash = full.find('/', slash + 1)) {
    const auto part = full.substr(0, slash);
    if (::mkdir(part.c_str(), 0750) == 0) {
      // Without its name a directory is lost in a power cut, with everything durable below it.
      if (auto bad = sync_names(parent_of(part))) return bad;
    } else if (errno != EEXIST) {
      return error("create directory", part);
    }
    if (slash == std::string::npos) break;
  }
  struct ::stat facts {};
  if (::stat(full.c_str(), &facts) != 0) return error("stat", full);
  if (!S_ISDIR(facts.st_mode)) return error("create directory", full, ENOTDIR);
  return {};
}

io_result<std::vector<std::string>> posix_disk::list(const std::string& path) {
  const auto full = full_path(path);
  const std::unique_ptr<DIR, int (*)(DIR*)> directory{::opendir(full.c_str()), &::closedir};
  if (!directory) return error("list", full);
  std::vector<std::string> names;
  while (true) {
    errno = 0;
    const auto* entry = ::readdir(directory.get());
    if (entry == nullptr) break;
    const std::string name{entry->d_name};
    if (name != "." && name != "..") names.push_back(name);
  }
  if (errno != 0) return error("list", full);
  std::sort(names.begin(), names.end());
  return names;
}

io_status posix_disk::rename(const std::string& from, const std::string& to) {
  if (::rename(full_path(from).c_str(), full_path(to).c_str()) != 0) {
    return error("rename", formatted("{} to {}", full_path(from), full_path(to)));
  }
  return {};
}

io_status posix_disk::remove(const std::string& path) {
  const auto full = full_path(path);
  if (::unlink(full.c_str()) != 0 && errno != ENOENT) return error("remove", full);
  return {};
}

io_status posix_disk::sync_directory(const std::string& path) {
  return sync_names(full_path(path));
}

io_result<std::unique_ptr<sdk::directory_lock>> posix_disk::lock() {
  const auto full = full_path("lock");
  descriptor directory{
      uninterrupted([&] { return ::open(root_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC); })};
  if (directory.get() < 0) return error("open directory", root_);
  // Some network file systems cannot lock a directory. There the file's lock has to suffice.
  if (try_flock(directory) == EWOULDBLOCK) return directory_in_use(root_, full);
  descriptor fd{
      uninterrupted([&] { return ::open(full.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0640); })};
  if (fd.get() < 0) return error("create", full);
  if (const int code = try_flock(fd); code != 0) {
    return code == EWOULDBLOCK ? directory_in_use(root_, full) : error("lock", full, code);
  }
  if (auto bad = write_holder(fd.get(), full)) return *bad;
  return std::unique_ptr<sdk::directory_lock>{
      std::make_unique<posix_lock>(std::move(directory), std::move(fd))};
}

std::uint64_t posix_disk::free_bytes() {
  struct statvfs facts {};
  if (::statvfs(root_.c_str(), &facts) != 0) return 0;
  return static_cast<std::uint64_t>(facts.f_bavail) * facts.f_frsize;
}

}  // namespace troupe::reactor
