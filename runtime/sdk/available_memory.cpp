#include <troupe/sdk/available_memory.hpp>

#include <algorithm>
#include <cstddef>
#include <limits>
#include <span>
#include <string>
#include <string_view>

#include "runtime/internal/classic_stream.hpp"

namespace troupe::sdk {
namespace {

constexpr auto unlimited = std::numeric_limits<std::uint64_t>::max();

/// Empty if the file cannot be read.
std::string read_kernel_file(disk& files, const std::string& path) {
  const auto file = files.open(path, disk::mode::read);
  if (!file) return {};
  std::string text(std::size_t{16} << 10U, '\0');
  const auto size = (*file)->read_at(0, std::as_writable_bytes(std::span{text}));
  text.resize(size ? *size : 0);
  return text;
}

/// The number after `label`, times `unit`. The kernel writes a word where there is no limit.
std::uint64_t number_after(const std::string& text, std::string_view label, std::uint64_t unit) {
  const auto at = text.find(label);
  if (at == std::string::npos) return unlimited;
  internal::text_input rest{text.substr(at + label.size())};
  std::uint64_t number = 0;
  return rest >> number && number < unlimited / unit ? number * unit : unlimited;
}

/// The smallest limit of the cgroup `path` and of its ancestors.
std::uint64_t limit_along(disk& files, const std::string& root, std::string path,
                          const char* file) {
  auto limit = unlimited;
  for (;;) {
    limit = std::min(limit, number_after(read_kernel_file(files, root + path + file), "", 1));
    const auto slash = path.rfind('/');
    if (slash == std::string::npos) return limit;
    path.resize(slash);
  }
}

std::uint64_t cgroup_limit(disk& files) {
  constexpr std::string_view version_2 = "0::", version_1 = ":memory:";
  auto limit = unlimited;
  internal::text_input lines{read_kernel_file(files, "/proc/self/cgroup")};
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with(version_2)) {
      // Above memory.high the kernel throttles the process, which then misses its heartbeats.
      for (const char* file : {"/memory.max", "/memory.high"}) {
        limit = std::min(limit,
                         limit_along(files, "/sys/fs/cgroup", line.substr(version_2.size()), file));
      }
    } else if (const auto at = line.find(version_1); at != std::string::npos) {
      limit = std::min(limit,
                       limit_along(files, "/sys/fs/cgroup/memory",
                                   line.substr(at + version_1.size()), "/memory.limit_in_bytes"));
    }
  }
  return limit;
}

/// What is left of a resource limit. These limits also count mappings that take no memory.
std::uint64_t left_of(std::uint64_t limit, std::uint64_t mapped) {
  if (limit == unlimited || mapped == unlimited) return limit;
  return limit - std::min(mapped, limit - limit / 8);
}

}  // namespace

std::optional<std::uint64_t> available_memory(disk& files) {
  const auto limits = read_kernel_file(files, "/proc/self/limits");
  const auto status = read_kernel_file(files, "/proc/self/status");
  const auto least = std::min(
      {number_after(read_kernel_file(files, "/proc/meminfo"), "MemTotal:", 1024),
       cgroup_limit(files),
       left_of(number_after(limits, "Max data size", 1), number_after(status, "VmData:", 1024)),
       left_of(number_after(limits, "Max address space", 1),
               number_after(status, "VmSize:", 1024))});
  if (least == unlimited) return std::nullopt;
  return least;
}

}  // namespace troupe::sdk
