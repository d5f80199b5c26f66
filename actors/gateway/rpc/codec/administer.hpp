/// Runs and audits an administrative call whose results are `refused` and `json`.
#pragma once

#include <memory>
#include <utility>
#include <variant>

#include <kj/async.h>

#include <troupe/roles/api.hpp>

#include "actors/gateway/rpc/codec/link_context.hpp"
#include "actors/gateway/rpc/codec/values.hpp"
#include "actors/gateway/rpc/session_admin.hpp"

namespace troupe::rpc::codec {

/// @param session zero for a caller without a session.
/// @param audited_as null if `session_admin` writes the audit record.
/// @pre `link.administration` is not null.
template <class Context>
kj::Promise<void> administer(const link_context& link, role::api::manage_sessions action,
                             session_id session, const identities& caller, const char* audited_as,
                             Context context) {
  auto pair = kj::newPromiseAndFulfiller<role::api::reply>();
  using kind = role::api::manage_sessions::kind;
  if (action.what == kind::resume_recipe || action.what == kind::manage_mount)
    action.session = session;
  link.administration->execute(
      std::move(action), caller, link.is_local_admin,
      [to = std::make_shared<decltype(pair.fulfiller)>(kj::mv(pair.fulfiller)), session, caller,
       audit = link.limits->audit, audited_as](role::api::reply&& reply) {
        if (audit && audited_as != nullptr)
          audit->admin(audit_protocol::native, caller, session, audited_as, "",
                       reply.error == error_code::ok);
        (*to)->fulfill(std::move(reply));
      },
      audit_protocol::native);
  return pair.promise.then([context](role::api::reply&& reply) mutable {
    if (reply.error == error_code::ok)
      return context.getResults().setJson(bytes_of(json_of(reply).view()));
    auto error = as_problem(reply.error);
    error.text = reply.reason;
    put(context.getResults().initRefused(), error, {});
  });
}

}  // namespace troupe::rpc::codec
