#include "actors/gateway/sessions/write_window.hpp"

#include <algorithm>
#include <variant>
#include <vector>

#include <troupe/base/check.hpp>

namespace troupe::gateways {
namespace {

constexpr std::size_t bytes_per_unit = 8192;

/// Adds up a request in bytes, where each operation counts as `bytes_per_unit`.
struct work_meter {
  template <class... Ops>
  void add(const std::variant<Ops...>& any) {
    std::visit([this](const auto& op) { this->add(op); }, any);
  }
  template <class Item>
  void add(const std::vector<Item>& items) {
    for (const auto& item : items)
      add(item);
  }
  template <class Op>
  void add(const Op& op) {
    if constexpr (requires { op.path; }) bytes += bytes_per_unit + op.path.size();
    if constexpr (requires { op.data; }) bytes += op.data.size();
    if constexpr (requires { op.acl; }) add(op.acl);
    if constexpr (requires { op.node; }) add(op.node);
    if constexpr (requires { op.items; }) add(op.items);
    if constexpr (requires { op.steps; }) add(op.steps);
  }
  void add(const acl_entry& entry) { bytes += sizeof entry + entry.who.id.size(); }
  void add(const script_step& step) { add(step.what); }
  void add(const choose_op& choice) {
    add(choice.when);
    add(choice.then);
    add(choice.otherwise);
  }

  [[nodiscard]] write_weight at_least(write_weight minimum) const {
    return static_cast<write_weight>(
        std::clamp<std::size_t>(bytes / bytes_per_unit, minimum, write_window::max_bulk));
  }

  std::size_t bytes = 0;
};

}  // namespace

write_weight weight_of(const write_op& op) {
  work_meter meter;
  meter.add(op);
  return meter.at_least(1);
}

write_weight weight_of_decision(std::span<const write_result> changes) {
  work_meter meter;
  for (const auto& change : changes)
    meter.bytes += bytes_per_unit + static_cast<std::size_t>(change.stat.data_length);
  return meter.at_least(min_decision_weight);
}

void write_window::release(pool where, write_weight weight, std::uint64_t client,
                           zxid at) noexcept {
  TROUPE_CHECK(used(where) >= weight, "a write releases only the capacity that it has occupied");
  used(where) -= weight;
  const bool alone = client == last_client_ && at <= last_zxid_.next();
  streak_ = alone ? std::min(streak_ + weight, (max_bulk - min_bulk) * growth) : 0;
  last_client_ = client;
  last_zxid_ = at;
}

}  // namespace troupe::gateways
