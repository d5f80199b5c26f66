#include <troupe/base/health.hpp>

#include <array>
#include <cstddef>

namespace troupe::health {

std::string_view name_of(severity level) {
  constexpr std::array names{"ok", "info", "unknown", "warning", "critical"};
  return names.at(static_cast<std::size_t>(level));
}

}  // namespace troupe::health
