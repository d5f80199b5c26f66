#include "runtime/sdk/quarantine/fault_history.hpp"

#include <algorithm>
#include <tuple>

#include <troupe/base/check.hpp>

#include "runtime/sdk/faults/notice_view.hpp"

namespace troupe::sdk::quarantine {
namespace {

std::uint64_t notice_id(const fault_record& record) { return record.notice.id; }

fault_record with_flags_of(fault_record record, const fault_record& other) {
  record.member_back = record.member_back || other.member_back;
  record.blocks_restart = record.blocks_restart || other.blocks_restart;
  record.ended = record.ended || other.ended;
  record.busy = record.busy || other.busy;
  const auto last_seen = std::max(record.last_seen(), other.last_seen());
  record.notice.time = std::min(record.notice.time, other.notice.time);
  if (last_seen > record.notice.time) record.repeated_at = last_seen;
  return record;
}

bool is_busy_stall_at(const fault_record& record, const fault_notice& place) {
  const auto& fault = record.notice;
  return record.busy && !record.ended && fault.mount == place.mount &&
         fault.plugin == place.plugin && fault.version == place.version;
}

}  // namespace

fault_record record_of(const fault_notice& notice) {
  fault_record record{notice};
  record.busy = !record.is_fatal() && notice.cause == faults::busy_cause;
  // The record must not depend on which notice of a stall arrives first.
  if (record.busy) record.notice.cause = faults::stall_cause;
  return record;
}

bool is_same_handler(const fault_notice& fault, handler_kind kind, std::string_view name) {
  const auto group = [](handler_kind of) {
    return of == handler_kind::hook || of == handler_kind::decision ? handler_kind::call : of;
  };
  return fault.name == name && group(fault.kind) == group(kind);
}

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
  TROUPE_CHECK(records_.size() <= max_records, "the history stays within its bound");
}

std::vector<const fault_record*> fault_history::stalled_terms(const fault_notice& fault) const {
  std::vector<const fault_record*> stalls;
  for (const auto& record : records_) {
    if (is_busy_stall_at(record, fault) && is_same_handler(record.notice, fault.kind, fault.name))
      stalls.push_back(&record);
  }
  std::ranges::sort(stalls, {}, [](const fault_record* record) {
    return std::tuple{record->notice.time, record->notice.id};
  });
  std::vector<const fault_record*> terms;
  for (const auto* stall : stalls) {
    if (!terms.empty() && terms.back()->notice.server == stall->notice.server) terms.pop_back();
    terms.push_back(stall);
  }
  return terms;
}

std::size_t fault_history::stalls_of_timer(const fault_notice& fault) const {
  if (fault.timer.empty()) return 0;
  return static_cast<std::size_t>(std::ranges::count_if(records_, [&](const fault_record& record) {
    return is_busy_stall_at(record, fault) && record.notice.timer == fault.timer;
  }));
}

bool fault_history::leads_to_quarantine(const fault_record& record) const {
  return record.busy && (stalls_of_timer(record.notice) >= 2 ||
                         std::ranges::count(stalled_terms(record.notice), &record) > 0);
}

void fault_history::evict() {
  std::vector<std::tuple<bool, bool, bool, wall_time>> ranks;
  ranks.reserve(records_.size());
  for (const auto& record : records_)
    ranks.emplace_back(!record.ended, record.is_fatal(), leads_to_quarantine(record),
                       record.last_seen());
  const auto victim = records_.begin() + (std::ranges::min_element(ranks) - ranks.begin());
  if (victim->is_fatal()) evicted_through_ = std::max(evicted_through_, victim->notice.time);
  records_.erase(victim);
}

}  // namespace troupe::sdk::quarantine
