#include "runtime/client/cpp/usage_calls.hpp"

#include <utility>

#include <troupe/client/recipe.hpp>

#include "runtime/client/cpp/state_machine.hpp"

namespace troupe::client {
namespace {

template <class Call>
kj::Promise<answer> call_when_connected(session& caller, const char* feature, Call call) {
  return caller.when_connected()
      .then([&caller, call = std::move(call)]() -> kj::Promise<answer> {
        if (auto* const link = recipe_access::calls(caller)->current_connection())
          return call(*link);
        return KJ_EXCEPTION(DISCONNECTED, "the connection ended before the request was sent");
      })
      .catch_([feature](kj::Exception&& error) { return failed_feature(error, feature); });
}

}  // namespace

kj::Promise<answer> top_of_members(session& caller) {
  return call_when_connected(caller, "`top --all`; upgrade it, or ask another member",
                             [](codec::connection& link) { return link.top_of_members(); });
}

kj::Promise<answer> du(session& caller, std::string path, std::uint32_t limit) {
  return call_when_connected(
      caller, "`du`; upgrade it, or ask another member",
      [path = std::move(path), limit](codec::connection& link) { return link.du(path, limit); });
}

}  // namespace troupe::client
