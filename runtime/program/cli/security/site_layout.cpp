#include "runtime/program/cli/security/site_layout.hpp"

#include <algorithm>
#include <stdexcept>

#include <troupe/base/text.hpp>
#include <troupe/sdk/options.hpp>

#include "runtime/program/cli/security/authority.hpp"

namespace troupe::cli::security {
namespace {

constexpr const char* managed_mark = "# init";

using managed_values = std::map<std::string, std::string>;

/// A host name can resolve to either family, and `::` accepts both.
std::string listening_host(const std::string& host) {
  if (is_loopback_host(host)) return host == "localhost" ? "127.0.0.1" : host;
  return host.find_first_not_of("0123456789.") == std::string::npos ? "0.0.0.0" : "::";
}

std::string listen_value(const std::string& line, const std::string& host) {
  const auto port = line.substr(line.rfind(':') + 1);
  return '"' + endpoint_text(listening_host(host), port.substr(0, port.find_first_of("\"' #"))) +
         '"';
}

managed_values member_values(const site_layout& layout, int id) {
  const auto members = joined(layout.members, ", ", [](const auto& member) {
    return formatted("{}: \"{}\"", member.first, endpoint_text(member.second, "2888"));
  });
  auto allowed = '"' + layout.members.at(id) + '"';
  // The option takes no patterns. TLS and the login protect the API whatever the name is.
  for (const auto& alias : layout.aliases)
    allowed += formatted(", \"{}\"", alias.starts_with('*') ? "*" : alias);
  return {{"id", std::to_string(id)},
          {"members", formatted("{{ {} }}", members)},
          {"allowed_hosts", formatted("[ {} ]", allowed)}};
}

/// These options follow the line `members`, unless their value is empty.
managed_values optional_peer_values(const site_layout& layout) {
  const auto observers = joined(layout.observers, ", ");
  return {{"observers", observers.empty() ? "" : formatted("[ {} ]", observers)},
          {"next_secret_file", layout.has_next_secret ? "\"${file.dir}/peer-next.secret\"" : ""}};
}

std::string managed_lines(std::size_t indent, const managed_values& values) {
  std::string lines;
  for (const auto& [key, value] : values)
    if (!value.empty())
      lines += formatted("{}{}: {}  {}\n", std::string(indent, ' '), key, value, managed_mark);
  return lines;
}

}  // namespace

bool is_loopback_host(const std::string& host) { return sdk::is_loopback({host, 0}); }

std::string endpoint_text(const std::string& host, const std::string& port) {
  return (host.find(':') == std::string::npos ? host : '[' + host + ']') + ':' + port;
}

std::string deployment_template::for_member(const site_layout& layout, int id) const {
  auto values = member_values(layout, id);
  const auto optional = optional_peer_values(layout);
  std::string edited;
  for (const auto part : split(text, "\n")) {
    const std::string line{part};
    const auto indent = std::min(line.find_first_not_of(' '), line.size());
    const auto key = line.substr(indent, line.find(':') - indent);
    if (!line.substr(0, line.find_last_not_of(" \t\r") + 1).ends_with(managed_mark)) {
      if (optional.contains(key) && !optional.at(key).empty())
        throw std::invalid_argument(formatted("{} sets `{}` itself; remove that line", path, key));
      edited += line + '\n';
    } else if (key == "listen") {
      edited += managed_lines(indent, {{key, listen_value(line, layout.members.at(id))}});
    } else if (const auto value = values.extract(key)) {
      edited += managed_lines(indent, {{key, value.mapped()}});
      if (key == "members") edited += managed_lines(indent, optional);
    } else if (!optional.contains(key)) {
      edited += line + '\n';
    }
  }
  for (const char* const key : {"id", "members"})
    if (values.contains(key))
      throw std::invalid_argument(formatted(
          "{} needs one line `{}: ...` that ends with `# init`; restore that line", path, key));
  if (layout.has_next_secret && text.find("/peer.secret") == std::string::npos)
    throw std::invalid_argument(path + " does not use the site's peer.secret; see "
                                       "docs/operate/peers.md#security to rotate another one");
  edited.pop_back();
  return edited;
}

std::string deployment_template::fingerprint() const {
  return sha256_hex(for_member({.members = {{1, "localhost"}}}, 1));
}

}  // namespace troupe::cli::security
