#include "runtime/program/cli/security/init_security.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <ostream>
#include <sstream>
#include <stdexcept>

#include <nlohmann/json.hpp>

#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>
#include <troupe/config/diagnostic.hpp>

#include "runtime/program/cli/security/authority.hpp"
#include "runtime/program/cli/security/new_files.hpp"
#include "runtime/program/cli/shell_quote.hpp"

namespace troupe::cli::security {
namespace {

constexpr std::size_t max_name_bytes = 64;  // The limit of a common name in RFC 5280.
constexpr std::string_view name_characters =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-@";

/// What one run of the command creates and reports.
struct output {
  std::vector<new_file> files;
  std::vector<std::string> hosts;  ///< Of the server certificate, if there is one.
  std::string identity;            ///< Of the client certificate, or else the server's.
  std::vector<std::string> next_commands;
};

/// A name becomes a file name and a subject, and needs escaping in neither.
std::string subject_problem(const std::string& name) {
  if (!name.empty() && name.size() <= max_name_bytes && !name.starts_with('.') &&
      !name.starts_with('-') && name.find_first_not_of(name_characters) == std::string::npos)
    return {};
  return config::quoted(name) + " is not a valid name; use 1 to 64 characters from A-Z a-z 0-9 . _ "
                                "- @, and do not start with . or -";
}

std::string own_host_name() {
  std::array<char, 256> name{};
  return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

void add_pair(output& created, const std::string& name, const std::string& purpose,
              const key_pair& pair) {
  created.files.push_back({name + ".pem", purpose, pair.certificate, false});
  created.files.push_back({name + "-key.pem", "its private key", pair.key, true});
}

output new_deployment(const init_request& request, const std::filesystem::path& directory) {
  output created;
  created.hosts = server_hosts(own_host_name(), request.hosts);
  created.identity = "x509:CN=admin";
  const auto authority = new_authority();
  add_pair(created, "ca", "the certificate authority (CA)", authority);
  add_pair(created, "server", "the server certificate for " + joined(created.hosts, ", "),
           issue(authority, "server", created.hosts));
  add_pair(created, "admin", "the client certificate of x509:CN=admin", issue(authority, "admin"));
  created.files.push_back({"disk.key",
                           "the key that encrypts the data directory; keep a copy elsewhere",
                           random_hex_key() + "\n", true});
  created.files.push_back(
      {"peer.secret", "the secret of an ensemble's members", random_hex_key() + "\n", true});
  const auto variable = "TROUPE_SECURITY_DIR=" + shell_quote(directory.string());
  created.next_commands = {variable + " troupe run configs/secure.yaml",
                           variable + " troupe whoami"};
  return created;
}

std::string read_authority_file(const std::filesystem::path& file) {
  const std::ifstream input(file, std::ios::binary);
  if (!input)
    throw std::invalid_argument(
        formatted("cannot read {}: {}; name a directory that `troupe init-security DIR` has "
                  "filled, and check the permissions",
                  file.string(), std::strerror(errno)));
  std::ostringstream contents;
  contents << input.rdbuf();
  return contents.str();
}

output further_certificate(const init_request& request, const std::filesystem::path& directory) {
  const auto name = request.client.value_or(request.server.value_or(""));
  const key_pair authority{read_authority_file(directory / "ca.pem"),
                           read_authority_file(directory / "ca-key.pem")};
  output created;
  created.identity = "x509:CN=" + name;
  if (request.server) created.hosts = server_hosts(name, request.hosts);
  try {
    add_pair(created, name,
             request.server ? "the server certificate for " + joined(created.hosts, ", ")
                            : "the client certificate of " + created.identity,
             issue(authority, name, created.hosts));
  } catch (const std::invalid_argument& problem) {
    throw std::invalid_argument(
        formatted("ca.pem and ca-key.pem in {} cannot issue a certificate: {}", directory.string(),
                  problem.what()));
  }
  const auto file = [&](const std::string& base) { return shell_quote(directory / base); };
  if (request.server)
    created.next_commands = {
        formatted("scp {} HOST:SECURITY_DIR/server-key.pem", file(name + "-key.pem")),
        formatted("scp {} HOST:SECURITY_DIR/server.pem", file(name + ".pem"))};
  else
    created.next_commands = {
        formatted("troupe --tls-ca {} --tls-certificate {} --tls-key {} whoami", file("ca.pem"),
                  file(name + ".pem"), file(name + "-key.pem"))};
  return created;
}

void print_output(const output& created, const std::filesystem::path& directory, printer& show) {
  std::vector<std::string> names;
  table_rows rows;
  for (const auto& file : created.files) {
    names.push_back(file.name);
    rows.push_back({"", file.name, file.purpose});
  }
  auto text = formatted("Created in {}:\n{}Next:\n", directory.string(), aligned_table({}, rows));
  for (const auto& command : created.next_commands)
    text += formatted("  {}\n", command);
  const nlohmann::ordered_json object{{"directory", directory.string()},
                                      {"files", names},
                                      {"hosts", created.hosts},
                                      {"identity", created.identity},
                                      {"next", created.next_commands}};
  show.record(object.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace), text);
}

}  // namespace

std::string host_problem(const std::string& host) {
  if (is_certificate_host(host)) return {};
  return config::quoted(host) + " is not a host name or an IP address; write one such as "
                                "a.example.com, 10.0.0.5 or fd00::5, without a port";
}

std::vector<std::string> server_hosts(const std::string& name, std::vector<std::string> further) {
  std::vector<std::string> hosts{"localhost", "127.0.0.1", "::1"};
  further.insert(further.begin(), name);
  for (const auto& host : further)
    if (is_certificate_host(host) && std::ranges::find(hosts, host) == hosts.end())
      hosts.push_back(host);
  return hosts;
}

command_spec& declare_init_security(command_spec& program, init_request& request) {
  auto& command = *program.add_subcommand(
      "init-security", "Create the certificates and keys for configs/secure.yaml");
  command.example("init-security keys --host db-1.example.com");
  command.example("init-security keys --issue-client ann");
  command
      .add_option("DIR", request.directory,
                  "The directory for the files; no existing file is overwritten")
      ->local_path()
      ->required()
      ->check([](const std::string& word) {
        return word.empty() ? "the name is empty; name a directory" : "";
      });
  auto* const host =
      command
          .add_option("--host", request.hosts,
                      "A further name or IP address for the server certificate; may be repeated")
          ->type_name("NAME")
          ->check(host_problem);
  auto* const server =
      command
          .add_option("--issue-server", request.server,
                      "Only issue a certificate for the server NAME from the CA in DIR")
          ->type_name("NAME")
          ->check(subject_problem);
  command
      .add_option("--issue-client", request.client,
                  "Only issue a client certificate for x509:CN=NAME from the CA in DIR")
      ->type_name("NAME")
      ->check(subject_problem)
      ->excludes(host)
      ->excludes(server);
  return command;
}

int init_security(const init_request& request, standalone_workplace& at) {
  const auto directory = std::filesystem::absolute(request.directory);
  const bool has_authority = request.client || request.server;
  const char* advice = "";
  try {
    const auto created = has_authority ? further_certificate(request, directory)
                                       : new_deployment(request, directory);
    advice = has_authority ? "; nothing was changed. Move it away, or choose another name"
                           : "; nothing was changed. Name a new directory, or add a certificate "
                             "with --issue-client or --issue-server";
    create_files(directory, created.files);
    print_output(created, directory, at.show);
    return exit_ok;
  } catch (const std::invalid_argument& problem) {
    at.err << "troupe init-security: " << problem.what() << advice << '\n';
    return exit_usage;
  }
}

}  // namespace troupe::cli::security
