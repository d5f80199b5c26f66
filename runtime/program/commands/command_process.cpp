#include "runtime/program/commands/command_process.hpp"

#include <sched.h>
#include <sys/prctl.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <string_view>

#include <troupe/commands/or_throw.hpp>
#include <troupe/sdk/fingerprint.hpp>

namespace troupe::cli {
namespace {

/// A sanitizer's runtime treats every `clone` as a fork.
constexpr bool can_share_memory = std::string_view{TROUPE_SANITIZERS} == "none";
constexpr std::size_t min_child_stack_bytes = 128 << 10;

std::vector<char*> pointers_to(std::vector<std::string>& texts) {
  std::vector<char*> all;
  for (auto& one : texts)
    all.push_back(one.data());
  all.push_back(nullptr);
  return all;
}

iovec buffer_of(std::string_view text) { return {const_cast<char*>(text.data()), text.size()}; }

}  // namespace

void cannot_run(const std::string& what, int error) {
  const char* const reason = ::strerrordesc_np(error);  // Unlike `strerror`, it takes no lock.
  // `exec` also reports ENOENT for a script whose interpreter is missing.
  const std::string_view hint =
      error == ENOENT ? "; check its path, and for a script the interpreter in its #! line\n"
                      : "; check its path and permissions, and the process limits\n";
  const std::array parts{buffer_of("troupe: the command could not be run: "), buffer_of(what),
                         buffer_of(": "), buffer_of(reason != nullptr ? reason : "unknown error"),
                         buffer_of(hint)};
  [[maybe_unused]] const auto written = ::writev(STDERR_FILENO, parts.data(), parts.size());
  ::_exit(error == ENOENT ? 127 : 126);
}

command_process::command_process(kept_command& command, const sigset_t& mask)
    : command_(command), mask_(mask), words_(pointers_to(command.words)),
      variables_(pointers_to(command.variables)), keeper_(::getpid()) {}

pid_t command_process::start() {
  if (const auto child = or_throw(::fork(), "fork")) return child;
  execute();
}

pid_t command_process::start_in_new_group() {
  // The leader of a group cannot call `setsid`, so a child that exits at once creates the group.
  group_ = spawn([](void*) { return ::setpgid(0, 0); });
  siginfo_t ignored{};
  while (::waitid(P_PID, static_cast<id_t>(group_), &ignored, WEXITED | WNOWAIT) < 0)
    if (errno != EINTR) or_throw(-1, "waitid");
  const auto child =
      spawn([](void* self) -> int { static_cast<command_process*>(self)->execute(); });
  // Both processes make this call: it must precede the `exec`, and the reaping of the leader.
  ::setpgid(child, group_);
  return child;
}

pid_t command_process::spawn(int (*body)(void*)) {
  if (can_share_memory) {
    // For a script without `#!`, `execvpe` copies the argument pointers to the stack.
    const auto size = min_child_stack_bytes / sizeof(std::max_align_t) + words_.size();
    if (!stack_) stack_ = std::make_unique_for_overwrite<std::max_align_t[]>(size);
    const auto child = ::clone(body, stack_.get() + size, CLONE_VM | SIGCHLD, this);
    if (child > 0) return child;  // An emulator may refuse these flags.
  }
  if (const auto child = or_throw(::fork(), "fork")) return child;
  ::_exit(body(this));
}

/// May share the running keeper's memory, so it must neither allocate nor lock. That includes
/// `errno`, which the keeper does not change until the command runs or has to be stopped.
void command_process::execute() const {
  // The least that can be done if the keeper is killed, too.
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != keeper_) ::kill(::getpid(), SIGKILL);
  if (group_ != 0) ::setpgid(0, group_);
  ::pthread_sigmask(SIG_SETMASK, &mask_, nullptr);
  if (const auto& tree = command_.detached;
      tree && !tree->directory.empty() && ::chdir(tree->directory.c_str()) != 0)
    cannot_run(tree->directory, errno);
  ::execvpe(words_.front(), words_.data(), variables_.data());
  cannot_run(command_.words.front(), errno);
}

}  // namespace troupe::cli
