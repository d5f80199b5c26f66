/// Optional: adds an embedded server's metrics to prometheus-cpp, which the application must link.
#pragma once

#include <vector>

#include <prometheus/collectable.h>
#include <prometheus/metric_family.h>

#include <troupe/embed/deployment.hpp>

namespace troupe::embed {

/// For `prometheus::Exposer::RegisterCollectable`. The deployment must outlive it, and not move.
class prometheus_collector final : public prometheus::Collectable {
public:
  explicit prometheus_collector(const deployment& source) : source_(source) {}

  [[nodiscard]] std::vector<prometheus::MetricFamily> Collect() const override {
    constexpr prometheus::MetricType types[] = {prometheus::MetricType::Counter,
                                                prometheus::MetricType::Gauge,
                                                prometheus::MetricType::Histogram};
    const auto report = source_.metrics().get();
    std::vector<prometheus::MetricFamily> families;
    for (const auto& family : report.families) {
      families.push_back({family.name, family.help, types[static_cast<int>(family.kind)], {}});
      for (const auto& series : family.series)
        families.back().metric.push_back(convert(series));
    }
    return families;
  }

private:
  /// The family's type selects one of the values.
  static prometheus::ClientMetric convert(const metric_series& series) {
    prometheus::ClientMetric metric;
    for (const auto& [name, value] : series.labels)
      metric.label.push_back({name, value});
    metric.counter.value = metric.gauge.value = metric.histogram.sample_sum = series.value;
    for (const auto& [bound, count] : series.buckets) {
      metric.histogram.bucket.push_back({count, bound});
      metric.histogram.sample_count = count;
    }
    return metric;
  }

  const deployment& source_;
};

}  // namespace troupe::embed
