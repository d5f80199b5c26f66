#include "actors/peer/fault_exchange.hpp"

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

namespace troupe::peer {

void fault_exchange::limit_stalls(nanoseconds limit) {
  if (board_) board_->limit_stalls(limit);
}

void fault_exchange::set_courier(fault_courier courier) {
  if (board_ && !board_->directory().empty()) board_->set_courier(std::move(courier));
}

void fault_exchange::receive(server_id sender, std::string_view notice) {
  const auto fault = sdk::decode_fault_notice(notice);
  if (!fault || fault->server != sender) {
    sdk::log::warning("recipe_fault_ignored",
                      {{"server", sender.value},
                       {"reason", "that server's fault notice cannot be read"},
                       {"do", "run the same version of Troupe on all members"}});
    return;
  }
  if (!board_ || !board_->add(*fault)) return;
  const auto id = "0x" + hex_number(fault->id);
  sdk::log::warning("recipe_fault_received", {{"server", sender.value},
                                              {"outcome", sdk::name_of(fault->outcome)},
                                              {"plugin", fault->plugin},
                                              {"version", fault->version},
                                              {"mount", fault->mount},
                                              {"kind", sdk::name_of(fault->kind)},
                                              {"handler", fault->name},
                                              {"cause", fault->cause},
                                              {"notice", id},
                                              {"do", "read that server's log"}});
}

std::optional<std::string> fault_exchange::next_for(server_id member) {
  if (!board_) return std::nullopt;
  for (const auto& notice : board_->pending()) {
    if (notice.server != board_->self() || notice.outcome == sdk::fault_outcome::slow) continue;
    auto& progress = progress_[member];
    if (progress.attempts[notice.id] == max_attempts) continue;
    ++progress.attempts[notice.id];
    progress.current = notice.id;
    return sdk::encode(notice);
  }
  return std::nullopt;
}

void fault_exchange::delivered(server_id member) {
  const auto found = progress_.find(member);
  if (found != progress_.end()) found->second.attempts[found->second.current] = max_attempts;
}

}  // namespace troupe::peer
