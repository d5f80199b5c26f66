#include "runtime/program/cli/security/site_steps.hpp"

#include <utility>

#include <troupe/base/history_origin.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/ensemble_file.hpp>

#include "runtime/program/cli/shell_quote.hpp"
#include "runtime/server/offline/machine_ports.hpp"

namespace troupe::cli::security {
namespace {

class site_step_writer {
public:
  site_step_writer(const std::filesystem::path& directory, const site_plan& plan)
      : directory_(directory), plan_(plan), members_(plan.layout.members),
        runs_in_place_(is_loopback_host(members_.begin()->second)) {
    // scp would take such a path for an option or for a remote one.
    if (directory.native().starts_with('-') ||
        directory.begin()->native().find(':') != std::string::npos)
      directory_ = "." / directory;
  }

  site_steps write(const site_change& change) && {
    const bool is_new = plan_.earlier.members.empty();
    if (is_new)
      note(formatted("Keep a private copy of {}: without its disk.key, neither the data nor a "
                     "backup can be read.",
                     directory_.string()));
    if (change.restore)
      restore(*change.restore);
    else if (is_new)
      found();
    else
      update();
    if (plan_.layout.has_next_secret) {
      heading("Both peer secrets are valid now. Once all members are updated, retire the old one");
      command(formatted("troupe init {} --rotate peer-secret", shell_quote(directory_)));
    } else if (change.rotates_secret) {
      note("After this update, only the new peer secret is valid.");
    }
    return std::move(steps_);
  }

private:
  void note(const std::string& line) { steps_.text += line + '\n'; }
  void heading(const std::string& words) { note('\n' + words + ':'); }
  void command(const std::string& line) {
    steps_.commands.push_back(line);
    note("  " + line);
  }
  [[nodiscard]] std::string file(const std::string& host, const char* name) const {
    return shell_quote(directory_ / host / name);
  }
  void install(const std::string& host) {
    if (runs_in_place_) return command(formatted("troupe run {} &", file(host, "troupe.yaml")));
    command(formatted("scp -r {} {}", shell_quote(directory_ / host),
                      shell_quote(endpoint_text(host, ""))));
    command(formatted("ssh -t {} sudo sh {}/install.sh", host, host));
  }
  void log_in() {
    const auto login = std::filesystem::absolute(directory_ / "admin").lexically_normal();
    command("export TROUPE_SECURITY_DIR=" + shell_quote(login));
  }

  void start_all(const std::string& title) {
    heading(title);
    if (!plan_.founder.empty()) install(plan_.founder);
    for (const auto& [id, host] : members_)
      if (host != plan_.founder) install(host);
    if (!runs_in_place_)
      note("With the archive instead of the package, add its program: install.sh "
           "/opt/troupe/bin/troupe");
    heading("Log in, and check the ensemble");
    log_in();
    command("troupe doctor");
  }

  void found() {
    start_all("Start the members. They elect a leader once all of them run");
    note("\nThen set up teams, backups and alerts: see docs/operate/production.md.");
  }

  void restore(const site_restore& order) {
    note(formatted(
        "\nFirst stop every former member that still runs. {}{}, and the others copy its tree.",
        plan_.founder, order.survivor.empty() ? " restores the backup" : " keeps its data"));
    if (runs_in_place_) restore_in_place(order);
    start_all("Start the members in this order, and do not continue after an error");
    note("\nIf the addresses have changed, tell the clients: see docs/operate/disaster.md.");
  }

  /// Makes the former members stop when they reach the founder. install.sh chooses the same id.
  [[nodiscard]] std::string supersede_option(const site_restore& order) const {
    const auto data = offline::system_machine().directory(directory_ / plan_.founder / "data");
    const auto tag = sdk::read_ensemble_file(*data);
    const auto id =
        tag && *tag && (*tag)->id != trial_ensemble ? ensemble_id_text((*tag)->id) : order.ensemble;
    return id.empty() ? "" : " --supersede " + id;
  }

  void restore_in_place(const site_restore& order) {
    heading("Replace the data");
    const auto& founder = plan_.founder;
    command(formatted("troupe backup restore {} --config {}{}{}",
                      order.survivor.empty() ? file(founder, site_backup) + " --replace"
                                             : "--from-data-dir " + file(founder, "data"),
                      file(founder, "troupe.yaml"), plan_.restore_options,
                      supersede_option(order)));
    for (const auto& [id, host] : members_)
      if (host != founder && std::filesystem::exists(directory_ / host / "data"))
        command(
            formatted("mv -T --backup=numbered {} {}", file(host, "data"), file(host, "data.old")));
  }

  void change_member(int id, const std::string& host) {
    const bool is_new = !plan_.earlier.members.contains(id);
    const bool observes = plan_.layout.observers.contains(id);
    if (!is_new && observes == plan_.earlier.observers.contains(id)) return;
    const auto number = std::to_string(id);
    heading(is_new ? formatted("Add member {} to the running ensemble", number)
                   : formatted("Make member {}{}", number, observes ? " an observer" : " a voter"));
    log_in();
    if (!is_new && observes) command("troupe member remove " + number);
    if (is_new || observes)
      command(
          formatted("troupe member add {} {}", number, shell_quote(endpoint_text(host, "2888"))));
    if (is_new) install(host);
    if (!observes) command("troupe member promote " + number);
  }

  void update() {
    // The new voters come first, because the ensemble needs voters throughout.
    for (const bool observes : {false, true}) {
      for (const auto& [id, host] : members_)
        if (plan_.layout.observers.contains(id) == observes) change_member(id, host);
    }
    heading("Update the members, which keep running");
    if (runs_in_place_) log_in();
    for (const auto& [id, host] : members_) {
      if (!plan_.earlier.members.contains(id)) continue;
      if (runs_in_place_)
        command("troupe reload --server " + shell_quote(endpoint_text(host, "2190")));
      else
        install(host);
    }
    note(formatted("Also replace every copy of {}.", (directory_ / "admin").string()));
  }

  std::filesystem::path directory_;
  const site_plan& plan_;
  const std::map<int, std::string>& members_;
  const bool runs_in_place_;  ///< The members run from their directories, without install.sh.
  site_steps steps_;
};

}  // namespace

site_steps steps_after_init(const std::filesystem::path& directory, const site_change& change,
                            const site_plan& plan) {
  return site_step_writer{directory, plan}.write(change);
}

}  // namespace troupe::cli::security
