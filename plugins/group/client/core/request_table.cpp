#include "request_table.hpp"

#include <utility>

#include <troupe/base/check.hpp>

namespace troupe::groups::routing {
namespace {

bool is_buffered(const request& entry) {
  return entry.alarm == 0 && (entry.where == place::partition || entry.where == place::key);
}

}  // namespace

void request_table::add(request_id id, request added) {
  TROUPE_CHECK(requests_.empty() || requests_.rbegin()->first < id, "request ids must grow");
  next_expiry_ = std::min(next_expiry_, added.deadline);
  if (added.alarm != 0) ++wakes_;
  requests_.emplace_hint(requests_.end(), id, std::move(added));
}

void request_table::move(request& moved, place target) {
  TROUPE_CHECK(moved.where != place::entity, "a request leaves a mailbox");
  if (is_buffered(moved)) --buffered_;
  moved.where = target;
  if (is_buffered(moved)) ++buffered_;
}

void request_table::erase(request_id id) {
  const auto entry = requests_.extract(id);
  TROUPE_CHECK(!entry.empty(), "a request ends twice");
  if (is_buffered(entry.mapped())) --buffered_;
  if (entry.mapped().alarm != 0) --wakes_;
  TROUPE_CHECK(!requests_.empty() || buffered_ + wakes_ == 0, "the buffer leaks");
}

void request_table::reject(request_id id, failure reason, const std::string& detail) {
  erase(id);
  shared_.out.reject(id, reason, detail);
}

std::vector<request_id> request_table::take_expired() {
  std::vector<request_id> expired;
  if (shared_.now < next_expiry_) return expired;
  next_expiry_ = duration::max();
  for (const auto& [id, entry] : requests_) {
    if (entry.deadline <= shared_.now)
      expired.push_back(id);
    else
      next_expiry_ = std::min(next_expiry_, entry.deadline);
  }
  return expired;
}

}  // namespace troupe::groups::routing
