/// Optional: sends an embedded server's log to spdlog, which the application must link.
#pragma once

#include <memory>
#include <utility>

#include <spdlog/logger.h>

#include <troupe/embed/operation.hpp>

namespace troupe::embed {

/// For `settings::log`. The logger's sinks must be thread-safe, as those named `_mt` are.
inline log_sink log_to(std::shared_ptr<spdlog::logger> logger) {
  return [target = std::move(logger)](const log_event& entry) {
    constexpr spdlog::level::level_enum levels[] = {spdlog::level::debug, spdlog::level::info,
                                                    spdlog::level::warn, spdlog::level::err,
                                                    spdlog::level::off};
    target->log(entry.time, spdlog::source_loc{}, levels[static_cast<int>(entry.level)],
                entry.text);
  };
}

}  // namespace troupe::embed
