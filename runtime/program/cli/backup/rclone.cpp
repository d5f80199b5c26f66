#include "runtime/program/cli/backup/rclone.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <tuple>
#include <utility>

#include <kj/io.h>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>

namespace troupe::cli::backup {
namespace {

constexpr int rclone_directory_not_found = 3;

/// Returns our own words for a well-known error in rclone's messages, or an empty text.
std::string_view rclone_error_cause(std::string_view messages) {
  constexpr std::string_view refused = "the remote refused the credentials, or this operation";
  constexpr std::string_view unreachable = "the remote is unreachable";
  constexpr std::string_view full = "the target is full";
  constexpr auto causes = std::to_array<std::pair<std::string_view, std::string_view>>(
      {{"Failed to load config file", "rclone cannot read its configuration file"},
       {"didn't find section in config file", "rclone's configuration has no such remote"},
       // Some servers send these with the status 403 Forbidden, so they come first.
       {"no space left on device", full},
       {"disk quota exceeded", full},
       {"QuotaExceeded", full},
       {"StorageFull", full},
       {"Insufficient Storage", full},
       {"InvalidAccessKeyId", refused},
       {"SignatureDoesNotMatch", refused},
       {"AccessDenied", refused},
       {"Forbidden", refused},
       {"Unauthorized", refused},
       {"unable to authenticate", refused},
       {"NoSuchBucket", "the bucket does not exist"},
       {"x509:", "the remote's certificate is not trusted"},
       {"LoadCustomCABundleError",
        "this rclone cannot use AWS_CA_BUNDLE; set RCLONE_CA_CERT instead"},
       {"no such host", "the remote's host name is unknown"},
       {"connection refused", unreachable},
       {"network is unreachable", unreachable},
       {"no route to host", unreachable},
       {"i/o timeout", unreachable},
       {"read-only file system", "a file system is read-only for this process"},
       {"permission denied", "permission to a file or directory is denied"},
       // The SFTP protocol has no code for a full disk.
       {"SSH_FX_FAILURE", "the target is full, or its SFTP server has another fault"}});
  for (const auto& [phrase, cause] : causes)
    if (messages.find(phrase) != std::string_view::npos) return cause;
  return {};
}

/// Returns rclone's options for `command`. They are variables, because an older rclone ignores an
/// unknown variable, but refuses an unknown flag.
std::vector<std::string> rclone_variables(const std::string& command) {
  // rclone would probe an SFTP server's shell, and wait for a read-only configuration file to take
  // the result. Reading the copy back replaces the shell's checksums.
  std::vector<std::string> variables{"RCLONE_SFTP_SHELL_TYPE=none",
                                     "RCLONE_SFTP_DISABLE_HASHCHECK=true",
                                     "RCLONE_INPLACE=true"};  // The name is temporary already.
  // Otherwise each write begins by creating the bucket, which few keys may do.
  if (command != "mkdir") variables.emplace_back("RCLONE_S3_NO_CHECK_BUCKET=true");
  return variables;
}

/// Returns the null-terminated array that `exec` takes: the entries of `inherited`, if any, and
/// then `words`.
std::vector<char*> exec_array(std::vector<std::string>& words, char** inherited = nullptr) {
  std::vector<char*> entries;
  for (; inherited != nullptr && *inherited != nullptr; ++inherited)
    entries.push_back(*inherited);
  for (auto& word : words)
    entries.push_back(word.data());
  entries.push_back(nullptr);
  return entries;
}

/// A running rclone. It is killed by the destructor, and when the thread that started it dies.
class rclone_process {
public:
  rclone_process() = default;
  rclone_process(const rclone_process&) = delete;
  rclone_process& operator=(const rclone_process&) = delete;
  ~rclone_process() {
    if (pid_ == 0) return;
    ::kill(pid_, SIGKILL);
    ::waitpid(pid_, nullptr, 0);
  }

  /// Returns 0, or an errno.
  int start(std::vector<std::string> words, std::vector<std::string> variables) {
    kj::AutoCloseFd exec_error;
    std::array<kj::AutoCloseFd, 3> write_ends;
    for (std::size_t i = 0; i < write_ends.size(); ++i) {
      std::array<int, 2> ends{};
      if (::pipe2(ends.data(), O_CLOEXEC) != 0) return errno;
      (i < pipes_.size() ? pipes_[i] : exec_error) = kj::AutoCloseFd{ends[0]};
      write_ends[i] = kj::AutoCloseFd{ends[1]};
    }
    const auto arguments = exec_array(words);
    const auto environment = exec_array(variables, environ);
    const auto parent = ::getpid();
    const auto child = ::fork();
    if (child < 0) return errno;
    if (child == 0) {
      // Other threads may have held locks at the fork, so the child only makes system calls.
      ::prctl(PR_SET_PDEATHSIG, SIGKILL);
      if (::getppid() != parent) ::_exit(1);
      ::umask(0077);  // A copy on a mounted disk is as private as the backup.
      if (const int input = ::open("/dev/null", O_RDONLY | O_CLOEXEC); input >= 0)
        ::dup2(input, STDIN_FILENO);
      ::dup2(write_ends[0].get(), STDOUT_FILENO);
      ::dup2(write_ends[1].get(), STDERR_FILENO);
      ::execvpe("rclone", arguments.data(), environment.data());
      const int error = errno;
      std::ignore = ::write(write_ends[2].get(), &error, sizeof error);
      ::_exit(1);
    }
    pid_ = child;
    write_ends[2] = nullptr;
    int error = 0;
    while (::read(exec_error.get(), &error, sizeof error) < 0 && errno == EINTR) {
    }
    return error;
  }

  /// Passes on the output until rclone exits. Returns its exit code as a shell would, or nothing at
  /// the deadline.
  std::optional<int> wait(std::chrono::steady_clock::time_point deadline,
                          const rclone_directory::sink& take) {
    constexpr int exit_poll_ms = 20;
    std::optional<int> code;
    while (std::chrono::steady_clock::now() < deadline) {
      // A child of rclone, such as ssh, may keep the pipes open, so their end is no signal.
      const bool has_read = read_pipes(code ? 0 : exit_poll_ms, take);
      if (code && !has_read) return code;
      if (!code) code = reap();
    }
    return std::nullopt;
  }

  /// The end of the standard error.
  [[nodiscard]] const std::string& messages() const { return messages_; }

private:
  std::optional<int> reap() {
    int status = 0;
    const auto ended = ::waitpid(pid_, &status, WNOHANG);
    if (ended == 0) return std::nullopt;
    pid_ = 0;
    if (ended < 0) return 1;  // The status is lost if the caller ignores SIGCHLD.
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  }

  /// Returns false if neither pipe had anything to read.
  bool read_pipes(int timeout_ms, const rclone_directory::sink& take) {
    std::array<pollfd, 2> ready{{{pipes_[0].get(), POLLIN, 0}, {pipes_[1].get(), POLLIN, 0}}};
    if (::poll(ready.data(), ready.size(), timeout_ms) == 0) return false;
    std::array<char, 65536> buffer{};
    for (std::size_t i = 0; i < ready.size(); ++i) {
      if (ready[i].revents == 0) continue;
      const auto size = ::read(ready[i].fd, buffer.data(), buffer.size());
      if (size <= 0) {
        pipes_[i] = nullptr;
        continue;
      }
      const std::string_view bytes{buffer.data(), static_cast<std::size_t>(size)};
      if (i == 0 && take) take(bytes);
      if (i == 0) continue;
      if (messages_.size() > 2 * buffer.size()) messages_.erase(0, buffer.size());
      messages_ += bytes;
    }
    return true;
  }

  pid_t pid_ = 0;
  std::array<kj::AutoCloseFd, 2> pipes_;  ///< The standard output, and the standard error.
  std::string messages_;
};

}  // namespace

std::string rclone_target_problem(const std::string& target) {
  const auto colon = target.find(':');
  const auto remote = std::string_view{target}.substr(0, colon);
  const auto is_in_name = [](char letter) {
    return ascii::is_alnum(letter) || std::string_view{"_-.+@ "}.find(letter) != std::string::npos;
  };
  if (colon != std::string::npos && target.compare(colon, 3, "://") == 0)
    return "rclone takes no URL; write REMOTE:PATH, such as s3:bucket/troupe, with a remote from "
           "`rclone config`";
  if (colon == 0 || remote.find(',') != std::string::npos)
    return "a connection string would show its credentials in logs; put them into a remote with "
           "`rclone config`, and write REMOTE:PATH";
  if (colon == std::string::npos || remote.starts_with('-') ||
      !std::ranges::all_of(remote, is_in_name))
    return "this names no remote, so the copy would stay on this machine; write REMOTE:PATH, such "
           "as s3:bucket/troupe, with a remote from `rclone config`";
  const auto is_control = [](char letter) { return static_cast<unsigned char>(letter) < ' '; };
  return std::ranges::any_of(target, is_control) ? "remove the control character from the path"
                                                 : "";
}

rclone_directory::rclone_directory(std::string target, std::chrono::milliseconds timeout)
    : target_(std::move(target)), timeout_(timeout),
      deadline_(std::chrono::steady_clock::now() + timeout) {
  TROUPE_CHECK(rclone_target_problem(target_).empty(), "the command has checked the target");
}

std::chrono::milliseconds rclone_directory::time_left() const {
  return std::chrono::ceil<std::chrono::milliseconds>(deadline_ - std::chrono::steady_clock::now());
}

rclone_directory rclone_directory::for_cleanup() const {
  return {target_, std::min<std::chrono::milliseconds>(timeout_, std::chrono::minutes{1})};
}

std::string rclone_directory::path_of(const std::string& name) const {
  return target_ + (target_.ends_with(':') || target_.ends_with('/') ? "" : "/") + name;
}

result<std::vector<std::string>> rclone_directory::list() const {
  std::string lines;
  const auto take = [&](std::string_view bytes) { lines += bytes; };
  if (auto bad = run({"lsf", "--files-only"}, {target_}, take, rclone_directory_not_found))
    return *bad;
  std::vector<std::string> names;
  for (const auto line : split(lines, "\n"))
    if (!line.empty()) names.emplace_back(line);
  return names;
}

std::optional<failure> rclone_directory::create() const { return run({"mkdir"}, {target_}); }

std::optional<failure> rclone_directory::upload(const std::filesystem::path& file,
                                                const std::string& name) const {
  // rclone follows no link, and would take a relative path with a colon for a remote one.
  return run({"copyto"}, {std::filesystem::canonical(file).string(), path_of(name)});
}

std::optional<failure> rclone_directory::read(const std::string& name, const sink& take) const {
  return run({"cat"}, {path_of(name)}, take);
}

result<std::string> rclone_directory::read_start(const std::string& name, std::size_t size) const {
  std::string start;
  const auto take = [&](std::string_view bytes) { start += bytes.substr(0, size - start.size()); };
  if (auto bad = run({"cat", "--count=" + std::to_string(size)}, {path_of(name)}, take))
    return *bad;
  return start;
}

std::optional<failure> rclone_directory::rename(const std::string& from,
                                                const std::string& to) const {
  // Otherwise a corrupt file of the same size and time would stay.
  return run({"moveto", "--ignore-times"}, {path_of(from), path_of(to)});
}

std::optional<failure> rclone_directory::remove(const std::string& name) const {
  return run({"deletefile"}, {path_of(name)});
}

std::optional<failure> rclone_directory::run(std::vector<std::string> command,
                                             const std::vector<std::string>& paths,
                                             const sink& take, int harmless_code) const {
  const auto subject = formatted("`rclone {}`", command.front());
  auto variables = rclone_variables(command.front());
  command.insert(command.begin(), "rclone");
  command.insert(command.end(), {"--ask-password=false", "--progress=false", "--"});
  command.insert(command.end(), paths.begin(), paths.end());
  rclone_process process;
  if (const int error = process.start(std::move(command), std::move(variables)); error != 0) {
    return failure{error == ENOENT
                       ? "rclone is not in PATH; install it, as with `apt install rclone`"
                       : formatted("cannot start rclone: {}", std::strerror(error))};
  }
  const auto code = process.wait(deadline_, take);
  if (code == 0 || code == harmless_code) return std::nullopt;
  auto message = subject + (code ? formatted(" failed with exit code {}", *code)
                                 : " did not end within --copy-timeout");
  if (const auto cause = rclone_error_cause(process.messages()); !cause.empty())
    message.append(": ").append(cause);
  return failure{formatted("{}. rclone's messages can hold credentials, so they are not shown; to "
                           "see them, run rclone on the target yourself",
                           message)};
}

}  // namespace troupe::cli::backup
