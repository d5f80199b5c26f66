/// The shape and the timing of a measurement, which all protocols share.
#pragma once

#include <chrono>
#include <cstddef>
#include <ctime>
#include <iostream>
#include <optional>

#include "ledger.hpp"

namespace bench {

inline constexpr std::size_t producer_count = 16;
inline constexpr std::size_t consumer_count = 16;

/// How many messages the calls of a measurement carry.
struct load_shape {
  std::size_t consumers = consumer_count;
  std::size_t put_batch = 1, take_batch = 1;
};

/// Counts the cycles after a warm-up, and keeps the backlog at its initial size.
class cycle_meter {
public:
  cycle_meter(const ledger& messages, double warm_up_s, double duration_s, load_shape shape = {})
      : messages_(messages), backlog_(messages.backlog()),
        window_(producer_count * shape.put_batch + shape.consumers * shape.take_batch),
        warm_up_s_(warm_up_s), duration_s_(duration_s), start_(now()) {}

  /// Whether consumers start further cycles.
  [[nodiscard]] bool running() const noexcept { return !end_; }
  /// Whether a producer may put. Producers are faster than consumers, which need two calls. After
  /// the measurement, they only restore the backlog.
  [[nodiscard]] bool wants_put() const noexcept {
    return messages_.backlog() < backlog_ + (running() ? window_ : 0);
  }

  /// Whether a consumer may take. A topic's consumer reads pages, and would outrun the producers.
  [[nodiscard]] bool wants_take() const noexcept {
    return running() && messages_.backlog() >= backlog_;
  }
  /// Whether the rate includes more of the initial backlog than the calls in flight explain.
  [[nodiscard]] bool has_drained() const noexcept {
    return messages_.backlog() + window_ < backlog_;
  }

  /// Call this after each acknowledgement.
  void update() {
    if (end_) return;
    const auto seconds = wall_seconds();
    if (!begin_) {
      if (seconds - start_.wall_s >= warm_up_s_) begin_ = now();
    } else if (seconds - begin_->wall_s >= duration_s_) {
      end_ = now();
    }
  }

  /// Prints the result as one JSON object. `load_cpu` is this program's share of one processor.
  void print() const {
    if (!begin_ || !end_) throw std::runtime_error("the measurement has not finished");
    const auto seconds = end_->wall_s - begin_->wall_s;
    std::cout << "{\"per_second\": " << static_cast<double>(end_->cycles - begin_->cycles) / seconds
              << ", \"load_cpu\": " << (end_->cpu_s - begin_->cpu_s) / seconds << "}\n";
  }

private:
  struct sample {
    double wall_s = 0, cpu_s = 0;
    std::size_t cycles = 0;
  };

  static double wall_seconds() {
    return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch())
        .count();
  }
  [[nodiscard]] sample now() const {
    return {wall_seconds(), static_cast<double>(std::clock()) / CLOCKS_PER_SEC, messages_.cycles()};
  }

  const ledger& messages_;
  std::size_t backlog_;
  std::size_t window_;  ///< The messages of one call of every producer and consumer.
  double warm_up_s_, duration_s_;
  sample start_;
  std::optional<sample> begin_, end_;
};

}  // namespace bench
