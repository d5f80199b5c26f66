#include "commands/consumer.hpp"

#include <poll.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <ostream>
#include <thread>

#include <troupe/commands/process_tree.hpp>

namespace queues {
namespace {

namespace cli = troupe::cli;
using cli::json_value;

constexpr int grace_ms = 5000;
constexpr int cannot_execute = 126, not_found = 127;

kj::AutoCloseFd file_with(const std::string& data) {
  kj::AutoCloseFd file{cli::or_throw(::memfd_create("message", MFD_CLOEXEC), "memfd_create")};
  kj::FdOutputStream{file.get()}.write(data.data(), data.size());
  cli::or_throw(static_cast<int>(::lseek(file.get(), 0, SEEK_SET)), "lseek");
  return file;
}

/// Every further command would fail, and its message become a dead letter.
bool is_stdout_closed() {
  pollfd output{STDOUT_FILENO, 0, 0};
  return ::poll(&output, 1, 0) > 0;
}

/// A full disk or tree passes, often because other consumers acknowledge their messages.
json_value take_when_writable(cli::recipe_client& client, const json_value& params) {
  for (bool reported = false;; std::this_thread::sleep_for(std::chrono::seconds{1})) {
    try {
      return client.call("take", params);
    } catch (const cli::recipe_refusal& refusal) {
      if (refusal.error != troupe::error_code::not_read_only) throw;
      if (!std::exchange(reported, true))
        client.at.err << "troupe: " << cli::harmless(refusal.what()) << "; retrying\n";
    }
  }
}

/// One message, from its take until it is acknowledged or returned.
class delivery {
public:
  delivery(cli::recipe_client& client, const consumer_options& options, const json_value& message)
      : client_(client), options_(options), message_(message) {}

  /// Returns the command's exit code.
  int handle() {
    const cli::ending_signals signals;
    const auto input = file_with(cli::data_in(message_));
    cli::process_tree command{{options_.command,
                               {{"TROUPE_QUEUE", options_.queue},
                                {"TROUPE_MESSAGE_ID", message_.at("id")},
                                {"TROUPE_MESSAGE_GROUP", message_.at("group")},
                                {"TROUPE_MESSAGE_DELIVERIES", message_.at("deliveries").dump()}},
                               {input.get(), STDOUT_FILENO, STDERR_FILENO},
                               grace_ms},
                              signals};
    const bool stopped = supervise(command, signals);
    const int code = command.wait();
    if (lost_) return code;
    // A command may answer SIGTERM with exit code 0 although it has not finished.
    if (stopped) {
      report("nack", {{"reason", "the consumer was stopped"}});
    } else if (code == 0) {
      report("ack", json_value::object());
    } else {
      const auto reason = "the command exited with " + std::to_string(code);
      const auto results = report(
          "nack", {{"reason", reason}, {"delay_ms", cli::to_milliseconds(options_.retry_delay_s)}});
      complain(reason + (results.value("dead", false) ? "; the message is now a dead letter" : ""));
    }
    return code;
  }

private:
  /// Keeps the message invisible until the command has ended. Returns true after a signal.
  bool supervise(const cli::process_tree& command, const cli::ending_signals& signals) {
    const auto visibility_ms = cli::to_milliseconds(options_.visibility_s);
    const auto period_ms = static_cast<int>(std::clamp<std::int64_t>(visibility_ms / 3, 1, 60'000));
    std::array watched{pollfd{command.ended(), POLLIN, 0}, pollfd{signals.told(), POLLIN, 0}};
    for (;;) {
      const int ready = ::poll(watched.data(), watched.size(), period_ms);
      if (watched[0].revents != 0) return watched[1].fd < 0;
      if (watched[1].revents != 0) {
        watched[1].fd = -1;  // The signal stays pending, and ends this process later.
        command.terminate();
      } else if (ready == 0 && !lost_) {
        report("extend", {{"visibility_ms", visibility_ms}});
        if (lost_) command.terminate();
      }
    }
  }

  json_value report(const std::string& method, json_value params) {
    params["queue"] = options_.queue;
    params["receipt"] = message_.at("receipt");
    try {
      return client_.call(method, params);
    } catch (const cli::recipe_refusal& refusal) {
      if (refusal.error != troupe::error_code::fenced) throw;
      lost_ = true;
      complain("the visibility timeout has passed, so the message is delivered again");
      return json_value::object();
    }
  }

  void complain(const std::string& what) const {
    client_.at.err << "troupe: " << cli::harmless(message_.at("id").get<std::string>()) << ": "
                   << what << '\n';
  }

  cli::recipe_client& client_;
  const consumer_options& options_;
  const json_value& message_;
  bool lost_ = false;  ///< The receipt is stale.
};

}  // namespace

int consume(cli::recipe_client& client, const consumer_options& options) {
  const json_value take{{"queue", options.queue},
                        {"wait_ms", -1},
                        {"visibility_ms", cli::to_milliseconds(options.visibility_s)},
                        {"release_with_session", true}};
  for (std::uint64_t handled = 0; options.count == 0 || handled < options.count;) {
    const auto results = take_when_writable(client, take);
    for (const auto& message : results.at("messages")) {
      ++handled;
      // A mistyped command would otherwise turn the whole queue into dead letters.
      const int code = delivery{client, options, message}.handle();
      if (is_stdout_closed()) return cli::exit_failure;
      if (code != cannot_execute && code != not_found) continue;
      client.at.err << "troupe: the command cannot be run, so this consumer stops\n";
      return code;
    }
  }
  return cli::exit_ok;
}

}  // namespace queues
