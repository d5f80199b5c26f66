#include "actors/broadcast/local_writes.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

#include <troupe/base/check.hpp>

#include "actors/broadcast/codec/txn_origin.hpp"

namespace troupe::broadcast {
namespace {

bool is_decision(const write_request& request) {
  return std::holds_alternative<decide_op>(request.op);
}

bool is_too_deep(const std::vector<script_step>& steps, std::size_t depth) {
  return std::any_of(steps.begin(), steps.end(), [&](const script_step& step) {
    const auto* choice = std::get_if<choose_op>(&step.what);
    return choice && (depth >= script_op::deepest || is_too_deep(choice->then, depth + 1) ||
                      is_too_deep(choice->otherwise, depth + 1));
  });
}

/// No other server could decode such a script, so it must not be sent.
bool is_too_deep(const write_request& request) {
  const auto* script = std::get_if<script_op>(&request.op);
  return script && is_too_deep(script->steps, 0);
}

}  // namespace

verdict local_writes::reject(const write_request& request, error_code error) const {
  return {request.origin, request.session, last_delivered_,
          std::vector<write_result>(results_of(request.op), {error, {}, {}}), kind_of(request.op)};
}

local_writes::submission local_writes::submit(std::vector<write_request>& requests, bool leads) {
  submission sorted;
  for (auto& request : requests) {
    if (is_decision(request) && !leads)
      sorted.rejected.emplace_back(reject(request, error_code::not_leader));
    else if (is_too_deep(request))
      sorted.rejected.emplace_back(reject(request, error_code::bad_arguments));
    else if (request.origin != origin{})
      unresolved_.keep(std::move(request));
    else
      sorted.untracked.push_back(std::move(request));
  }
  return sorted;
}

std::vector<write_request> local_writes::take_unsent(std::vector<write_request> untracked) {
  auto requests = unresolved_.take_unsent();
  requests.insert(requests.end(), std::make_move_iterator(untracked.begin()),
                  std::make_move_iterator(untracked.end()));
  return requests;
}

/// A decision is code of this process, so it cannot be forwarded. If it dates from this server's
/// time as leader, and the next leader's history lacks it, it has certainly had no effect.
std::vector<zab::proposal> local_writes::reject_decisions() {
  std::vector<zab::proposal> rejected;
  for (const auto& request : unresolved_.take_unsent_if(is_decision))
    rejected.emplace_back(reject(request, error_code::not_leader));
  return rejected;
}

void local_writes::advance(zxid delivered) {
  TROUPE_CHECK(delivered > last_delivered_, "transactions are delivered once, and in order");
  last_delivered_ = delivered;
}

void local_writes::resolve(std::vector<zab::proposal>& committed) {
  TROUPE_CHECK(!committed.empty(), "the core makes no empty delivery");
  if (unresolved_.size() == 0) {
    if (const auto* txn = std::get_if<encoded_txn>(&committed.back())) advance(txn->zxid);
    return;
  }
  std::vector<zab::proposal> complete;
  complete.reserve(committed.size());
  for (auto& outcome : committed) {
    const auto* txn = std::get_if<encoded_txn>(&outcome);
    const auto source = txn ? codec::origin_of(txn->body) : std::get<verdict>(outcome).origin;
    if (source.server == self_) {
      // A verdict is not logged, so it is lost with its leader, unlike the transactions around it.
      // Where those show that there was one, the client learns that the outcome is unknown.
      for (const auto& skipped : unresolved_.resolved(source))
        complete.emplace_back(reject(skipped, error_code::operation_timeout));
    }
    if (txn) advance(txn->zxid);
    complete.push_back(std::move(outcome));
  }
  committed = std::move(complete);
}

/// The leader may have writes that this server sent in an earlier conversation. All their
/// transactions are in the history that this server has just received.
void local_writes::leader_found(const zab::history& history) {
  if (unresolved_.size() == 0) return;
  for (const auto& txn : history.after(history.committed()).value_or(std::vector<encoded_txn>{})) {
    const auto source = codec::origin_of(txn.body);
    if (source.server == self_) unresolved_.on_its_way(source);
  }
}

void local_writes::tree_replaced(zxid base) noexcept {
  unresolved_.clear();
  last_delivered_ = base;
}

}  // namespace troupe::broadcast
