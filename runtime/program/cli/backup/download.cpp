#include "runtime/program/cli/backup/download.hpp"

#include <exception>
#include <ostream>

#include <troupe/commands/times.hpp>

#include "runtime/program/cli/backup/support.hpp"

namespace troupe::cli::backup {

int download_backup(workplace& at, const std::function<void(std::string_view)>& write) {
  std::exception_ptr write_error;
  const auto take = [&](std::string_view bytes) {
    try {
      write(bytes);
    } catch (const std::exception&) {
      write_error = std::current_exception();
    }
    return !write_error;
  };
  const auto answer =
      at.with.native().call([&](client::session& session) { return session.backup(take); });
  if (write_error) std::rethrow_exception(write_error);
  return answer.ok() ? exit_ok : report_problem(at, "", answer.why);
}

std::string connected_server(workplace& at) {
  return at.with.native().call([](client::session& session) { return session.server(); });
}

std::string file_name_time(std::int64_t ms) {
  auto time = utc_text(ms);
  std::erase_if(time, [](char letter) { return letter == '-' || letter == ':'; });
  return time;
}

void warn_of_kept_backup(std::ostream& err, const std::string& file, const std::string& reason) {
  err << "troupe: warning: " << harmless(file) << " is kept, because " << reason
      << ". Delete it when you no longer need it\n";
}

}  // namespace troupe::cli::backup
