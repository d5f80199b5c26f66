// The task pool; runner/programs.py describes the arguments.
#include <chrono>
#include <cstdint>
#include <future>
#include <iostream>
#include <mutex>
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
  using clock = std::chrono::steady_clock;
  if (argc != 5) {
    std::cerr << "usage: task_pool_bench HOST:PORT work COUNT SLOTS\n";
    return 2;
  }
  const auto count = std::stoull(argv[3]);
  const auto slots = static_cast<std::uint32_t>(std::stoul(argv[4]));
  std::mutex mutex;  // For the next two variables.
  std::uint64_t handled = 0;
  clock::time_point started;
  std::promise<std::chrono::duration<double>> measured;
  const auto worker = [&]() -> caf::behavior {
    return {[&](const tasks::work& task) {
      {
        const std::scoped_lock lock{mutex};
        if (++handled == 1) started = clock::now();
        if (handled == count) measured.set_value(clock::now() - started);
      }
      return tasks::work_result{.output = std::to_string(std::stoull(task.parameters))};
    }};
  };

  caf::actor_system_config config;
  troupe::adapter::set_idle_scheduler(config);
  caf::actor_system system{config};
  const auto pool = tasks::spawn_pool(system, std::vector<std::string>{argv[1]},
                                      {.worker = "bench", .size = slots, .jobs = {"*"}},
                                      [&] { return system.spawn(worker); });
  std::cout << measured.get_future().get().count() << '\n';
  caf::anon_send_exit(pool, caf::exit_reason::user_shutdown);
  system.await_all_actors_done();
  return 0;
}
