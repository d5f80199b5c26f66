#include "holder_index.hpp"

#include <troupe/base/check.hpp>

namespace queues {

holder_index::queue_index& holder_index::index_of(troupe::zxid now, const std::string& queue) {
  if (std::exchange(epoch_, now.epoch()) != now.epoch()) queues_.clear();
  return queues_[queue];
}

std::optional<std::string> holder_index::scan_position(troupe::zxid now, const std::string& queue) {
  const std::lock_guard lock{mutex_};
  return index_of(now, queue).scan_position;
}

void holder_index::set_scan_position(troupe::zxid now, const std::string& queue,
                                     std::optional<std::string> position) {
  const std::lock_guard lock{mutex_};
  index_of(now, queue).scan_position = std::move(position);
}

void holder_index::add(troupe::zxid now, const std::string& queue, troupe::session_id session,
                       const std::string& id) {
  const std::lock_guard lock{mutex_};
  index_of(now, queue).held[{session.value, id}] = now;
}

void holder_index::remove(troupe::zxid now, const std::string& queue, troupe::session_id session,
                          const std::string& id) {
  const std::lock_guard lock{mutex_};
  const auto index = queues_.find(queue);
  if (index == queues_.end()) return;
  auto& held = index->second.held;
  const auto entry = held.find({session.value, id});
  if (entry != held.end() && entry->second < now) held.erase(entry);
}

void holder_index::remove_queue(const std::string& queue) {
  const std::lock_guard lock{mutex_};
  queues_.erase(queue);
}

std::vector<std::string> holder_index::held_by(troupe::zxid now, const std::string& queue,
                                               troupe::session_id session, const std::string& after,
                                               std::size_t limit) {
  const std::lock_guard lock{mutex_};
  const auto& index = index_of(now, queue);
  TROUPE_CHECK(!index.scan_position, "the holder index is read before its scan has finished");
  std::vector<std::string> ids;
  for (auto entry = index.held.upper_bound({session.value, after});
       entry != index.held.end() && entry->first.first == session.value && ids.size() < limit;
       ++entry)
    ids.push_back(entry->first.second);
  return ids;
}

}  // namespace queues
