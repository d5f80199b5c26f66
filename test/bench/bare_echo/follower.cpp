/// bare_follower PORT LOG: syncs the log that bare_epoll sends, and acknowledges it.

#include <unistd.h>

#include <exception>
#include <iostream>
#include <string>
#include <vector>

#include "log_file.hpp"
#include "replication.hpp"

namespace {

/// Everything that has arrived shares one sync. Returns when the leader disconnects.
void follow(int leader, bare::log_file& log) {
  std::vector<char> buffer(std::size_t{4} << 20);
  std::string batch;
  std::uint64_t synced = 0;
  for (;;) {
    const auto received = ::recv(leader, buffer.data(), buffer.size(), 0);
    if (received <= 0) return;
    batch.assign(buffer.data(), static_cast<std::size_t>(received));
    synced += batch.size();
    log.append(batch);
    if (::send(leader, &synced, sizeof synced, MSG_NOSIGNAL) < 0) return;
  }
}

[[noreturn]] void serve(int port, const char* log_path) {
  bare::log_file log{log_path};
  const int listener = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int on = 1;
  ::setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  const auto address = bare::loopback(port);
  bare::require(::bind(listener, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0,
                "cannot bind");
  bare::require(::listen(listener, 4) == 0, "cannot listen");
  for (;;) {
    const int leader = ::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC);
    bare::require(leader >= 0, "cannot accept");
    bare::disable_nagle(leader);
    follow(leader, log);
    ::close(leader);
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) {
    std::cerr << "usage: bare_follower PORT LOG\n";
    return 2;
  }
  try {
    serve(std::stoi(argv[1]), argv[2]);
  } catch (const std::exception& error) {
    std::cerr << "bare_follower: " << error.what() << "\n";
    return 1;
  }
}
