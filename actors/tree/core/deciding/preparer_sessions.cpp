// The users and the ends of sessions in the prepare stage.
#include <algorithm>
#include <cstddef>
#include <string_view>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/client_info.hpp>
#include <troupe/base/text.hpp>

#include "actors/tree/core/deciding/checks.hpp"
#include "actors/tree/core/deciding/decision_run.hpp"
#include "actors/tree/core/deciding/preparer.hpp"
#include "actors/tree/core/state/access.hpp"

namespace troupe::tree {

namespace {

/// The session of what remains of others: nobody has it, so nobody keeps it alive. Its high byte is
/// that of no server, and a zxid is given once.
session_id heir_of(zxid at) noexcept { return {at.value & 0x00ff'ffff'ffff'ffff}; }

}  // namespace

/// What a guard wants to be left of one node.
struct preparer::remains {
  create_op node;
  milliseconds lifetime{0};
};

std::string preparer::user_of(const write_request& request) {
  return request.who ? shown_user(*request.who) : std::string{};
}

/// A write without operations succeeds, and is not logged. The exception is an empty script that
/// gives its session a user: a gateway sends one when a client logs in after its handshake.
std::variant<txn, verdict> preparer::prepare_empty(const write_request& request, wall_time now) {
  const auto* const known = committed_.sessions().find(request.session);
  if (!std::holds_alternative<script_op>(request.op) || !known || !known->user.empty() ||
      !overlay_.is_open(request.session) || exhausted() || user_of(request).empty())
    return verdict{request.origin, request.session, last_proposed_, {}, txn_kind::multi};
  auto decided = begin(request, txn_kind::multi, now);
  finish(decided);
  return decided;
}

preparer::outcome preparer::close_session(session_id session, close_cause cause, txn& into) {
  if (!overlay_.is_open(session)) return error_code::session_expired;
  const auto* const known = committed_.sessions().find(session);
  // The transaction belongs to the session, even if an administrator has asked for it.
  if (known && !known->user.empty())
    into.user = known->user;
  else if (cause != close_cause::client)
    into.user.clear();
  if (known && known->ephemerals.size() > options_.atomic_session_end) {
    into.changes.emplace_back(change::create_session{session, ending_timeout(cause)});
  } else {
    delete_ephemerals(session, cause, overlay_.ephemerals_of(session), into);
    into.changes.emplace_back(change::close_session{session, cause});
  }
  overlay_.close(session);
  owners_.closed(session);
  return error_code::ok;
}

bool preparer::session_end_due() const noexcept {
  return leading() && !committed_.sessions().ending().empty() &&
         session_end_step_ <= committed_.applied() && !exhausted();
}

txn preparer::continue_session_end(wall_time now) {
  TROUPE_CHECK(session_end_due(), "the previous step of a session's end is applied");
  const auto session = *committed_.sessions().ending().begin();
  // The mark is committed and no later write of the session succeeds, so this list is complete.
  const auto& ending = *committed_.sessions().find(session);
  const bool is_last = ending.ephemerals.size() <= options_.session_end_step;
  auto decided = begin({}, is_last ? txn_kind::close_session : txn_kind::reap, now);
  decided.user = ending.user;
  std::vector<std::string> paths;
  for (const auto& path : ending.ephemerals) {
    if (paths.size() == options_.session_end_step) break;
    // A write in flight may have deleted or replaced the znode.
    if (const auto view = overlay_.look(path); view.exists && view.owner == session)
      paths.push_back(path);
  }
  delete_ephemerals(session, *ending.ending(), std::move(paths), decided);
  if (is_last) {
    decided.session = session;
    decided.changes.emplace_back(change::close_session{session, *ending.ending()});
  }
  finish(decided);
  session_end_step_ = decided.zxid;
  return decided;
}

void preparer::delete_ephemerals(session_id session, close_cause cause,
                                 std::vector<std::string> ephemerals, txn& into) {
  std::vector<remains> left;
  if (cause == close_cause::expired && !guards_.empty()) left = remains_of(session, ephemerals);
  for (auto& path : ephemerals) {
    draft_deletion(overlay_, path, overlay_.look(path));
    into.changes.emplace_back(change::delete_node{std::move(path)});
  }
  if (!left.empty()) leave(std::move(left), into);
}

/// Everything is still there while the guards are asked. All is one transaction, and no link to
/// another server would carry that with the data of the nodes, or with long lists.
std::vector<preparer::remains> preparer::remains_of(session_id session,
                                                    const std::vector<std::string>& ephemerals) {
  std::vector<remains> all;
  std::size_t bytes = 0;
  for (const auto& path : ephemerals) {
    auto what = guards_.remains(path, session);
    if (!what) continue;
    create_op node;
    node.path = std::move(what->path);
    node.data = blob{std::string_view{}};  // not null: clients read texts there
    node.acl = *overlay_.look(path).acl;
    node.kind = node_kind::ephemeral;
    const auto more = bytes_of(node);
    if (bytes + more > decision_tree::most_bytes) {
      guards_.complain({complaint::kind::guard_failed, "the cleanup of an expired session",
                        "the znodes that replace the session's ephemeral znodes are too large for "
                        "one transaction, so this znode is deleted without a replacement; "
                        "hold fewer locks or other ephemeral znodes in one session",
                        session, path});
      continue;
    }
    bytes += more;
    all.push_back({std::move(node), what->lifetime});
  }
  return all;
}

/// All in one session, and so for the longest of their times.
void preparer::leave(std::vector<remains> what, txn& into) {
  const auto heir = heir_of(overlay_.draft_at());
  const auto longest = std::max_element(what.begin(), what.end(), [](const auto& a, const auto& b) {
    return a.lifetime < b.lifetime;
  });
  overlay_.open(heir);
  into.changes.emplace_back(change::create_session{heir, longest->lifetime});
  check_context in{committed_, options_, overlay_, heir, server_itself()};
  in.ignores_quotas = true;  // what went has made room
  for (auto& one : what) {
    const auto path = one.node.path;
    const auto error = check_and_draft(in, one.node, into.changes);
    if (error != error_code::ok)
      guards_.complain(
          {complaint::kind::guard_failed, "the cleanup of an expired session",
           formatted("the znode that replaces an ephemeral znode cannot be created: {}",
                     to_string(error)),
           heir, path});
  }
}

}  // namespace troupe::tree
