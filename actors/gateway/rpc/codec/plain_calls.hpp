/// Calls of `Session.submit` that only read and set znodes, as most of them are.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "actors/gateway/rpc/codec/message_queue.hpp"
#include "actors/gateway/rpc/core/operation.hpp"
#include "actors/gateway/rpc/limits.hpp"

namespace troupe::rpc::codec {

/// Paths and data are those of the message.
struct plain_call {
  std::uint32_t question = 0;
  std::uint32_t target = 0;  ///< what the server calls the session
  std::vector<plain_operation> operations;
};

/// False if the message is anything else, or not written as usual: then it has to be read by
/// Cap'n Proto's readers, whatever is in `into`.
bool read_plain(message_words message, const link_limits& limits, plain_call& into);

/// Size of the answer to a batch whose outcomes are plain.
std::size_t plain_answer_bytes(const finished_batch& done);

/// The message that Cap'n Proto's builders would make, to the byte, in one pass. `to` has room for
/// `plain_answer_bytes`, all zero.
void write_plain_answer(char* to, std::uint32_t question, const finished_batch& done);

}  // namespace troupe::rpc::codec
