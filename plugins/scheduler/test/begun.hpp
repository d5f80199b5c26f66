/// A job whose run is begun.
#pragma once

#include "desk.hpp"

namespace scheduler_tests {

using namespace scheduler;
using s = task_state;

/// A job with these tasks, begun as run k-1.
struct begun : desk {
  explicit begun(std::vector<task_definition> tasks) : begun(job("j", std::move(tasks))) {}
  explicit begun(const job_definition& what) {
    decide([&](book& with) { define_job(with, what); });
    decide([&](book& with) { request_run(with, {what.name, {"1"}}); });
  }
  static task_name name(const std::string& which) { return {"j", "k-1", which}; }
  s state(const std::string& which) { return record(name(which)).state; }
  reason why(const std::string& which) { return record(name(which)).why; }
  hearing complete(const std::string& which, const claim& by, std::vector<std::string> items = {}) {
    return decide(
        [&](book& with) { return scheduler::complete(with, name(which), by, "result", items); });
  }
  hearing fail(const std::string& which, const claim& by, const std::string& error = "") {
    return decide([&](book& with) {
      return scheduler::fail(with, name(which), by, error, "it broke", false);
    });
  }
  hearing beat(const std::string& which, const claim& by) {
    return decide([&](book& with) { return heartbeat(with, name(which), by, "half"); });
  }
  sweep_reply gone(const std::string& which) {
    return decide([&](book& with) { return sweep(with, which, 100); });
  }
  run_state end() { return run("j", "k-1").state; }
};

}  // namespace scheduler_tests
