#include "runtime/base/observe/process_facts.hpp"

#include <sys/resource.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <string>

#include <troupe/base/text.hpp>
#include <troupe/sdk/sockets.hpp>

#include "runtime/base/internal/classic_stream.hpp"
#include "runtime/base/observe/error_output.hpp"

namespace troupe::observe {
namespace {

/// Fields of /proc/self/stat after the name of the program, which may hold anything but ends at the
/// last bracket; the first is the state, field 3 of proc(5).
std::vector<std::string> stat_fields() {
  internal::classic_stream<std::ifstream> file{"/proc/self/stat"};
  std::string line;
  std::getline(file, line);
  std::vector<std::string> fields;
  const auto end_of_name = line.rfind(')');
  if (end_of_name == std::string::npos) return fields;
  internal::text_input rest{line.substr(end_of_name + 1)};
  for (std::string one; rest >> one;)
    fields.push_back(one);
  return fields;
}

double boot_time() {
  internal::classic_stream<std::ifstream> file{"/proc/stat"};
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with("btime ")) return parse_number<double>(line.substr(6)).value_or(0);
  }
  return 0;
}

double open_files() {
  std::error_code error;
  double open = 0;
  for (auto at = std::filesystem::directory_iterator("/proc/self/fd", error);
       !error && at != std::filesystem::directory_iterator(); at.increment(error)) {
    ++open;
  }
  return open;
}

double seconds(const timeval& time) {
  return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
}

}  // namespace

std::vector<sample> process_facts() {
  std::vector<sample> all;
  rusage used{};
  if (::getrusage(RUSAGE_SELF, &used) == 0) {
    all.push_back({"process_cpu_seconds_total", "User and system CPU time of the process.", true,
                   seconds(used.ru_utime) + seconds(used.ru_stime)});
  }
  rlimit files{};
  if (::getrlimit(RLIMIT_NOFILE, &files) == 0) {
    all.push_back({"process_max_fds", "Limit of open file descriptors.", false,
                   static_cast<double>(files.rlim_cur)});
  }
  all.push_back({"process_open_fds", "Open file descriptors.", false, open_files()});
  all.push_back({"troupe_log_lines_dropped_total",
                 "Log lines that were dropped, because the reader of standard error was too slow.",
                 true, static_cast<double>(error_output().current_status().dropped)});
  // Numbers as in proc(5), less the two fields before the state and one because of zero.
  constexpr std::size_t threads = 20 - 3, start = 22 - 3, virtual_bytes = 23 - 3, resident = 24 - 3;
  const auto fields = stat_fields();
  if (fields.size() <= resident) return all;
  const auto number = [&](std::size_t at) { return parse_number<double>(fields[at]).value_or(0); };
  all.push_back({"process_threads", "Threads.", false, number(threads)});
  all.push_back({"process_virtual_memory_bytes", "Virtual memory of the process.", false,
                 number(virtual_bytes)});
  all.push_back({"process_resident_memory_bytes", "Resident memory.", false,
                 number(resident) * static_cast<double>(::sysconf(_SC_PAGESIZE))});
  all.push_back({"process_start_time_seconds",
                 "Start time of the process, in seconds since the Unix epoch.", false,
                 boot_time() + number(start) / static_cast<double>(::sysconf(_SC_CLK_TCK))});
  return all;
}

std::vector<std::pair<std::string, std::string>> file_status(std::uint64_t usable) {
  internal::classic_stream<std::ifstream> file{"/proc/self/status"};
  std::string word;
  while (file >> word && word != "FDSize:") {
  }
  if (std::uint64_t table_size = 0; !(file >> table_size) || table_size < usable / 2) return {};
  return {{"open_files", std::to_string(static_cast<std::uint64_t>(open_files()))},
          {"usable_files", std::to_string(usable)}};
}

std::vector<std::pair<std::string, std::string>> memory_status(std::optional<std::uint64_t> limit) {
  std::vector<std::pair<std::string, std::string>> status;
  internal::classic_stream<std::ifstream> pages{"/proc/self/statm"};
  if (long mapped = 0, resident = 0; pages >> mapped >> resident) {
    const auto bytes = resident * ::sysconf(_SC_PAGESIZE);
    status.emplace_back("memory_resident_bytes", std::to_string(bytes));
  }
  if (limit) status.emplace_back("memory_limit_bytes", std::to_string(*limit));
  return status;
}

std::vector<std::pair<std::string, std::string>> log_output_status() {
  std::vector<std::pair<std::string, std::string>> status;
  const auto output = error_output().current_status();
  if (output.dropped_recently > 0)
    status.emplace_back("log_lines_dropped_recent", std::to_string(output.dropped_recently));
  if (output.stalled >= std::chrono::seconds{1})
    status.emplace_back("log_stalled_ms", std::to_string(output.stalled.count()));
  return status;
}

std::uintmax_t volume_bytes_of(const std::string& directory) {
  std::error_code error;
  auto path = std::filesystem::absolute(directory, error);
  while (path.has_relative_path() && !std::filesystem::exists(path, error))
    path = path.parent_path();
  const auto space = std::filesystem::space(path, error);
  return error ? 0 : space.capacity;
}

std::vector<std::pair<std::string, std::string>>
process_status(std::optional<std::uint64_t> memory_limit, std::uintmax_t volume_bytes,
               const std::vector<std::pair<std::string, std::string>>& log_status) {
  auto status = memory_status(memory_limit);
  status.emplace_back("volume_bytes", std::to_string(volume_bytes));
  status.insert(status.end(), log_status.begin(), log_status.end());
  const auto max_files = sdk::file_limit();
  for (auto& fact : file_status(max_files - sdk::reserved_files(max_files)))
    status.push_back(std::move(fact));
  return status;
}

}  // namespace troupe::observe
