#include "actors/broadcast/snapshot_transfers.hpp"

#include <utility>
#include <variant>

#include <troupe/base/check.hpp>

namespace troupe::broadcast {

namespace storage = role::storage;
namespace recovery = role::storage::recovery;

storage::read_snapshot snapshot_transfers::begin_read(const zab::effect::read_snapshot& effect) {
  TROUPE_CHECK(effect.token < reload_tokens, "snapshot transfers and reloads use different tokens");
  reads_[effect.token] = effect.at_least;
  return {effect.token, effect.at_least};
}

storage::release_snapshot snapshot_transfers::end_read(std::uint64_t token) {
  reads_.erase(token);
  return {token};
}

std::optional<snapshot_transfers::read_result>
snapshot_transfers::read(storage::snapshot_piece& answer) {
  const auto found = reads_.find(answer.token);
  if (found == reads_.end()) return std::nullopt;
  if (auto* chunk = std::get_if<recovery::snapshot_chunk>(&answer.piece))
    return read_result{zab::snapshot_chunk{std::move(chunk->bytes), answer.compressed}};
  if (const auto* begin = std::get_if<recovery::snapshot_begin>(&answer.piece)) {
    if (begin->zxid >= found->second)
      return read_result{zab::snapshot_begin{begin->zxid, begin->tree_digest, begin->history_hash}};
    // This snapshot was written for another reader, and is too old for this one.
    reads_.erase(found);
    return read_result{zab::no_snapshot{true}, true};
  }
  if (const auto* none = std::get_if<storage::reading::none>(&answer.piece)) {
    reads_.erase(found);
    return read_result{zab::no_snapshot{none->busy}};
  }
  return read_result{zab::snapshot_end{}};
}

storage::install_end snapshot_transfers::begin_completion() noexcept {
  completing_ = true;
  return {};
}

bool snapshot_transfers::fail_completion() noexcept { return std::exchange(completing_, false); }

storage::read_snapshot snapshot_transfers::begin_reload(zxid base) {
  completing_ = false;
  reload_base_ = base;
  return {reload_tokens + ++reloads_, base};
}

zxid snapshot_transfers::end_reload() {
  TROUPE_CHECK(reload_base_.has_value(), "only a reload that has begun can end");
  return *std::exchange(reload_base_, std::nullopt);
}

std::optional<std::uint64_t> snapshot_transfers::reload_token() const noexcept {
  if (!reload_base_) return std::nullopt;
  return reload_tokens + reloads_;
}

std::optional<role::tree::load> to_load(storage::snapshot_piece& answer) {
  if (const auto* begin = std::get_if<recovery::snapshot_begin>(&answer.piece))
    return role::tree::load{*begin};
  if (auto* chunk = std::get_if<recovery::snapshot_chunk>(&answer.piece))
    return role::tree::load{std::move(*chunk)};
  return std::nullopt;
}

}  // namespace troupe::broadcast
