#include "runtime/sdk/quarantine/fault_history.hpp"

#include <algorithm>
#include <tuple>

#include <troupe/base/check.hpp>

namespace troupe::sdk::quarantine {
namespace {

std::uint64_t notice_id(const fault_record& record) { return record.notice.id; }

fault_record with_flags_of(fault_record record, const fault_record& other) {
  record.member_back = record.member_back || other.member_back;
  record.blocks_restart = record.blocks_restart || other.blocks_restart;
  record.ended = record.ended || other.ended;
  return record;
}

}  // namespace

fault_history::fault_history(const std::vector<fault_record>& records, wall_time evicted_through) {
  for (const auto& record : records)
    merge(record);
  evicted_through_ = std::max(evicted_through_, evicted_through);
}

const fault_record* fault_history::find(std::uint64_t id) const {
  const auto found = std::ranges::find(records_, id, notice_id);
  return found == records_.end() ? nullptr : &*found;
}

bool fault_history::covers(const fault_record& record) const {
  if (const auto* known = find(record.notice.id)) return with_flags_of(*known, record) == *known;
  return evicted_through_ != wall_time{} && record.notice.time <= evicted_through_;
}

void fault_history::merge(const fault_record& record) {
  if (covers(record)) return;
  const auto known = std::ranges::find(records_, record.notice.id, notice_id);
  if (known != records_.end())
    *known = with_flags_of(*known, record);
  else
    records_.push_back(record);
  if (records_.size() > max_records) evict();
  TROUPE_CHECK(records_.size() <= max_records, "the history exceeds its bound");
}

void fault_history::evict() {
  const auto victim = std::ranges::min_element(records_, {}, [](const fault_record& record) {
    return std::tuple{!record.ended, record.is_fatal(), record.notice.time};
  });
  if (victim->is_fatal()) evicted_through_ = std::max(evicted_through_, victim->notice.time);
  records_.erase(victim);
}

}  // namespace troupe::sdk::quarantine
