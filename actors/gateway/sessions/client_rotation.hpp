/// The order in which the clients with a backlog take turns.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>

namespace troupe::gateways {

class session_client;

/// Users take turns, and so do the clients of each user. More connections thus get no more turns.
class client_rotation {
public:
  struct place {
    session_client* client = nullptr;
    std::uint64_t round = 0;  ///< For the owner: the latest round in which it has had a turn.
  };

  [[nodiscard]] bool empty() const noexcept { return users_.empty(); }
  /// Has the next turn.
  [[nodiscard]] place& front() const { return turns_.front()->second.front(); }

  /// `user` is a result of `charged_client`.
  void add(session_client& client, std::string user) {
    const auto [clients, is_new] = users_.try_emplace(std::move(user));
    clients->second.push_back({&client});
    if (is_new) turns_.push_back(clients);
  }
  /// Ends the turn of `front`, which leaves unless it `stays`.
  void end_turn(bool stays) {
    const auto user = turns_.front();
    turns_.pop_front();
    if (stays) user->second.push_back(user->second.front());
    user->second.pop_front();
    if (user->second.empty())
      users_.erase(user);
    else
      turns_.push_back(user);
  }
  void remove(const session_client& client) {
    for (auto turn = turns_.begin(); turn != turns_.end(); ++turn) {
      auto& clients = (*turn)->second;
      const auto found = std::ranges::find(clients, &client, &place::client);
      if (found == clients.end()) continue;
      clients.erase(found);
      if (!clients.empty()) return;
      users_.erase(*turn);
      turns_.erase(turn);
      return;
    }
  }
  void clear() {
    turns_.clear();
    users_.clear();
  }

private:
  using by_user = std::map<std::string, std::deque<place>>;

  by_user users_;                        ///< Each has a client.
  std::deque<by_user::iterator> turns_;  ///< Has each user once.
};

}  // namespace troupe::gateways
