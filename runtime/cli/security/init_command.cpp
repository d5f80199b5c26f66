#include "runtime/cli/security/init_command.hpp"

#include <memory>
#include <ostream>
#include <stdexcept>

#include <nlohmann/json.hpp>

#include <troupe/config/diagnostic.hpp>

#include "runtime/cli/security/init_security.hpp"
#include "runtime/cli/security/site.hpp"
#include "runtime/cli/shell_quote.hpp"

namespace troupe::cli::security {
namespace {

struct site_request {
  std::string directory;
  std::optional<std::string> members;
  std::vector<std::string> aliases;
};

/// The steps that remain after the command, as text and as a list of commands.
class site_steps {
public:
  site_steps(const std::filesystem::path& directory, const site_plan& plan)
      : directory_(directory) {
    // scp would take such a path for an option or for a remote one.
    if (directory.native().starts_with('-') ||
        directory.begin()->native().find(':') != std::string::npos)
      directory_ = "." / directory;
    if (plan.earlier.empty())
      start(plan);
    else
      update(plan);
  }

  std::string text;
  std::vector<std::string> commands;

private:
  void heading(const std::string& words) { text += '\n' + words + ":\n"; }
  void command(const std::string& line) {
    commands.push_back(line);
    text += "  " + line + '\n';
  }
  static std::string bracketed(const std::string& host) {
    return host.find(':') == std::string::npos ? host : '[' + host + ']';
  }
  void install(const std::string& host) {
    if (is_loopback_host(host))
      return command("troupe run " + shell_quote(directory_ / host / "troupe.yaml") + " &");
    command("scp -r " + shell_quote(directory_ / host) + ' ' + shell_quote(bracketed(host) + ':'));
    command("ssh -t " + host + " sudo sh " + host + "/install.sh");
  }
  void log_in() {
    const auto login = std::filesystem::absolute(directory_ / "admin").lexically_normal();
    command("export TROUPE_SECURITY_DIR=" + shell_quote(login));
  }

  void start(const site_plan& plan) {
    text += "Keep a private copy of " + directory_.string() +
            ": without its disk.key, neither the data nor a backup can be read.\n";
    heading("Start the members. They elect a leader once all of them run");
    for (const auto& [id, host] : plan.members)
      install(host);
    if (!is_loopback_host(plan.members.begin()->second))
      text += "With the archive instead of the package, add its program: install.sh "
              "/opt/troupe/bin/troupe\n";
    heading("Log in, and check the ensemble");
    log_in();
    command("troupe doctor");
    text += "\nThen set up teams, backups and alerts: see docs/operate/production.md.\n";
  }

  void update(const site_plan& plan) {
    for (const auto& [id, host] : plan.members) {
      if (plan.earlier.contains(id)) continue;
      const auto number = std::to_string(id);
      heading("Add member " + number + " to the running ensemble");
      log_in();
      command("troupe member add " + number + ' ' + shell_quote(bracketed(host) + ":2888"));
      install(host);
      command("troupe member promote " + number);
    }
    if (is_loopback_host(plan.members.begin()->second)) return;  // They run in place.
    heading("Update the members, which keep running");
    for (const auto& [id, host] : plan.members)
      if (plan.earlier.contains(id)) install(host);
    text += "Also replace every copy of " + (directory_ / "admin").string() + ".\n";
  }

  std::filesystem::path directory_;
};

void print_site(const std::filesystem::path& directory, const site_plan& plan,
                standalone_workplace& at) {
  std::string text = (plan.earlier.empty() ? "Created " : "Updated ") + directory.string() +
                     "; the certificates are valid until " + plan.expires + ".\n";
  auto members = nlohmann::ordered_json::array();
  for (const auto& [id, host] : plan.members) {
    members.push_back({{"id", id}, {"host", host}});
    text += "  " + (directory / host).string() + ": member " + std::to_string(id) + '\n';
  }
  text += "  " + (directory / "admin").string() + ": the administrator's login\n";
  const site_steps steps{directory, plan};
  const nlohmann::ordered_json object{{"directory", std::filesystem::absolute(directory).string()},
                                      {"members", members},
                                      {"expires", plan.expires},
                                      {"next", steps.commands}};
  at.show.record(object.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace),
                 text + steps.text);
  if (plan.members.size() < 3)
    at.err << "troupe init: warning: the ensemble stops when one member fails; three members "
              "survive that\n";
}

int init_site(const site_request& request, standalone_workplace& at) {
  const std::filesystem::path directory = request.directory;
  try {
    std::vector<std::string> members;
    if (request.members)
      members = parse_member_hosts(*request.members);
    else if (!std::filesystem::exists(directory / site_record))
      throw std::invalid_argument(config::quoted(request.directory) +
                                  " has no members yet; name them, as in --members db-1,db-2,db-3");
    const auto lock = lock_directory(directory);
    const auto plan = plan_site(directory, members, request.aliases);
    for (const auto& file : plan.files)
      replace_file(directory, file);
    print_site(directory, plan, at);
    return exit_ok;
  } catch (const std::invalid_argument& problem) {
    at.err << "troupe init: " << problem.what() << '\n';
    return exit_usage;
  }
}

}  // namespace

void declare_init(command_spec& program, const take_standalone_job& run) {
  if (program.find_subcommand("init") != nullptr) return;
  const auto request = std::make_shared<site_request>();
  auto& command = *program.add_subcommand(
      "init", "Create the deployment files, certificates and keys of a secure ensemble");
  command.example("init site --members db-1,db-2,db-3");
  command.example("init site");
  command.footer("A later call renews all certificates, and adds the new hosts of --members. It "
                 "overwrites no secret, and keeps your edits of the deployment files.");
  command
      .add_option(
          "DIR", request->directory,
          "The directory for the CA, the members' directories and the administrator's login")
      ->required()
      ->check([](const std::string& word) {
        return word.empty() ? "the name is empty; name a directory" : "";
      });
  command
      .add_option("--members", request->members,
                  "The host names or IP addresses of all members, separated by commas (default: "
                  "those of the previous call)")
      ->type_name("HOSTS");
  command
      .add_option("--host", request->aliases,
                  "A further name or IP address by which clients reach the members, such as a "
                  "load balancer's; may be repeated (default: those of the previous call)")
      ->type_name("NAME")
      ->check(host_problem);
  command.callback([request, run] {
    run([request](standalone_workplace& at) { return init_site(*request, at); });
  });
}

}  // namespace troupe::cli::security
