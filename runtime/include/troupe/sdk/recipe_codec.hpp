/// The bytes of a recipe's calls and answers as Cap'n Proto's structs, for the recipe and, in
/// tests, for its callers. Only for files in a plugin's codec/, because it includes Cap'n Proto.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <capnp/any.h>
#include <capnp/capability.h>
#include <capnp/message.h>
#include <capnp/schema.h>
#include <capnp/serialize.h>
#include <kj/io.h>

#include <troupe/base/blob.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/recipe.hpp>

namespace troupe::sdk {

/// Describes a method together with its schema, which must outlive the recipe.
recipe_method method_from(capnp::InterfaceSchema::Method method);

/// The method of an interface that the schema calls `name`.
/// @throws kj::Exception if there is none: a mistake in the recipe.
template <class Interface>
recipe_method method_of(const char* name) {
  return method_from(capnp::Schema::from<Interface>().getMethodByName(name));
}

namespace detail {

template <class Params>
using type_of_call = capnp::FromReader<decltype(std::declval<typename Params::Reader>().getCall())>;

/// Whether among the parameters are `CallOptions` (schemas/recipe.capnp), whose id this is.
template <class Params>
concept has_options = (capnp::typeId<type_of_call<Params>>() == 0xf47c283ccc8e8c4b);

/// A word of a message.
inline std::int64_t number_at(const kj::byte* at) {
  std::uint64_t number = 0;
  for (unsigned i = 0; i < sizeof number; ++i)
    number |= std::uint64_t{at[i]} << (8 * i);
  return static_cast<std::int64_t>(number);
}

/// Who makes a call again for its client, at the next leader, has one more word behind the message:
/// for how many milliseconds the client waits already. So much less may the call wait now.
inline void shorten_wait(kj::ArrayPtr<capnp::word> words, const capnp::word* end,
                         capnp::AnyStruct::Reader options) {
  constexpr std::size_t timeout = sizeof(capnp::word);  // where `timeoutMs` is
  const auto fields = options.getDataSection();
  if (end == words.end() || fields.size() < timeout + sizeof(capnp::word)) return;
  const auto wanted = number_at(fields.begin() + timeout);
  if (wanted <= 0) return;  // not at all, or for ever
  // The call must stay one that waits: a lock takes any other retry for a holder's renewal.
  const auto left =
      std::max(wanted - number_at(reinterpret_cast<const kj::byte*>(end)), std::int64_t{1});
  auto all = words.asBytes();
  auto* const into = all.begin() + (fields.begin() - all.begin()) + timeout;
  for (unsigned i = 0; i < sizeof left; ++i)
    into[i] = static_cast<kj::byte>(left >> (8 * i));
}

/// The whole words of a blob, without a copy.
inline kj::ArrayPtr<const capnp::word> words_of(const blob& message) {
  const auto bytes = message.view();
  return {reinterpret_cast<const capnp::word*>(bytes.data()), bytes.size() / sizeof(capnp::word)};
}

/// Writes a flat message straight into a blob.
inline blob flat_blob(capnp::MessageBuilder& message) {
  const auto segments = message.getSegmentsForOutput();
  const auto size = capnp::computeSerializedSizeInWords(segments) * sizeof(capnp::word);
  return blob::filled(size, [&](std::span<char> bytes) {
    kj::ArrayOutputStream output{kj::arrayPtr(bytes.data(), bytes.size()).asBytes()};
    capnp::writeMessage(output, segments);
  });
}

}  // namespace detail

/// Calls `f` with the parameters, which are gone afterwards, and gives what it returns. What is
/// wrong with the bytes is a `bad_call`. The `timeoutMs` of a call that was made again after a lost
/// leader is what is left of it.
template <class Params, class F>
auto read_params(const blob& message, F&& f) {
  const blob held = message;  // NOLINT(performance-unnecessary-copy-initialization): outlives `f`.
  auto words = detail::words_of(held);
  try {
    // Only a repeated call has a word behind its message, and needs a copy that can be changed.
    kj::Array<capnp::word> copy;
    if (detail::has_options<Params> && capnp::expectedSizeInWordsFromPrefix(words) < words.size()) {
      copy = kj::heapArray<capnp::word>(words.size());
      std::memcpy(copy.asBytes().begin(), words.begin(), copy.asBytes().size());
      words = copy.asPtr();
    }
    capnp::ReaderOptions limits;
    // A pointer may be followed several times, but not without end.
    limits.traversalLimitInWords = 8 * words.size() + 1024;
    capnp::FlatArrayMessageReader reader{words, limits};
    if constexpr (detail::has_options<Params>) {
      if (copy.size() > 0)
        detail::shorten_wait(copy, reader.getEnd(), reader.getRoot<Params>().getCall());
    }
    return f(reader.getRoot<Params>());
  } catch (const kj::Exception& wrong) {
    throw bad_call(formatted("the parameters cannot be read: {}; check how the client encodes them",
                             wrong.getDescription().cStr()));
  }
}

/// The other side, for tests: the results of an answer.
template <class Results, class F>
auto read_results(const blob& message, F&& f) {
  return read_params<Results>(message, std::forward<F>(f));
}

/// And the parameters of a call, with a builder of which `fill` is called.
template <class Params, class F>
blob write_params(F&& fill) {
  // The default first segment has 8 KB, which every call would have to zero.
  constexpr unsigned typical_words = 120;
  capnp::MallocMessageBuilder message{typical_words};
  fill(message.initRoot<Params>());
  return detail::flat_blob(message);
}

/// Makes capabilities for an answer of the numbers by which the recipe will hear of them again.
class capability_numbers {
public:
  /// To be set into the answer once.
  template <class Interface>
  typename Interface::Client make(std::uint64_t number) {
    // The host puts the real one in its place.
    auto hook =
        capnp::newBrokenCap("a capability in a recipe's answer is usable only through its host");
    numbers_[hook.get()] = number;
    return typename Interface::Client(kj::mv(hook));
  }
  /// The numbers in the order of the answer's table.
  [[nodiscard]] std::vector<std::uint64_t> in_order_of(capnp::BuilderCapabilityTable& table) const {
    std::vector<std::uint64_t> all;
    for (auto& entry : table.getTable()) {
      std::uint64_t number = 0;
      KJ_IF_MAYBE (hook, entry) {
        const auto found = numbers_.find(hook->get());
        if (found != numbers_.end()) number = found->second;
      }
      all.push_back(number);
    }
    return all;
  }

private:
  std::map<const capnp::ClientHook*, std::uint64_t> numbers_;
};

/// Results as bytes, with the numbers of the capabilities in them.
struct encoded_results {
  blob bytes;
  std::vector<std::uint64_t> capabilities;
};

/// Calls `fill` with a builder of the results and a `capability_numbers`.
template <class Results, class F>
encoded_results write_results(F&& fill) {
  constexpr unsigned words_of_most = 64;
  capnp::MallocMessageBuilder message{words_of_most};
  capnp::BuilderCapabilityTable table;
  capability_numbers numbers;
  fill(table.imbue(message.getRoot<capnp::AnyPointer>()).template initAs<Results>(), numbers);
  return {detail::flat_blob(message), numbers.in_order_of(table)};
}

}  // namespace troupe::sdk
