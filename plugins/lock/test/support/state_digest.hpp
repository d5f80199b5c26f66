/// A hash of a model's state that ignores the values of zxids and sequence numbers, but not their
/// order. States that differ only in those values behave alike.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "core/calls/call_tracker.hpp"
#include "record_tree.hpp"

namespace locks::test {

class state_digest {
public:
  void add_number(std::uint64_t value) noexcept;
  void add_zxid(troupe::zxid value) { zxids_.push_back(value.value); }
  void add_name(std::string_view name);
  void add(const troupe::testing::memory_tree::state& tree, const record_tree::records& records);
  void add(const call_decision& decision);
  void add(const decision_outcome& outcome);
  void add(const call_tracker& tracker);
  [[nodiscard]] std::uint64_t finish();

private:
  void add_claim(const taken& lock);
  void add_state(const lock_state& state);
  void add_call(const lock_call& call, const lease_book& leases);
  void add_ranks(const std::vector<std::uint64_t>& values);

  std::uint64_t hash_ = 0;
  std::vector<std::uint64_t> zxids_, places_;
};

}  // namespace locks::test
