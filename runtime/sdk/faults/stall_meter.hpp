/// Decides from the watchdog's samples which handler of a thread is slow or has hung.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include <troupe/base/time.hpp>

namespace troupe::sdk::faults {

/// Adds up how long each scope of one thread has lasted. A depth of 0 is the outermost scope.
class stall_meter {
public:
  /// Deeper scopes count as part of the last one.
  static constexpr std::size_t max_depth = 8;

  /// Records one sample: the serials of the open scopes, outermost first. Scopes that the previous
  /// sample had too get the time between the two.
  /// @param elapsed counts towards a stall.
  /// @param busy the part of it that the handler answers for. It counts towards a hang.
  void observe(std::span<const std::uint64_t> serials, nanoseconds elapsed,
               nanoseconds busy) noexcept;

  /// Returns the depth of the handler to blame for a stall of `limit` that is not marked yet.
  [[nodiscard]] std::optional<std::size_t> stalled(nanoseconds limit) const noexcept;
  void mark_stalled(std::size_t depth) noexcept;
  /// Returns the depth of the innermost open scope that is marked.
  [[nodiscard]] std::optional<std::size_t> marked() const noexcept;
  /// Whether the scope's own code has taken twice the `limit` of a stall, which is most of the time
  /// that other members wait. A shorter handler causes no election on a healthy machine.
  [[nodiscard]] bool is_busy(std::size_t depth, nanoseconds limit) const noexcept {
    return scopes_[depth].busy >= 2 * limit;
  }
  /// Returns the depth of the handler to blame if the outermost scope has been busy for `limit`,
  /// once for each scope. A limit of zero is never reached.
  [[nodiscard]] std::optional<std::size_t> take_hang(nanoseconds limit) noexcept;

private:
  struct scope_times {
    std::uint64_t serial = 0;
    nanoseconds elapsed{0};  ///< Never more than that of the enclosing scope, like `busy`.
    nanoseconds busy{0};
    bool stall_reported = false;
    bool hang_reported = false;
  };

  /// A short handler that merely runs at the moment of the sample gets no blame.
  [[nodiscard]] std::size_t culprit(std::size_t depth,
                                    nanoseconds scope_times::* time) const noexcept;

  std::array<scope_times, max_depth> scopes_{};
  std::size_t open_ = 0;
};

}  // namespace troupe::sdk::faults
