/// What the members of an ensemble tell each other, as bytes (schemas/zab.capnp).
#pragma once

#include <cstddef>
#include <vector>

#include <capnp/common.h>
#include <kj/array.h>

#include <troupe/base/blob.hpp>
#include <troupe/base/result.hpp>

#include "actors/broadcast/core/zab/messages.hpp"

namespace troupe::broadcast::codec {

blob encode(const zab::message& said);

/// Appends `said` to `into`. If it has several writes or refusals, and is longer than `most_bytes`,
/// it becomes several messages that come to the same, each with one of them at least.
void encode_in_parts(zab::message said, std::size_t most_bytes, std::vector<blob>& into);

/// Encodes what one step of the core has to say. Proposals go to all learners at once and differ
/// only in the number of the conversation, so the bytes are made once. Not for several threads.
class step_encoder {
public:
  [[nodiscard]] blob encode(const zab::message& said);
  /// The step is over: keeps nothing of it.
  void forget() noexcept;

private:
  std::vector<encoded_txn> txns_;  ///< which `words_` holds; none if empty
  kj::Array<capnp::word> words_;
  std::size_t number_at_ = 0;  ///< where the number of the conversation stands
};

/// The message in `bytes`, which may be anything: what does not decode, and what this version does
/// not understand completely, is a failure that says why. Never throws for what it reads.
result<zab::message> decode(const blob& bytes);

}  // namespace troupe::broadcast::codec
