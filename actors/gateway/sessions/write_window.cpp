#include "actors/gateway/sessions/write_window.hpp"

#include <algorithm>
#include <variant>
#include <vector>

#include <troupe/base/check.hpp>

namespace troupe::gateways {
namespace {

constexpr std::size_t bytes_per_unit = 8192;

write_weight weight_of_work(std::size_t operations, std::size_t bytes) {
  return static_cast<write_weight>(
      std::clamp<std::size_t>(operations + bytes / bytes_per_unit, 1, write_window::max_bulk));
}

/// Adds up a request's operations and bytes.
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
    if constexpr (requires { op.path; }) {
      ++operations;
      bytes += op.path.size();
    }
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

  std::size_t operations = 0;
  std::size_t bytes = 0;
};

}  // namespace

write_cost cost_of(const write_op& op) {
  work_meter meter;
  meter.add(op);
  return {weight_of_work(meter.operations, meter.bytes), bounded_write_bytes(meter.bytes)};
}

write_cost decision_estimate::cost(std::uint32_t parameter_bytes) const noexcept {
  return {std::max(recent_.weight, weight_of_work(1, parameter_bytes)),
          bounded_write_bytes(std::size_t{recent_.bytes} + parameter_bytes)};
}

void decision_estimate::learn(std::uint32_t parameter_bytes,
                              std::span<const write_result> changes) noexcept {
  std::size_t bytes = 0;
  for (const auto& change : changes)
    bytes += static_cast<std::size_t>(change.stat.data_length);
  bytes -= std::min<std::size_t>(bytes, parameter_bytes);
  recent_.weight = std::max(
      {weight_of_work(changes.size(), bytes), recent_.weight * 3 / 4, min_decision_weight});
  recent_.bytes = std::max(bounded_write_bytes(bytes), recent_.bytes / 4 * 3);
}

void write_window::release(pool where, write_cost cost, std::uint64_t client, zxid at) noexcept {
  auto& occupied = used(where);
  TROUPE_CHECK(occupied.weight >= cost.weight && occupied.bytes >= cost.bytes,
               "a write releases only the capacity that it has occupied");
  occupied.weight -= cost.weight;
  occupied.bytes -= cost.bytes;
  const bool alone = client == last_client_ && at <= last_zxid_.next();
  streak_ = alone ? std::min(streak_ + cost.weight, (max_bulk - min_bulk) * growth) : 0;
  last_client_ = client;
  last_zxid_ = at;
}

}  // namespace troupe::gateways
