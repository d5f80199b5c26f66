#include "test/simulation/accidents/write_ledger.hpp"

namespace troupe::test::accidents {

write_ledger::write_ledger(const write_set& inherited) : allowed_(inherited) {
  for (const auto& name : inherited)
    acknowledged_.emplace(name, monotonic_time{nanoseconds::min()});
}

std::string write_ledger::check(const write_set& tree, monotonic_time cutoff) const {
  for (const auto& [name, time] : acknowledged_) {
    if (time < cutoff && !tree.contains(name)) return "lacks the acknowledged write " + name;
  }
  for (const auto& name : tree) {
    if (!allowed_.contains(name)) return "has the write " + name + " of another history";
  }
  return {};
}

}  // namespace troupe::test::accidents
