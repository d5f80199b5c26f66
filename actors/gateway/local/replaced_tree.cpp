// When the tree was replaced as a whole by a snapshot of the leader.
#include <utility>

#include "actors/gateway/local/local_gateway.hpp"

namespace troupe::local {

/// What was asked for before may never be answered: reads that waited for a write went with the
/// tree, and the outcomes of writes may be part of it. Some writes are still to be done.
void local_gateway::begin_anew(zxid seen) {
  for (const auto& [sequence, request] : std::exchange(pending_, {}))
    give_up(request);
  for (auto& [number, one] : clients_) {
    core_.restart(one);
    one.opening = 0;
    if (one.watches.empty() || !one.handle) continue;
    auto& again = core_.read(one, {}, one.watches_as);
    again.op = one.watches.again(seen);
    pending_[again.sequence] = {0, 0, kind::read, 0, {}, {}};
  }
  if (stopping_ && all_answered()) finish();
}

void local_gateway::give_up(const pending& request) {
  auto* const asking = find(request.client);
  if (!asking) return;
  constexpr auto unknown = error_code::operation_timeout;
  if (request.kind == kind::open)
    return tell(*asking, role::coordinator::opened{request.token, unknown, {}, {}});
  if (request.kind == kind::transact)
    return tell(*asking, decided{request.to, {request.token, core_.applied(), unknown, {}}});
  if (request.kind == kind::write) {
    std::vector<write_result> results(request.results, write_result{unknown, {}, {}});
    return tell(*asking,
                role::coordinator::wrote{request.token, core_.applied(), std::move(results)});
  }
  read_result nothing;
  nothing.error = unknown;
  tell(*asking, role::coordinator::read_done{request.token, core_.applied(), std::move(nothing)});
}

}  // namespace troupe::local
