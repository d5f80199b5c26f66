#include "actors/gateway/rpc/codec/message_copy.hpp"

#include <cstring>
#include <utility>

namespace troupe::rpc::codec {
namespace {

/// What is read of a message may be read several times: once by the RPC system, and paths again for
/// errors. But pointers that show everything to the same place must not make much out of little.
constexpr std::uint64_t reads_of_each_word = 8;
/// Copies above this size are given back when they are not needed.
constexpr std::size_t small_copy_bytes = 4096;

capnp::ReaderOptions limits_of(std::size_t words) {
  capnp::ReaderOptions options;
  options.traversalLimitInWords = reads_of_each_word * words + reads_of_each_word;
  return options;
}

/// Words cannot be copied one by one, says clang.
kj::Array<capnp::word> copy_of(message_words message) {
  auto copy = kj::heapArray<capnp::word>(message.size());
  std::memcpy(copy.begin(), message.begin(), message.size() * word_bytes);
  return copy;
}

}  // namespace

void message_copy::take(message_words message) {
  reader_.reset();
  const auto* const from = reinterpret_cast<const std::uint64_t*>(message.begin());
  words_.assign(from, from + message.size());
}

capnp::MessageReader& message_copy::reader() {
  if (reader_) return *reader_;
  const message_words copy{reinterpret_cast<const capnp::word*>(words_.data()), words_.size()};
  return reader_.emplace(copy, limits_of(copy.size()));
}

void message_copy::clear() {
  reader_.reset();
  words_.clear();
  if (held() > small_copy_bytes) words_.shrink_to_fit();
}

kept_message::kept_message(message_words message, std::shared_ptr<link_context> link)
    : owned_words{copy_of(message)}, capnp::FlatArrayMessageReader(words,
                                                                   limits_of(message.size())),
      link_(std::move(link)) {
  link_->outstanding_bytes += words.size() * word_bytes;
}

kept_message::~kept_message() noexcept(false) {
  link_->outstanding_bytes -= words.size() * word_bytes;
}

}  // namespace troupe::rpc::codec
