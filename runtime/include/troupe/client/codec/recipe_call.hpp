/// One call of a recipe, ready to be made as often as it takes.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include <capnp/any.h>
#include <capnp/capability.h>
#include <capnp/message.h>
#include <capnp/schema.h>

#include <troupe/base/time.hpp>
#include <troupe/schemas/coordination.capnp.h>
#include <troupe/schemas/recipe.capnp.h>

namespace troupe::client::codec {

using recipe_answer = capnp::Response<api::Recipe::CallResults>;

/// A call of a recipe's capability.
/// @param repeated whether an earlier attempt of the call may still arrive.
kj::Promise<recipe_answer> call_recipe(capnp::Capability::Client what, std::uint64_t interface_id,
                                       std::uint16_t method, capnp::AnyPointer::Reader params,
                                       bool repeated = false);

/// What a schema says of a method. To find it out takes longer than to make the call.
struct recipe_method {
  std::uint64_t interface_id = 0;
  std::uint16_t ordinal = 0;
  capnp::StructSchema params;
  /// Which pointer among the parameters leads to the call's options; nothing: there are none.
  std::optional<unsigned> options;
  bool is_held = false;  ///< what it did lasts only as long as the capabilities of its answer
  /// The method is `DetachedCalls.invoke`, and `options` refers to the parameters that it wraps.
  bool is_wrapper = false;
};
/// @param interface of what is mounted; also the interfaces that it extends are known.
recipe_method method_of(capnp::InterfaceSchema interface, std::uint64_t interface_id,
                        std::uint16_t ordinal);

/// The parameters of a call with their capabilities, and the options among them.
class recipe_call {
public:
  using writer = std::function<void(capnp::AnyPointer::Builder)>;

  /// @param words that the parameters take, about.
  recipe_call(std::string mount, const recipe_method& method, std::uint64_t words,
              const writer& params, monotonic_time now);

  /// Asked again it finds what it did, and dropping what its answer gives undoes that. All else
  /// that was given up is let be: it must not be done for the first time now.
  [[nodiscard]] bool can_be_taken_back() const noexcept {
    return method_.options && method_.is_held;
  }
  [[nodiscard]] bool is_detached() const noexcept { return method_.is_wrapper; }
  /// Without one a call that changes something cannot be asked again.
  [[nodiscard]] bool lacks_request_id() const {
    return method_.options && options_.asReader().getRequestId() == 0;
  }
  void set_request_id(std::uint64_t id) { options_.setRequestId(id); }
  /// How long the call may wait for its turn, counted from the first try; negative: for ever. Zero
  /// for calls without options, which wait for nothing.
  [[nodiscard]] milliseconds timeout() const noexcept { return timeout_; }

  /// The call, perhaps again.
  /// @param wait how long at most, if that is not what is left of its own time.
  /// @param takes_back the value of `CallOptions.takesBack`.
  /// @param repeated whether an earlier attempt may still arrive.
  kj::Promise<recipe_answer> send(capnp::Capability::Client to, monotonic_time now,
                                  std::optional<milliseconds> wait, bool takes_back, bool repeated);
  [[nodiscard]] const std::string& mount() const noexcept { return mount_; }

private:
  const std::string mount_;
  const recipe_method method_;
  const monotonic_time begun_;
  capnp::MallocMessageBuilder message_;
  capnp::BuilderCapabilityTable capabilities_;
  capnp::AnyPointer::Builder params_;
  api::CallOptions::Builder options_{nullptr};
  milliseconds timeout_{0};
};

}  // namespace troupe::client::codec
