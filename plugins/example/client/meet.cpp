/// Meets others at a barrier, and prints their names.
#include <cstdlib>
#include <iostream>
#include <string>

#include <troupe/client/blocking_client.hpp>
#include <troupe/recipes/barrier.hpp>

int main(int argc, char** argv) {
  if (argc != 4) {
    std::cerr << "usage: meet GROUP MEMBER SIZE\n";
    return 2;
  }
  const char* server = std::getenv("TROUPE_SERVER");
  troupe::blocking_client client{{.servers = {server != nullptr ? server : "127.0.0.1:2190"}}};
  const auto met = client.call(troupe::recipes::barrier::meet{
      .group = argv[1],
      .member = argv[2],
      .size = static_cast<std::uint32_t>(std::strtoul(argv[3], nullptr, 10)),
      .wait = std::chrono::seconds{20},
      .mount = "/barrier"});
  if (!met) {
    std::cerr << "meet: " << met.error().message << '\n';
    return 1;
  }
  for (const auto& member : met->members)
    std::cout << member << '\n';
}
