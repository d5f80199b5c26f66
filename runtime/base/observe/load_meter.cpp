#include "runtime/base/observe/load_meter.hpp"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <limits>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/base/text.hpp>

#include "runtime/base/internal/classic_stream.hpp"
#include "runtime/base/observe/kernel_files.hpp"

namespace troupe::observe {
namespace {

constexpr double saturated_share = 0.9;

/// Returns the process's affinity mask in hexadecimal digits, with processor 0 in the first.
std::string affinity_digits(sdk::disk& files) {
  internal::text_input status{read_kernel_file(files, "/proc/self/status")};
  std::string word, mask;
  while (status >> word && word != "Cpus_allowed:") {
  }
  status >> mask;
  std::erase(mask, ',');
  return {mask.rbegin(), mask.rend()};
}

/// The total since boot, of the processors on which the process may run.
double idle_seconds(sdk::disk& files) {
  const auto mask = affinity_digits(files);
  internal::text_input lines{read_kernel_file(files, "/proc/stat")};
  std::string line;
  std::getline(lines, line);  // The sum of all processors.
  double ticks = 0;
  while (std::getline(lines, line) && line.starts_with("cpu")) {
    internal::text_input fields{line.substr(3)};
    std::size_t number = 0;
    double busy = 0, idle = 0, waiting = 0;
    fields >> number >> busy >> busy >> busy >> idle >> waiting;
    if (number / 4 >= mask.size()) continue;
    const auto four_bits = parse_number<unsigned>(mask.substr(number / 4, 1), 16).value_or(0);
    if (((four_bits >> (number % 4)) & 1U) != 0) ticks += idle + waiting;
  }
  return ticks / static_cast<double>(::sysconf(_SC_CLK_TCK));
}

/// In processors. Without a quota, version 2 of cgroups writes `max`, and version 1 writes -1.
double processor_quota(sdk::disk& files) {
  auto least = std::numeric_limits<double>::infinity();
  for (const auto& directory : cgroup_directories(files, "cpu")) {
    std::string text;
    for (const char* file : {"/cpu.max", "/cpu.cfs_quota_us", "/cpu.cfs_period_us"})
      text += read_kernel_file(files, directory + file);
    internal::text_input fields{text};
    if (double quota = 0, period = 0; fields >> quota >> period && quota > 0 && period > 0)
      least = std::min(least, quota / period);
  }
  return least;
}

}  // namespace

void load_meter::sample(const clocks& current, sdk::disk& files) {
  const auto before = std::exchange(previous_, current);
  const auto idle_before = std::exchange(idle_seconds_, std::nullopt);
  spare_ = 0;
  if (!before || current.now <= before->now) return;
  const std::chrono::duration<double> period = current.now - before->now;
  if ((current.thread - before->thread) / period < saturated_share) return;
  const auto idle = idle_seconds(files);
  idle_seconds_ = idle;
  if (!idle_before) return;
  const auto unused_quota = processor_quota(files) - (current.process - before->process) / period;
  spare_ =
      std::max(0, static_cast<int>(std::min((idle - *idle_before) / period.count(), unused_quota)));
}

}  // namespace troupe::observe
