#include "actors/learner/core/request_queue.hpp"

#include <limits>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/membership.hpp>

namespace troupe::zk_learner {
namespace {

/// Measures an operation as Jute encodes it, and notes what ZooKeeper cannot do.
struct request_survey {
  std::size_t bytes = 8;  ///< With the header.
  bool is_supported = true;
  bool is_valid = true;

  void add_acl(const acl& list) {
    bytes += 4;
    for (const auto& entry : list)
      bytes += 12 + entry.who.scheme.size() + entry.who.id.size();
  }
  void operator()(const create_op& op) {
    bytes += (op.kind == node_kind::ttl ? 20 : 12) + op.path.size() + op.data.size();
    add_acl(op.acl);
    // ZooKeeper would create it, and compute a digest that its own members do not match.
    if (op.kind == node_kind::container && op.sequential) is_valid = false;
  }
  void operator()(const set_data_op& op) { bytes += 12 + op.path.size() + op.data.size(); }
  void operator()(const set_acl_op& op) {
    bytes += 8 + op.path.size();
    add_acl(op.acl);
  }
  void operator()(const delete_op& op) { bytes += 8 + op.path.size(); }
  void operator()(const check_op& op) { bytes += 8 + op.path.size(); }
  void operator()(const sync_op& op) { bytes += 4 + op.path.size(); }
  void operator()(const multi_op& op) {
    bytes += 9 * (op.items.size() + 1);
    for (const auto& item : op.items)
      std::visit(*this, item);
  }
  void operator()(const create_session_op&) {}
  void operator()(const close_session_op& op) { is_supported = op.cause == close_cause::client; }
  template <class Other>
  void operator()(const Other&) {
    is_supported = false;
  }
};

verdict outcome_of(const write_request& request, error_code error, const std::string& text) {
  return {request.origin, request.session, zxid{},
          std::vector<write_result>(results_of(request.op), {error, text, {}}),
          kind_of(request.op)};
}

}  // namespace

/// Clients count upwards from 1, so no request of theirs at another server has such a number.
std::int32_t request_queue::next_xid() {
  return std::numeric_limits<std::int32_t>::min() +
         static_cast<std::int32_t>(requests_++ % (1U << 30U));
}

to_leader::request request_queue::untracked(session_id session, write_op op) {
  return {session, next_xid(), std::move(op)};
}

to_leader::request request_queue::add(const own_sync& sync) {
  auto request = untracked({}, sync_op{"/"});
  waiting_.push_back({{}, request.xid, true, sync});
  return request;
}

std::optional<to_leader::request> request_queue::add(write_request request,
                                                     std::vector<delivery>& out) {
  const auto refuse = [&](error_code error, const std::string& reason) {
    answer(request, error, reason, out);
    return std::nullopt;
  };
  request_survey survey;
  std::visit(survey, request.op);
  const auto* const sync = std::get_if<sync_op>(&request.op);
  const auto kind = kind_of(request.op);
  const bool is_write =
      !sync && kind != txn_kind::create_session && kind != txn_kind::close_session;
  const auto* const set = std::get_if<set_data_op>(&request.op);
  if (!survey.is_supported || (is_write && (!request.session || request.request_id != 0)) ||
      (set && to_member_request(*set))) {
    return refuse(error_code::unimplemented,
                  "this server follows ZooKeeper, and forwards only the znode writes of ZooKeeper "
                  "clients; use a ZooKeeper client, or migrate first");
  }
  if (!survey.is_valid || survey.bytes > max_request_bytes_) {
    return refuse(error_code::bad_arguments,
                  "the request exceeds max_packet_bytes, or creates a sequential container");
  }
  if (is_write && interrupted_.contains(request.session))
    return refuse(error_code::session_moved, "an earlier write may be lost; connect again");
  const auto xid = next_xid();
  waiting_.push_back({outcome_of(request, error_code::ok, sync ? sync->path : std::string{}), xid,
                      sync != nullptr});
  return to_leader::request{request.session, xid, std::move(request.op), std::move(request.who)};
}

void request_queue::answer(const write_request& request, error_code error, const std::string& text,
                           std::vector<delivery>& out) {
  waiting_.push_back({outcome_of(request, error, text)});
  release_answers(out);
}

void request_queue::release_answers(std::vector<delivery>& out) {
  for (; !waiting_.empty() && waiting_.front().xid == 0; waiting_.pop_front())
    out.emplace_back(std::move(waiting_.front().outcome));
}

bool request_queue::committed(applied_txn applied, std::vector<delivery>& out) {
  auto& decided = applied.converted;
  const auto session = decided.session;
  const auto kind = decided.kind;
  const auto results = results_of(decided);
  const bool is_empty = decided.changes.empty();
  if (kind == txn_kind::close_session) interrupted_.erase(session);
  // A refusal takes a zxid in ZooKeeper, and Troupe's history has no gaps.
  if (is_empty) {
    decided.kind = txn_kind::reap;
    decided.session = {};
  }
  auto& from = std::get<txn>(out.emplace_back(std::move(decided))).origin;
  if (waiting_.empty() || waiting_.front().xid != applied.xid ||
      waiting_.front().outcome.session != session)
    return true;
  auto& outcome = waiting_.front().outcome;
  const auto& errors = applied.errors;
  const bool fits = errors.empty() ? kind == outcome.kind && results == outcome.results.size()
                                   : errors.size() == 1 || errors.size() == outcome.results.size();
  if (!fits || waiting_.front().is_sync) return false;
  if (is_empty) {
    for (std::size_t i = 0; i < outcome.results.size() && !errors.empty(); ++i)
      outcome.results[i].error = errors[i % errors.size()];
    out.emplace_back(std::move(outcome));
  } else {
    from = outcome.origin;
  }
  waiting_.pop_front();
  release_answers(out);
  return true;
}

std::optional<request_queue::own_sync> request_queue::synced(std::vector<delivery>& out) {
  TROUPE_CHECK(awaits_sync(), "a SYNC answers the oldest request");
  const auto own = waiting_.front().own;
  if (!own) out.emplace_back(std::move(waiting_.front().outcome));
  waiting_.pop_front();
  release_answers(out);
  return own;
}

/// A connection without a session is not closed, so its handshake needs an answer.
void request_queue::lose(verdict outcome, std::vector<delivery>& out) {
  if (outcome.kind == txn_kind::create_session) {
    outcome.results.front().error = error_code::operation_timeout;
    out.emplace_back(std::move(outcome));
  } else if (outcome.session) {
    interrupted_.insert(outcome.session);
  }
}

void request_queue::abandon(std::vector<delivery>& out) {
  for (auto& request : std::exchange(waiting_, {}))
    lose(std::move(request.outcome), out);
}

void request_queue::drop(const write_request& request, std::vector<delivery>& out) {
  lose(outcome_of(request, error_code::ok, {}), out);
}

void request_queue::keep_sessions(const replica& live) {
  std::erase_if(interrupted_, [&](session_id id) { return !live.sessions().contains(id); });
}

}  // namespace troupe::zk_learner
