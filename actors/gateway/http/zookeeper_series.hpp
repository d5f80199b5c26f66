/// The series that ZooKeeper's published alert rules use, beyond the values of `mntr`.
#pragma once

#include <string>
#include <string_view>

namespace troupe::http {

/// Derives those series from `metrics`, the text of /metrics. Both texts have Prometheus's format.
/// A series is 0 if no component provides its source, such as elections on a single server.
std::string zookeeper_series(std::string_view metrics);

}  // namespace troupe::http
