#include "runtime/server/compose/members/client_board.hpp"

#include <cstddef>
#include <utility>

namespace troupe::compose {
namespace {

constexpr milliseconds listing_deadline{1000};
/// Shorter, so that one stuck gateway does not hide the other clients of its member.
constexpr milliseconds answer_deadline{500};
constexpr std::size_t max_client_rounds = 64;

}  // namespace

void client_board::on(const role::clients::subscribe& message) {
  gateways_[message.component] = message.gateway;
}

void client_board::on(const role::members::links& message) {
  carrier_ = role::clients::carrier{message.carrier.pointer()};
  links_ = message.all;
}

void client_board::on(const role::clients::request& message) {
  begin(message.sessions, true, [message](role::clients::listing&& found) {
    found.number = message.number;
    message.to.send(std::move(found));
  });
}

void client_board::on(role::clients::answer& message) {
  const auto found = rounds_.find(message.round);
  if (found == rounds_.end()) return;
  found->second.awaited_gateways.erase(message.component);
  merge(found->second, self_, message.clients);
  finish_if_complete(message.round);
}

void client_board::on(role::clients::received& message) {
  auto& exchange = message.message;
  const auto number = exchange.round;
  if (!exchange.is_answer) {
    return begin(exchange.sessions, false,
                 [this, to = message.from, number](role::clients::listing&& found) {
                   carrier_.send(
                       role::clients::send{to, {number, true, {}, std::move(found.clients)}});
                 });
  }
  const auto found = rounds_.find(number);
  if (found == rounds_.end() || found->second.awaited_members.erase(message.from) == 0) return;
  found->second.unanswered.erase(message.from);
  merge(found->second, message.from, exchange.clients);
  finish_if_complete(number);
}

void client_board::close() {
  rounds_.clear();
  gateways_.clear();
  carrier_.reset();
}

void client_board::begin(session_range sessions, bool asks_members, completion done) {
  if (rounds_.size() == max_client_rounds) finish(rounds_.begin()->first);
  const auto number = next_round_++;
  auto& begun = rounds_.emplace(number, round{sessions, std::move(done)}).first->second;
  for (const auto& [component, gateway] : gateways_) {
    begun.awaited_gateways.insert(component);
    gateway.send(role::clients::query{number, sessions});
  }
  for (const auto& link : links_) {
    if (!asks_members) break;
    begun.unanswered.insert(link.member);
    if (link.number == 0) continue;
    begun.awaited_members.insert(link.member);
    carrier_.send(role::clients::send{link.member, {number, false, sessions}});
  }
  begun.deadline = ports_.timers.after(asks_members ? listing_deadline : answer_deadline,
                                       [this, number] { finish(number); });
  finish_if_complete(number);
}

void client_board::merge(round& into, server_id member, std::vector<client_info>& clients) {
  for (auto& client : clients) {
    if (!into.sessions.contains(client.session)) continue;
    const auto known = into.clients.find(client.session);
    if (known == into.clients.end() ? into.clients.size() == client_exchange::max_clients
                                    : known->second.idle_ms <= client.idle_ms)
      continue;
    client.member = member;
    auto& stored = into.clients[client.session];
    stored = std::move(client);
  }
}

void client_board::finish_if_complete(std::uint64_t number) {
  const auto& running = rounds_.at(number);
  if (running.awaited_gateways.empty() && running.awaited_members.empty()) finish(number);
}

void client_board::finish(std::uint64_t number) {
  auto ended = std::move(rounds_.extract(number).mapped());
  if (!ended.awaited_gateways.empty()) ended.unanswered.insert(self_);
  role::clients::listing found{0, {}, {ended.unanswered.begin(), ended.unanswered.end()}};
  for (auto& entry : ended.clients)
    found.clients.push_back(std::move(entry.second));
  ended.done(std::move(found));
}

}  // namespace troupe::compose
