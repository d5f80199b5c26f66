#include "commands/command_set.hpp"

#include <poll.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>

#include <kj/io.h>

#include <troupe/commands/lifecycle.hpp>

namespace queues {
namespace {

/// A negative timeout has no limit.
bool ends_within(const troupe::cli::process_tree& tree, int timeout_ms) {
  pollfd watched{tree.ended(), POLLIN, 0};
  int ready = 0;
  do {
    ready = ::poll(&watched, 1, timeout_ms);
  } while (ready < 0 && errno == EINTR);
  return ready > 0;
}

}  // namespace

command_set::~command_set() noexcept {
  stop_all();
  for (const auto& [id, command] : commands_)
    ends_within(command.tree, -1);
}

void command_set::start(std::uint64_t id, variables environment, const std::string& input) {
  using troupe::cli::or_throw;
  const kj::AutoCloseFd file{or_throw(::memfd_create("message", MFD_CLOEXEC), "memfd_create")};
  kj::FdOutputStream{file.get()}.write(input.data(), input.size());
  or_throw(static_cast<int>(::lseek(file.get(), 0, SEEK_SET)), "lseek");
  const troupe::cli::process_tree_options options{words_,
                                                  std::move(environment),
                                                  {file.get(), STDOUT_FILENO, STDERR_FILENO},
                                                  troupe::cli::supervised_command::grace_ms};
  commands_.try_emplace(id, options, signals_);
}

void command_set::stop(std::uint64_t id) {
  if (const auto found = commands_.find(id); found != commands_.end()) terminate(found->second);
}

bool command_set::stop_all() {
  bool was_running = false;
  for (auto& [id, command] : commands_)
    was_running = terminate(command) || was_running;
  return was_running;
}

bool command_set::terminate(running& command) {
  if (ends_within(command.tree, 0)) return false;
  if (!std::exchange(command.was_stopped, true)) command.tree.terminate();
  return true;
}

std::vector<command_set::outcome> command_set::collect() {
  std::vector<outcome> ended;
  for (auto& [id, command] : commands_) {
    if (!ends_within(command.tree, 0)) continue;
    const int code = command.tree.wait();
    ended.push_back({id, command.was_stopped ? std::nullopt : std::optional{code}});
  }
  for (const auto& command : ended)
    commands_.erase(command.id);
  return ended;
}

std::vector<int> command_set::descriptors() const {
  std::vector<int> all;
  all.reserve(commands_.size());
  for (const auto& [id, command] : commands_)
    all.push_back(command.tree.ended());
  return all;
}

}  // namespace queues
