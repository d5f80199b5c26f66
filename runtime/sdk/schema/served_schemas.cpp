#include "runtime/sdk/schema/served_schemas.hpp"

#include <algorithm>
#include <set>

#include <capnp/serialize.h>

#include <troupe/base/text.hpp>
#include <troupe/base/text_hash.hpp>

#include "runtime/sdk/schema/compiled_schemas.hpp"

namespace troupe::sdk {
namespace {

/// Writes the structure of types as bytes that do not depend on how their schema was loaded.
class schema_digest {
public:
  void add(capnp::InterfaceSchema::Method method) {
    bytes_ += std::to_string(method.getContainingInterface().getProto().getId()) + "." +
              std::to_string(method.getOrdinal()) + method.getProto().getName().cStr();
    add(method.getParamType());
    add(method.getResultType());
  }
  [[nodiscard]] const std::string& bytes() const noexcept { return bytes_; }

private:
  void add(capnp::Type type) {
    if (type.isList()) return add(type.asList().getElementType());
    if (type.isEnum() && seen_.insert(type.asEnum().getProto().getId()).second) {
      for (const auto enumerant : type.asEnum().getEnumerants())
        bytes_ += std::string{enumerant.getProto().getName().cStr()} + ",";
    }
    if (!type.isStruct() || !seen_.insert(type.asStruct().getProto().getId()).second) return;
    for (const auto field : type.asStruct().getFields()) {
      const auto words = capnp::AnyStruct::Reader{field.getProto()}.canonicalize();
      bytes_.append(words.asChars().begin(), words.asChars().size());
      add(field.getType());
    }
  }

  std::string bytes_;
  std::set<std::uint64_t> seen_;
};

std::string description_of(const unknown_value& found) {
  const auto place = found.path.empty() ? std::string{} : formatted(" in `{}`", found.path);
  const auto known = found.known.empty() ? std::string{} : formatted(" (known: {})", found.known);
  const auto* what = found.what == unknown_value::kind::field       ? "field"
                     : found.what == unknown_value::kind::enumerant ? "enum value"
                                                                    : "union member";
  return formatted("the call sets an unknown {}{}{}", what, place, known);
}

std::optional<unknown_value> find_in_message(const known_fields::layout& known,
                                             std::string_view bytes) {
  const auto size = bytes.size() / sizeof(capnp::word);
  kj::Array<capnp::word> copy;
  if (reinterpret_cast<std::uintptr_t>(bytes.data()) % alignof(capnp::word) != 0) {
    copy = kj::heapArray<capnp::word>(size);
    std::copy_n(bytes.data(), copy.asChars().size(), copy.asChars().begin());
  }
  const auto* words =
      copy.size() > 0 ? copy.begin() : reinterpret_cast<const capnp::word*>(bytes.data());
  capnp::ReaderOptions limits;
  limits.traversalLimitInWords = 8 * size + 1024;  // As in `read_params`.
  capnp::FlatArrayMessageReader message{kj::arrayPtr(words, size), limits};
  return known_fields::find_unknown(known, message.getRoot<capnp::AnyStruct>());
}

}  // namespace

void served_schemas::add(const recipe_method& method) {
  if (method.interface_id == role::recipe::page_interface) return;
  auto& made = methods_[{method.interface_id, method.ordinal}] = {method.name, std::nullopt};
  if (method.schema) made.schema = method.schema->method;
  hash_.reset();
}

void served_schemas::look_up(const method_key& key, served& method) {
  if (std::exchange(method.looked_up, true) || method.schema || embedded_.size() == 0) return;
  if (!loader_) {
    auto& loader = loader_.emplace();
    for_each_compiled_schema(embedded_.view(), [&](auto request) {
      for (const auto node : request.getNodes())
        loader.load(node);
    });
  }
  KJ_IF_MAYBE (found, loader_->tryGet(key.first)) {
    if (!found->getProto().isInterface()) return;
    const auto all = found->asInterface().getMethods();
    if (key.second < all.size()) method.schema = all[key.second];
  }
}

std::optional<served_schemas::problem> served_schemas::check(const role::recipe::call& call) {
  const auto found = methods_.find({call.interface_id, call.method});
  if (found == methods_.end() || call.params.size() < sizeof(capnp::word)) return std::nullopt;
  auto& method = found->second;
  if (method.params == nullptr) {
    look_up(found->first, method);
    if (!method.schema) return std::nullopt;
    method.params = &layouts_.add(method.schema->getParamType());
  }
  try {
    const auto unknown = find_in_message(*method.params, call.params.view());
    if (!unknown) return std::nullopt;
    return problem{error_code::unimplemented,
                   formatted("{}: {}", method.name, description_of(*unknown))};
  } catch (const kj::Exception& corrupt) {
    return problem{
        error_code::bad_arguments,
        formatted("{}: the parameters cannot be read: {}; check how the client encodes them",
                  method.name, corrupt.getDescription().cStr())};
  }
}

const std::string& served_schemas::hash() {
  if (hash_) return *hash_;
  schema_digest digest;
  for (auto& [key, method] : methods_) {
    look_up(key, method);
    if (method.schema) digest.add(*method.schema);
  }
  return hash_.emplace(digest.bytes().empty() ? "" : text_hash(digest.bytes()));
}

std::string newer_caller_advice(const handler_owner& recipe, server_id leader) {
  const auto code = recipe.plugin.empty() ? "the recipe" : "plugin " + recipe.plugin;
  return formatted(". Member {} leads, and serves {} with {}{}. Use only what this recipe supports "
                   "or, if the caller is newer, upgrade the recipe on all members",
                   leader.value, recipe.mount, code,
                   recipe.version.empty() ? "" : " " + recipe.version);
}

}  // namespace troupe::sdk
