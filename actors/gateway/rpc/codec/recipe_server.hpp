/// What a client calls when it calls a recipe.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include <capnp/any.h>
#include <capnp/capability.h>

#include "actors/gateway/rpc/codec/link_context.hpp"

namespace troupe::rpc::codec {

struct recipe_outcome;

/// A recipe, or a capability that it gave in an answer, for one session. The interface is the
/// recipe's: calls go to it as bytes, and capabilities in its answers become objects like this.
class recipe_server final : public capnp::Capability::Server {
public:
  recipe_server(std::shared_ptr<link_context> link, std::uint64_t session, std::string mount,
                recipe_capability capability);
  ~recipe_server() noexcept;

  DispatchCallResult
  dispatchCall(std::uint64_t interface_id, std::uint16_t method,
               capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer> context) override;

private:
  using untyped_context = capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer>;
  DispatchCallResult call_for_outcome(untyped_context context);
  kj::Promise<recipe_outcome> call_detached(std::uint16_t method, capnp::AnyPointer::Reader params,
                                            bool is_repeated);
  kj::Promise<recipe_outcome> call(std::uint64_t interface_id, std::uint16_t method,
                                   capnp::AnyPointer::Reader params, bool is_repeated);
  void take(recipe_outcome&& with, capnp::AnyPointer::Builder into);

  const std::shared_ptr<link_context> link_;
  const std::uint64_t session_;
  const std::string mount_;
  const recipe_capability capability_;
};

}  // namespace troupe::rpc::codec
