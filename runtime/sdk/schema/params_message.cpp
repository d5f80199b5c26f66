#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <utility>

#include <capnp/endian.h>

#include <troupe/base/text.hpp>
#include <troupe/sdk/recipe_codec.hpp>

namespace troupe::sdk::detail {

namespace {

/// A repeated call has one more word behind its message: the milliseconds that its client has
/// already waited.
kj::Array<capnp::word> copy_of_repeated_call(kj::ArrayPtr<const capnp::word> words) {
  if (capnp::expectedSizeInWordsFromPrefix(words) >= words.size()) return nullptr;
  auto copy = kj::heapArray<capnp::word>(words.size());
  std::memcpy(copy.asBytes().begin(), words.begin(), copy.asBytes().size());
  return copy;
}

/// A reader may follow a pointer several times, but not without end.
capnp::ReaderOptions params_limits(const blob& message) {
  capnp::ReaderOptions limits;
  limits.traversalLimitInWords = (8 * words_of(message).size()) + 1024;
  return limits;
}

}  // namespace

blob flat_blob(capnp::MessageBuilder& message) {
  const auto segments = message.getSegmentsForOutput();
  const auto size = capnp::computeSerializedSizeInWords(segments) * sizeof(capnp::word);
  return blob::filled(size, [&](std::span<char> bytes) {
    kj::ArrayOutputStream output{kj::arrayPtr(bytes.data(), bytes.size()).asBytes()};
    capnp::writeMessage(output, segments);
  });
}

params_message::params_message(blob message, bool has_call_options)
    : held_(std::move(message)),
      copy_(has_call_options ? copy_of_repeated_call(words_of(held_)) : nullptr),
      reader_(is_repeated() ? copy_.asPtr().asConst() : words_of(held_), params_limits(held_)) {}

params_message::~params_message() noexcept(false) = default;

capnp::AnyPointer::Reader params_message::root() { return reader_.getRoot<capnp::AnyPointer>(); }

void params_message::shorten_wait(capnp::AnyStruct::Reader options) {
  using wire_number = capnp::_::WireValue<std::int64_t>;
  constexpr std::size_t timeout_offset = sizeof(capnp::word);  // The place of `timeoutMs`.
  const auto fields = options.getDataSection();
  if (reader_.getEnd() == copy_.end() || fields.size() < timeout_offset + sizeof(capnp::word))
    return;
  auto all = copy_.asBytes();
  auto& timeout = *reinterpret_cast<wire_number*>(all.begin() + (fields.begin() - all.begin()) +
                                                  timeout_offset);
  if (timeout.get() <= 0) return;  // The call does not wait, or waits for ever.
  const auto waited = reinterpret_cast<const wire_number*>(reader_.getEnd())->get();
  // The call must stay one that waits: a lock takes any other retry for a holder's renewal.
  timeout.set(std::max(timeout.get() - waited, std::int64_t{1}));
}

void reject_params(const kj::Exception& error) {
  throw bad_call(formatted("the parameters cannot be read: {}; check how the client encodes them",
                           error.getDescription()));
}

}  // namespace troupe::sdk::detail
