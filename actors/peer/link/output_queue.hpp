/// The bytes that a connection has not sent yet.
#pragma once

#include <cstddef>
#include <deque>
#include <string>
#include <string_view>

#include <troupe/base/blob.hpp>

namespace troupe::peer {

/// Copies small chunks into one buffer, so that they leave in one write, and keeps large chunks by
/// reference.
class output_queue {
public:
  /// Copying a smaller chunk costs less than a socket write of its own.
  static constexpr std::size_t min_shared_bytes = 64 * 1024;

  void append(std::string_view bytes);
  void append(const blob& chunk);

  /// The next contiguous bytes; empty only if the queue is empty. Appending never shortens them.
  [[nodiscard]] std::string_view front() const noexcept;
  /// Drops the first `bytes` of `front`.
  void consume(std::size_t bytes);
  [[nodiscard]] std::size_t size() const noexcept { return size_; }

private:
  struct run {
    std::string copied;
    blob shared;  ///< Follows `copied`. Null in the last run, and only there.
  };

  std::deque<run> runs_ = std::deque<run>(1);  ///< Never empty.
  std::size_t consumed_ = 0;                   ///< Bytes of the first run.
  std::size_t size_ = 0;
};

}  // namespace troupe::peer
