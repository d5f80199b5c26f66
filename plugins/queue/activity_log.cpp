#include "activity_log.hpp"

#include <algorithm>
#include <cstdlib>
#include <iterator>

namespace queues {
namespace {

constexpr std::int64_t sweep_interval_ms = 30'000;

std::int64_t interval_start(std::int64_t ms) { return ms - ms % activity_log::interval_ms; }

}  // namespace

traffic_counts& traffic_counts::operator+=(const traffic_counts& more) noexcept {
  put += more.put;
  delivered += more.delivered;
  acked += more.acked;
  failed += more.failed;
  return *this;
}

void activity_log::advance(moment now) {
  if (since_ms_ == 0 || now.epoch > epoch_) {
    epoch_ = now.epoch;
    since_ms_ = now.ms;
    queues_.clear();
    consumers_ = 0;
  }
  if (std::abs(now.ms - swept_ms_) < sweep_interval_ms) return;
  swept_ms_ = now.ms;
  const auto oldest = interval_start(now.ms) - window_ms;
  for (auto entry = queues_.begin(); entry != queues_.end();) {
    auto& log = entry->second;
    std::erase_if(log.traffic, [&](const auto& interval) { return interval.first < oldest; });
    consumers_ -= std::erase_if(
        log.consumers, [&](const auto& known) { return known.second.last_call_ms < oldest; });
    entry = log.traffic.empty() && log.consumers.empty() ? queues_.erase(entry) : std::next(entry);
  }
}

void activity_log::add(moment now, const std::string& queue, const traffic_counts& counts,
                       const consumer_id& caller) {
  const std::scoped_lock lock{mutex_};
  advance(now);
  if (now.epoch != epoch_ || (queues_.size() >= max_queues && !queues_.contains(queue))) return;
  auto& log = queues_[queue];
  // Transactions may report out of order. The newest interval then takes the counts.
  if (log.traffic.empty() || log.traffic.back().first < interval_start(now.ms))
    log.traffic.emplace_back(interval_start(now.ms), traffic_counts{});
  log.traffic.back().second += counts;
  if (!caller.name.empty()) add_to_consumer(log, now.ms, counts, caller);
}

void activity_log::add_to_consumer(queue_log& log, std::int64_t now_ms,
                                   const traffic_counts& counts, const consumer_id& caller) {
  auto known = log.consumers.find(caller);
  if (known == log.consumers.end()) {
    if (counts.failed > 0) return;
    if (log.consumers.size() == max_consumers_per_queue) {
      // Short-lived consumers must not keep a new one out.
      log.consumers.erase(std::ranges::min_element(
          log.consumers, {}, [](const auto& entry) { return entry.second.last_call_ms; }));
      --consumers_;
    }
    if (consumers_ == max_consumers) return;
    known = log.consumers.emplace(caller, consumer{}).first;
    ++consumers_;
  }
  known->second.counts += counts;
  if (counts.failed == 0) known->second.last_call_ms = now_ms;
}

activity_log::report activity_log::report_of(moment now, const std::string& queue) {
  const std::scoped_lock lock{mutex_};
  advance(now);
  const auto end = interval_start(now.ms);
  const auto begin = std::max(end - window_ms, interval_start(since_ms_));
  report result;
  for (auto start = begin; start < end; start += interval_ms)
    result.traffic.emplace_back(start, traffic_counts{});
  const auto found = queues_.find(queue);
  if (found == queues_.end()) return result;
  for (const auto& [start, counts] : found->second.traffic) {
    if (start >= begin && start < end)
      result.traffic[static_cast<std::size_t>((start - begin) / interval_ms)].second = counts;
  }
  for (const auto& entry : found->second.consumers)
    if (entry.second.last_call_ms >= now.ms - window_ms) result.consumers.insert(entry);
  return result;
}

void activity_log::remove_queue(const std::string& queue) {
  const std::scoped_lock lock{mutex_};
  if (const auto removed = queues_.extract(queue)) consumers_ -= removed.mapped().consumers.size();
}

}  // namespace queues
