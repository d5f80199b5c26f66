#include "actors/gateway/http/zookeeper_series.hpp"

#include <algorithm>
#include <iomanip>

#include <troupe/base/text.hpp>

#include "runtime/base/internal/classic_stream.hpp"

namespace troupe::http {
namespace {

struct derived_series {
  const char* name;
  const char* source;
  double factor;  ///< ZooKeeper counts milliseconds, and Troupe seconds.
  const char* help;
};

constexpr derived_series all_series[] = {
    {"election_time_count", "troupe_election_elected_total", 1, "Completed leader elections."},
    {"fsynctime_count", "troupe_storage_sync_seconds_count", 1,
     "Number of times that the log was synced to disk."},
    {"fsynctime_sum", "troupe_storage_sync_seconds_sum", 1000,
     "Milliseconds spent writing and syncing the log."},
    {"snapshottime_count", "troupe_storage_snapshot_seconds_count", 1, "Completed snapshots."},
    {"snapshottime_sum", "troupe_storage_snapshot_seconds_sum", 1000,
     "Milliseconds spent writing completed snapshots."}};

/// Adds up the samples of one series over all of its labels.
double total_of(std::string_view series, std::string_view metrics) {
  double total = 0;
  while (!metrics.empty()) {
    const auto line = metrics.substr(0, metrics.find('\n'));
    metrics.remove_prefix(std::min(line.size() + 1, metrics.size()));
    if (line.substr(0, line.find_first_of("{ ")) != series) continue;
    total += parse_number<double>(line.substr(line.rfind(' ') + 1)).value_or(0);
  }
  return total;
}

}  // namespace

std::string zookeeper_series(std::string_view metrics) {
  internal::text_output text;
  text << std::setprecision(15);
  for (const auto& [name, source, factor, help] : all_series) {
    text << "# HELP " << name << ' ' << help << "\n# TYPE " << name << " gauge\n"
         << name << ' ' << factor * total_of(source, metrics) << '\n';
  }
  return text.str();
}

}  // namespace troupe::http
