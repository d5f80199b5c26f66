#include "actors/gateway/rpc/codec/detached_calls.hpp"

#include <string_view>

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <recipe.capnp.h>

namespace troupe::rpc::codec {
namespace {

capnp::Data::Reader as_data(const blob& bytes) {
  return {reinterpret_cast<const kj::byte*>(bytes.view().data()), bytes.size()};
}

blob flat_message(capnp::MessageBuilder& message) {
  const auto words = capnp::messageToFlatArray(message);
  return blob{std::string_view{words.asChars().begin(), words.asChars().size()}};
}

}  // namespace

blob description_of(const role::recipe::mounted& recipe) {
  capnp::MallocMessageBuilder message;
  auto results = message.initRoot<api::DetachedCalls::DescribeResults>();
  if (recipe.schema.size() > 0) results.setSchema(as_data(recipe.schema));
  results.setInterfaces(kj::arrayPtr(recipe.interfaces.data(), recipe.interfaces.size()));
  return flat_message(message);
}

blob wrapped_results(const blob& results) {
  capnp::MallocMessageBuilder message;
  message.initRoot<api::DetachedCalls::InvokeResults>().setResults(as_data(results));
  return flat_message(message);
}

}  // namespace troupe::rpc::codec
