#include "methods/poll_directory.hpp"

#include <utility>

#include <troupe/base/check.hpp>

namespace scheduler {

void poll_directory::add(const std::string& worker, waiting_poll poll) {
  const std::lock_guard lock{mutex_};
  by_worker_[worker] = std::move(poll);
}

void poll_directory::remove(const std::string& worker, std::uint64_t number) {
  const std::lock_guard lock{mutex_};
  reserved_.erase(number);
  const auto newest = by_worker_.find(worker);
  if (newest != by_worker_.end() && newest->second.number == number) by_worker_.erase(newest);
}

bool poll_directory::is_reserved(std::uint64_t number) const {
  const std::lock_guard lock{mutex_};
  return reserved_.contains(number);
}

poll_directory::ticket poll_directory::open_ticket() {
  const std::lock_guard lock{mutex_};
  open_tickets_.insert(++last_ticket_);
  return last_ticket_;
}

std::vector<std::uint64_t> poll_directory::close_ticket(ticket closed) {
  const std::lock_guard lock{mutex_};
  const auto erased = open_tickets_.erase(closed);
  TROUPE_CHECK(erased == 1, "a decision has one outcome");
  std::vector<std::uint64_t> released;
  for (const auto& [number, holder] : reserved_)
    if (holder == closed) released.push_back(number);
  for (const auto number : released)
    reserved_.erase(number);
  return released;
}

std::optional<waiting_poll> poll_directory::reserve(ticket holder, const std::string& worker) {
  const std::lock_guard lock{mutex_};
  const auto newest = by_worker_.find(worker);
  if (newest == by_worker_.end() || !open_tickets_.contains(holder)) return std::nullopt;
  const auto reservation = reserved_.try_emplace(newest->second.number, holder).first;
  if (reservation->second != holder) return std::nullopt;
  return newest->second;
}

}  // namespace scheduler
