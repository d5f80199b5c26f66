#include "runtime/client/cpp/address_advice.hpp"

#include <troupe/base/text.hpp>

#include "runtime/client/cpp/host_name.hpp"

namespace troupe::client {

std::string native_port_advice(const std::string& server) {
  const std::string host{host_name_of(server)};
  const bool is_local = host == "127.0.0.1" || host == "localhost";
  return formatted("; use the native port (`gateway.rpc`), by default {}:2190{}",
                   host.find(':') == std::string::npos ? host : "[" + host + "]",
                   is_local ? " (2191 in a local ensemble)" : "");
}

std::string explain_url(const std::string& server) {
  const auto scheme_end = server.find("://");
  if (scheme_end == std::string::npos || server.starts_with("unix")) return {};
  const auto rest = server.substr(scheme_end + 3);
  return "a server is HOST:PORT, not a URL" + native_port_advice(rest.substr(0, rest.find('/')));
}

}  // namespace troupe::client
