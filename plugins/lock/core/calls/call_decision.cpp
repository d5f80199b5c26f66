#include "core/calls/call_decision.hpp"

#include <utility>

namespace locks {
namespace {

template <class T>
decision_outcome as_outcome(answer_or_refusal<T> result) {
  if (!result) return result.error();
  return *std::move(result);
}

struct decision_runner {
  troupe::decision_tree& tree;
  const mount_rules& rules;

  decision_outcome operator()(const acquire_ask& request) const {
    return as_outcome(acquire(tree, rules, request));
  }
  decision_outcome operator()(const permits_ask& request) const {
    return as_outcome(acquire_permits(tree, rules, request));
  }
  decision_outcome operator()(const withdraw_ask& request) const {
    return as_outcome(withdraw(tree, rules, request));
  }
  decision_outcome operator()(const permits_withdrawal& request) const {
    return as_outcome(
        withdraw_permits(tree, rules, request.ask, request.even_if_held, request.only_if));
  }
  decision_outcome operator()(const look_request& request) const {
    return as_outcome(look(tree, rules, request.path, request.from));
  }
  decision_outcome operator()(const lease_release& request) const {
    if (!request.permits) return as_outcome(release(tree, rules, request.ask));
    const auto released = release_permits(tree, rules, request.ask);
    if (!released) return released.error();
    return release_done{*released, {}};
  }
};

}  // namespace

decision_outcome decide(troupe::decision_tree& tree, const mount_rules& rules,
                        const call_decision& decision) {
  return std::visit(decision_runner{tree, rules}, decision);
}

const char* name_of(const call_decision& decision) noexcept {
  if (const auto* const request = std::get_if<lease_release>(&decision))
    return request->permits ? "release_permits" : "release";
  const bool withdraws = std::holds_alternative<withdraw_ask>(decision) ||
                         std::holds_alternative<permits_withdrawal>(decision);
  return withdraws ? "withdraw" : "desk";  // Stored quarantines contain these names.
}

}  // namespace locks
