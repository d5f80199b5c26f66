/// Bounds the memory of unsent events and large responses.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <utility>
#include <vector>

#include "actors/gateway/http/api/encoding_cache.hpp"

namespace troupe::http {

/// Counts each payload once, however many queues hold it. Above the limit, it aborts the queues
/// that have held the most for the longest time.
class output_budget {
public:
  /// The payloads of one write.
  using batch = std::vector<shared_payload>;

  /// The unsent output of one request. It must not outlive the budget.
  class queue {
  public:
    /// `on_abort` runs when the budget has emptied the queue. It must not call the budget.
    queue(output_budget& budget, std::function<void()> on_abort);
    ~queue() noexcept;
    queue(const queue&) = delete;
    queue& operator=(const queue&) = delete;

    /// May abort any queue, including this one.
    void push(batch payloads);
    [[nodiscard]] bool empty() const noexcept { return entries_.empty(); }
    /// The oldest batch.
    [[nodiscard]] const batch& front() const;
    void pop();

  private:
    friend class output_budget;
    struct entry {
      batch payloads;
      std::uint64_t number = 0;  ///< The value of `output_budget::pushes_` after its push.
    };

    void clear();
    /// Its share of the memory times the age of its oldest batch. Zero if it holds little.
    [[nodiscard]] double cost() const;

    output_budget& budget_;
    const std::list<queue*>::iterator position_;
    std::list<entry> entries_;
    const std::function<void()> on_abort_;
  };

  output_budget(std::size_t limit, sdk::counter aborts)
      : limit_(limit), aborts_(std::move(aborts)) {}

  [[nodiscard]] std::size_t held() const noexcept { return held_; }
  /// Whether further output must not wait for an I/O thread, where it would count as unread.
  [[nodiscard]] bool is_tight() const noexcept { return held_ > limit_ / 4; }

private:
  void enforce_limit();

  const std::size_t limit_;
  const sdk::counter aborts_;
  std::size_t held_ = 0;      ///< The memory of all queued payloads and of the references to them.
  std::uint64_t pushes_ = 0;  ///< The clock by which batches age.
  std::list<queue*> queues_;
};

}  // namespace troupe::http
