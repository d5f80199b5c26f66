/// The names of what assignment has to read again.
#pragma once

#include <set>
#include <string>

namespace scheduler {

struct change_set {
  std::set<std::string> workers = {}, kinds = {}, jobs = {}, pools = {};
  bool everything = false;

  void add(change_set other) {
    workers.merge(other.workers);
    kinds.merge(other.kinds);
    jobs.merge(other.jobs);
    pools.merge(other.pools);
    everything = everything || other.everything;
  }
};

}  // namespace scheduler
