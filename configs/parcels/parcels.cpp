// A depot submits parcels to the scheduler, and logistics centres deliver them.
#include <iostream>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <syncstream>
#include <thread>
#include <vector>

#include <caf/all.hpp>
#include <troupe/adapter/actors.hpp>
#include <troupe/base/text.hpp>
#include <troupe/client/blocking_client.hpp>
#include <troupe/patterns/task_pool.hpp>

namespace tasks = troupe::tasks;
using namespace std::chrono_literals;

struct arrived {};
TROUPE_SESSION_MESSAGE(arrived);

namespace {

constexpr const char* mount = "/tasks";
constexpr const char* usage = "usage: parcels HOST:PORT depot PARCELS\n"
                              "       parcels HOST:PORT centre NAME COURIERS MS [LOAD]\n";

// A centre is a pool of actors. The pool registers, reports, and survives a lost session.

struct delivery {
  std::string parcel;
  caf::response_promise answer;
};

caf::behavior courier(caf::event_based_actor* self, const std::string& centre,
                      std::chrono::milliseconds trip) {
  const auto current = std::make_shared<delivery>();
  return {[=](const tasks::work& parcel) {
            *current = {parcel.task, self->make_response_promise()};
            troupe::adapter::send_after(*self, trip, arrived{});
            return current->answer;
          },
          [=](arrived) {
            std::osyncstream{std::cout} << centre << " delivered " << current->parcel << std::endl;
            current->answer.deliver(tasks::work_result{.output = centre});
          }};
}

int run_centre(const std::string& server, const std::string& name, std::uint32_t couriers,
               std::chrono::milliseconds trip, std::uint32_t load) {
  caf::actor_system_config config;
  caf::actor_system system{config};
  tasks::spawn_pool(
      system, {server},
      {.worker = name, .size = couriers, .load = load, .session_timeout = 2s, .mount = mount,
       .jobs = {"parcels"}},
      [&] { return system.spawn(courier, name, trip); });
  system.await_all_actors_done();
  return 1;  // The pool ends only for an invalid option, which it logs.
}

// The depot is a plain thread. It sends the same kind of structs, and waits for each result.

template <class Request>
troupe::result_for<Request> call(troupe::blocking_client& client, const Request& request) {
  auto result = client.call(request);
  if (!result) throw std::runtime_error{to_string(result.error())};
  return *std::move(result);
}

void print_summary(const tasks::describe_run_result& run) {
  std::map<std::string, std::pair<int, int>> centres;
  for (const auto& parcel : run.tasks) {
    for (const auto& attempt : parcel.attempts) {
      auto& [delivered, lost] = centres[attempt.worker];
      ++(attempt.reason == "completed" ? delivered : lost);
    }
  }
  for (const auto& [name, parcels] : centres)
    std::cout << name << ": " << parcels.first << " delivered, " << parcels.second << " lost\n";
}

int run_depot(const std::string& server, std::uint32_t parcels) {
  troupe::blocking_client client{{.servers = {server}}};
  // A centre whose session has ended keeps its parcels for the grace period, in case it returns.
  tasks::job job{.name = "parcels", .worker_grace = 1s};
  for (std::uint32_t i = 0; i < parcels; ++i)
    job.tasks.push_back({.name = "p" + std::to_string(i), .priority = static_cast<int>(i % 3)});
  call(client, tasks::define_job{.job = job, .mount = mount});
  const auto started =
      call(client, tasks::start_run{.job = job.name, .key = "today", .mount = mount});
  std::cout << "started " << started.run << std::endl;

  for (;; std::this_thread::sleep_for(100ms)) {
    const auto run = call(client, tasks::describe_run{job.name, started.run, mount});
    if (!run.summary || run.summary->state == tasks::state::active) continue;
    std::cout << run.text;
    print_summary(run);
    return run.summary->state == tasks::state::succeeded ? 0 : 1;
  }
}

std::uint32_t number(const std::string& text) {
  if (const auto value = troupe::parse_number<std::uint32_t>(text)) return *value;
  throw std::invalid_argument{troupe::formatted("\"{}\" is not a whole number", text)};
}

}  // namespace

int main(int argc, char** argv) {
  const std::vector<std::string> words{argv + 1, argv + argc};
  try {
    if (words.size() == 3 && words[1] == "depot") return run_depot(words[0], number(words[2]));
    if ((words.size() == 5 || words.size() == 6) && words[1] == "centre") {
      return run_centre(words[0], words[2], number(words[3]), number(words[4]) * 1ms,
                        words.size() == 6 ? number(words[5]) : 0);
    }
  } catch (const std::exception& error) {
    std::cerr << "parcels: " << error.what() << '\n';
    return 1;
  }
  std::cerr << usage;
  return 2;
}
