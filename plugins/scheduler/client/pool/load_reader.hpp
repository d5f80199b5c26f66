/// The actor that calls a pool's `load_function`.
#pragma once

#include <algorithm>
#include <cstdint>
#include <exception>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include <caf/behavior.hpp>

#include <troupe/sdk/log.hpp>

namespace troupe::tasks::detail {

/// Answers the last load with the current one. The function may block, so the actor is detached.
inline caf::behavior load_reader(const std::string& worker,
                                 const std::function<std::int64_t()>& function) {
  return {[worker, function, is_failing = std::make_shared<bool>()](std::int64_t last) {
    std::string reason;
    try {
      const auto load = std::clamp<std::int64_t>(function(), 0, 1'000'000'000);
      *is_failing = false;
      return load;
    } catch (const std::exception& error) {
      reason = error.what();
    } catch (...) {
      reason = "an exception of an unknown type";
    }
    if (!std::exchange(*is_failing, true))
      sdk::log::warning("scheduler_load_unknown",
                        {{"worker", worker},
                         {"reason", reason},
                         {"do", "fix the pool's `load_function`; the last load stays until then"}});
    return last;
  }};
}

}  // namespace troupe::tasks::detail
