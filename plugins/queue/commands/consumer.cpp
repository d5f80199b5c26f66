#include "commands/consumer.hpp"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <ostream>

#include <troupe/commands/lifecycle.hpp>

namespace queues {
namespace {

namespace cli = troupe::cli;
using cli::json_value;
using troupe::milliseconds;

constexpr int cannot_execute = 126, not_found = 127;
constexpr milliseconds session_check_interval{250};

/// Every further command would fail, and its message become a dead letter.
bool is_stdout_closed() {
  pollfd output{STDOUT_FILENO, 0, 0};
  return ::poll(&output, 1, 0) > 0;
}

/// One message, from its take until it is acknowledged or returned.
class delivery {
public:
  delivery(cli::lifecycle& life, std::ostream& err, const consumer_options& options,
           const json_value& message)
      : life_(life), err_(err), options_(options), message_(message) {}

  /// Returns the command's exit code, or nothing if the command was stopped.
  std::optional<int> handle() {
    const auto code = run_command();
    if (is_stale_) return code;
    if (!code) {
      // The end of the session returns the message too, so this does not wait for a new session.
      report("nack", {{"reason", "the consumer was stopped"}});
    } else if (*code == 0) {
      report_outcome("ack", json_value::object());
    } else {
      const auto reason = "the command exited with " + std::to_string(*code);
      const auto results = report_outcome(
          "nack", {{"reason", reason}, {"delay_ms", cli::to_milliseconds(options_.retry_delay_s)}});
      complain(reason + (results.value("dead", false)
                             ? "; the message is now a dead letter, which `troupe queue redrive` "
                               "returns to the queue"
                             : "; check the command's output"));
    }
    return code;
  }

private:
  /// Keeps the message invisible until the command has ended.
  std::optional<int> run_command() {
    using clock = std::chrono::steady_clock;
    cli::supervised_command command{
        life_,
        {.words = options_.command,
         .variables = {{"TROUPE_QUEUE", options_.queue},
                       {"TROUPE_MESSAGE_ID", message_.at("id")},
                       {"TROUPE_MESSAGE_GROUP", message_.at("group")},
                       {"TROUPE_MESSAGE_DELIVERIES", message_.at("deliveries").dump()}},
         .input = cli::data_in(message_)}};
    const auto visibility_ms = cli::to_milliseconds(options_.visibility_s);
    const milliseconds period{std::clamp<std::int64_t>(visibility_ms / 3, 1, 60'000)};
    auto& sessions = life_.sessions();
    auto holder = sessions.session_number();
    auto due = clock::now() + period;
    while (!is_stale_ && !command.ends_within(std::min(period, session_check_interval))) {
      if (!sessions.ensure_session([&] { return command.has_ended(); })) break;
      // The first extension in a new session also moves the message to that session.
      if (holder == sessions.session_number() && clock::now() < due) continue;
      if (!report("extend", {{"visibility_ms", visibility_ms}})) continue;
      holder = sessions.session_number();
      due = clock::now() + period;
    }
    if (is_stale_) command.stop();
    return command.wait();
  }

  /// Returns nothing if the call must be repeated.
  std::optional<json_value> report(const std::string& method, json_value params) {
    params["queue"] = options_.queue;
    params["receipt"] = message_.at("receipt");
    try {
      return life_.try_call(method, params);
    } catch (const cli::recipe_refusal& refusal) {
      if (refusal.error != troupe::error_code::fenced) throw;
      is_stale_ = true;
      complain("this consumer no longer holds the message, which may be delivered again; the usual "
               "cause is an expired visibility timeout or session. If this recurs, raise "
               "--visibility, or check the servers with `troupe doctor`");
      return json_value::object();
    }
  }

  /// Waits for a server also during a drain, because the command would otherwise run again.
  json_value report_outcome(const std::string& method, const json_value& params) {
    for (;;) {
      life_.sessions().ensure_session();
      if (auto results = report(method, params)) return *std::move(results);
    }
  }

  void complain(const std::string& what) const {
    err_ << "troupe: " << cli::harmless(message_.at("id").get<std::string>()) << ": " << what
         << '\n';
  }

  cli::lifecycle& life_;
  std::ostream& err_;
  const consumer_options& options_;
  const json_value& message_;
  bool is_stale_ = false;  ///< The queue no longer accepts the receipt.
};

/// A mistyped name would otherwise look like an empty queue.
void warn_if_missing(cli::lifecycle& life, std::ostream& err, const std::string& queue) {
  try {
    life.try_call("stats", {{"queue", queue}});
  } catch (const cli::recipe_refusal& refusal) {
    // `take` reports the other refusals, if they concern it too.
    if (refusal.error == troupe::error_code::no_node)
      err << "troupe: the queue " << cli::harmless(queue)
          << " does not exist yet; `troupe queue list` shows the queues\n";
  }
}

/// Returns the next message, or none after a signal or a failure.
json_value take_next(cli::lifecycle& life, const consumer_options& options) {
  json_value params{{"queue", options.queue},
                    {"visibility_ms", cli::to_milliseconds(options.visibility_s)},
                    {"release_with_session", true}};
  // A signal discards the result of a waiting call, which costs the message one of its deliveries.
  // A consumer therefore waits only at an empty queue.
  auto results = life.try_call("take", params);
  if (results && results->at("messages").empty()) {
    params["wait_ms"] = -1;
    results = life.wait("take", params);
  }
  return results ? results->at("messages") : json_value::array();
}

}  // namespace

int consume(cli::recipe_client& client, const consumer_options& options) {
  cli::lifecycle life{
      client, {.max_outage_s = options.max_outage_s, .drain = "a running command finishes first"}};
  warn_if_missing(life, client.at.err, options.queue);
  for (std::uint64_t handled = 0;
       (options.count == 0 || handled < options.count) && life.keep_going();) {
    for (const auto& message : take_next(life, options)) {
      ++handled;
      const int code = delivery{life, client.at.err, options, message}.handle().value_or(0);
      if (is_stdout_closed()) return cli::exit_failure;
      if (code != cannot_execute && code != not_found) continue;
      // A mistyped command would otherwise turn the whole queue into dead letters.
      client.at.err << "troupe: the command, or a program that it calls, cannot be run, so this "
                       "consumer stops; check their paths and permissions\n";
      return code;
    }
  }
  return cli::exit_ok;
}

}  // namespace queues
