#include "runtime/program/cli/backup/backup_input.hpp"

#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <system_error>

#include <troupe/base/text.hpp>

#include "runtime/program/cli/backup/support.hpp"

namespace troupe::cli::backup {

backup_input::backup_input(const std::string& file) : path_(file) {
  if (file != "-") return;
  if (::isatty(STDIN_FILENO) != 0)
    throw_failure({"a backup is binary, and standard input is a terminal; pipe the backup in, and "
                   "leave out -t if you use ssh, kubectl exec or docker exec"});
  try {
    store_standard_input();
  } catch (const std::system_error& error) {
    throw_failure({formatted("{}; set TMPDIR to a writable directory with room for the backup",
                             error.what())});
  }
}

void backup_input::store_standard_input() {
  const auto directory = std::filesystem::absolute(std::filesystem::temp_directory_path());
  auto& stored =
      stored_.emplace(directory / "troupe-backup", "a temporary file in " + directory.string());
  path_ = stored.readable_path();
  std::array<char, 65536> buffer{};
  while (const auto size = ::read(STDIN_FILENO, buffer.data(), buffer.size())) {
    if (size > 0)
      stored.append({buffer.data(), static_cast<std::size_t>(size)});
    else if (errno != EINTR)
      throw_failure({formatted("cannot read standard input: {}", std::strerror(errno))});
  }
  if (std::filesystem::is_empty(path_))
    throw_failure(
        {"standard input is empty; check the command that should write the backup to it"});
}

failure backup_input::with_name(failure error) const {
  if (const auto position = error.message.find(path_); stored_ && position != std::string::npos) {
    error.message.replace(position, path_.size(), "standard input");
    error.message += ". First check that the command which writes the backup has succeeded";
  }
  return error;
}

}  // namespace troupe::cli::backup
