#include "runtime/program/cli/call/codec/remote_recipe.hpp"

#include <algorithm>
#include <vector>

#include <capnp/serialize.h>

#include <troupe/base/text.hpp>
#include <troupe/client/recipe.hpp>
#include <troupe/commands/session.hpp>
#include <troupe/schemas/recipe.capnp.h>

namespace troupe::cli {
namespace {

blob blob_of(capnp::Data::Reader bytes) {
  return blob{std::string_view{bytes.asChars().begin(), bytes.size()}};
}

/// Returns why the server refused a call.
client::problem refusal_in(const kj::Exception& error, const std::string& mount) {
  auto why = client::problem_of(error);
  if (why.what == client::fault::session_lost) throw not_connected(why.text);
  if (why.what == client::fault::unknown && error.getType() != kj::Exception::Type::FAILED)
    throw not_connected(
        formatted("the recipe at {} did not answer: {}; check the servers with `troupe doctor`",
                  mount, why.text));
  return why;
}

}  // namespace

result<sdk::recipe_schema> remote_recipe::schema() const {
  try {
    const auto [compiled, interfaces] = session_.call([&](client::session& session) {
      auto recipe = client::recipe<api::DetachedCalls>(session, mount_);
      auto described = recipe.describeRequest().send().then([](auto&& response) {
        std::vector<std::uint64_t> ids;
        for (const auto id : response.getInterfaces())
          ids.push_back(id);
        return std::pair{blob_of(response.getSchema()), std::move(ids)};
      });
      return described.attach(kj::mv(recipe));
    });
    return sdk::recipe_schema::load(compiled, interfaces);
  } catch (const kj::Exception& error) {
    const auto why = refusal_in(error, mount_);
    if (why.what != client::fault::unimplemented) return failure{why.text};
    return failure{"the server is too old to describe its recipes; upgrade it"};
  }
}

result<blob, client::problem> remote_recipe::invoke(const sdk::json_method& method,
                                                    const sdk::encoded_params& params) const {
  auto words = kj::heapArray<capnp::word>(params.message.size() / sizeof(capnp::word));
  std::copy_n(params.message.view().data(), words.asChars().size(), words.asChars().begin());
  capnp::FlatArrayMessageReader message{words};
  try {
    return session_.call([&](client::session& session) {
      auto recipe = client::recipe<api::DetachedCalls>(session, mount_);
      auto request = recipe.invokeRequest();
      request.initCall().setTimeoutMs(params.wait_ms);
      request.setInterfaceId(method.interface_id);
      request.setMethod(method.ordinal);
      request.getParams().set(message.getRoot<capnp::AnyPointer>());
      return request.send()
          .then([](auto&& response) { return blob_of(response.getResults()); })
          .attach(kj::mv(recipe));
    });
  } catch (const kj::Exception& error) {
    return refusal_in(error, mount_);
  }
}

}  // namespace troupe::cli
