/// Bounds the memory of large request bodies.
#pragma once

#include <cstddef>
#include <functional>
#include <list>
#include <map>
#include <string>

namespace troupe::http {

/// A body reserves its size before it is read, so every admitted body can be completed. One client
/// gets at most half of the limit, and the client that holds the least goes first. A body that
/// exceeds a bound by itself is admitted alone.
class input_budget {
  struct usage {
    std::size_t bytes = 0;         ///< The size of the granted reservations.
    std::size_t reservations = 0;  ///< Granted or waiting.
  };
  using client_map = std::map<std::string, usage>;

public:
  /// Holds its bytes, or its place in the queue, until it is destroyed.
  class reservation {
  public:
    /// `on_grant` runs if the bytes are granted after construction. It must not call the budget.
    reservation(input_budget& budget, const std::string& client, std::size_t bytes,
                std::function<void()> on_grant);
    ~reservation() noexcept;
    reservation(const reservation&) = delete;
    reservation& operator=(const reservation&) = delete;

    [[nodiscard]] bool is_granted() const noexcept { return is_granted_; }
    [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }

  private:
    friend class input_budget;
    input_budget& budget_;
    const client_map::iterator client_;
    const std::size_t bytes_;
    bool is_granted_ = false;
    std::function<void()> on_grant_;
  };

  explicit input_budget(std::size_t limit) : limit_(limit) {}

  [[nodiscard]] std::size_t held() const noexcept { return held_; }

private:
  void grant_waiting();

  const std::size_t limit_;
  std::size_t held_ = 0;             ///< The size of all granted reservations.
  client_map clients_;               ///< The clients that have a reservation.
  std::list<reservation*> waiting_;  ///< The oldest is first; at most one per connection.
};

}  // namespace troupe::http
