#include "client/worker/process_launcher.hpp"

#include <fcntl.h>
#include <pwd.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <functional>
#include <optional>
#include <system_error>

#include <troupe/base/text.hpp>
#include <troupe/commands/printer.hpp>
#include <troupe/commands/process_tree.hpp>

#include "client/worker/core/command_output.hpp"
#include "client/worker/core/secret_masker.hpp"
#include "client/worker/interpreter.hpp"
#include "client/worker/log_file.hpp"
#include "client/worker/secret_files.hpp"
#include "client/worker/task_directory.hpp"

namespace scheduler::worker {
namespace {

using troupe::cli::or_throw;

/// A longer line of stderr is logged in several parts.
constexpr std::size_t max_log_line = 4096;
/// How often an attempt that waits for its log file looks at the disk's progress.
constexpr auto log_file_poll_interval = 2 * kj::MILLISECONDS;

/// A pipe from a command, which passes everything that it reads to `sink`. It reads nothing while
/// `file` is full, so a command prints no faster than the disk writes.
class output_pipe {
public:
  output_pipe(kj::UnixEventPort& events, kj::Timer& timer, const log_file& file,
              std::function<void(std::string_view)> sink)
      : timer_(timer), file_(file), sink_(std::move(sink)) {
    int ends[2];
    or_throw(::pipe2(ends, O_CLOEXEC), "pipe");
    read_end_ = kj::AutoCloseFd{ends[0]};
    write_end_ = kj::AutoCloseFd{ends[1]};
    or_throw(::fcntl(read_end_.get(), F_SETFL, O_NONBLOCK), "fcntl");
    observer_ = kj::heap<kj::UnixEventPort::FdObserver>(
        events, read_end_.get(), kj::UnixEventPort::FdObserver::OBSERVE_READ);
    reading_ = read().eagerlyEvaluate(nullptr);
  }
  ~output_pipe() noexcept = default;

  [[nodiscard]] int write_end() const { return write_end_.get(); }

  /// Reads what the ended command left in the pipe. It does not wait for end of file, because an
  /// unrelated process, such as an SSH control master, may have been given the write end.
  void finish() {
    reading_ = nullptr;
    int left = 0;
    ::ioctl(read_end_.get(), FIONREAD, &left);
    for (int size = 1; left > 0 && size > 0; left -= size)
      size = read_once();
  }

private:
  int read_once() {
    const auto size = ::read(read_end_.get(), buffer_.data(), buffer_.size());
    if (size > 0) sink_({buffer_.data(), static_cast<std::size_t>(size)});
    return static_cast<int>(size);
  }

  /// Yields to the timers after each read, so that a flood of output cannot delay heartbeats.
  kj::Promise<void> read() {
    auto next = file_.is_full()   ? timer_.afterDelay(log_file_poll_interval)
                : read_once() > 0 ? timer_.afterDelay(0 * kj::SECONDS)
                                  : observer_->whenBecomesReadable();
    return next.then([this] { return read(); });
  }

  kj::Timer& timer_;
  const log_file& file_;
  const std::function<void(std::string_view)> sink_;
  kj::AutoCloseFd read_end_, write_end_;
  kj::Own<kj::UnixEventPort::FdObserver> observer_;
  std::array<char, 64 << 10> buffer_{};
  kj::Promise<void> reading_ = nullptr;
};

/// Returns why the task may not set one of its variables or secrets. A variable such as LD_PRELOAD
/// or BASH_ENV would let a job run something other than the worker's program.
std::optional<std::string> find_forbidden_env(const process_settings& settings,
                                              const assignment_text& task) {
  auto names = task.secrets;
  for (const auto& [name, value] : task.env)
    names.push_back(name);
  for (const auto& name : names) {
    if (settings.program.empty() || std::ranges::count(settings.allowed_env, name) > 0) continue;
    return troupe::formatted(
        "the task sets {}, which the worker {} does not pass to its program; add the name to the "
        "worker's --allow-env, or remove it from the job's `env` and `secrets`",
        name.substr(0, 128), settings.worker);
  }
  return std::nullopt;
}

/// Adds what cron gives a command, and the worker's own locale and TROUPE_ variables.
void add_cron_variables(variables& all) {
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    const auto name = text.substr(0, text.find('='));
    const bool is_kept = name == "HOME" || name == "LANG" || name == "LANGUAGE" ||
                         name.starts_with("LC_") || name.starts_with("TROUPE_");
    if (is_kept && name != text) all.emplace(name, text.substr(name.size() + 1));
  }
  // A directory service can be slow, so the worker asks it once.
  static const auto account = []() -> variables {
    const auto* const user = ::getpwuid(::getuid());
    if (user == nullptr) return {{"HOME", "/"}, {"LOGNAME", std::to_string(::getuid())}};
    return {{"HOME", user->pw_dir}, {"LOGNAME", user->pw_name}};
  }();
  all.erase("LOGNAME");  // A crontab cannot change it.
  all.insert(account.begin(), account.end());
  all.emplace("PATH", "/usr/bin:/bin");
  all.emplace("SHELL", "/bin/sh");
}

}  // namespace

class process_launcher::execution {
public:
  execution(process_launcher& owner, const assignment_text& task, const task_inputs& inputs,
            variables secrets, output_sink on_output)
      : owner_(owner), name_(entry_of(task.task)), on_output_(std::move(on_output)),
        result_use_(inputs.result), secrets_(std::move(secrets)), directory_(task, inputs),
        file_(owner.log_writer_.get(), owner.settings_.log_directory, task, owner.settings_.log),
        output_(inputs.result),
        stdout_(owner.events_, owner.timer_, file_,
                [this](auto bytes) { add_stdout(stdout_masker_.add(bytes)); }),
        stderr_(owner.events_, owner.timer_, file_,
                [this](auto bytes) { add_stderr(stderr_masker_.add(bytes)); }),
        tree_(start(task, inputs)),
        tree_end_(owner.events_, tree_.ended(), kj::UnixEventPort::FdObserver::OBSERVE_READ) {}
  ~execution() noexcept = default;

  kj::Promise<report_text> wait(kj::Promise<void> stop) {
    stopping_ = stop.then([this] { tree_.terminate(); }).eagerlyEvaluate(nullptr);
    return tree_end_.whenBecomesReadable().then([this] {
      stopping_ = nullptr;
      const int code = tree_.wait();
      stdout_.finish();
      stderr_.finish();
      add_stdout(stdout_masker_.finish());
      add_stderr(stderr_masker_.finish());
      if (!line_.empty()) log_line();
      return finish_log(make_report(code));
    });
  }

private:
  report_text make_report(int code) {
    const auto items = directory_.read_items(secrets_);
    const auto file = directory_.read_result(secrets_);
    auto report = output_.report(code, items.text, file ? std::optional{file->text} : std::nullopt);
    add_to_logs(account_for_masking(report, result_use_,
                                    file ? file->is_masked : stdout_masker_.has_masked(),
                                    items.is_masked));
    if (!report.note.empty())
      owner_.settings_.log(troupe::formatted("troupe: {}: {}\n", name_, report.note));
    return report;
  }

  /// The report waits for the log file, so that the file of an ended attempt is complete.
  kj::Promise<report_text> finish_log(report_text report) {
    if (file_.is_writing())
      return owner_.timer_.afterDelay(log_file_poll_interval)
          .then([this, report = std::move(report)]() mutable {
            return finish_log(std::move(report));
          });
    report.log = file_.finish();
    return report;
  }

  troupe::cli::process_tree start(const assignment_text& task, const task_inputs& inputs) {
    const auto& settings = owner_.settings_;
    // `insert` keeps existing names: the worker's variables win over secrets, and those over `env`.
    variables all{{"TROUPE_WORKER", settings.worker}};
    all.insert(directory_.variables().begin(), directory_.variables().end());
    all.insert(secrets_.begin(), secrets_.end());
    all.insert(task.env.begin(), task.env.end());
    all.insert(settings.default_env.begin(), settings.default_env.end());
    // A job must not change where and how the worker's own program runs.
    const bool is_like_cron = inputs.cron_environment && settings.program.empty();
    if (is_like_cron) add_cron_variables(all);
    const kj::AutoCloseFd payload{
        or_throw(::open(directory_.payload_file().c_str(), O_RDONLY | O_CLOEXEC), "open")};
    troupe::cli::process_tree_options options{
        settings.program,
        {all.begin(), all.end()},
        {payload.get(), stdout_.write_end(), stderr_.write_end()},
        settings.kill_after_ms,
        directory_.path()};
    if (is_like_cron) options.directory = all.at("HOME");
    if (options.words.empty()) options.words = words_for(inputs.command);
    options.inherits_environment = !is_like_cron;
    options.keepers = &owner_.keepers_;
    return {options, owner_.signals_};
  }

  /// The interpreter gets the script as an argument, because TMPDIR may be mounted with `noexec`.
  std::vector<std::string> words_for(const std::string& command) {
    auto words = interpreter_of(command);
    if (words.empty()) return {"/bin/sh", "-c", "--", command};
    words.push_back(directory_.write_script(command));
    return words;
  }

  void add_to_logs(std::string_view bytes) {
    if (bytes.empty()) return;
    file_.append(bytes);
    on_output_(bytes);
  }

  void add_stdout(std::string_view bytes) {
    add_to_logs(bytes);
    output_.add_stdout(bytes);
  }

  void add_stderr(std::string_view bytes) {
    add_to_logs(bytes);
    output_.add_stderr(bytes);
    for (const char byte : bytes) {
      if (byte != '\n') line_ += byte;
      if (byte == '\n' || line_.size() == max_log_line) log_line();
    }
  }

  void log_line() {
    owner_.settings_.log(troupe::formatted("{}: {}\n", name_, troupe::cli::harmless(line_)));
    line_.clear();
  }

  process_launcher& owner_;
  const std::string name_;
  const output_sink on_output_;
  const result_use result_use_;
  const variables secrets_;
  secret_masker stdout_masker_{secrets_}, stderr_masker_{secrets_};
  const task_directory directory_;
  log_file file_;
  command_output output_;
  std::string line_;  ///< The unfinished last line of stderr.
  output_pipe stdout_, stderr_;
  troupe::cli::process_tree tree_;
  kj::UnixEventPort::FdObserver tree_end_;
  kj::Promise<void> stopping_ = nullptr;
};

kj::Promise<report_text> process_launcher::run(const assignment_text& task,
                                               const task_inputs& inputs, kj::Promise<void> stop,
                                               output_sink on_output) {
  // The inbox can hold the task of an earlier worker with this name.
  if (settings_.program.empty() && inputs.command.empty())
    return failure_report(
        "no-command", troupe::formatted("the task has no `command`, and the worker {} runs with "
                                        "--shell; add a command, or give each worker its own name",
                                        settings_.worker));
  if (!settings_.program.empty() && !inputs.command.empty()) return no_shell_report();
  if (!inputs.incomplete_upstream.empty())
    return permanent_failure("cannot-start", inputs.incomplete_upstream);
  if (const auto reason = find_forbidden_env(settings_, task))
    return failure_report("env_not_allowed", *reason);
  auto secrets = read_secrets(settings_.secrets_directory, task.secrets);
  if (!secrets) return failure_report("missing_secret", secrets.error().message);
  try {
    auto running =
        kj::heap<execution>(*this, task, inputs, std::move(*secrets), std::move(on_output));
    auto report = running->wait(kj::mv(stop));
    return report.attach(kj::mv(running));
  } catch (const std::system_error& error) {
    settings_.on_fault(error.what());
    return failure_report("cannot-start",
                          troupe::formatted("the worker {} cannot start the command: {}; check its "
                                            "TMPDIR and its limits on processes and open files",
                                            settings_.worker, error.what()));
  }
}

}  // namespace scheduler::worker
