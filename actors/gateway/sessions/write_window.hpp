/// Bounds the writes that a gateway has submitted and that the tree has not answered.
#pragma once

#include <cstdint>
#include <span>

#include <troupe/base/operation.hpp>

namespace troupe::gateways {

/// The work of a write: one unit per operation, plus one per 8 KiB of paths, data and ACLs.
using write_weight = std::uint32_t;

/// A decision's handler costs about this much, even if it changes nothing.
inline constexpr write_weight min_decision_weight = 4;

/// Returns the weight of a request that is not a decision.
write_weight weight_of(const write_op& op);
/// Returns the weight that a decision turned out to have.
write_weight weight_of_decision(std::span<const write_result> changes);

/// Writes in flight occupy one of two pools. The *express* pool takes the first few writes of each
/// client, so a light client does not queue. The *bulk* pool takes the rest, in turns.
///
/// The bulk pool grows while a single client makes all transactions of the ensemble, and shrinks at
/// once when any other client writes. A gap in the zxids reveals the clients of other gateways and
/// members, so gateways yield to each other without sharing state.
class write_window {
public:
  enum class pool : std::uint8_t { express, bulk };

  static constexpr write_weight express_per_client = 16;
  static constexpr write_weight max_express = 1024;
  static constexpr write_weight min_bulk = 256;
  static constexpr write_weight max_bulk = 1792;

  /// `in_flight` is the weight of the client's unanswered writes in both pools.
  [[nodiscard]] bool fits_express(write_weight in_flight, write_weight weight) const noexcept {
    return in_flight + weight <= express_per_client && express_ + weight <= max_express;
  }
  /// The last write may overfill the pool, so that a write of any weight can pass.
  [[nodiscard]] bool has_bulk_room() const noexcept { return bulk_ < min_bulk + streak_ / growth; }

  void occupy(pool where, write_weight weight) noexcept { used(where) += weight; }
  /// A write of `client` was answered in the state `at`.
  void release(pool where, write_weight weight, std::uint64_t client, zxid at) noexcept;
  /// Returns the bulk pool to its smallest size.
  void shrink() noexcept { streak_ = 0; }

private:
  /// A lone client gains one unit of room for this many units that it completes.
  static constexpr write_weight growth = 8;

  write_weight& used(pool where) noexcept { return where == pool::express ? express_ : bulk_; }

  write_weight express_ = 0;
  write_weight bulk_ = 0;
  write_weight streak_ = 0;  ///< Completed by `last_client_` with no other transaction in between.
  std::uint64_t last_client_ = 0;
  zxid last_zxid_;
};

}  // namespace troupe::gateways
