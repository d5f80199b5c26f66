/// A job that is due every minute, and a worker that does all there is to do.
#pragma once

#include "desk.hpp"

namespace scheduler_tests {

using namespace scheduler;

inline constexpr instant minute = 60'000;

/// A job that is due every minute.
struct triggered : desk {
  explicit triggered(overlap_rules overlap = {}, misfire_rules misfire = {}, duration spread = 0) {
    tree.set_time({1'000'000 * minute + 1});
    auto what = job("j", {task("a")});
    what.schedule = "* * * * *";
    what.overlap = overlap;
    what.misfire = misfire;
    what.spread = spread;
    define(what);
  }
  void define(const job_definition& what) {
    decide([&](book& with) { define_job(with, what); });
  }
  std::set<std::string> runs() { return node_names("/tasks/eu/runs/j"); }
  trigger_record trigger() {
    return decide([](book& with) { return *with.trigger("j"); });
  }
  /// A worker does everything that is there to do.
  void work() {
    if (!has_node("/tasks/eu/workers/w")) worker("w", 1, "slots: 100");
    assign();
    for (const auto& entry : node_names("/tasks/eu/inbox/w")) {
      const auto name = *task_of(entry);
      const auto now = record(name);
      decide([&](book& with) {
        return complete(with, name, {"w", now.attempt, now.fence}, "", {});
      });
    }
    pass(100);  // what waited for that begins
    tick();
  }
};

}  // namespace scheduler_tests
