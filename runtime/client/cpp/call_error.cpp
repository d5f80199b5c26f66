#include <algorithm>
#include <iterator>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/client/request.hpp>

namespace troupe {
namespace {

using client::fault;

struct fault_text {
  fault kind;
  std::string_view code;
  std::string_view message;  ///< Stands in for a message that the server does not send.
};

/// The first fault with a given `error_code` is the one that the code converts to.
constexpr fault_text fault_texts[] = {
    {fault::system_error, "system_error",
     "the server could not complete the request; check its log, or read less data at once"},
    {fault::bad_arguments, "bad_arguments",
     "an argument is invalid; use an unreserved path like /app/mode, without // or a final /, and "
     "check any TTL or `max_znodes`"},
    {fault::unimplemented, "unimplemented",
     "the server does not support this request; check its release, and for a TTL the option "
     "`extended_types` of tree.znode"},
    {fault::no_node, "no_node",
     "the znode or its parent does not exist; check the path, or create the missing znode"},
    {fault::no_auth, "no_auth",
     "permission denied; check your login, the ACL and your grants, and that no recipe owns the "
     "znode"},
    {fault::bad_version, "bad_version",
     "the znode's version is not the expected one; read the znode again"},
    {fault::no_children_for_ephemerals, "no_children_for_ephemerals",
     "an ephemeral znode cannot have children; use a persistent parent"},
    {fault::node_exists, "node_exists",
     "the znode already exists; use another path, or update the existing znode"},
    {fault::not_empty, "not_empty", "the znode has children; delete them first"},
    {fault::session_expired, "session_expired", "the session has expired; open a new one"},
    {fault::session_moved, "session_moved",
     "the session continues on another connection; use that one"},
    {fault::invalid_acl, "invalid_acl",
     "the ACL is empty, too large or invalid; check each entry's scheme and id (`auth` needs a "
     "login)"},
    {fault::auth_failed, "auth_failed",
     "the server has rejected the credentials; check the password or the token"},
    {fault::no_watcher, "no_watcher",
     "the session has no watch on this path; check the path and the kind of watch"},
    {fault::quota_exceeded, "quota_exceeded",
     "the write exceeds a quota or a size limit; write less, delete znodes, or raise the quota"},
    {fault::throttled, "throttled", "the server is overloaded; try again later"},
    {fault::not_writable, "not_writable",
     "the server cannot accept this request now; try again, and if that fails, run `troupe "
     "doctor`"},
    {fault::too_large, "too_large", "the request is too large; send less data at once"},
    {fault::too_many, "too_many", "the request has too many operations; split it"},
    {fault::behind, "behind",
     "the requested zxid is newer than the server's last transaction; read the current state "
     "again"},
    {fault::not_tried, "not_tried",
     "an earlier step has failed, so this step was not tried; see that step's error"},
    {fault::limit_exceeded, "limit_exceeded",
     "the request exceeds a limit, such as `max_znodes` or a counter's range; ask for less"},
    {fault::fenced, "fenced",
     "the fencing token is stale; stop the work that it protects, and acquire a new token"},
    {fault::not_leader, "not_leader", "the server is not the leader; try again"},
    {fault::decision_failed, "decision_failed", "the recipe has failed; see the leader's log"},
    {fault::overrun, "overrun",
     "the requested changes are no longer kept; read the current state again"},
    {fault::quarantined, "quarantined", "the recipe is quarantined; run `troupe doctor`"},
    {fault::key_taken, "key_taken", "the key names other work; use another key"},
    {fault::incomplete_result, "incomplete_result",
     "the stored result was cut or masked; repeat the work with a smaller result"},
    {fault::connection_lost, "connection_lost",
     "the request may or may not have taken effect; check the result before you repeat it"},
    {fault::call_again, "call_again", "the call was interrupted; try again"},
    {fault::session_lost, "session_lost", "the session is lost or closed; open a new one"},
    {fault::too_many_waiting, "too_many_waiting",
     "too many requests are unanswered; wait for answers, or raise the setting `max_waiting`"},
    {fault::refused, "refused",
     "the recipe has refused the call; check the arguments against the recipe's documentation"},
    {fault::no_answer, "no_answer",
     "the recipe did not answer; the call may have taken effect, so check the result before you "
     "repeat it"},
    {fault::cancelled, "cancelled",
     "the call was stopped; it may have taken effect, so check the result before you repeat it"},
};

}  // namespace

std::string to_string(const call_error& error) {
  return formatted("{}: {}", error.code, error.message);
}

call_error to_call_error(const client::problem& problem) {
  const auto* const known = std::ranges::find(fault_texts, problem.what, &fault_text::kind);
  const auto text =
      known != std::end(fault_texts)
          ? *known
          : fault_text{problem.what, "unknown",
                       "the request has failed with an unknown error; see the server's log"};
  auto message = problem.text;
  if (message.empty())
    message = (problem.path.empty() ? "" : problem.path + ": ") + std::string{text.message};
  return {problem.what,  std::string{text.code}, std::move(message), problem.path,
          problem.limit, problem.size,           problem.recipe_code};
}

call_error to_call_error(error_code code, std::string message, std::string path) {
  const auto* const known = std::ranges::find_if(fault_texts, [&](const fault_text& text) {
    return client::to_error_code(text.kind) == code;
  });
  const auto kind = known != std::end(fault_texts) ? known->kind : fault::unknown;
  if (kind == fault::unknown && message.empty()) message = to_string(code);
  return to_call_error({.what = kind, .path = std::move(path), .text = std::move(message)});
}

}  // namespace troupe
