#include "runtime/base/observe/metric_registry.hpp"

#include <algorithm>
#include <limits>
#include <map>
#include <mutex>
#include <stdexcept>
#include <variant>

#include <prometheus/check_names.h>
#include <prometheus/metric_family.h>
#include <prometheus/text_serializer.h>

#include <troupe/base/text.hpp>
#include <troupe/sdk/removable_metrics.hpp>

#include "runtime/base/internal/classic_stream.hpp"

namespace troupe::observe {
namespace {

using instrument = std::variant<sdk::counter, sdk::gauge, sdk::histogram>;

prometheus::MetricType type_of(const instrument& one) {
  constexpr prometheus::MetricType types[] = {prometheus::MetricType::Counter,
                                              prometheus::MetricType::Gauge,
                                              prometheus::MetricType::Histogram};
  return types[one.index()];
}

void fill(prometheus::ClientMetric& into, const sdk::counter& from) {
  into.counter.value = static_cast<double>(from.value());
}

void fill(prometheus::ClientMetric& into, const sdk::gauge& from) {
  into.gauge.value = from.value();
}

void fill(prometheus::ClientMetric& into, const sdk::histogram& from) {
  const auto counts = from.counts();
  std::uint64_t total = 0;
  for (std::size_t i = 0; i < counts.size(); ++i) {
    total += counts[i];
    const bool last = i == from.bounds().size();
    into.histogram.bucket.push_back(
        {total, last ? std::numeric_limits<double>::infinity() : from.bounds()[i]});
  }
  into.histogram.sample_count = total;
  into.histogram.sample_sum = from.sum();
}

embed::metric_series series_of(const sdk::metric_labels& labels, const instrument& source) {
  prometheus::ClientMetric metric;
  std::visit([&](const auto& it) { fill(metric, it); }, source);
  const double values[] = {metric.counter.value, metric.gauge.value, metric.histogram.sample_sum};
  embed::metric_series series{labels, values[source.index()]};
  for (const auto& bucket : metric.histogram.bucket)
    series.buckets.emplace_back(bucket.upper_bound, bucket.cumulative_count);
  return series;
}

[[noreturn]] void mistake(const std::string& name, const std::string& what) {
  throw std::logic_error(formatted("metric {}: {}; correct the component's code", name, what));
}

/// Newer versions of prometheus-cpp also take the metric's type. A gauge reserves no label, so all
/// versions accept the same names.
template <class Name>
bool is_label_name(const Name& name) {
  if constexpr (requires { prometheus::CheckLabelName(name); })
    return prometheus::CheckLabelName(name);
  else
    return prometheus::CheckLabelName(name, prometheus::MetricType::Gauge);
}

void check_names(const std::string& name, const sdk::metric_labels& labels) {
  if (!prometheus::CheckMetricName(name)) mistake(name, "the name is not a valid metric name");
  for (auto one = labels.begin(); one != labels.end(); ++one) {
    if (!is_label_name(one->first)) mistake(name, "invalid label name: " + one->first);
    if (std::any_of(labels.begin(), one, [&](const auto& b) { return b.first == one->first; }))
      mistake(name, formatted("the label {} is given twice", one->first));
  }
}

/// Writes each byte of a control character as `\xNN`, because a label may have a client's text and
/// reach a terminal. The serializer escapes line feeds itself.
std::string printable_label(std::string_view value) {
  std::string shown;
  while (!value.empty()) {
    const auto [code, bytes] = decode_utf8(value);
    const auto character = value.substr(0, std::max<std::size_t>(bytes, 1));
    value.remove_prefix(character.size());
    if (code == U'\n' || (code >= 0x20 && code < 0x7f) || code >= 0xa0) {
      shown += character;
      continue;
    }
    for (const char byte : character)
      shown += "\\x" + to_hex({&byte, 1});
  }
  return shown;
}

}  // namespace

struct metric_registry::state {
  struct family {
    std::string help;
    std::map<sdk::metric_labels, instrument> series;
  };

  template <class T>
  T get(const std::string& name, const std::string& help, const sdk::metric_labels& labels,
        T made) {
    check_names(name, labels);
    const std::lock_guard guard{mutex};
    auto& target = families.try_emplace(name, family{help, {}}).first->second;
    if (target.help != help) mistake(name, "it is already registered with a different help text");
    if (!target.series.empty()) check_same(name, target.series.begin()->second, made);
    return std::get<T>(target.series.try_emplace(labels, std::move(made)).first->second);
  }

  template <class T>
  static void check_same(const std::string& name, const instrument& first, const T& made) {
    const auto* same = std::get_if<T>(&first);
    if (!same) mistake(name, "it is already registered as a different kind");
    if constexpr (std::is_same_v<T, sdk::histogram>) {
      if (same->bounds() != made.bounds())
        mistake(name, "it is already registered with different bounds");
    }
  }

  mutable std::mutex mutex;
  std::map<std::string, family> families;
};

class metric_registry::view final : public sdk::removable_metrics {
public:
  view(std::shared_ptr<state> all, sdk::metric_labels labels)
      : all_(std::move(all)), labels_(std::move(labels)) {}

  sdk::counter counter(const std::string& name, const std::string& help,
                       const sdk::metric_labels& labels) override {
    if (!name.ends_with("_total")) mistake(name, "a counter's name must end in _total");
    return all_->get(name, help, with(labels), sdk::counter{});
  }
  sdk::gauge gauge(const std::string& name, const std::string& help,
                   const sdk::metric_labels& labels) override {
    return all_->get(name, help, with(labels), sdk::gauge{});
  }
  sdk::histogram histogram(const std::string& name, const std::string& help,
                           std::vector<double> bounds, const sdk::metric_labels& labels) override {
    if (!std::is_sorted(bounds.begin(), bounds.end())) mistake(name, "its bounds must ascend");
    return all_->get(name, help, with(labels), sdk::histogram{std::move(bounds)});
  }
  void remove(const std::string& name, const sdk::metric_labels& labels) override {
    const std::lock_guard guard{all_->mutex};
    const auto family = all_->families.find(name);
    if (family == all_->families.end()) return;
    family->second.series.erase(with(labels));
    if (family->second.series.empty()) all_->families.erase(family);
  }

private:
  [[nodiscard]] sdk::metric_labels with(const sdk::metric_labels& more) const {
    auto all = labels_;
    all.insert(all.end(), more.begin(), more.end());
    return all;
  }

  const std::shared_ptr<state> all_;
  const sdk::metric_labels labels_;
};

metric_registry::metric_registry() : state_(std::make_shared<state>()) {}
metric_registry::~metric_registry() = default;

std::shared_ptr<sdk::metrics> metric_registry::with_labels(sdk::metric_labels labels) {
  return std::make_shared<view>(state_, std::move(labels));
}

void metric_registry::remove_series(const std::string& label, const std::string& value) {
  const std::lock_guard guard{state_->mutex};
  for (auto& [name, family] : state_->families) {
    std::erase_if(family.series, [&](const auto& series) {
      return std::ranges::count(series.first, std::pair{label, value}) > 0;
    });
  }
  std::erase_if(state_->families, [](const auto& entry) { return entry.second.series.empty(); });
}

std::map<std::string, double> metric_registry::gauges(const std::string& name,
                                                      const std::string& label) const {
  std::map<std::string, double> values;
  const std::lock_guard guard{state_->mutex};
  const auto family = state_->families.find(name);
  if (family == state_->families.end()) return values;
  for (const auto& [labels, series] : family->second.series) {
    const auto* const gauge = std::get_if<sdk::gauge>(&series);
    for (const auto& [key, value] : labels)
      if (gauge != nullptr && key == label) values.emplace(value, gauge->value());
  }
  return values;
}

std::vector<embed::metric_family> metric_registry::families() const {
  constexpr embed::metric_kind kinds[] = {embed::metric_kind::counter, embed::metric_kind::gauge,
                                          embed::metric_kind::histogram};
  std::vector<embed::metric_family> all;
  const std::lock_guard guard{state_->mutex};
  for (const auto& [name, family] : state_->families) {
    all.push_back({name, family.help, kinds[family.series.begin()->second.index()]});
    for (const auto& [labels, source] : family.series)
      all.back().series.push_back(series_of(labels, source));
  }
  return all;
}

std::string metric_registry::text(const std::vector<sample>& more) const {
  std::vector<prometheus::MetricFamily> all;
  {
    const std::lock_guard guard{state_->mutex};
    for (const auto& [name, family] : state_->families) {
      auto& shown = all.emplace_back();
      shown.name = name;
      shown.help = family.help;
      shown.type = type_of(family.series.begin()->second);
      for (const auto& [labels, one] : family.series) {
        auto& metric = shown.metric.emplace_back();
        for (const auto& [key, value] : labels)
          metric.label.push_back({key, printable_label(value)});
        std::visit([&](const auto& it) { fill(metric, it); }, one);
      }
    }
  }
  for (const auto& one : more) {
    auto& metric = all.emplace_back(prometheus::MetricFamily{
        one.name, one.help,
        one.counts ? prometheus::MetricType::Counter : prometheus::MetricType::Gauge,
        std::vector<prometheus::ClientMetric>(1)});
    (one.counts ? metric.metric[0].counter.value : metric.metric[0].gauge.value) = one.value;
  }
  std::sort(all.begin(), all.end(), [](const auto& a, const auto& b) { return a.name < b.name; });
  internal::text_output text;
  prometheus::TextSerializer{}.Serialize(text, all);
  return std::move(text).str();
}

}  // namespace troupe::observe

namespace troupe::sdk {

std::shared_ptr<metrics> metrics::unseen() { return observe::metric_registry{}.with_labels({}); }

}  // namespace troupe::sdk
