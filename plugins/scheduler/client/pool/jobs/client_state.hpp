/// The state that the handles of one client and one scheduler share.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <random>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/client/jobs.hpp>

#include "client/pool/jobs/renewed_session.hpp"
#include "client/pool/jobs/run_monitor.hpp"

namespace troupe::tasks::detail {

inline std::string random_name() {
  std::random_device source;
  std::uniform_int_distribution<std::uint64_t> numbers;
  return hex_number(numbers(source), 16) + hex_number(numbers(source), 16);
}

inline std::uint64_t random_number() {
  std::random_device source;
  return std::uniform_int_distribution<std::uint64_t>{}(source);
}

inline std::string title_of(const run_handle& run) {
  return formatted("run {} of job {}", run.name(), run.job());
}

inline call_deadline deadline_after(milliseconds timeout) {
  constexpr milliseconds century = std::chrono::hours{24 * 36'500};
  if (timeout.count() < 0) return std::nullopt;
  return wait_clock::now() + std::min(timeout, century);
}

struct job_client_state {
  job_client_state(endpoint servers, std::string mount)
      : session(std::move(servers), std::move(mount)) {}

  renewed_session session;
  run_monitor monitor{session, random_name()};
  /// Consecutive ids cost the server's retry store less than random ones.
  std::atomic<std::uint64_t> next_start{random_number()};
};

}  // namespace troupe::tasks::detail
