/// The unanswered operations of one session in one connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include <troupe/base/fifo.hpp>
#include <troupe/roles/tree.hpp>

#include "actors/gateway/rpc/clients.hpp"
#include "actors/gateway/rpc/core/listing_scan.hpp"

namespace troupe::rpc {

/// The state of a `list_op`, which takes one read for the names and one for their znodes.
struct page_read {
  list_op request;
  bool uses_index = false;                  ///< Only the Stat is read; an index has the names.
  std::unique_ptr<listing_scan> scan = {};  ///< Set while the names arrive.
  std::optional<name_page> page = {};       ///< Set while the znodes of these names are read.
  zxid at = {};                             ///< The state that `page` shows.
};

/// An operation without an outcome.
struct operation_slot {
  std::uint64_t sequence = 0;
  pending_batch* batch = nullptr;
  std::uint32_t index = 0;  ///< In the batch.
  bool restores_watches = false;
  std::uint64_t barrier = 0;  ///< The sync that the read waits for, or zero.
  zxid wanted;                ///< The read must show at least this state.
  std::unique_ptr<page_read> listing;
};

/// Replies arrive in the order of the slots. A batch is answered when each of its operations has an
/// outcome; its `done` runs inside the function that has settled the last one.
class operation_queue {
public:
  /// A read with all its names.
  struct complete_read {
    operation_slot slot;
    zxid at;
    read_result result;
  };

  /// The queue adds the bytes of incomplete batches to `link_bytes`, and its operations to
  /// `outstanding`. Both outlive it.
  operation_queue(std::size_t& link_bytes, std::uint64_t& outstanding)
      : link_bytes_(link_bytes), outstanding_(outstanding) {}

  /// The batch cannot complete before `close_batch`, so its operations may be settled at once.
  pending_batch& open_batch(std::unique_ptr<pending_batch> batch, std::size_t operations);
  void close_batch(pending_batch& batch, zxid at);

  void push(operation_slot&& slot) { slots_.push(std::move(slot)); }
  /// The oldest slot must have this sequence number.
  operation_slot pop(std::uint64_t sequence);
  fifo<operation_slot> take_newest(std::size_t count);

  void settle(const operation_slot& slot, outcome&& result);
  /// The batch must still be plain.
  void settle_plain(const operation_slot& slot, zxid at, const stat& info, blob&& data);
  /// The batch must not be plain.
  void settle_read(const operation_slot& slot, zxid at, read_result&& result);

  /// Whether some names of `result` follow in chunks.
  [[nodiscard]] static bool lacks_names(const read_result& result);
  /// Keeps the read until its chunks have arrived. It fails if its names exceed `max_bytes`.
  void await_names(complete_read&& read, std::uint64_t max_bytes);
  /// Returns the oldest such read after its last chunk, unless that read has failed and is settled.
  std::optional<complete_read> add_names(role::tree::read_piece& chunk);

  /// Each outcome says how many watch events the client has to see first.
  void count_event() noexcept { ++events_; }
  /// Removes the queue's share from the two totals. No other call may follow.
  void abandon();
  void release_idle_memory() { slots_.release(); }

  [[nodiscard]] std::uint64_t events() const noexcept { return events_; }
  [[nodiscard]] bool has_batches() const noexcept { return !batches_.empty(); }
  [[nodiscard]] bool awaits_names() const noexcept { return !chunked_.empty(); }
  [[nodiscard]] bool awaits_tree() const noexcept { return !slots_.empty() || awaits_names(); }

private:
  struct chunked_read {
    complete_read read;
    std::uint64_t bytes = 0;  ///< Of all names. Above `max_bytes`, the chunks are only counted.
    std::uint64_t max_bytes = 0;
    std::size_t held = 0;  ///< The bytes of the names that have arrived.
    bool is_aborted = false;
  };

  void count_outcome(pending_batch& batch, zxid at, std::size_t bytes);
  void count_down(pending_batch& batch);
  void hold(std::size_t bytes);
  void release(std::size_t bytes);

  std::size_t& link_bytes_;
  std::uint64_t& outstanding_;
  fifo<operation_slot> slots_;
  std::vector<std::unique_ptr<pending_batch>> batches_;  ///< Each at its `place`.
  std::size_t held_ = 0;                                 ///< This queue's part of `link_bytes_`.
  std::uint64_t events_ = 0;
  std::deque<chunked_read> chunked_;
};

}  // namespace troupe::rpc
