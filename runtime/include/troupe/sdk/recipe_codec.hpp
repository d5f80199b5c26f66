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

/// The whole words of a blob, without a copy.
inline kj::ArrayPtr<const capnp::word> words_of(const blob& message) {
  const auto bytes = message.view();
  return {reinterpret_cast<const capnp::word*>(bytes.data()), bytes.size() / sizeof(capnp::word)};
}

/// Writes a flat message straight into a blob.
blob flat_blob(capnp::MessageBuilder& message);

/// Reads a call's parameters. It is no template, so that each method does not compile it again.
class params_message {
public:
  params_message(blob message, bool has_call_options);
  ~params_message() noexcept(false);

  [[nodiscard]] capnp::AnyPointer::Reader root();
  /// Returns whether a new leader repeats the call. `shorten_wait` then applies.
  [[nodiscard]] bool is_repeated() const noexcept { return copy_.size() > 0; }
  /// Subtracts the time that the client has already waited from the timeout in `options`.
  void shorten_wait(capnp::AnyStruct::Reader options);

private:
  blob held_;
  kj::Array<capnp::word> copy_;  ///< Only a repeated call needs a copy that can be changed.
  capnp::FlatArrayMessageReader reader_;
};

/// @throws bad_call with the description of `error`.
[[noreturn]] void reject_params(const kj::Exception& error);

}  // namespace detail

/// Calls `f` with the parameters, which are gone afterwards, and gives what it returns. What is
/// wrong with the bytes is a `bad_call`. The `timeoutMs` of a call that was made again after a lost
/// leader is what is left of it.
template <class Params, class F>
auto read_params(const blob& message, F&& f) {
  try {
    detail::params_message params{message, detail::has_options<Params>};
    const auto root = params.root().getAs<Params>();
    if constexpr (detail::has_options<Params>) {
      if (params.is_repeated()) params.shorten_wait(root.getCall());
    }
    return f(root);
  } catch (const kj::Exception& wrong) {
    detail::reject_params(wrong);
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
