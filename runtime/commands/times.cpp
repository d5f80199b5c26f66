#include <troupe/commands/times.hpp>

#include <chrono>
#include <ctime>

#include <troupe/base/quantities.hpp>

namespace troupe::cli {

std::int64_t wall_clock_ms() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
}

std::string utc_text(std::int64_t ms) {
  const auto seconds = static_cast<std::time_t>(ms / 1000);
  std::tm parts{};
  char text[32] = "";
  if (ms != 0 && gmtime_r(&seconds, &parts) != nullptr)
    std::strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &parts);
  return text;
}

std::optional<std::int64_t> read_utc(const std::string& text) {
  const auto time = read_time(text);
  return time ? std::optional{time->ms} : std::nullopt;
}

}  // namespace troupe::cli
