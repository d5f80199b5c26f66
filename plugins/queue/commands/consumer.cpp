#include "commands/consumer.hpp"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <ostream>
#include <random>
#include <utility>
#include <variant>

#include <troupe/base/text.hpp>
#include <troupe/commands/lifecycle.hpp>
#include <troupe/commands/name_hints.hpp>
#include <troupe/commands/time_limit.hpp>

#include "client/consumer_core.hpp"
#include "commands/pending_calls.hpp"

namespace queues {
namespace {

namespace cli = troupe::cli;
using troupe::milliseconds;
using troupe::queues::consumer_core;

constexpr int cannot_execute = 126, not_found = 127;
constexpr milliseconds session_check_interval{250};

troupe::monotonic_time steady_now() {
  return {std::chrono::steady_clock::now().time_since_epoch()};
}

/// Every further command would fail, and its message become a dead letter.
bool is_stdout_closed() {
  pollfd output{STDOUT_FILENO, 0, 0};
  return ::poll(&output, 1, 0) > 0;
}

troupe::queues::consumer_rules rules_of(const consumer_options& options, const std::string& mount) {
  troupe::queues::consumer_rules rules{.queue = options.queue,
                                       .mount = mount,
                                       .concurrency = options.concurrency,
                                       .prefetch = options.prefetch,
                                       .visibility =
                                           milliseconds{cli::to_milliseconds(options.visibility_s)},
                                       .max_jobs = options.count};
  if (options.retry_delay_s >= 0)
    rules.retry_delay = milliseconds{cli::to_milliseconds(options.retry_delay_s)};
  return rules;
}

std::string text_of(const consumer_core::notice& notice) {
  switch (notice.what) {
  case consumer_core::notice::kind::returned:
    return notice.reason + "; check the command's output";
  case consumer_core::notice::kind::dead:
    return notice.reason +
           "; the message is now a dead letter, which `troupe queue redrive` returns to the queue";
  case consumer_core::notice::kind::stale:
    break;
  }
  return "this consumer no longer holds the message, which may be delivered again; the usual cause "
         "is an expired visibility timeout or session. If this recurs, raise --visibility, or "
         "check the servers with `troupe doctor`";
}

struct running_command {
  running_command(cli::lifecycle& life, const cli::supervised_options& options, double limit_s)
      : command(life, options), limit(limit_s) {}

  cli::supervised_command command;
  cli::time_limit limit;
};

/// Runs the jobs of a `consumer_core` as commands.
class consumer_loop {
public:
  consumer_loop(cli::recipe_client& client, const consumer_options& options)
      : client_(client), queue_(options.queue), words_(options.command),
        time_limit_s_(options.time_limit_s), core_(rules_of(options, client.mount())),
        life_(client, {.max_outage_s = options.max_outage_s,
                       .drain = options.concurrency == 1 ? "a running command finishes first"
                                                         : "running commands finish first"}) {}

  /// Stops all commands first, so that their grace periods overlap.
  ~consumer_loop() noexcept {
    for (auto& [id, running] : commands_)
      running.command.stop();
  }

  int run() {
    begin_session();
    warn_if_missing();
    for (;;) {
      advance();
      if (core_.is_done()) return exit_code_;
      wait_for_event();
      const bool has_session = sessions_.has_session();
      has_paused_ = false;
      calls_->run_handlers();
      if (!has_session) replace_session();
    }
  }

private:
  void begin_session() {
    calls_.emplace(sessions_.current().native());
    core_.session_opened();
  }

  /// Waits for a server also during a drain, because finished commands would otherwise run again.
  void replace_session() {
    calls_.reset();
    core_.session_lost();
    const bool is_open = sessions_.ensure_session([this] {
      advance();
      return core_.is_done();
    });
    if (is_open) begin_session();
  }

  /// A mistyped name would otherwise look like an empty queue.
  void warn_if_missing() {
    calls_->send(troupe::queues::stats{.queue = queue_, .mount = client_.mount()},
                 [this](const troupe::call_result<troupe::queues::stats_result>& results) {
                   // `take` reports the other refusals, if they concern it too.
                   if (!results && results.error().is(troupe::client::fault::no_node))
                     report(troupe::formatted(
                         "the queue {} does not exist yet; `troupe queue list` shows the queues{}",
                         cli::harmless(queue_), cli::name_hint(queue_, known_queues(client_))));
                 });
  }

  void wait_for_event() {
    auto timeout = session_check_interval;
    if (const auto due = core_.deadline())
      timeout = std::clamp(std::chrono::ceil<milliseconds>(*due - steady_now()), milliseconds{0},
                           session_check_interval);
    life_.wait_for_event(calls_->descriptor(), timeout);
  }

  void advance() {
    if (life_.is_draining()) core_.drain();
    for (auto entry = commands_.begin(); entry != commands_.end();) {
      auto& [command, limit] = entry->second;
      limit.enforce(command);
      if (!command.has_ended()) {
        ++entry;
        continue;
      }
      on_command_end(entry->first, command.wait(), limit);
      entry = commands_.erase(entry);
    }
    carry_out(core_.advance(steady_now()));
  }

  void on_command_end(std::uint64_t id, std::optional<int> code, const cli::time_limit& limit) {
    if (!code && limit.is_exceeded())
      core_.failed(id, "the command exceeded --time-limit, and was stopped",
                   std::random_device{}());
    else if (!code)
      core_.stopped(id);
    else if (*code == 0)
      core_.handled(id);
    else
      core_.failed(id, troupe::formatted("the command exited with {}", *code),
                   std::random_device{}());
    if (exit_code_ == cli::exit_ok) drain_if_broken(code.value_or(0));
  }

  /// A mistyped command would otherwise turn the whole queue into dead letters.
  void drain_if_broken(int code) {
    if (is_stdout_closed()) {
      exit_code_ = cli::exit_failure;
    } else if (code == cannot_execute || code == not_found) {
      exit_code_ = code;
      report("the command, or a program that it calls, cannot be run, so this consumer stops; "
             "check their paths and permissions");
    }
    if (exit_code_ != cli::exit_ok) core_.drain();
  }

  void carry_out(const consumer_core::effects& effects) {
    for (const auto& next : effects.calls)
      std::visit([&](const auto& params) { send_call(next.id, params); }, next.params);
    for (const auto& notice : effects.notices)
      report(troupe::formatted("{}: {}", cli::harmless(notice.message_id), text_of(notice)));
    for (const auto id : effects.aborts)
      if (const auto found = commands_.find(id); found != commands_.end())
        found->second.command.stop();
    for (const auto& [id, message] : effects.starts) {
      const cli::supervised_options command{
          .words = words_,
          .variables = {{"TROUPE_QUEUE", queue_},
                        {"TROUPE_MESSAGE_ID", message.id},
                        {"TROUPE_MESSAGE_GROUP", message.group},
                        {"TROUPE_MESSAGE_DELIVERIES", std::to_string(message.deliveries)}},
          .input = message.data,
          .keepers = &keepers_};
      commands_.try_emplace(id, life_, command, time_limit_s_);
    }
  }

  template <class Request>
  void send_call(consumer_core::call_id id, const Request& params) {
    calls_->send(params, [this, id](const troupe::call_result<troupe::result_for<Request>>& got) {
      if (!got) return on_refusal(id, got.error());
      sessions_.attempt([&](cli::workplace&) { core_.answered(id, *got, steady_now()); });
    });
  }

  /// The reconnector reports a temporary refusal and pauses, and lets any other end the command.
  /// Refusals that arrive together share one pause.
  void on_refusal(consumer_core::call_id id, const troupe::call_error& error) {
    if (core_.refused(id, error, steady_now())) return;
    if (!std::exchange(has_paused_, true)) {
      sessions_.attempt([&](cli::workplace&) {
        throw cli::recipe_refusal{troupe::client::to_error_code(error.kind), error.message};
      });
    }
    core_.repeat(id);
  }

  void report(const std::string& text) const {
    client_.at.err << troupe::formatted("troupe: {}\n", text) << std::flush;
  }

  cli::recipe_client& client_;
  const std::string queue_;
  const std::vector<std::string> words_;
  const double time_limit_s_;
  consumer_core core_;
  cli::lifecycle life_;
  cli::reconnector& sessions_ = life_.sessions();
  cli::keeper_pool keepers_;
  /// After `life_`, so that commands end before their session does.
  std::map<std::uint64_t, running_command> commands_;
  std::optional<pending_calls> calls_;  ///< Empty during an outage.
  bool has_paused_ = false;
  int exit_code_ = cli::exit_ok;
};

}  // namespace

std::vector<std::string> known_queues(cli::recipe_client& client) {
  return cli::listed_names(client, "list", "queues", "queue");
}

int consume(cli::recipe_client& client, const consumer_options& options) {
  return consumer_loop{client, options}.run();
}

}  // namespace queues
