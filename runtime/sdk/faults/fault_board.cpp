#include <troupe/sdk/fault_board.hpp>

#include <algorithm>
#include <utility>

#include "runtime/sdk/faults/notice_files.hpp"
#include "runtime/sdk/faults/notice_view.hpp"
#include "runtime/sdk/faults/thread_slot.hpp"

namespace troupe::sdk {
namespace {

constexpr std::size_t max_acknowledged = 1024;

}  // namespace

std::optional<fault_notice> describe_running_handler(fault_outcome outcome) {
  const auto* const slot = faults::own_slot();
  const auto* const scope = slot != nullptr ? slot->innermost.load() : nullptr;
  if (scope == nullptr) return std::nullopt;
  return faults::copy_of(faults::view_of(scope->handler(), outcome));
}

fault_board::fault_board(server_id self, sdk::disk& disk)
    : self_(self), disk_(disk), pending_(faults::load_notices(disk, max_pending)) {
  for (const auto& notice : pending_)
    quarantine_.add(notice);
}

std::vector<fault_notice> fault_board::subscribe(const listener& to) {
  const std::lock_guard lock{mutex_};
  // Locking a listener here could make this thread destroy it while it holds the mutex.
  std::erase_if(listeners_, [](const auto& one) { return one.get()->strong_refs == 0; });
  if (to) listeners_.emplace_back(to.pointer().get());
  return pending_;
}

std::vector<fault_notice> fault_board::pending() const {
  const std::lock_guard lock{mutex_};
  return pending_;
}

void fault_board::acknowledge(std::uint64_t id) {
  {
    const std::lock_guard lock{mutex_};
    if (std::ranges::find(acknowledged_, id) != acknowledged_.end()) return;
    if (acknowledged_.size() == max_acknowledged) acknowledged_.pop_front();
    acknowledged_.push_back(id);
    const auto found = std::ranges::find(pending_, id, &fault_notice::id);
    if (found == pending_.end()) return;
    const bool is_stored = found->outcome != fault_outcome::slow;
    pending_.erase(found);
    if (!is_stored) return;
  }
  faults::remove_notice(disk_, id);
}

bool fault_board::add(const fault_notice& notice) {
  std::vector<caf::weak_actor_ptr> listeners;
  bool is_new = false;
  {
    const std::lock_guard lock{mutex_};
    is_new = std::ranges::find(pending_, notice.id, &fault_notice::id) == pending_.end() &&
             std::ranges::find(acknowledged_, notice.id) == acknowledged_.end();
    if (is_new) {
      pending_.push_back(notice);
      listeners = listeners_;
    }
    if (pending_.size() > max_pending) {
      const auto slow = std::ranges::find(pending_, fault_outcome::slow, &fault_notice::outcome);
      pending_.erase(slow == pending_.end() ? pending_.begin() : slow);
    }
  }
  // A repeated notice of a stall tells that the handler still runs.
  if (is_new || notice.outcome == fault_outcome::slow) quarantine_.add(notice);
  for (const auto& one : listeners)
    listener{one.lock()}.send(notice);
  return is_new;
}

void fault_board::limit_stalls(nanoseconds limit) {
  const std::lock_guard lock{mutex_};
  stall_limit_ = std::min(stall_limit(), limit);
}

void fault_board::set_courier(courier sender) {
  const std::lock_guard lock{mutex_};
  courier_ = std::move(sender);
}

fault_board::courier fault_board::current_courier() const {
  const std::lock_guard lock{mutex_};
  return courier_;
}

}  // namespace troupe::sdk
