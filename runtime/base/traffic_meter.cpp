#include <troupe/base/traffic_meter.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/client_info.hpp>

namespace troupe {
namespace {

std::int64_t whole_second(monotonic_time time) {
  return time.since_start / std::chrono::seconds{1};
}

/// Moves the pairs with the highest rates to the front, and returns how many these are.
std::size_t select_busiest(auto& rated, std::size_t count) {
  if (rated.size() <= 2 * count) return rated.size();
  const auto step = static_cast<std::ptrdiff_t>(count);
  const auto rest = rated.begin() + step;
  std::nth_element(rated.begin(), rest, rated.end(), [](const auto& a, const auto& b) {
    return a.first.requests > b.first.requests;
  });
  std::nth_element(rest, rest + step, rated.end(),
                   [](const auto& a, const auto& b) { return a.first.bytes() > b.first.bytes(); });
  return 2 * count;
}

}  // namespace

traffic_counts& traffic_meter::source::at(std::int64_t second) {
  return seconds[static_cast<std::size_t>(second) % seconds.size()];
}

traffic_rate traffic_meter::source::rate(std::int64_t now, double elapsed) {
  traffic_rate sum;
  for (auto second = std::max(first, now - window_seconds + 1); second <= last; ++second) {
    const auto& counts = at(second);
    sum.requests += static_cast<double>(counts.requests) / elapsed;
    sum.bytes_in += static_cast<double>(counts.bytes_in) / elapsed;
    sum.bytes_out += static_cast<double>(counts.bytes_out) / elapsed;
  }
  return sum;
}

void traffic_meter::add(monotonic_time now, const traffic_counts& counts, const std::string& name,
                        session_id session, const identities& caller) {
  if (counts.requests == 0 && counts.bytes_in == 0 && counts.bytes_out == 0) return;
  const auto second = whole_second(now);
  auto found = sources_.find(std::tie(session, name));
  if (found == sources_.end()) {
    if (sources_.size() == max_sources) make_room(second);
    found = sources_.emplace(std::tuple{session, name}, source{second, second}).first;
  }
  auto& entry = found->second;
  if (caller && (entry.user.empty() || entry.last != second)) entry.user = shown_user(*caller);
  entry.last = std::max(entry.last, second - window_seconds);
  while (entry.last < second)
    entry.at(++entry.last) = {};
  auto& current = entry.at(entry.last);
  current.requests += counts.requests;
  current.bytes_in += counts.bytes_in;
  current.bytes_out += counts.bytes_out;
}

/// Rates a new source by its own lifetime, so that the sums of older ones cannot keep it out.
void traffic_meter::make_room(std::int64_t now) {
  std::vector<std::pair<traffic_rate, decltype(sources_)::iterator>> rated;
  for (auto entry = sources_.begin(); entry != sources_.end(); ++entry) {
    const auto age = std::clamp<std::int64_t>(now - entry->second.first + 1, 1, window_seconds);
    rated.emplace_back(entry->second.rate(now, static_cast<double>(age)), entry);
  }
  for (auto i = select_busiest(rated, max_sources / 8); i < rated.size(); ++i)
    sources_.erase(rated[i].second);
  TROUPE_CHECK(sources_.size() < max_sources,
               "a full traffic meter must evict at least one source");
}

std::vector<traffic_rate> traffic_meter::busiest(monotonic_time now, std::size_t count) {
  const auto second = whole_second(now);
  const auto oldest = second - window_seconds + 1;
  const std::chrono::duration<double> elapsed = now.since_start - std::chrono::seconds{oldest};
  std::erase_if(sources_, [&](const auto& entry) { return entry.second.last < oldest; });
  std::vector<std::pair<traffic_rate, decltype(sources_)::iterator>> rated;
  for (auto entry = sources_.begin(); entry != sources_.end(); ++entry)
    rated.emplace_back(entry->second.rate(second, elapsed.count()), entry);
  rated.resize(select_busiest(rated, count));
  std::vector<traffic_rate> rates;
  for (auto& [rate, entry] : rated) {
    std::tie(rate.session, rate.name) = entry->first;
    rate.user = entry->second.user;
    rates.push_back(std::move(rate));
  }
  return rates;
}

}  // namespace troupe
