/// The names of what assignment has to read again.
#pragma once

#include <set>
#include <string>

namespace scheduler {

struct change_set {
  std::set<std::string> workers = {}, kinds = {}, jobs = {}, pools = {};
  bool everything = false;
  std::set<std::string> queues = {};  ///< The jobs whose ready tasks or backlogs have changed.

  void add(change_set other) {
    workers.merge(other.workers);
    kinds.merge(other.kinds);
    jobs.merge(other.jobs);
    pools.merge(other.pools);
    queues.merge(other.queues);
    everything = everything || other.everything;
  }
};

}  // namespace scheduler
