/// The metrics of hard quotas.
#pragma once

#include <set>
#include <string>

#include <troupe/sdk/metrics.hpp>

#include "actors/tree/core/state/state.hpp"

namespace troupe::tree {

/// Only the leader has the series, so that an alert fires once.
class quota_monitor {
public:
  explicit quota_monitor(sdk::metrics& metrics) : metrics_(metrics) {}

  /// Sets the series, and removes those of quotas that are gone.
  void report(const state& committed, bool leads);

private:
  void show(const quota_table::entry& quota, const std::string& name, bool is_open);

  sdk::metrics& metrics_;
  std::set<sdk::metric_labels> shown_;
};

}  // namespace troupe::tree
