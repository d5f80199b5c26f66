// What the tree tells, and how clients hear of it: in its order, although long lists of children
// come piece by piece.
#include <optional>
#include <type_traits>
#include <utility>
#include <variant>

#include "actors/gateway/local/local_gateway.hpp"

namespace troupe::local {

namespace {

/// The first part of a result of which names are still to come, if any.
read_result* unfinished_part(read_result& result) {
  if (result.names_to_come > 0) return &result;
  for (auto& one : result.items)
    if (one.names_to_come > 0) return &one;
  return nullptr;
}

}  // namespace

void local_gateway::take_output(role::tree::output& message) {
  core_.delivered_through(message.applied);
  if (core_.server().serving) told_ = message.applied;
  if (message.policy) {
    policy_ = message.policy;
    for (const auto& [number, recipe] : clients_)
      if (recipe.policy_listener)
        recipe.policy_listener.send(role::coordinator::policy_changed{policy_});
  }
  for (auto& item : message.items) {
    std::visit([this](auto& one) { take(one); }, item);
  }
  for (const auto number : collecting_)
    clients_.at(number).changes->flush();
  collecting_.clear();
  if (stopping_ && all_answered()) finish();
}

std::optional<local_gateway::pending> local_gateway::answered(std::uint64_t sequence) {
  auto found = pending_.extract(sequence);
  if (found.empty()) return std::nullopt;
  return std::move(found.mapped());
}

void local_gateway::tell(client& whom, answer what) {
  if (!whom.later.empty())
    whom.later.push_back(std::move(what));
  else
    hand_over(whom, what);
}

void local_gateway::hand_over(client& whom, answer& what) {
  std::visit(
      [&](auto& one) {
        using told = std::decay_t<decltype(one)>;
        if constexpr (std::is_same_v<told, role::coordinator::event>) {
          if (!whom.changes) return whom.handle.send(std::move(one));
          if (whom.changes->empty()) collecting_.push_back(whom.number);
          whom.changes->add(std::move(one));
        } else if constexpr (std::is_same_v<told, decided>) {
          const bool may_join = whom.changes && !whom.changes->empty() &&
                                one.to.pointer() == whom.handle.pointer() &&
                                !caf_requests_.awaits(whom.number, one.what.token);
          if (may_join) return whom.changes->add(std::move(one.what));
          if (whom.changes) whom.changes->flush();
          if (!caf_requests_.respond(whom.number, one.what)) one.to.send(std::move(one.what));
        } else {
          if (whom.changes) whom.changes->flush();
          if (!caf_requests_.respond(whom.number, one)) whom.handle.send(std::move(one));
        }
      },
      what);
}

void local_gateway::take(role::tree::write_reply& reply) {
  auto request = answered(core_.on(reply).ticket);
  auto* asking = request ? find(request->client) : nullptr;
  if (!asking) return;
  if (request->kind == kind::transact) {
    auto error = reply.results.empty() ? error_code::ok : reply.results.front().error;
    if (request->metered) {
      role::coordinator::transact asked{request->client,           request->token,
                                        request->session,          std::move(request->metered),
                                        std::move(request->to),    request->parameter_bytes,
                                        std::move(request->caller)};
      const auto outcome = turns_.finished(asked, error);
      if (!outcome) return;
      error = *outcome;
      request->to = std::move(asked.to);
    }
    return tell(*asking, decided{std::move(request->to),
                                 {request->token, reply.zxid, error, std::move(reply.reply)}});
  }
  tell(*asking, role::coordinator::wrote{request->token, reply.zxid, std::move(reply.results)});
}

void local_gateway::handshake_done(gateways::session_client& holder,
                                   const role::tree::session_reply& reply) {
  auto& owner = static_cast<client&>(holder);
  const auto request = answered(reply.sequence);
  if (request) {
    --owner.opening;
    tell(owner,
         role::coordinator::opened{request->token, reply.error, reply.session, reply.timeout});
  } else {
    core_.release(owner, reply.session);
  }
  // The client ended or was told that nobody knows, or this gateway is to stop, while the session
  // was being made.
  if (reply.error == error_code::ok && (!request || !owner.handle || stopping_))
    close_session(owner, reply.session);
}

void local_gateway::take(role::tree::read_reply& reply) {
  const auto request = answered(reply.sequence);
  auto* asking = request ? find(request->client) : nullptr;
  if (!asking) return;
  if (request->watch) asking->watches.answered(*request->watch, reply.result);
  role::coordinator::read_done outcome{request->token, reply.zxid, std::move(reply.result)};
  if (unfinished_part(outcome.result))
    asking->later.emplace_back(std::move(outcome));
  else
    tell(*asking, std::move(outcome));
}

void local_gateway::take(role::tree::read_piece& piece) {
  auto* const waiting = find(piece.connection);
  if (!waiting || waiting->later.empty()) return;
  auto& later = waiting->later;
  auto& outcome = std::get<role::coordinator::read_done>(later.front());
  if (piece.given_up) {
    outcome.result = {};
    outcome.result.error = error_code::system_error;
  } else if (auto* const part = unfinished_part(outcome.result)) {
    if (part->names.empty()) part->names.reserve(0, part->names_to_come);
    part->names.append(piece.names);
    part->names_to_come -= piece.names.bytes().size();
  }
  // Everything up to the next list that is not complete.
  while (!later.empty()) {
    auto* const next = std::get_if<role::coordinator::read_done>(&later.front());
    if (next && unfinished_part(next->result)) return;
    hand_over(*waiting, later.front());
    later.pop_front();
  }
}

void local_gateway::take(role::tree::watch_event& event) {
  for (const auto number : event.connections) {
    if (auto* watching = find(number)) {
      watching->watches.fired(event.kind, event.path);
      auto path = number == event.connections.back() ? std::move(event.path) : event.path;
      tell(*watching, role::coordinator::event{event.kind, std::move(path), event.zxid});
    }
  }
}

void local_gateway::session_ended(gateways::session_client& holder,
                                  const role::tree::session_ended& event) {
  tell(static_cast<client&>(holder), role::coordinator::session_ended{event.session, event.cause});
}

}  // namespace troupe::local
