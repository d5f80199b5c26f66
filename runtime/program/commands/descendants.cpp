#include "runtime/program/commands/descendants.hpp"

#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <deque>
#include <filesystem>
#include <map>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include <kj/io.h>

#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>

#include "runtime/base/internal/classic_stream.hpp"

namespace troupe::cli {
namespace {

/// A process by its open folder in /proc, which never comes to mean another one, as its id may.
class known_process {
public:
  explicit known_process(std::string id)
      : id_(std::move(id)),
        folder_(::open(("/proc/" + id_).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)) {}

  [[nodiscard]] const std::string& id() const noexcept { return id_; }
  [[nodiscard]] bool exists() const { return !parent().empty(); }

  /// The fields are empty if the process is gone.
  struct status {
    std::string state, parent, group, session;
  };
  [[nodiscard]] status read_status() const {
    const auto line = stat_line();
    internal::text_input rest{line.substr(line.rfind(')') + 1)};
    status found;
    rest >> found.state >> found.parent >> found.group >> found.session;
    return found;
  }
  [[nodiscard]] std::string parent() const { return read_status().parent; }

  /// Returns "NAME (ID)", or an empty string if the process has ended.
  [[nodiscard]] std::string description() const {
    const auto line = stat_line();
    const auto begin = line.find('(') + 1, end = line.rfind(')');
    if (end == std::string::npos || line.compare(end, 3, ") Z") == 0) return {};
    return formatted("{} ({})", harmless(line.substr(begin, end - begin)), id_);
  }

  [[nodiscard]] bool send(int number) const {
    return ::syscall(SYS_pidfd_send_signal, folder_.get(), number, nullptr, 0) == 0;
  }

private:
  /// "ID (NAME) STATE PARENT …", where the name may be anything. Empty if the process is gone.
  [[nodiscard]] std::string stat_line() const {
    const kj::AutoCloseFd file{::openat(folder_.get(), "stat", O_RDONLY | O_CLOEXEC)};
    std::string line(256, '\0');
    if (file.get() < 0 || ::read(file.get(), line.data(), line.size()) <= 0) return {};
    return line;
  }

  const std::string id_;
  const kj::AutoCloseFd folder_;
};

/// The ids of all processes, by that of their parent.
std::map<std::string, std::vector<std::string>> processes_by_parent() {
  std::map<std::string, std::vector<std::string>> all;
  std::error_code error;
  for (std::filesystem::directory_iterator one{"/proc", error}, end; one != end;
       one.increment(error)) {
    const auto id = one->path().filename().string();
    if (id.find_first_not_of("0123456789") == std::string::npos)
      all[known_process{id}.parent()].push_back(id);
  }
  return all;
}

/// The process `self` and those below it, parents before their children.
std::deque<known_process> family_of(const std::string& self) {
  auto children = processes_by_parent();
  std::deque<known_process> found;
  found.emplace_back(self);
  for (std::size_t i = 0; i < found.size(); ++i)
    for (const auto& id : std::exchange(children[found[i].id()], {})) {
      // Either id may have become a stranger's since the list was made.
      const auto parent = found.emplace_back(id).parent();
      const bool is_ours = parent == self || (parent == found[i].id() && found[i].exists());
      if (!is_ours) found.pop_back();
    }
  return found;
}

/// This process comes first. The list is empty without /proc.
std::deque<known_process> own_family() {
  std::error_code error;
  // Not `getpid`: /proc may count as another namespace does.
  const auto self = std::filesystem::read_symlink("/proc/self", error);
  if (error) return {};
  return family_of(self.string());
}

/// An unreaped child of `self` counts, because it may have forked after /proc was listed.
bool shares_session(const known_process& descendant, const known_process& self) {
  const auto status = descendant.read_status();
  return status.session == self.read_status().session &&
         (status.state != "Z" || status.parent == self.id());
}

}  // namespace

bool are_descendants_detached() {
  const auto family = own_family();
  return family.size() > 1 &&
         std::ranges::none_of(family | std::views::drop(1), [&](const known_process& process) {
           return shares_session(process, family.front());
         });
}

std::string describe_descendants() {
  constexpr std::size_t max_named = 3;
  std::vector<std::string> names;
  std::size_t count = 0;
  const auto family = own_family();
  for (const auto& process : family | std::views::drop(1)) {
    if (!shares_session(process, family.front())) continue;
    if (const auto name = process.description(); !name.empty() && ++count <= max_named)
      names.push_back(name);
  }
  const auto text = joined(names, ", ");
  return count > max_named ? formatted("{} and {} more", text, count - max_named) : text;
}

bool signal_descendants(int number) {
  bool reached = false;
  const auto family = own_family();
  for (const auto& one : family | std::views::drop(1))
    reached = one.send(number) || reached;
  return reached;
}

}  // namespace troupe::cli
