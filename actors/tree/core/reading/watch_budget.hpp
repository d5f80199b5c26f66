/// Shares the memory for watches among clients and their connections.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace troupe::tree {

/// A watch is never taken away, so the budget keeps room by refusing large holders early:
///
/// - A client, which is a user or an address, may use seven eighths of what the other clients
/// leave.
/// - Its connections use three quarters of that capacity freely. Each further 64th halves what one
///   connection may hold, so a flood leaves room for a modest program at the same address.
class watch_budget {
  struct client_usage {
    std::uint64_t bytes = 0;
    std::size_t accounts = 0;
  };
  using client_map = std::map<std::string, client_usage>;

public:
  /// The memory of a watch beside its path.
  static constexpr std::size_t watch_bytes = 80;

  /// The usage of one connection. An account that is not open is neither limited nor counted.
  class account {
    friend class watch_budget;
    std::optional<client_map::iterator> client_;
    std::uint64_t bytes_ = 0;
  };

  /// Zero: no limit. Watches beyond a lowered limit stay.
  void set_limit(std::uint64_t bytes) noexcept { limit_ = bytes; }

  void open(account& holder, const std::string& client);
  /// All watches of the account must have been released.
  void close(account& holder);
  /// Charges a watch on a path of this size, or counts a refusal and returns false.
  [[nodiscard]] bool charge(account& holder, std::size_t path_size);
  void release(account& holder, std::size_t path_size);

  [[nodiscard]] std::uint64_t limit() const noexcept { return limit_; }
  [[nodiscard]] std::uint64_t bytes() const noexcept { return bytes_; }
  [[nodiscard]] std::uint64_t refusals() const noexcept { return refusals_; }
  /// The client of the last refusal, and the bytes that it held then.
  [[nodiscard]] const std::string& refused_client() const noexcept { return refused_client_; }
  [[nodiscard]] std::uint64_t refused_client_bytes() const noexcept { return refused_bytes_; }
  /// The error message of the last refusal.
  [[nodiscard]] std::string refusal_reason() const;

private:
  [[nodiscard]] bool admits(const account& holder, std::uint64_t cost) const noexcept;

  std::uint64_t limit_ = 0;
  std::uint64_t bytes_ = 0;
  client_map clients_;  ///< The clients that have an open account.
  std::uint64_t refusals_ = 0;
  std::string refused_client_;
  std::uint64_t refused_bytes_ = 0;
};

}  // namespace troupe::tree
