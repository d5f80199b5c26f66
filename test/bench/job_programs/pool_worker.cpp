// The worker for runner/bulk_jobs.py. A task's result is its number without the padding.
#include <atomic>
#include <cstdint>
#include <future>
#include <iostream>
#include <string>
#include <vector>

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>

#include <troupe/adapter/actors.hpp>
#include <troupe/patterns/task_pool.hpp>

int main(int argc, char** argv) {
  namespace tasks = troupe::tasks;
  constexpr std::uint32_t slots = 256;
  if (argc != 3) {
    std::cerr << "usage: task_pool_bench HOST:PORT COUNT\n";
    return 2;
  }
  const auto count = std::stoull(argv[2]);
  std::atomic<std::uint64_t> handled = 0;
  std::promise<void> finished;
  const auto worker = [&]() -> caf::behavior {
    return {[&](const tasks::work& task) {
      if (++handled == count) finished.set_value();
      return tasks::work_result{.output = std::to_string(std::stoull(task.parameters))};
    }};
  };

  caf::actor_system_config config;
  troupe::adapter::set_idle_scheduler(config);
  caf::actor_system system{config};
  const auto pool = tasks::spawn_pool(system, std::vector<std::string>{argv[1]},
                                      {.worker = "bench", .size = slots, .jobs = {"*"}},
                                      [&] { return system.spawn(worker); });
  finished.get_future().wait();
  caf::anon_send_exit(pool, caf::exit_reason::user_shutdown);
  system.await_all_actors_done();
  return 0;
}
