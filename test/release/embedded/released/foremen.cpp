/// An application that takes a lock and runs jobs in its own actor system, beside others of its
/// kind. usage:
///     foremen NAME DEPLOYMENT.yaml [PATH=VALUE...]   with a server inside, until SIGTERM
///     foremen NAME --server HOST:PORT[,HOST:PORT...] with servers elsewhere, until all is done
#include <signal.h>
#include <unistd.h>

#include <iostream>
#include <memory>
#include <optional>
#include <string>

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <troupe/client/actor.hpp>
#include <troupe/embed/deployment.hpp>

#include "foreman.hpp"

namespace client = troupe::client;
namespace embed = troupe::embed;

namespace {

constexpr int jobs = 12;

sigset_t end_signals() {
  sigset_t set;
  ::sigemptyset(&set);
  ::sigaddset(&set, SIGINT);
  ::sigaddset(&set, SIGTERM);
  return set;
}

/// The part of this program that is the same for both.
void work(caf::actor_system& system, const std::string& name, client::settings how) {
  const client::remote servers{system, std::move(how)};
  system.spawn<foreman>(servers.coordinator(), servers.locks(), name, jobs);
  system.await_all_actors_done();
}

int with_a_server_inside(caf::actor_system& system, int argc, char** argv) {
  const auto ends = end_signals();
  ::pthread_sigmask(SIG_BLOCK, &ends, nullptr);  // also in all threads that start later
  embed::settings added;
  added.overrides.assign(argv + 3, argv + argc);
  embed::deployment troupe{system, embed::yaml::file(argv[2]), added};
  if (const auto problem = troupe.wait_ready()) {
    std::cerr << "foremen: " << problem->message << '\n';
    return 1;
  }
  client::settings how;
  for (const auto& one : troupe.status().get())
    for (const auto& [key, value] : one.facts)
      if (one.name == "native" && key == "port") how.servers = {"127.0.0.1:" + value};
  std::cout << "others may come to " << how.servers.at(0) << std::endl;
  work(system, argv[1], how);
  int number = 0;
  ::sigwait(&ends, &number);
  return troupe.stop().clean ? 0 : 1;
}

std::vector<std::string> split(const std::string& servers) {
  std::vector<std::string> all;
  for (std::size_t begin = 0; begin <= servers.size();) {
    const auto end = std::min(servers.find(',', begin), servers.size());
    all.push_back(servers.substr(begin, end - begin));
    begin = end + 1;
  }
  return all;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 3 || (argv[2] == std::string{"--server"} && argc != 4)) {
    std::cerr << "usage: foremen NAME DEPLOYMENT.yaml [PATH=VALUE...]\n"
                 "       foremen NAME --server HOST:PORT[,HOST:PORT...]\n";
    return 2;
  }
  caf::actor_system_config config;
  caf::actor_system system{config};
  try {
    if (argv[2] != std::string{"--server"}) return with_a_server_inside(system, argc, argv);
    client::settings how;
    how.servers = split(argv[3]);
    work(system, argv[1], how);
    return 0;
  } catch (const embed::invalid_deployment& mistakes) {
    std::cerr << mistakes.what();
    return 2;
  }
}
