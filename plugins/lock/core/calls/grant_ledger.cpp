#include "core/calls/grant_ledger.hpp"

#include <algorithm>
#include <map>

namespace locks {

std::uint64_t grant_ledger::record(const lock_call& call) {
  lease granted{call.caller().session, call.request_id(), call.permits() != nullptr, {},
                call.caller().owner,   call.is_detached()};
  if (call.permits()) {
    auto permits = std::get<permits_taken>(call.grant());
    granted.tokens.push_back({call.permits()->path, permits.token, std::move(permits.leases)});
  } else {
    for (const auto& own : call.owned())
      granted.tokens.push_back({own.lock.path, own.lock.token, {own.node}});
  }
  if (granted.detached) pin_reentered(granted);
  const auto number = ++last_number_;
  if (!granted.tokens.empty()) leases_.add(number, std::move(granted));
  return number;
}

/// A detached caller drops no lease, so each time that it re-enters a lock would add one. Such a
/// lock moves to a lease whose number no caller learns, and which the next re-entry replaces.
void grant_ledger::pin_reentered(lease& granted) {
  std::erase_if(granted.tokens, [&](const lease::part& part) {
    if (leases_.count(part.path, part.token) == 0) return false;
    const auto request = ~(stable_hash(part.path) ^ part.token.value);
    leases_.add(++last_number_,
                {granted.session, request, granted.permits, {part}, granted.owner, true});
    return true;
  });
}

bool grant_ledger::covers(const std::string& node) const {
  return leases_.covers(node) ||
         std::ranges::find(releases_, node, &pending_release::node) != releases_.end();
}

void grant_ledger::drop(std::uint64_t number, const drop_guard& guard) {
  const auto* const dropped = leases_.find(number);
  if (dropped == nullptr) return;
  const party holder{dropped->session, dropped->owner};
  const auto request = dropped->request;
  std::map<std::string, std::string> nodes;
  for (const auto& part : dropped->tokens)
    nodes.emplace(part.path, part.nodes.front());
  for (const auto& unused : leases_.drop(number))
    postpone({{unused.ask, unused.permits}, holder, request, nodes.at(unused.ask.path), guard});
}

std::vector<grant_ledger::pending_release> grant_ledger::take_releases() {
  std::erase_if(releases_, [this](const pending_release& pending) {
    return leases_.count(pending.decision.ask.path, pending.decision.ask.token) > 0;
  });
  return std::exchange(releases_, {});
}

}  // namespace locks
