/// What an embedded server reports to its application (docs/use/embedding.md).
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/adapter/messages.hpp>
#include <troupe/base/ensemble_finding.hpp>
#include <troupe/sdk/log.hpp>

namespace troupe::embed {

struct log_event {
  std::chrono::system_clock::time_point time;
  sdk::log::level level = sdk::log::level::info;
  std::string name;                                         ///< As in docs/reference/log-events.md.
  std::vector<std::pair<std::string, std::string>> fields;  ///< The values are not escaped.
  std::string text;  ///< `name key=value ...`, quoted and escaped as one line.
};
using log_sink = std::function<void(const log_event&)>;

/// A server serves clients in every role but `none`, which it has while it starts, while it has no
/// leader, and after its end.
enum class server_role : std::uint8_t { none, standalone, leader, follower, observer };

std::string_view name_of(server_role value);

/// To a subscribed actor.
struct role_changed {
  server_role role = server_role::none;
};

/// The content of `/health`. It is also a message to a subscribed actor.
struct health_report {
  /// `serving`, `starting`, `degraded`, `unresponsive`, `read_only`, `stopping` or `stopped`.
  std::string status = "stopped";
  std::string reason = "the deployment has ended";      ///< Empty exactly if `status` is `serving`.
  bool ready = false;                                   ///< Clients should use this server.
  std::vector<health::ensemble_finding> findings = {};  ///< Of all members, the most severe first.
};

struct metric_series {
  std::vector<std::pair<std::string, std::string>> labels;
  double value = 0;  ///< For a histogram, the sum of its observations.
  /// A histogram's upper bounds with their cumulative counts. The last bound is infinity.
  std::vector<std::pair<double, std::uint64_t>> buckets = {};
};

enum class metric_kind : std::uint8_t { counter, gauge, histogram };

struct metric_family {
  std::string name, help;
  metric_kind kind = metric_kind::gauge;
  std::vector<metric_series> series = {};
};

/// The content of `/metrics`, in two forms.
struct metrics_report {
  std::string text;  ///< In Prometheus's text format.
  std::vector<metric_family> families;
};

}  // namespace troupe::embed

template <>
struct troupe::adapter::is_copyable_message<troupe::embed::role_changed> : std::true_type {};
template <>
struct troupe::adapter::is_copyable_message<troupe::embed::health_report> : std::true_type {};
