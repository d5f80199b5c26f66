#include "actors/gateway/rpc/codec/revert_errors.hpp"

#include <cstdint>

namespace troupe::rpc::codec {
namespace {

/// Null if the general text of the error code applies.
const char* revert_error_text(const write_result& refused) {
  const auto is = [&](revert_op::refusal reason) {
    return refused.number == static_cast<std::int64_t>(reason);
  };
  switch (refused.error) {
  case error_code::no_auth:
    return is(revert_op::refusal::not_admin)
               ? "undo bypasses ACLs, so it needs the permission to take a backup; use an identity "
                 "from the option admins of gateway.http"
               : "a recipe protects this znode; the leader's log has the reason";
  case error_code::unimplemented:
    return "this is a TTL znode; set extended_types of tree.znode on all members";
  case error_code::fenced:
    if (is(revert_op::refusal::not_tracked))
      return "the leader has changed, or has refused an earlier part of this undo";
    [[fallthrough]];
  case error_code::no_node:
  case error_code::node_exists:
  case error_code::not_empty:
  case error_code::bad_version:
  case error_code::no_children_for_ephemerals:
    return "the subtree has changed at this path while undo was running; stop the clients that "
           "write to it";
  case error_code::invalid_acl:
    return "the earlier ACL has a scheme that the leader does not accept; add it to acl_schemes "
           "of tree.znode on all members";
  case error_code::bad_arguments:
    return "undo changes only valid paths in its subtree, and no znode that is ephemeral or in a "
           "recipe's mount, /zookeeper or /troupe";
  case error_code::throttled:
    return "the leader is busy, or too many undo commands are running; retry later";
  default:
    return nullptr;
  }
}

}  // namespace

void put_revert_error(api::Error::Builder into, const write_result& refused, std::string_view top) {
  auto error = as_problem(refused);
  if (const auto* const text = revert_error_text(refused)) error.text = text;
  put(into, error, refused.path.empty() ? top : refused.path);
}

}  // namespace troupe::rpc::codec
