#include "actors/gateway/rpc/codec/detached_calls.hpp"

#include <capnp/message.h>
#include <recipe.capnp.h>

#include <troupe/sdk/recipe_codec.hpp>

namespace troupe::rpc::codec {
namespace {

capnp::Data::Reader as_data(const blob& bytes) {
  return {reinterpret_cast<const kj::byte*>(bytes.view().data()), bytes.size()};
}

}  // namespace

blob description_of(const role::recipe::mounted& recipe) {
  capnp::MallocMessageBuilder message;
  auto results = message.initRoot<api::DetachedCalls::DescribeResults>();
  if (recipe.schema.size() > 0) results.setSchema(as_data(recipe.schema));
  results.setInterfaces(kj::arrayPtr(recipe.interfaces.data(), recipe.interfaces.size()));
  return sdk::detail::flat_blob(message);
}

blob wrapped_results(const blob& results) {
  capnp::MallocMessageBuilder message;
  message.initRoot<api::DetachedCalls::InvokeResults>().setResults(as_data(results));
  return sdk::detail::flat_blob(message);
}

}  // namespace troupe::rpc::codec
