// usage: take_lock HOST:PORT
#include <iostream>

#include <troupe/client/blocking_client.hpp>
#include <troupe/recipes/lock.hpp>

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  troupe::blocking_client client{{.servers = {argv[1]}}};
  const auto held = client.call(troupe::locks::acquire{.locks = {{"/troupe/locks/stock"}}});
  if (!held) {
    std::cerr << to_string(held.error()) << '\n';
    return 1;
  }
  std::cout << "holds " << held->locks.front().path << '\n';
  return 0;
}
