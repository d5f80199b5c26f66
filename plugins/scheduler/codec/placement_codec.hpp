/// A run's placement in messages and records.
#pragma once

#include <algorithm>

#include <schemas/scheduler.capnp.h>

#include "codec/amounts.hpp"
#include "codec/capnp_bytes.hpp"
#include "core/runs/job.hpp"

namespace scheduler {

inline void put_placement(const run_placement& placement, wire::Placement::Builder to) {
  put_texts(to.initLabels(static_cast<unsigned>(placement.labels.size())), placement.labels);
  put_amounts(placement.costs, to.initCosts(static_cast<unsigned>(placement.costs.size())));
  to.setPatienceMs(placement.patience);
}

/// `from` has the fields of `Placement`, as the parameters of a start do.
run_placement placement_of(auto from) {
  run_placement placement{{}, amounts_of(from.getCosts()), from.getPatienceMs()};
  auto& labels = placement.labels;
  for (const auto label : from.getLabels())
    labels.push_back(string_of(label));
  std::ranges::sort(labels);
  labels.erase(std::ranges::unique(labels).begin(), labels.end());
  return placement;
}

}  // namespace scheduler
