#include "runtime/program/cli/port_conflict.hpp"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <memory>
#include <string>

#include <troupe/base/text.hpp>
#include <troupe/sdk/replace_file.hpp>

#include "runtime/server/offline/new_directory.hpp"

namespace troupe::cli {
namespace {

/// Holds the port in decimal. The Debian package's postinst writes this file too.
constexpr const char* conflict_file = "port-conflict";

bool is_known_missing(const std::filesystem::path& path) {
  std::error_code error;
  return std::filesystem::status(path, error).type() == std::filesystem::file_type::not_found;
}

bool is_first_start(const compose::plan& deployment) {
  const auto is_log = [](const auto& component) { return component.type->name == "storage.wal"; };
  return std::ranges::any_of(deployment.components, is_log) &&
         !offline::has_identity(offline::system_machine(), deployment.data_dir);
}

sdk::io_status record_conflict(const std::string& data_dir, std::uint16_t port) {
  const auto disk = offline::system_machine().directory(data_dir);
  if (auto bad = disk->make_directory("")) return bad;
  return sdk::replace_file(*disk, conflict_file, std::to_string(port) + '\n');
}

std::string conflict_advice(const std::string& record) {
  return ". This server has no data, so the other server's clients would find an empty tree. To "
         "replace a ZooKeeper, start with `troupe migrate --check ZOO_CFG`. To run beside it, "
         "choose another port with the option `listen`. To serve an empty tree on this port, free "
         "the port and delete " +
         record;
}

}  // namespace

bool is_port_in_use(const sdk::address& address) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const auto port = std::to_string(address.port);
  if (::getaddrinfo(address.host.c_str(), port.c_str(), &hints, &found) != 0) return false;
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> resolved{found, ::freeaddrinfo};
  for (const auto* next = found; next != nullptr; next = next->ai_next) {
    const int probe = ::socket(next->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (probe < 0) continue;
    const int on = 1;  // As for a listener, closed connections do not count.
    ::setsockopt(probe, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    const bool in_use = ::bind(probe, next->ai_addr, next->ai_addrlen) != 0 && errno == EADDRINUSE;
    ::close(probe);
    if (in_use) return true;
  }
  return false;
}

std::optional<failure> check_port_conflict(const compose::plan& deployment) {
  if (!is_first_start(deployment)) return std::nullopt;
  const bool imports = !deployment.zookeeper_data_dir.empty() &&
                       !is_known_missing(deployment.zookeeper_data_dir + "/version-2");
  const auto record = (std::filesystem::absolute(deployment.data_dir) / conflict_file).string();
  int recorded_port = 0;
  std::ifstream{record} >> recorded_port;
  for (const auto& component : deployment.components) {
    if (component.type->name != "gateway.zookeeper") continue;
    const auto& address = component.options.address("listen");
    if (address.port == 0) continue;
    const auto problem =
        formatted("{} cannot listen on {}: ", component.name, sdk::to_string(address));
    if (is_port_in_use(address)) {
      const auto in_use = problem + "Address already in use";
      if (imports)
        return failure{in_use + ". Nothing was imported; stop ZooKeeper and any other program on "
                                "this port, then start Troupe again"};
      const auto bad = record_conflict(deployment.data_dir, address.port);
      return failure{in_use + conflict_advice(record) +
                     (bad ? ". That file could not be written, so the next start does not remember "
                            "this conflict: " +
                                bad->message
                          : "")};
    }
    if (!imports && address.port == recorded_port)
      return failure{formatted("{}another server has used this port before{}", problem,
                               conflict_advice(record))};
  }
  return std::nullopt;
}

}  // namespace troupe::cli
