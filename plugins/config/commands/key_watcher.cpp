#include "key_watcher.hpp"

#include <optional>
#include <ostream>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/commands/lifecycle.hpp>
#include <troupe/commands/name_hints.hpp>

namespace configuration {
namespace {

namespace cli = troupe::cli;
using cli::json_value;

/// `get` cannot wait for a key that has no value.
constexpr troupe::milliseconds missing_key_interval{1000};
constexpr troupe::milliseconds session_check_interval{250};
/// A purge or a restore can reuse a revision's number, which would not end a wait.
constexpr std::int64_t max_watch_wait_ms = 25'000;

/// The functions that return an optional number return an exit code when the watcher must end.
class key_watcher {
public:
  key_watcher(cli::recipe_client& client, const std::string& key, const watch_options& options)
      : client_(client), key_(key), options_(options),
        life_(client, {.max_outage_s = options.max_outage_s,
                       .drain = "the watcher exits after any value in progress"}) {}

  int run() {
    std::optional<int> code;
    while (!code && (options_.count == 0 || handled_ < options_.count) && life_.keep_going()) {
      try {
        code = step();
      } catch (const cli::recipe_refusal& refusal) {
        if (refusal.error != troupe::error_code::no_node) throw;
        wait_for_value();
      }
    }
    if (!code) confirm_last_value();
    // The shell's session outlasts the command.
    if (client_.at.in_shell && acknowledged_in_ != 0)
      life_.try_call("unsubscribe", {{"key", key_}, {"subscriber", options_.subscriber}});
    return code.value_or(cli::exit_ok);
  }

private:
  [[nodiscard]] json_value request(const char* field, std::int64_t revision) const {
    return {{"key", key_},
            {"subscriber", options_.subscriber},
            {"labels", options_.labels},
            {field, revision}};
  }

  std::optional<int> step() {
    const auto value = life_.try_call("get", request("known_revision", 0));
    if (!value) return std::nullopt;
    is_missing_ = false;
    const bool is_new = value->at("revision") != revision_ || value->at("zxid") != zxid_;
    // After a purge or a restore, the server no longer knows the applied revision.
    if (is_new && value->at("revision") <= revision_) revision_ = 0;
    if (!acknowledge()) return std::nullopt;
    if (is_new) return apply(*value);
    auto params = request("known_revision", revision_);
    params["wait_ms"] = max_watch_wait_ms;
    life_.wait("get", params);
    return std::nullopt;
  }

  /// Reports the applied revision, once in each session. Returns false if that must be repeated.
  bool acknowledge() {
    const auto session = life_.sessions().session_number();
    if (options_.subscriber.empty() || (acknowledged_in_ == session && acknowledged_ == revision_))
      return true;
    if (!life_.try_call("acknowledge", request("revision", revision_))) return false;
    acknowledged_in_ = session;
    acknowledged_ = revision_;
    return true;
  }

  /// Otherwise a watcher that ends normally would count as one that the staged value has ended.
  void confirm_last_value() {
    if (revision_ == 0 || revision_ == acknowledged_ || is_missing_) return;
    try {
      acknowledge();
    } catch (const cli::recipe_refusal& refusal) {
      // After a purge, the revision no longer exists.
      if (refusal.error != troupe::error_code::no_node &&
          refusal.error != troupe::error_code::bad_arguments)
        throw;
    }
  }

  void wait_for_value() {
    acknowledged_ = -1;  // A purge also removes the key's subscribers.
    if (!std::exchange(is_missing_, true))
      client_.at.err << troupe::formatted("troupe: the key {} has no value; waiting for one{}\n",
                                          cli::harmless(key_),
                                          handled_ == 0 ? cli::name_hint(key_, known_keys(client_))
                                                        : "")
                     << std::flush;
    life_.wait_for_event(-1, missing_key_interval);
  }

  std::optional<int> apply(const json_value& value) {
    ++handled_;
    value.at("revision").get_to(revision_);
    zxid_ = value.at("zxid");
    if (!options_.command.empty()) return run_command(cli::data_in(value));
    client_.print_data(value);
    return client_.at.show.failed() ? std::optional{cli::exit_failure} : std::nullopt;
  }

  std::optional<int> run_command(const std::string& data) {
    cli::supervised_command command{
        life_,
        {.words = options_.command,
         .variables = {{"TROUPE_CONFIG_KEY", key_},
                       {"TROUPE_CONFIG_REVISION", std::to_string(revision_)}},
         .input = data}};
    while (!command.ends_within(session_check_interval))
      life_.sessions().ensure_session([&] { return command.has_ended(); });
    const auto code = command.wait();
    if (!code) return cli::exit_ok;
    if (*code == 0) return std::nullopt;
    client_.at.err << "troupe: the command exited with " << *code << " for revision " << revision_
                   << " of the key " << cli::harmless(key_)
                   << ", so the watcher stops; fix the command or the value, and start it again\n";
    return code;
  }

  cli::recipe_client& client_;
  const std::string& key_;
  const watch_options& options_;
  cli::lifecycle life_;
  std::int64_t revision_ = 0;          ///< Of the last value that was handled; zero for none.
  json_value zxid_;                    ///< Of that revision.
  std::int64_t acknowledged_ = -1;     ///< The revision that the server knows as applied.
  std::uint64_t acknowledged_in_ = 0;  ///< The number of the session that has reported it.
  std::uint64_t handled_ = 0;
  bool is_missing_ = false;
};

}  // namespace

void add_watch_options(cli::command_spec& command, watch_options& options) {
  command.add_program(
      "COMMAND", options.command,
      "The command to run, with the value on stdin; a nonzero exit code stops the watcher");
  auto* const subscriber = command.add_option("--subscriber", options.subscriber,
                                              "Take part in rollouts under this unique name");
  command.add_option("--label", options.labels, "A label of the subscriber; may be repeated")
      ->needs(subscriber);
  command.add_option("-n,--count", options.count,
                     "Exit after this many values, counting the current one (0: no limit)");
  cli::add_max_outage(command, options.max_outage_s);
  command.example("config watch app/db_url -- ./reload.sh");
}

int watch_key(cli::recipe_client& client, const std::string& key, const watch_options& options) {
  return key_watcher{client, key, options}.run();
}

std::vector<std::string> known_keys(cli::recipe_client& client) {
  return cli::listed_names(client, "list", "keys", "key");
}

}  // namespace configuration
