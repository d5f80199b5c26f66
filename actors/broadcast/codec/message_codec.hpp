/// What the members of an ensemble tell each other, as bytes (schemas/zab.capnp).
#pragma once

#include <cstddef>
#include <vector>

#include <troupe/base/blob.hpp>
#include <troupe/base/result.hpp>

#include "actors/broadcast/codec/entry_bodies.hpp"
#include "actors/broadcast/core/zab/messages.hpp"

namespace troupe::broadcast::codec {

blob encode(const zab::message& said);

/// Appends `said` to `into`. If it has several writes or refusals, and is longer than `most_bytes`,
/// it becomes several messages that come to the same, each with one of them at least.
void encode_in_parts(zab::message said, std::size_t most_bytes, std::vector<blob>& into);

/// The bytes of `encode(message)`, in chunks. The large transactions of an `entries` message are
/// chunks of their own, so the messages to all learners share them with the log.
chunked_message encode_in_chunks(const zab::message& message);

/// The message in `bytes`, which may be anything: what does not decode, and what this version does
/// not understand completely, is a failure that says why. Never throws for what it reads.
result<zab::message> decode(const blob& bytes);

}  // namespace troupe::broadcast::codec
