/// Series that end with their subject, such as those of a job.
#pragma once

#include <string>

#include <troupe/sdk/metrics.hpp>

namespace troupe::sdk {

/// The `metrics` of a server implement this. It is a class of its own, so that other
/// implementations of `metrics` stay valid.
class removable_metrics : public metrics {
public:
  virtual void remove(const std::string& name, const metric_labels& labels) = 0;
};

/// Stops showing the series that was made with this name and these labels. Its handles stay valid.
inline void remove_series(metrics& from, const std::string& name, const metric_labels& labels) {
  if (auto* const removable = dynamic_cast<removable_metrics*>(&from))
    removable->remove(name, labels);
}

}  // namespace troupe::sdk
