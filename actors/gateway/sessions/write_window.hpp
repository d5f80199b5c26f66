/// Bounds the writes that a gateway has submitted and that the tree has not answered.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>

#include <troupe/base/operation.hpp>

namespace troupe::gateways {

/// The work of a write: one unit per operation, plus one per 8 KiB of paths, data and ACLs.
using write_weight = std::uint32_t;

/// A decision's handler costs about this much, even if it changes nothing.
inline constexpr write_weight min_decision_weight = 4;

/// The weight decides a client's share. The bytes decide how long the write delays the next one.
struct write_cost {
  write_weight weight = 0;
  std::uint32_t bytes = 0;
};

constexpr std::uint32_t bounded_write_bytes(std::size_t bytes) noexcept {
  return static_cast<std::uint32_t>(std::min<std::size_t>(bytes, UINT32_MAX));
}

/// Returns the cost of a request that is not a decision.
write_cost cost_of(const write_op& op);

/// Predicts the cost of a client's decisions from their parameters and from its recent decisions.
class decision_estimate {
public:
  [[nodiscard]] write_cost cost(std::uint32_t parameter_bytes) const noexcept;
  void learn(std::uint32_t parameter_bytes, std::span<const write_result> changes) noexcept;

private:
  write_cost recent_{min_decision_weight, 0};  ///< Without the bytes that parameters explain.
};

/// Writes in flight occupy one of two pools. The *express* pool takes the first few writes of each
/// client, so a light client does not queue. The *bulk* pool takes the rest, in turns.
///
/// The bulk pool grows while a single client makes all transactions of the ensemble, and shrinks at
/// once when any other client writes. A gap in the zxids reveals the clients of other gateways and
/// members, so gateways yield to each other without sharing state.
///
/// Each pool also has a fixed bound on its bytes, because all of them commit ahead of a new write.
class write_window {
public:
  enum class pool : std::uint8_t { express, bulk };

  static constexpr write_weight express_per_client = 16;
  static constexpr write_weight max_express = 1024;
  static constexpr write_weight min_bulk = 256;
  static constexpr write_weight max_bulk = 1792;
  static constexpr std::size_t max_express_bytes = 192 << 10;
  static constexpr std::size_t max_bulk_bytes = 512 << 10;

  /// `in_flight` is the weight of the client's unanswered writes in both pools. A write takes at
  /// most a quarter of the free bytes, and so leaves room for smaller ones.
  [[nodiscard]] bool fits_express(write_weight in_flight, write_cost cost) const noexcept {
    return in_flight + cost.weight <= express_per_client &&
           express_.weight + cost.weight <= max_express &&
           express_.bytes + 4 * std::size_t{cost.bytes} <= max_express_bytes;
  }
  /// The last write may overfill the pool, so that a write of any weight can pass.
  [[nodiscard]] bool has_bulk_room() const noexcept {
    return bulk_.weight < min_bulk + streak_ / growth;
  }
  /// A write that exceeds the bound by itself passes alone.
  [[nodiscard]] bool fits_bulk_bytes(write_cost cost) const noexcept {
    return bulk_.bytes + cost.bytes <= max_bulk_bytes || bulk_.bytes == 0;
  }

  void occupy(pool where, write_cost cost) noexcept {
    used(where).weight += cost.weight;
    used(where).bytes += cost.bytes;
  }
  /// A write of `client` was answered in the state `at`.
  void release(pool where, write_cost cost, std::uint64_t client, zxid at) noexcept;
  /// Returns the bulk pool to its smallest size.
  void shrink() noexcept { streak_ = 0; }

private:
  /// A lone client gains one unit of room for this many units that it completes.
  static constexpr write_weight growth = 8;

  struct usage {
    write_weight weight = 0;
    std::size_t bytes = 0;
  };

  usage& used(pool where) noexcept { return where == pool::express ? express_ : bulk_; }

  usage express_;
  usage bulk_;
  write_weight streak_ = 0;  ///< Completed by `last_client_` with no other transaction in between.
  std::uint64_t last_client_ = 0;
  zxid last_zxid_;
};

}  // namespace troupe::gateways
