#include "actors/gateway/rpc/operation_queue.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>

#include "actors/gateway/rpc/core/pages.hpp"

namespace troupe::rpc {
namespace {

/// An idle session keeps the memory for this many batches.
constexpr std::size_t max_idle_batches = 16;

/// Returns the first part of `result` that lacks names, or null.
template <class Result>
Result* incomplete_part(Result& result) {
  if (result.names_to_come > 0) return &result;
  for (auto& item : result.items)
    if (item.names_to_come > 0) return &item;
  return nullptr;
}

problem names_too_large(std::uint64_t size, std::uint64_t limit) {
  return {problem::kind::too_large, error_code::ok, limit, size,
          "the names do not fit into a reply; list children page by page (up to 256MiB of names "
          "per parent), and ephemeral znodes with a longer prefix"};
}

}  // namespace

pending_batch& operation_queue::open_batch(std::unique_ptr<pending_batch> batch,
                                           std::size_t operations) {
  batch->place = batches_.size();
  batch->missing = operations + 1;
  outstanding_ += batch->missing;
  return *batches_.emplace_back(std::move(batch));
}

void operation_queue::close_batch(pending_batch& batch, zxid at) {
  batch.result.at = std::max(batch.result.at, at);
  count_down(batch);
}

operation_slot operation_queue::pop(std::uint64_t sequence) {
  TROUPE_CHECK(!slots_.empty() && slots_.front().sequence == sequence,
               "outcomes of one session come in the order of its operations");
  return slots_.pop();
}

fifo<operation_slot> operation_queue::take_newest(std::size_t count) {
  auto newest = std::exchange(slots_, {});
  while (newest.size() > count)
    slots_.push(newest.pop());
  return newest;
}

void operation_queue::settle(const operation_slot& slot, outcome&& result) {
  generalise(slot.batch->result);
  const auto& placed = slot.batch->result.outcomes[slot.index] = std::move(result);
  count_outcome(*slot.batch, placed.at, size_of(placed));
}

void operation_queue::settle_plain(const operation_slot& slot, zxid at, const stat& info,
                                   blob&& data) {
  auto& placed = slot.batch->result.plain[slot.index];
  placed.at = at;
  placed.stat = info;
  placed.data = std::move(data);
  count_outcome(*slot.batch, at, size_of(placed));
}

void operation_queue::settle_read(const operation_slot& slot, zxid at, read_result&& result) {
  // A result is large, so it moves only once.
  auto& placed = slot.batch->result.outcomes[slot.index];
  placed.at = at;
  placed.what = std::move(result);
  count_outcome(*slot.batch, at, size_of(placed));
}

void operation_queue::count_outcome(pending_batch& batch, zxid at, std::size_t bytes) {
  batch.result.at = std::max(batch.result.at, at);
  batch.result.bytes += bytes;
  hold(bytes);
  count_down(batch);
}

void operation_queue::count_down(pending_batch& batch) {
  TROUPE_CHECK(batch.missing > 0, "an operation has one outcome");
  --outstanding_;
  if (--batch.missing > 0) return;
  release(batch.result.bytes);
  batch.result.events = events_;
  const auto place = batch.place;
  TROUPE_CHECK(batches_[place].get() == &batch, "a batch knows its place");
  batches_[place].swap(batches_.back());
  batches_[place]->place = place;
  auto complete = std::move(batches_.back());
  batches_.pop_back();
  if (batches_.empty() && batches_.capacity() > max_idle_batches) batches_.shrink_to_fit();
  batch.done(std::move(complete));
}

bool operation_queue::lacks_names(const read_result& result) {
  return incomplete_part(result) != nullptr;
}

void operation_queue::await_names(complete_read&& read, std::uint64_t max_bytes) {
  auto bytes = read.result.names_to_come;
  for (const auto& item : read.result.items)
    bytes += item.names_to_come;
  chunked_.push_back({std::move(read), bytes, max_bytes});
}

std::optional<operation_queue::complete_read>
operation_queue::add_names(role::tree::read_piece& chunk) {
  TROUPE_CHECK(awaits_names(), "a chunk follows the reply to its read");
  auto& first = chunked_.front();
  auto& part = *incomplete_part(first.read.result);
  const bool fits = first.bytes <= first.max_bytes;
  const auto bytes = chunk.names.bytes().size();
  first.is_aborted = first.is_aborted || chunk.given_up;
  part.names_to_come = chunk.given_up ? 0 : part.names_to_come - bytes;
  if (fits && !chunk.given_up) {
    if (const auto& listing = first.read.slot.listing; listing && listing->scan)
      listing->scan->add(std::move(chunk.names), listing->request);
    else
      part.names.append(chunk.names);
    first.held += bytes;
    hold(bytes);
  }
  if (lacks_names(first.read.result)) return std::nullopt;

  auto last = std::move(first);
  chunked_.pop_front();
  release(last.held);
  if (fits && !last.is_aborted) return std::move(last.read);
  auto error = last.is_aborted ? problem{problem::kind::of_tree, error_code::system_error, 0, 0, {}}
                               : names_too_large(last.bytes, last.max_bytes);
  settle(last.read.slot, {last.read.at, std::move(error)});
  return std::nullopt;
}

void operation_queue::abandon() {
  for (const auto& batch : batches_)
    outstanding_ -= batch->missing;
  release(held_);
}

void operation_queue::hold(std::size_t bytes) {
  held_ += bytes;
  link_bytes_ += bytes;
}

void operation_queue::release(std::size_t bytes) {
  TROUPE_CHECK(bytes <= held_, "a queue releases only the bytes that it has counted");
  held_ -= bytes;
  link_bytes_ -= bytes;
}

}  // namespace troupe::rpc
