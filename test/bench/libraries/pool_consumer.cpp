// The actor pool; runner/programs.py describes the arguments.
#include <chrono>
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
#include <troupe/patterns/queue_pool.hpp>

int main(int argc, char** argv) {
  namespace queues = troupe::queues;
  using clock = std::chrono::steady_clock;
  if (argc != 5) {
    std::cerr << "usage: pool_bench HOST:PORT queue COUNT PREFETCH\n";
    return 2;
  }
  const auto count = std::stoull(argv[3]);
  const auto prefetch = static_cast<std::uint32_t>(std::stoul(argv[4]));
  // Only the pool's one worker uses these two.
  std::uint64_t handled = 0;
  clock::time_point started;
  std::promise<std::chrono::duration<double>> measured;
  const auto worker = [&]() -> caf::behavior {
    return {[&](const queues::message&) {
      if (++handled == 1) started = clock::now();
      if (handled == count) measured.set_value(clock::now() - started);
      return queues::handled{};
    }};
  };

  caf::actor_system_config config;
  troupe::adapter::set_idle_scheduler(config);
  caf::actor_system system{config};
  const auto pool = queues::spawn_pool(system, std::vector<std::string>{argv[1]},
                                       {.queue = "bench", .prefetch = prefetch},
                                       [&] { return system.spawn(worker); });
  std::cout << measured.get_future().get().count() << '\n';
  caf::anon_send_exit(pool, caf::exit_reason::user_shutdown);
  system.await_all_actors_done();
  return 0;
}
