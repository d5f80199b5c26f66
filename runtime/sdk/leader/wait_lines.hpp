/// The calls that wait with `wake::one`, by znode.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include <troupe/base/fifo.hpp>
#include <troupe/sdk/txn.hpp>

#include "runtime/sdk/leader/wait_queues.hpp"

namespace troupe::sdk::leader {

/// Decisions update the lines on the tree's thread, because the next decision runs before the
/// recipe has the outcome of the previous one. The recipe's thread wakes the heads.
class wait_lines {
public:
  /// Returns the id of the first call in the line of `path`.
  [[nodiscard]] std::optional<std::uint64_t> head(std::string_view path) const;
  /// Returns the id of a call that has moved up to the head of its line, once for each such move.
  [[nodiscard]] std::optional<std::uint64_t> take_new_head();

private:
  friend class line_place;

  struct line {
    std::map<wait_order, line_place*> calls;  ///< Never empty.
    std::uint64_t amount = 0;                 ///< The sum over `calls`.
  };
  using by_path = std::map<std::string, line, std::less<>>;

  mutable std::mutex mutex_;  ///< Also guards the places.
  by_path lines_;
  fifo<std::uint64_t> new_heads_;
  std::atomic<bool> has_new_heads_ = false;    ///< Spares most calls the mutex.
  std::atomic<std::uint64_t> heads_left_ = 0;  ///< Counts the calls that have left as a head.
};

/// The position of one call, which the call shares with its decisions. The call is in at most one
/// line: from the run that waits there, until a run does not, or until `close`.
class line_place {
public:
  line_place(std::shared_ptr<wait_lines> lines, wait_order order)
      : lines_(std::move(lines)), order_(order) {}
  ~line_place();
  line_place(const line_place&) = delete;
  line_place& operator=(const line_place&) = delete;

  // For the call's decision.

  /// Returns false if the handler must not run, because the call is abandoned.
  [[nodiscard]] bool begin_run() noexcept;
  /// `txn` describes both.
  [[nodiscard]] bool has_earlier_waiter(std::string_view path) const;
  [[nodiscard]] std::uint64_t amount_ahead(std::string_view path) const;
  /// Enters, keeps or leaves a line.
  void end_run(const std::optional<txn::wait>& wait);

  // For the recipe's thread.

  /// Whether the call is at the head, and has not run since it got there.
  [[nodiscard]] bool has_turn() const;
  /// Whether all callers have left while the call's decision is on its way to the tree.
  void set_abandoned(bool value) noexcept { is_abandoned_ = value; }
  /// Leaves the line. A decision that runs later does not enter one.
  void close();

private:
  // These need the mutex.
  void enter(const txn::wait& wait);
  void leave();
  [[nodiscard]] bool is_head() const;

  const std::shared_ptr<wait_lines> lines_;
  const wait_order order_;
  std::atomic<bool> is_abandoned_ = false;

  // Only decisions use these.
  std::uint64_t heads_left_before_run_ = 0;
  bool has_entered_ = false;  ///< At any time.

  // The mutex guards these.
  std::optional<wait_lines::by_path::iterator> line_;
  std::uint64_t amount_ = 0;
  bool was_behind_ = false;  ///< Another call may have been ahead, during or since the last run.
  bool is_closed_ = false;
};

}  // namespace troupe::sdk::leader
