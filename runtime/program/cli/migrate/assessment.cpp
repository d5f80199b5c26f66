#include "runtime/program/cli/migrate/assessment.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <filesystem>
#include <string>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/config/diagnostic.hpp>
#include <troupe/config/scalars.hpp>
#include <troupe/sdk/tls_options.hpp>

#include "runtime/program/cli/migrate/data_findings.hpp"
#include "runtime/program/cli/migration.hpp"
#include "runtime/program/cli/port_conflict.hpp"
#include "runtime/server/offline/import_notes.hpp"
#include "runtime/server/offline/new_directory.hpp"
#include "runtime/server/offline/zookeeper/byte_source.hpp"

namespace troupe::cli::migrate {
namespace {

constexpr const char* log_dir_advice =
    "set dataDir and dataLogDir in zoo.cfg to the directories that ZooKeeper writes to";

std::string process_name(const running_jvm& jvm) { return formatted("process {}", jvm.pid); }

const std::string& log_dir_of(const compose::plan& deployment) {
  return deployment.zookeeper_log_dir.empty() ? deployment.zookeeper_data_dir
                                              : deployment.zookeeper_log_dir;
}

bool belongs_to(const std::filesystem::path& file, uid_t user) {
  struct ::stat status{};
  return ::stat(file.c_str(), &status) == 0 && status.st_uid == user;
}

void check_open_log(const compose::plan& deployment, const running_jvm& jvm, assessment& result) {
  std::error_code missing;
  if (jvm.log_dir.empty() ||
      std::filesystem::equivalent(jvm.log_dir, log_dir_of(deployment), missing))
    return;
  result.findings.push_back({severity::error, "wrong_log_dir",
                             formatted("{} writes its log below {}, but the import would read {}",
                                       process_name(jvm), jvm.log_dir, log_dir_of(deployment)),
                             formatted("set dataLogDir={} in zoo.cfg", jvm.log_dir)});
}

void query_client_port(const compose::plan& deployment, assessment& result) {
  const auto& options = deployment.find("clients")->options;
  const auto answer = sdk::tls_options::of(options).mode == sdk::tls_mode::required
                          ? failure{"the only client port needs TLS"}
                          : query_server(options.address("listen"));
  if (answer) {
    result.live = *answer;
    return;
  }
  result.findings.push_back(
      {severity::warning, "zxid_not_compared",
       "the files were not compared with a running server: " + answer.error().message,
       "make sure that ZooKeeper's last zxid is not above the last zxid of the files"});
}

void check_mode(const compose::plan& deployment, assessment& result) {
  if (!result.live || result.live->mode == "standalone" || deployment.find("peers") != nullptr)
    return;
  result.findings.push_back({severity::error, "ensemble_member",
                             formatted("ZooKeeper is a member of an ensemble (mode: {}), but this "
                                       "zoo.cfg describes a single server",
                                       result.live->mode),
                             "add the ensemble's server.N lines to zoo.cfg"});
}

/// Returns whether a start would skip the import.
bool check_earlier_import(const compose::plan& deployment, const std::string& earlier_dir,
                          assessment& result) {
  const auto holds_data = [](const std::string& directory) {
    return offline::has_identity(offline::system_machine(), directory);
  };
  const auto& directory = holds_data(deployment.data_dir) ? deployment.data_dir : earlier_dir;
  if (!holds_data(directory)) return false;
  result.imported_dir = directory;
  const auto message = directory + " already holds Troupe's data, so a start imports nothing";
  std::error_code ignored;
  if (holds_data(earlier_dir) && !std::filesystem::equivalent(directory, earlier_dir, ignored)) {
    result.findings.push_back(
        {severity::error, "already_imported",
         formatted("both {} and {} hold Troupe's data", directory, earlier_dir),
         "compare them with `troupe inspect`, and move the outdated directory away"});
  } else if (result.jvm) {
    result.findings.push_back(
        {severity::error, "already_imported", message + ", although ZooKeeper is running",
         "if ZooKeeper has the data that you want to keep, move that directory away on every "
         "member, and run this command again"});
  } else {
    result.findings.push_back(
        {severity::warning, "already_imported", message,
         "keep that directory. But if you have gone back to ZooKeeper and want its data, move the "
         "directory away on every member, and run this command again"});
  }
  return true;
}

/// Asks for the verdict that the first start would get, so that no refusal waits for the switch.
void check_first_start(const compose::plan& deployment, assessment& result) {
  namespace zookeeper = offline::zookeeper;
  const auto options = import_options_of(deployment);
  if (!options) return;  // The rehearsal reports this.
  history_verdict verdict;
  try {
    const auto files =
        zookeeper::find_data_files(options->zookeeper_data_dir, options->zookeeper_log_dir);
    verdict = judge_history(zookeeper::examine_migration(*options, files));
  } catch (const zookeeper::read_error& problem) {
    verdict = {history_action::refuse, {}, problem.what()};
  }
  if (verdict.action != history_action::refuse) return;
  result.findings.push_back({severity::error, "start_refused",
                             "Troupe would refuse to start: " + verdict.reason,
                             "do not move a version-2 directory while ZooKeeper is running"});
}

/// ZooKeeper frees its own ports at the switch, but these two are new.
void check_new_ports(const compose::plan& deployment, assessment& result) {
  if (result.trial_has_ports) return;  // The steps stop the trial.
  for (const std::string name : {"native", "http"}) {
    const auto& address = deployment.find(name)->options.address("listen");
    if (address.port == 0 || !is_port_in_use(address)) continue;
    result.findings.push_back(
        {severity::error, "port_in_use",
         formatted("Troupe's component {} needs {}, which is in use", name,
                   sdk::to_string(address)),
         formatted("stop the program on that port, or add --set {}.listen=127.0.0.1:PORT", name)});
  }
}

/// No transaction has the zxid of an epoch's start, so the files need not reach it.
bool files_are_behind(const assessment& result) {
  if (!result.live || result.live->last.counter() == 0) return false;
  return !result.rehearsed || result.rehearsed->summary.last < result.live->last;
}

/// Returns false if an import would refuse the files.
bool rehearse(const compose::plan& deployment, assessment& result) {
  std::vector<finding> warnings;
  const offline::zookeeper::reporter report{[](const std::string&) {},
                                            [&](const std::string& text) {
                                              warnings.push_back({severity::warning,
                                                                  "import_warning", text,
                                                                  "this does not stop the import"});
                                            }};
  const auto options = import_options_of(deployment);
  // A follower can apply a transaction just before it logs it, so the files get a second chance.
  for (int attempt = 0; attempt < 2 && (attempt == 0 || files_are_behind(result)); ++attempt) {
    warnings.clear();
    auto outcome =
        options ? offline::zookeeper::rehearse_import(*options, report) : options.error();
    if (!outcome) {
      result.rehearsed.reset();
      result.findings.push_back(
          {severity::error, "import_refused", outcome.error().message,
           "if ZooKeeper is running, do not stop it: it may hold the only "
           "complete copy of the data. Make unreadable files readable. For corrupt or missing "
           "ones, see docs/start/migration.md#corrupt-or-incomplete-files"});
      return false;
    }
    result.rehearsed = std::move(*outcome);
  }
  result.findings.insert(result.findings.end(), warnings.begin(), warnings.end());
  return true;
}

void check_completeness(const compose::plan& deployment, assessment& result) {
  if (files_are_behind(result)) {
    result.findings.push_back(
        {severity::error, "files_behind",
         formatted("ZooKeeper is at zxid {}, but the files {}, so the import would lose writes",
                   to_string(result.live->last),
                   result.rehearsed ? "end at " + to_string(result.rehearsed->summary.last)
                                    : "hold no data"),
         log_dir_advice});
  } else if (!result.rehearsed) {
    result.findings.push_back(
        {severity::warning, "no_data",
         deployment.zookeeper_data_dir + " holds no ZooKeeper data, so there is nothing to import",
         formatted("if it should have data, {}", log_dir_advice)});
  }
}

/// The import reads the data and writes a snapshot, which the server then loads. Writing and
/// loading together take about as long as the rehearsal.
milliseconds estimate_pause(milliseconds rehearsal, bool is_ensemble) {
  using std::chrono::seconds;
  return std::chrono::ceil<seconds>(2 * rehearsal) + seconds{is_ensemble ? 1 : 0};
}

void check_pause(assessment& result) {
  const auto shortest = result.rehearsed->data.shortest_session_timeout;
  if (!shortest || result.pause < *shortest) return;
  result.findings.push_back(
      {severity::warning, "pause_exceeds_timeout",
       formatted("the switch pauses the service for about {}, which reaches the shortest session "
                 "timeout, {}; Troupe keeps the session, but a client such as Curator may abandon "
                 "it and its locks",
                 config::format_duration(result.pause), config::format_duration(*shortest)),
       "raise the timeout of those clients, or switch at a time when losing their locks is "
       "acceptable"});
}

}  // namespace

bool assessment::has_errors() const {
  return std::ranges::count(findings, severity::error, &finding::level) > 0;
}

void assess_process(const std::string& zoo_cfg, assessment& result) {
  auto jvms = find_jvms(zoo_cfg);
  if (jvms.empty()) {
    result.findings.push_back(
        {severity::warning, "jvm_not_found",
         formatted("no process that this user can inspect runs ZooKeeper with {}, so flags from a "
                   "systemd unit or a start script are unknown",
                   zoo_cfg),
         "run this command as root while ZooKeeper runs, or pass those flags in SERVER_JVMFLAGS"});
  } else if (jvms.size() > 1) {
    std::vector<std::string> pids(jvms.size());
    std::ranges::transform(jvms, pids.begin(), [](auto& jvm) { return std::to_string(jvm.pid); });
    result.findings.push_back(
        {severity::error, "several_jvms",
         formatted("the processes {} each run ZooKeeper with {}", config::all_of(pids), zoo_cfg),
         "find out which one is this server; each needs its own zoo.cfg"});
  } else {
    result.jvm = std::move(jvms.front());
    if (result.jvm->process.environment) return;
    result.findings.push_back(
        {severity::warning, "environment_unreadable",
         formatted("this user may not read the environment of {}, which can hold further flags",
                   process_name(*result.jvm)),
         "run this command as root, or as ZooKeeper's user"});
  }
}

/// Any user can start a process that looks like ZooKeeper, with flags that make it a super user.
void check_owner(const std::string& data_dir, const running_jvm& jvm, assessment& result) {
  const auto snapshots = data_dir + "/version-2";
  bool is_owner = jvm.user == 0 || belongs_to(snapshots, jvm.user);
  std::error_code error;
  for (std::filesystem::directory_iterator file{snapshots, error}, end;
       !is_owner && !error && file != end; file.increment(error))
    is_owner = belongs_to(file->path(), jvm.user);
  if (is_owner || error == std::errc::permission_denied) return;
  result.findings.push_back({severity::error, "foreign_process",
                             formatted("{} names this zoo.cfg, but its user {} owns nothing in {}, "
                                       "so its flags cannot be trusted",
                                       process_name(jvm), jvm.user, snapshots),
                             "check dataDir, and find out whether that process is your ZooKeeper"});
}

void assess_trial(const compose::plan& deployment, const std::optional<sdk::address>& http,
                  assessment& result) {
  const auto* peers = deployment.find("peers");
  // Only a running ensemble can have a trial.
  if (!http && (peers == nullptr || !result.jvm)) return;
  const auto address = http.value_or(sdk::address{"127.0.0.1", 2180});
  auto trial = query_trial(address);
  result.trial_has_ports = trial && address == deployment.find("http")->options.address("listen");
  const auto is_followed = [&](const auto& member) {
    return (trial->members + ' ').find(formatted("={} ", sdk::to_string(member.second))) !=
           std::string::npos;
  };
  if (trial && !trial->members.empty() &&
      (peers == nullptr || std::ranges::none_of(peers->options.addresses("members"), is_followed)))
    trial = failure{formatted("the trial at {} follows another ensemble", sdk::to_string(address))};
  if (!trial) {
    if (!http) return;
    result.findings.push_back({severity::error, "trial_not_found", trial.error().message,
                               "name the HTTP port that `troupe follow` has printed"});
    return;
  }
  result.trial = *trial;
  if (trial->mismatches > 0) {
    result.findings.push_back(
        {severity::error, "trial_mismatch",
         "the trial's tree has differed from ZooKeeper's digest, so one of the two has applied a "
         "transaction wrongly",
         "see docs/start/migration.md#a-mismatch"});
  } else if (!trial->serving) {
    result.findings.push_back({severity::warning, "trial_not_serving",
                               "the trial has no verified copy at the moment",
                               "`troupe status` says what it waits for"});
  }
}

void assess_data(const compose::plan& deployment, const std::string& earlier_dir,
                 assessment& result) {
  if (result.jvm) {
    check_owner(deployment.zookeeper_data_dir, *result.jvm, result);
    check_open_log(deployment, *result.jvm, result);
  }
  if (check_earlier_import(deployment, earlier_dir, result)) return;
  check_new_ports(deployment, result);
  query_client_port(deployment, result);
  check_mode(deployment, result);
  if (!rehearse(deployment, result)) return;
  check_first_start(deployment, result);
  check_completeness(deployment, result);
  if (!result.rehearsed) return;
  const auto& [summary, data, elapsed] = *result.rehearsed;
  const bool has_all_flags = result.jvm && result.jvm->process.environment;
  const auto mismatches = compare_data(data, summary.znodes, deployment, has_all_flags);
  result.findings.insert(result.findings.end(), mismatches.begin(), mismatches.end());
  result.pause = estimate_pause(elapsed, deployment.find("peers") != nullptr);
  check_pause(result);
}

}  // namespace troupe::cli::migrate
