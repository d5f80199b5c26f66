#include <troupe/commands/lifecycle.hpp>

#include <poll.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <ostream>

#include <troupe/base/text.hpp>

namespace troupe::cli {
namespace {

kj::AutoCloseFd new_wakeup() {
  return kj::AutoCloseFd{or_throw(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK), "eventfd")};
}

void clear_wakeup(const kj::AutoCloseFd& wakeup) {
  eventfd_t ignored = 0;
  ::eventfd_read(wakeup.get(), &ignored);
}

/// A negative timeout has no limit.
bool becomes_readable(int descriptor, int timeout_ms) {
  pollfd watched{descriptor, POLLIN, 0};
  int ready = 0;
  do {
    ready = ::poll(&watched, 1, timeout_ms);
  } while (ready < 0 && errno == EINTR);
  return ready > 0;
}

kj::AutoCloseFd input_file(const std::string& data) {
  kj::AutoCloseFd file{or_throw(::memfd_create("message", MFD_CLOEXEC), "memfd_create")};
  kj::FdOutputStream{file.get()}.write(data.data(), data.size());
  or_throw(static_cast<int>(::lseek(file.get(), 0, SEEK_SET)), "lseek");
  return file;
}

}  // namespace

lifecycle::lifecycle(recipe_client& client, lifecycle_options options)
    : client_(client), options_(std::move(options)), sessions_(client.at, options_.max_outage_s),
      thread_wakeup_(new_wakeup()), command_wakeup_(new_wakeup()), signals_(options_.drain),
      thread_([this] { handle_signals(); }) {}

lifecycle::~lifecycle() noexcept {
  {
    const std::lock_guard lock{mutex_};
    is_destroyed_ = true;
  }
  ::eventfd_write(thread_wakeup_.get(), 1);
  thread_.join();
  // The shell decides what a signal means for itself. It gets the signal when `signals_` goes.
  if (client_.at.in_shell && has_signal()) ::raise(signals_.first_signal());
}

bool lifecycle::keep_going() {
  return !is_draining() && sessions_.ensure_session([this] { return is_draining(); });
}

bool lifecycle::is_draining() {
  const std::lock_guard lock{mutex_};
  read_signals();  // A call can notice a signal before the thread does.
  return has_signal();
}

// ---------------------------------------------------------------- calls

std::optional<json_value> lifecycle::try_call(const std::string& method, const json_value& params) {
  std::optional<json_value> results;
  sessions_.attempt([&](workplace& here) {
    results = recipe_client{here, client_.mount()}.call(method, params);
  });
  return results;
}

json_value lifecycle::call(const std::string& method, const json_value& params) {
  return sessions_.call(client_.mount(), method, params);
}

std::optional<json_value> lifecycle::wait(const std::string& method, const json_value& params) {
  {
    const std::lock_guard lock{mutex_};
    if (has_signal()) return std::nullopt;
    waiting_session_ = &sessions_.current().native();
  }
  const auto end_of_wait = kj::defer([this] {
    const std::lock_guard lock{mutex_};
    waiting_session_ = nullptr;
  });
  std::optional<json_value> results;
  sessions_.attempt([&](workplace& here) {
    try {
      results = recipe_client{here, client_.mount()}.call(method, params);
    } catch (const std::runtime_error&) {
      // During a drain, the error comes from closing the session. The shell must learn of that.
      if (!is_draining() || here.in_shell) throw;
    }
  });
  const std::lock_guard lock{mutex_};
  read_signals();
  waiting_session_ = nullptr;
  if (has_signal()) results.reset();
  return results;
}

void lifecycle::wait_for_event(int descriptor, milliseconds timeout) {
  std::vector<pollfd> watched{{descriptor, POLLIN, 0}, {command_wakeup_.get(), POLLIN, 0}};
  {
    const std::lock_guard lock{mutex_};
    for (const auto* const command : commands_)
      watched.push_back({command->tree_.ended(), POLLIN, 0});
  }
  ::poll(watched.data(), watched.size(), static_cast<int>(timeout.count()));
  clear_wakeup(command_wakeup_);
}

// ---------------------------------------------------------------- signals

void lifecycle::handle_signals() {
  std::array watched{pollfd{signals_.descriptor(), POLLIN, 0},
                     pollfd{thread_wakeup_.get(), POLLIN, 0}};
  for (int timeout_ms = -1;;) {
    ::poll(watched.data(), watched.size(), timeout_ms);
    clear_wakeup(thread_wakeup_);
    const std::lock_guard lock{mutex_};
    if (is_destroyed_) return;
    read_signals();
    timeout_ms = -1;
    if (!sigterm_at_) continue;
    const auto left =
        std::chrono::ceil<milliseconds>(*sigterm_at_ - std::chrono::steady_clock::now());
    if (left.count() > 0) {
      timeout_ms = static_cast<int>(left.count());
      continue;
    }
    sigterm_at_.reset();
    for (const auto* const command : commands_)
      command->request_exit();
  }
}

void lifecycle::read_signals() {
  while (const auto request = signals_.next()) {
    client_.at.err << formatted("troupe: {}: {}\n", request->event, request->explanation)
                   << std::flush;
    if (request->what == shutdown_signals::request::kind::drain)
      begin_drain();
    else
      stop(request->signal);
  }
}

void lifecycle::begin_drain() {
  if (options_.sigterm_delay)
    sigterm_at_ = std::chrono::steady_clock::now() + *options_.sigterm_delay;
  ::eventfd_write(thread_wakeup_.get(), 1);
  ::eventfd_write(command_wakeup_.get(), 1);
  // During an outage, waiting for the end of the session would delay the second signal.
  if (waiting_session_ != nullptr)
    waiting_session_->call([](client::session& inner) { const auto closing = inner.close(); });
}

void lifecycle::stop(int signal) {
  if (std::ranges::all_of(commands_, &supervised_command::has_ended)) ::_exit(128 + signal);
  for (auto* const command : commands_)
    command->stop_locked();
}

// ---------------------------------------------------------------- the supervised command

supervised_command::supervised_command(lifecycle& life, const supervised_options& options)
    : life_(life), kills_at_once_(options.kills_at_once),
      input_(options.input ? input_file(*options.input) : kj::AutoCloseFd{}),
      tree_({.words = options.words,
             .variables = options.variables,
             .streams = {options.input ? input_.get() : STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO},
             .grace_ms = grace_ms,
             .keepers = options.keepers},
            life.signals_.blocked()) {
  input_ = nullptr;
  const std::lock_guard lock{life_.mutex_};
  life_.commands_.push_back(this);
  const bool has_missed_sigterm =
      life_.has_signal() && life_.options_.sigterm_delay && !life_.sigterm_at_;
  if (has_missed_sigterm) request_exit();
}

supervised_command::~supervised_command() noexcept {
  if (!kills_at_once_) {
    stop();
    becomes_readable(tree_.ended(), -1);
  }
  const std::lock_guard lock{life_.mutex_};
  std::erase(life_.commands_, this);
}

bool supervised_command::has_ended() const { return becomes_readable(tree_.ended(), 0); }

bool supervised_command::ends_within(milliseconds timeout) const {
  std::array watched{pollfd{tree_.ended(), POLLIN, 0},
                     pollfd{life_.command_wakeup_.get(), POLLIN, 0}};
  ::poll(watched.data(), watched.size(), static_cast<int>(timeout.count()));
  clear_wakeup(life_.command_wakeup_);
  return watched[0].revents != 0;
}

void supervised_command::stop() {
  const std::lock_guard lock{life_.mutex_};
  stop_locked();
}

void supervised_command::stop_locked() {
  if (has_ended() || std::exchange(was_stopped_, true)) return;
  tree_.terminate();
}

std::optional<int> supervised_command::wait() {
  const int code = tree_.wait();
  const std::lock_guard lock{life_.mutex_};
  return was_stopped_ ? std::nullopt : std::optional{code};
}

}  // namespace troupe::cli
