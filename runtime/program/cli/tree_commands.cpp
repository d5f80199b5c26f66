#include <algorithm>
#include <ostream>
#include <utility>

#include <unistd.h>

#include <troupe/base/text.hpp>

#include "runtime/program/cli/commands.hpp"
#include "runtime/program/cli/default_servers.hpp"
#include "runtime/program/commands/invocation.hpp"

namespace troupe::cli {
namespace {

constexpr double default_timeout_s = 10;

connect_request connection_of(const tree_request& request, const surroundings& around) {
  connect_request wish;
  auto servers = request.servers;
  if (servers.empty()) servers = around.variables("TROUPE_SERVER").value_or("");
  if (servers.empty()) servers = security::site_servers(around.variables);
  wish.servers_are_default = servers.empty();
  if (servers.empty()) servers = default_server;
  for (const auto server : split(servers, ","))
    if (!server.empty()) wish.servers.emplace_back(server);
  this_invocation().has_timeout_option = request.timeout_s > 0;
  const auto timeout_s = request.timeout_s > 0 ? request.timeout_s : default_timeout_s;
  wish.timeout = milliseconds{static_cast<std::int64_t>(timeout_s * 1000)};
  auto logins = request.identities;
  // Unlike a command line, the environment is hidden from other users.
  if (auto login = around.variables("TROUPE_AUTH").value_or(""); logins.empty() && !login.empty()) {
    if (login.find(':') == std::string::npos)
      throw usage_error("troupe: TROUPE_AUTH must be SCHEME:SECRET, such as digest:USER:PASSWORD; "
                        "put a token in TROUPE_AUTH_TOKEN");
    logins.push_back(std::move(login));
  }
  for (const auto& one : logins) {
    const auto colon = std::min(one.find(':'), one.size());
    wish.identities.emplace_back(one.substr(0, colon), one.substr(std::min(colon + 1, one.size())));
  }
  const auto token = security::resolve_token(request.token_file, around.variables);
  if (!token.value.empty()) wish.identities.emplace_back("token", token.value);
  wish.token_file = token.file;
  const bool has_token = !token.value.empty() || !token.file.empty();
  wish.tls = security::resolve_tls(request.tls, has_token, around.variables);
  this_invocation().has_implicit_certificate =
      wish.tls && !wish.tls->certificate.empty() && request.tls.files.certificate.empty() &&
      around.variables("TROUPE_TLS_CERTIFICATE").value_or("").empty();
  return wish;
}

connect_request connection_to(const std::string& servers, tree_request request,
                              const surroundings& around) {
  if (!servers.empty()) request.servers = servers;
  return connection_of(request, around);
}

/// Runs `work` with the printer that the request selects, and reports connection errors.
int with_printer(const tree_request& request, const surroundings& around,
                 const std::function<int(printer&)>& work) {
  const bool is_terminal = ::isatty(STDOUT_FILENO) != 0;
  const bool allows_colour = around.variables("NO_COLOR").value_or("").empty() &&
                             around.variables("TERM").value_or("dumb") != "dumb";
  text_printer text{around.out, is_terminal, is_terminal && allows_colour};
  json_printer json{around.out};
  this_invocation().prints_json = request.json;
  printer& show = request.json ? static_cast<printer&>(json) : text;
  try {
    return work(show);
  } catch (const not_admitted& problem) {
    around.err << "troupe: " << problem.what() << '\n';
    return exit_refused;
  } catch (const not_connected& problem) {
    around.err << "troupe: " << problem.what() << '\n';
    return exit_unreachable;
  }
}

}  // namespace

int work_on_tree(const tree_request& request, const job& wanted, const surroundings& around) {
  return with_printer(request, around, [&](printer& show) {
    const auto with = around.connect(connection_of(request, around));
    workplace here{*with, show, around.err};
    try {
      return wanted(here);
    } catch (const not_connected&) {
      with->throw_if_rejected();
      throw;
    }
  });
}

int show_status(const tree_request& request, const surroundings& around) {
  return with_printer(request, around, [&](printer& show) -> int {
    auto connection = connection_of(request, around);
    // Scripts use this command to wait for a server, so it keeps trying until its timeout.
    connection.on_not_serving = [&](const std::string& awaited) {
      around.err << "troupe: the server waits for " << awaited << "; retrying until --timeout\n";
    };
    try {
      show.pairs(around.connect(connection)->server_facts());
    } catch (const not_serving& problem) {
      show.pairs(problem.server_facts);
      throw;
    }
    return exit_ok;
  });
}

int work_standalone(const tree_request& request, const standalone_job& wanted,
                    const surroundings& around) {
  return with_printer(request, around, [&](printer& show) {
    standalone_workplace here{[&] { return settings_of(connection_of(request, around)); }, show,
                              around.err};
    return wanted(here);
  });
}

int be_shell(const tree_request& request, const std::vector<command_module>& modules,
             bool keeps_going, const surroundings& around) {
  if (!around.lines) return exit_ok;
  this_invocation().is_shell = true;
  return with_printer(request, around, [&](printer& show) {
    const auto begin = [&](const std::string& servers) {
      return around.connect(connection_to(servers, request, around));
    };
    shell commands{begin, show, around.out, around.err};
    commands.add_modules(modules, [&](const std::string& servers) {
      return settings_of(connection_to(servers, request, around));
    });
    return commands.run(around.lines(commands), keeps_going || ::isatty(STDIN_FILENO) != 0);
  });
}

}  // namespace troupe::cli
