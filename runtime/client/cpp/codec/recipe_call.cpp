#include <troupe/client/codec/recipe_call.hpp>

#include <algorithm>
#include <set>
#include <utility>

#include <capnp/dynamic.h>

namespace troupe::client::codec {
namespace {

/// The annotation `stands` of recipe.capnp, of which no code is made.
constexpr std::uint64_t stands_id = 0xf2c0a7d3916b58e4;
/// Words beside the parameters: the pointer to them, and the options if they are missing.
constexpr std::uint64_t pointer_and_options = 8;

/// The interface with this id: `interface`, or one that it extends.
kj::Maybe<capnp::InterfaceSchema> find(capnp::InterfaceSchema interface, std::uint64_t id) {
  if (interface.getProto().getId() == id) return interface;
  return interface.findSuperclass(id);
}

/// The pointer to the call's options; nothing if there are none.
std::optional<unsigned> options_of(capnp::StructSchema params) {
  for (const auto field : params.getFields()) {
    const auto type = field.getType();
    if (type.isStruct() && type.asStruct().getProto().getId() == capnp::typeId<api::CallOptions>())
      return field.getProto().getSlot().getOffset();
  }
  return std::nullopt;
}

/// Whether there are capabilities in it.
bool gives_capabilities(capnp::Type type, std::set<std::uint64_t>& seen) {
  if (type.isList()) return gives_capabilities(type.asList().getElementType(), seen);
  if (!type.isStruct()) return type.isInterface() || type.isAnyPointer();
  const auto body = type.asStruct();
  if (!seen.insert(body.getProto().getId()).second) return false;
  for (const auto field : body.getFields())
    if (gives_capabilities(field.getType(), seen)) return true;
  return false;
}

/// Whether what the method did lasts only as long as the capabilities of its answer.
bool is_held(capnp::InterfaceSchema::Method method) {
  for (const auto one : method.getProto().getAnnotations())
    if (one.getId() == stands_id) return false;
  std::set<std::uint64_t> seen;
  return gives_capabilities(method.getResultType(), seen);
}

}  // namespace

kj::Promise<recipe_answer> call_recipe(capnp::Capability::Client what, std::uint64_t interface_id,
                                       std::uint16_t method, capnp::AnyPointer::Reader params,
                                       bool repeated) {
  auto size = params.targetSize();
  size.wordCount += capnp::sizeInWords<api::Recipe::CallParams>();
  auto request = what.castAs<api::Recipe>().callRequest(size);
  request.setInterface(interface_id);
  request.setMethod(method);
  request.setRepeated(repeated);
  request.getParams().set(params);
  return request.send();
}

recipe_method method_of(capnp::InterfaceSchema interface, std::uint64_t interface_id,
                        std::uint16_t ordinal) {
  recipe_method found;
  found.interface_id = interface_id;
  found.ordinal = ordinal;
  KJ_IF_MAYBE (known, find(interface, interface_id)) {
    const auto methods = known->getMethods();
    if (ordinal >= methods.size()) return found;
    found.params = methods[ordinal].getParamType();
    found.options = options_of(found.params);
    found.is_held = is_held(methods[ordinal]);
  }
  return found;
}

/// It is kept until it is known that nobody has to make it again, and there may be many: each gets
/// the room that it needs.
recipe_call::recipe_call(std::string mount, const recipe_method& method, std::uint64_t words,
                         const writer& params, monotonic_time now)
    : mount_(std::move(mount)), method_(method), begun_(now),
      message_(static_cast<unsigned>(words + pointer_and_options)),
      params_(capabilities_.imbue(message_.getRoot<capnp::AnyPointer>())) {
  params(params_);
  if (!method_.options) return;
  // Whoever made them may know an older schema, in which they have fewer pointers.
  auto whole =
      method_.is_wrapper
          ? params_.getAs<api::DetachedCalls::InvokeParams>().getParams().getAs<capnp::AnyStruct>()
          : params_.getAs<capnp::DynamicStruct>(method_.params).as<capnp::AnyStruct>();
  options_ = whole.getPointerSection()[*method_.options].getAs<api::CallOptions>();
  timeout_ = milliseconds{options_.getTimeoutMs()};
}

kj::Promise<recipe_answer> recipe_call::send(capnp::Capability::Client to, monotonic_time now,
                                             std::optional<milliseconds> wait, bool takes_back,
                                             bool repeated) {
  if (method_.options) {
    const auto spent = std::chrono::duration_cast<milliseconds>(now - begun_);
    auto left = wait.value_or(timeout_);
    if (!wait && left.count() > 0) left = std::max(left - spent, milliseconds{1});
    options_.setTimeoutMs(left.count());
    options_.setTakesBack(takes_back);
  }
  return call_recipe(kj::mv(to), method_.interface_id, method_.ordinal, params_.asReader(),
                     repeated);
}

}  // namespace troupe::client::codec
