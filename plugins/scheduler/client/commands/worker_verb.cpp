#include "client/commands/worker_verb.hpp"

#include <pwd.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <ostream>
#include <random>
#include <sstream>
#include <stdexcept>

#include <kj/async-io.h>
#include <kj/async-unix.h>

#include <troupe/base/text.hpp>
#include <troupe/client/recipe.hpp>
#include <troupe/client/unfiltered_network.hpp>
#include <troupe/commands/connecting.hpp>
#include <troupe/commands/reconnector.hpp>
#include <troupe/commands/shutdown_signals.hpp>
#include <troupe/config/diagnostic.hpp>

#include "client/commands/account_label.hpp"
#include "client/commands/task_environment.hpp"
#include "client/commands/task_names.hpp"
#include "client/commands/worker_output.hpp"
#include "client/worker/process_launcher.hpp"
#include "client/worker/secret_files.hpp"
#include "client/worker/takeover_key.hpp"
#include "client/worker/task_directory.hpp"
#include "client/worker/worker.hpp"
#include "core/znodes/text.hpp"

namespace troupe::cli {
namespace {

namespace workers = scheduler::worker;

struct worker_options {
  bool shell = false;
  bool has_timeout = false;  ///< The global option `--timeout` is given.
  std::vector<std::string> program, labels, resources, jobs, allowed_env;
  std::string name, mount, log_directory, secrets_directory;
  std::uint32_t slots = 1, load = 0;
  std::int64_t log_limit = -1;
  double kill_after_s = 10, max_outage_s = unlimited_outage;
};

std::vector<std::string> split_at(char separator, const std::string& text) {
  std::vector<std::string> parts;
  std::istringstream stream{text};
  for (std::string part; std::getline(stream, part, separator);)
    parts.push_back(part);
  return parts;
}

/// Splits the values of an option at commas. An empty value, as of an unset variable, stays an
/// item, so that it is refused.
std::vector<std::string> listed_items(const std::vector<std::string>& lists) {
  std::vector<std::string> items;
  for (const auto& list : lists)
    for (auto& item : list.empty() ? std::vector{list} : split_at(',', list))
      items.push_back(std::move(item));
  return items;
}

void require_name(const std::string& option, const std::string& word) {
  if (!scheduler::is_name(word))
    throw usage_error(option,
                      config::quoted(word) +
                          " is not a name; write 1 to 64 of the characters a-z, A-Z, 0-9, _ and -");
}

/// The prefix, the host's name and the process id, so that workers do not collide.
std::string default_worker_name(const std::string& prefix = {}) {
  std::array<char, 256> host{};
  ::gethostname(host.data(), host.size() - 1);
  auto name = (prefix + std::string{host.data()}.substr(0, 48)).substr(0, 56);
  std::replace_if(
      name.begin(), name.end(), [](char c) { return !scheduler::is_name({&c, 1}); }, '-');
  return name + "-" + std::to_string(::getpid());
}

scheduler::worker_record record_of(const worker_options& options) {
  scheduler::worker_record record;
  record.slots = options.slots;
  record.load = options.load;
  record.features = workers::worker_features(options.secrets_directory);
  record.features.emplace_back(scheduler::processes_feature);
  record.features.emplace_back(options.shell ? scheduler::shell_feature
                                             : scheduler::handler_feature);
  record.labels = listed_items(options.labels);
  for (const auto& label : record.labels)
    require_name("--label", label);
  if (const auto* const account = options.shell ? ::getpwuid(::geteuid()) : nullptr) {
    const auto own = account_label(account->pw_name);
    if (std::ranges::count(record.labels, own) == 0) record.labels.push_back(own);
  }
  record.jobs = listed_items(options.jobs);
  for (const auto& pattern : record.jobs)
    if (!scheduler::is_job_pattern(pattern)) require_name("--job", pattern);
  for (const auto& resource : listed_items(options.resources)) {
    const auto equals = std::min(resource.find('='), resource.size());
    const auto digits = resource.substr(std::min(equals + 1, resource.size()));
    const auto amount = parse_number<std::int64_t>(digits).value_or(-1);
    if (amount < 0)
      throw usage_error("--resource",
                        config::quoted(resource) +
                            " is not NAME=AMOUNT; write a name and a whole number, such as cpu=8");
    require_name("--resource", resource.substr(0, equals));
    record.capacity[resource.substr(0, equals)] = amount;
  }
  return record;
}

/// A mistyped program would otherwise fail every task that the worker takes.
void require_executable(const std::string& program) {
  const auto runs = [](const std::filesystem::path& file) {
    std::error_code error;
    return std::filesystem::is_regular_file(file, error) && ::access(file.c_str(), X_OK) == 0;
  };
  const auto* const path = std::getenv("PATH");
  const auto folders = split_at(':', path != nullptr ? path : "/bin:/usr/bin");
  const auto has_it = [&](const std::filesystem::path& folder) { return runs(folder / program); };
  const bool is_path = program.find('/') != std::string::npos;
  if (is_path ? runs(program) : std::any_of(folders.begin(), folders.end(), has_it)) return;
  throw usage_error(
      "troupe: worker",
      config::quoted(program) +
          (is_path ? " is not an executable file; check the path and `chmod +x`"
                   : " is not in PATH; check the name, or write its path, such as ./NAME"));
}

/// A worker that cannot start processes would fail its tasks faster than others can take them.
void require_resources(std::uint32_t slots) {
  constexpr rlim_t files_per_slot = 5, other_files = 64;
  const auto needed = files_per_slot * slots + other_files;
  rlimit limit{};
  or_throw(::getrlimit(RLIMIT_NOFILE, &limit), "getrlimit");
  if (limit.rlim_max < needed)
    throw usage_error("--slots", formatted("{}{}{} open files, and the limit is {}; lower --slots, "
                                           "or raise the hard limit (`ulimit -Hn`)",
                                           slots, slots == 1 ? " slot needs " : " slots need ",
                                           needed, limit.rlim_max));
  limit.rlim_cur = std::max(limit.rlim_cur, needed);
  or_throw(::setrlimit(RLIMIT_NOFILE, &limit), "setrlimit");
  try {
    workers::task_inputs inputs;
    inputs.parameters = "a trial, which needs space";
    const workers::task_directory trial{{}, inputs};
  } catch (const std::system_error& error) {
    throw usage_error(
        formatted("{}; set TMPDIR to a writable directory with free space", error.what()));
  }
}

/// Creates the directory, and returns its absolute path. Returns "" without `--log-dir`.
std::string prepare_log_directory(const std::string& chosen) {
  if (chosen.empty()) return {};
  std::error_code error;
  std::filesystem::create_directories(chosen, error);
  if (!error && ::access(chosen.c_str(), W_OK | X_OK) != 0)
    error = {errno, std::generic_category()};
  if (error)
    throw usage_error("--log-dir", formatted("cannot write to {}: {}; name a writable directory",
                                             config::quoted(chosen), error.message()));
  return std::filesystem::absolute(chosen).string();
}

/// Returns the directory's absolute path, or "" without `--secrets-dir`. Symbolic links stay
/// unresolved, because Kubernetes replaces them when it updates a secret.
std::string checked_secrets_directory(const std::string& chosen) {
  if (chosen.empty()) return {};
  if (::access((chosen + "/").c_str(), X_OK) != 0) {
    const auto reason = std::generic_category().message(errno);
    throw usage_error(
        "--secrets-dir",
        formatted("cannot open {}: {}; name a directory with one file for each secret",
                  config::quoted(chosen), reason));
  }
  return std::filesystem::absolute(chosen).string();
}

std::vector<std::string> allowed_env_of(const worker_options& options) {
  if (options.shell && !options.allowed_env.empty())
    throw usage_error("--allow-env", "it cannot limit --shell, because a command can set any "
                                     "variable; remove it, or run one PROGRAM");
  std::vector<std::string> names;
  for (const auto& list : options.allowed_env)
    for (const auto& name : split_at(',', list)) {
      if (!workers::is_env_name(name))
        throw usage_error("--allow-env", config::quoted(name) +
                                             " is not a variable's name; write letters, digits and "
                                             "underscores, such as DB_PASSWORD");
      names.push_back(name);
    }
  return names;
}

/// Every user that may define or start a job could otherwise act as the administrator.
void require_own_login(const client::settings& connection) {
  if (!connection.tls || !has_implicit_certificate()) return;
  throw usage_error(formatted(
      "a worker does not take the administrator's certificate {} from TROUPE_SECURITY_DIR, because "
      "its tasks would have that login. Give it a token (`troupe token create USER`) with "
      "--token-file, or a certificate of its own (`troupe init-security DIR --issue-client NAME`) "
      "with --tls-certificate and --tls-key",
      config::quoted(connection.tls->certificate)));
}

/// A team owns only the names that begin with its own. Returns the default name with the user's in
/// front if the user needs that, and otherwise the default name.
std::string permitted_worker_name(client::blocking_session& session, const std::string& mount) {
  const auto is_denied = [&](const std::string& name) {
    const read_op read{get_data_op{mount + "/workers/" + name}};
    return session.run(read).why.what == client::fault::no_auth;
  };
  auto plain = default_worker_name();
  if (!is_denied(plain)) return plain;
  for (const auto& [scheme, id] : session.identities())
    if (auto name = default_worker_name(id + "-"); scheme == "user" && !is_denied(name))
      return name;
  return plain;
}

/// Makes the first connection, and sets the mount and the default name. An unreachable server is
/// reported as it is by every other command, unless `--max-outage` asks the worker to wait longer.
void complete_from_server(workers::worker_settings& settings, const worker_options& options) {
  using clock = std::chrono::steady_clock;
  const auto& connection = settings.connection;
  const auto started = clock::now();
  client::blocking_session session{connection};
  std::string reason;
  while (!wait_for_connection(session, connection, reason)) {
    if (session.state() == client::session_state::lost)
      throw not_admitted(rejection_text(connection, reason));
    if (settings.max_outage && clock::now() - started < *settings.max_outage) continue;
    throw not_connected(
        formatted("no session at {}: {}. Check the servers with `troupe doctor`, or name another "
                  "one with --server HOST:PORT or TROUPE_SERVER{}",
                  config::one_of(connection.servers), reason,
                  settings.max_outage ? "" : ". To wait for it, pass --max-outage TIME"));
  }
  const auto mounts = session.call([](client::session& one) { return one.mounts(); });
  const auto closing = kj::defer([&session] { session.close(); });
  // Later sessions accept any timeout, so that a server's new limit ends no running worker.
  const auto granted = session.call([](client::session& one) { return one.timeout(); });
  if (options.has_timeout && granted < connection.session_timeout)
    throw usage_error("--timeout",
                      formatted("this is the session timeout, and the server allows at most {:g}s; "
                                "to wait longer for a server, use --max-outage",
                                std::chrono::duration<double>{granted}.count()));
  settings.mount = scheduler_mount(options.mount, mounts);
  if (options.name.empty()) settings.name = permitted_worker_name(session, settings.mount);
}

kj::Promise<void> handle_signals(shutdown_signals& signals, kj::UnixEventPort::FdObserver& observer,
                                 workers::worker& worker, worker_output& output) {
  while (const auto request = signals.next()) {
    output.signalled(request->event, request->explanation);
    if (request->what == shutdown_signals::request::kind::drain)
      worker.drain();
    else
      worker.abort();
  }
  return observer.whenBecomesReadable().then(
      [&] { return handle_signals(signals, observer, worker, output); });
}

int run_worker(const worker_options& options, workers::worker_settings settings,
               standalone_workplace& at) {
  require_resources(options.slots);
  const auto allowed_env = allowed_env_of(options);
  const auto secrets_directory = checked_secrets_directory(options.secrets_directory);
  const auto log_directory = prepare_log_directory(options.log_directory);
  settings.connection = at.connection();
  require_own_login(settings.connection);
  settings.max_outage = outage_limit(options.max_outage_s);
  settings.kill_after = static_cast<scheduler::duration>(options.kill_after_s * 1000);
  settings.takeover_key = workers::random_takeover_key();
  const task_environment environment{settings.connection};
  for (const auto& warning : environment.warnings())
    at.err << "troupe: warning: " << warning << '\n';
  complete_from_server(settings, options);
  background_log log{at.show, at.err};  // It outlives `signals`, so a signal can end its last wait.
  shutdown_signals signals{"running tasks finish first"};
  const client::quiet_lookups quiet;
  auto io = kj::setupAsyncIo();
  auto& timer = io.provider->getTimer();
  auto network = client::unfiltered_network(io.provider->getNetwork(), *io.lowLevelProvider);

  auto fault = kj::newPromiseAndFulfiller<void>();
  int code = exit_ok;
  const auto on_fault = [&](const std::string& reason) {
    log.error(formatted("troupe: this worker drains, because it cannot start commands: {}; check "
                        "TMPDIR and the limits on processes and open files, then restart it\n",
                        reason));
    code = exit_failure;
    fault.fulfiller->fulfill();
  };
  workers::process_launcher launcher{
      {options.program, settings.name, static_cast<int>(settings.kill_after),
       [&log](const std::string& line) { log.error(line); }, on_fault, log_directory,
       secrets_directory, allowed_env, environment.replacements(), options.log_limit},
      io.unixEventPort,
      timer,
      signals.blocked()};
  worker_output output{settings, log};
  workers::worker worker{settings, {*network, timer, std::random_device{}()}, launcher, output};
  const auto draining = fault.promise.then([&worker] { worker.drain(); }).eagerlyEvaluate(nullptr);
  kj::UnixEventPort::FdObserver observer{io.unixEventPort, signals.descriptor(),
                                         kj::UnixEventPort::FdObserver::OBSERVE_READ};
  const auto handling = kj::evalLater([&] {
                          return handle_signals(signals, observer, worker, output);
                        }).eagerlyEvaluate(nullptr);
  try {
    const auto unreported = worker.run().wait(io.waitScope);
    if (const auto& reason = worker.rejection()) {
      log.error(formatted("troupe: the worker has stopped: {}\n",
                          rejection_text(settings.connection, *reason)));
      return exit_refused;
    }
    if (const auto& message = worker.expiry()) {
      log.error(formatted("troupe: {}\n", *message));
      code = exit_unreachable;
    }
    if (unreported == 0) return code;
    log.error(formatted("troupe: the worker has lost its session, so the outcome of {}{}. Check "
                        "the servers with `troupe doctor`\n",
                        unreported,
                        unreported == 1
                            ? " task is unreported; the scheduler may run it again"
                            : " tasks is unreported; the scheduler may run them again"));
    return exit_unreachable;
  } catch (const kj::Exception& error) {
    const auto problem = client::problem_of(error);
    // The other reasons include their own advice.
    const char* const advice = problem.what == client::fault::no_auth
                                   ? "; check --name and the credentials"
                               : problem.what == client::fault::unimplemented ? "; check --mount"
                                                                              : "";
    log.error(formatted("troupe: cannot register this worker at {}: {}{}\n", settings.mount,
                        harmless(problem.text), advice));
    return exit_refused;
  }
}

bool is_timeout_given(command_spec& root) {
  try {
    return root.get_option("--timeout")->given();
  } catch (const std::invalid_argument&) {
    return false;  // A line of `troupe shell` has no global options.
  }
}

workers::worker_settings checked_settings(const worker_options& options) {
  if (options.shell && !options.program.empty())
    throw usage_error("troupe: worker", config::quoted(options.program.front()) +
                                            " was read as a PROGRAM; write either --shell or a "
                                            "PROGRAM, and separate labels with commas");
  if (!options.shell && options.program.empty())
    throw usage_error("troupe: worker",
                      "write either --shell, to run each task's `command`, or "
                      "-- PROGRAM, to run one program for the tasks of its --job");
  if (!options.shell) require_executable(options.program.front());
  if (!options.shell && options.jobs.empty())
    throw usage_error("troupe: worker", "a PROGRAM needs --job; name the jobs that it is written "
                                        "for, or pass --job '*' for all");
  if (!options.name.empty()) require_name("--name", options.name);
  return {{}, {}, options.name, record_of(options)};
}

}  // namespace

void add_worker_verb(command_host& host) {
  const auto options = std::make_shared<worker_options>();
  auto& command = *host.root.add_subcommand("worker", "Run the scheduler's tasks as commands");
  command.add_flag("--shell", options->shell, "Run each task's `command` with /bin/sh");
  command.add_program(
      "PROGRAM", options->program,
      "After `--`: run this program for each task without a command; stdin has the payload");
  command.add_option("--slots", options->slots, "The maximum number of tasks that run at a time")
      ->between(1, 10'000)
      ->show_default();
  command
      .add_option("--load", options->load,
                  "The load from other work; tasks prefer workers with a low load")
      ->between(0, 1'000'000'000)
      ->show_default();
  command
      .add_option("--label,--labels", options->labels,
                  "A label of this worker, which tasks can require")
      ->type_name("NAME");
  command
      .add_option("--resource,--resources", options->resources,
                  "How much of a resource this worker has, such as cpu=8")
      ->type_name("NAME=AMOUNT");
  command
      .add_option("--job,--jobs", options->jobs,
                  "Run only tasks of this job; the name may end in * (required with PROGRAM)")
      ->type_name("NAME");
  command.add_option("--name", options->name,
                     "The worker's name (default: HOST-PID, or for a team TEAM-HOST-PID)");
  command
      .add_option("--kill-after", options->kill_after_s,
                  "The time from SIGTERM to SIGKILL for a stopped command (default: 10s)")
      ->seconds()
      ->check([](const std::string& seconds) {
        return std::stod(seconds) <= 86'400 ? "" : "write a duration of at most 24h";
      });
  add_max_outage(command, options->max_outage_s);
  command
      .add_option("--log-dir", options->log_directory,
                  "Also write each attempt's output to DIR/JOB/RUN/TASK.ATTEMPT.log")
      ->type_name("DIR")
      ->local_path();
  command
      .add_option("--log-dir-limit", options->log_limit,
                  "Delete the oldest logs in DIR above this size (default: -1, which keeps all)")
      ->bytes()
      ->or_unlimited()
      ->needs(command.get_option("--log-dir"));
  command
      .add_option("--secrets-dir", options->secrets_directory,
                  "Read each of a task's `secrets` from the file DIR/NAME")
      ->type_name("DIR")
      ->local_path();
  command
      .add_option("--allow-env", options->allowed_env,
                  "A name of `env` or `secrets` that tasks may pass to PROGRAM")
      ->type_name("NAME");
  command.example("worker --shell --slots 4 --log-dir /var/log/troupe-tasks");
  command.add_option("--mount", options->mount,
                     "The component or its mount, if it is not the default");
  command.footer(
      R"(A task's result is its command's stdout, or $TROUPE_RESULT_FILE if written.
It holds at most 64 KiB, and `result: none` discards it.
A failed command's error has the end of its stderr. `troupe tasks logs` shows both streams.
The environment has TROUPE_JOB, TROUPE_RUN, TROUPE_TASK, TROUPE_ATTEMPT, TROUPE_FENCE,
TROUPE_KEY, TROUPE_TENANT, TROUPE_FIRE_TIME, TROUPE_DATE, TROUPE_PARAMETERS, TROUPE_ITEM,
TROUPE_UPSTREAM_DIR (one file per upstream result), and the task's `env` and `secrets`.
A value with a zero byte is unset; read it from TROUPE_PARAMETERS_FILE or TROUPE_ITEM_FILE.
Output shows a secret as ***.
A task ends with its last process, except for those that start a session of their own (setsid).
As in a shell, only the command's own exit code counts, not that of a background process.
With --shell, the worker also has the label user-ACCOUNT, for the account that it runs as.
SIGTERM or Ctrl-C lets running tasks finish; a second signal stops them.)");
  command.callback([take = host.take_standalone, root = &host.root, options] {
    options->has_timeout = is_timeout_given(*root);
    take([options, settings = checked_settings(*options)](standalone_workplace& at) {
      try {
        return run_worker(*options, settings, at);
      } catch (const usage_error& error) {
        at.err << "troupe: " << error.what() << '\n';
        return exit_usage;
      }
    });
  });
}

}  // namespace troupe::cli
