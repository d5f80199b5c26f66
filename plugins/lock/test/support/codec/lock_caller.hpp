/// Encodes calls of the interface Locks for the simulator's host, and decodes their answers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <troupe/testing/sim_host.hpp>

namespace locks::test {

/// Each request returns the number of its call, or zero if `server` has no recipe now.
class lock_caller {
public:
  struct held {
    std::string path;
    std::uint64_t token = 0;
    std::string node;
  };
  struct acquire_result {
    bool granted = false;
    std::string refusal;  ///< Empty unless the recipe refused.
    std::vector<held> locks;
    std::uint64_t lease = 0;
  };
  struct term {
    std::uint64_t token = 0;
    std::string data;
    bool overrun = false;
  };

  explicit lock_caller(troupe::testing::sim_host& host) : host_(host) {}

  std::uint64_t acquire(std::uint32_t server, troupe::session_id session, const std::string& owner,
                        std::vector<std::string> paths, std::uint64_t request,
                        std::int64_t timeout_ms);
  /// Repeats an `acquire` with `CallOptions.takesBack`.
  std::uint64_t take_back(std::uint32_t server, troupe::session_id session,
                          const std::string& owner, const std::vector<std::string>& paths,
                          std::uint64_t request);
  /// Waits for a read/write lock.
  std::uint64_t read_or_write(std::uint32_t server, troupe::session_id session,
                              const std::string& owner, const std::string& path, bool reads,
                              std::uint64_t request);
  /// Stands for election, and waits.
  std::uint64_t stand(std::uint32_t server, troupe::session_id session, const std::string& owner,
                      const std::string& path, std::int32_t priority, std::uint64_t request);
  std::uint64_t release(std::uint32_t server, troupe::session_id session, const std::string& path,
                        std::uint64_t token);
  /// Revokes the lock by force after the timeout.
  std::uint64_t revoke(std::uint32_t server, troupe::session_id session, const std::string& path,
                       std::uint64_t token, std::int64_t timeout_ms);
  std::uint64_t observe(std::uint32_t server, troupe::session_id session, const std::string& path,
                        std::uint64_t after, std::int32_t version);
  /// Drops the capability of a lease.
  void drop(std::uint32_t server, std::uint64_t lease);

  /// Whether the call has an answer without an error.
  [[nodiscard]] bool succeeded(std::uint64_t call) const;
  /// Decodes the answer to an `acquire`. The result is empty unless the call has succeeded.
  [[nodiscard]] acquire_result acquired(std::uint64_t call) const;
  /// Decodes the answer to an `observe`, if the call has succeeded and was not refused.
  [[nodiscard]] std::optional<term> observed(std::uint64_t call) const;

private:
  troupe::testing::sim_host& host_;
};

}  // namespace locks::test
