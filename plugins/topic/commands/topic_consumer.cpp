#include "commands/topic_consumer.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <ostream>
#include <utility>

#include <troupe/base/restore_info.hpp>
#include <troupe/base/text.hpp>
#include <troupe/client/batch_limit.hpp>
#include <troupe/commands/lifecycle.hpp>
#include <troupe/commands/name_hints.hpp>
#include <troupe/commands/stdout_pipe.hpp>
#include <troupe/commands/time_limit.hpp>
#include <troupe/commands/waiting.hpp>

namespace topics {
namespace {

namespace cli = troupe::cli;
using cli::json_value;
using cli::recipe_client;
using troupe::error_code;

constexpr troupe::milliseconds session_check_interval{250};
constexpr int exit_time_limit = 124;  ///< As timeout(1).

struct consumer_options {
  std::string topic, group, from = "earliest";
  std::vector<std::string> command;
  std::uint64_t count = 0;
  double wait_s = -1, time_limit_s = 0, max_outage_s = cli::unlimited_outage;
  bool takeover = false;

  [[nodiscard]] bool starts_at_offset() const { return from != "earliest" && from != "latest"; }
  /// How long the consumer waits for a message. Negative: without limit.
  [[nodiscard]] std::int64_t wait_ms() const {
    constexpr std::int64_t default_with_count_ms = 3000;
    if (wait_s >= 0) return cli::to_milliseconds(wait_s);
    return count == 0 ? -1 : default_with_count_ms;
  }
};

/// The functions that return an optional number return an exit code when the consumer must end.
class topic_consumer {
public:
  topic_consumer(recipe_client& client, const consumer_options& options)
      : client_(client), options_(options),
        // A consumer with a bounded wait must not wait for ever during an outage.
        life_(client,
              {.max_outage_s =
                   options.max_outage_s < 0 && options.wait_ms() >= 0 ? 0 : options.max_outage_s,
               .drain = "the consumer exits after any message in progress"}),
        position_(json_value::object({{"topic", options.topic}})) {}

  int run() {
    warn_if_missing();
    if (has_group())
      position_["group"] = options_.group;
    else
      find_start();
    std::optional<int> code;
    while (!code && (options_.count == 0 || handled_ < options_.count) && life_.keep_going())
      code = step();
    // A command's session ends with it, which frees the group. The shell's session goes on.
    if (client_.at.in_shell && joined_in_ != 0) life_.try_call("leave", position_);
    return code.value_or(cli::exit_ok);
  }

private:
  [[nodiscard]] bool has_group() const { return !options_.group.empty(); }
  [[nodiscard]] bool is_in_joined_session() {
    return joined_in_ == life_.sessions().session_number();
  }

  std::optional<int> step() {
    try {
      return has_group() && (must_rejoin_ || !is_in_joined_session()) ? join() : consume_page();
    } catch (const cli::recipe_refusal& refusal) {
      if (refusal.error != error_code::fenced ||
          std::string_view{refusal.what()}.find(troupe::restores_path) == std::string_view::npos)
        throw;
      client_.at.err << "troupe: the servers were restored, so the consumer joins again at the "
                        "group's restored cursor; messages and offsets may repeat\n";
      must_rejoin_ = true;
      return std::nullopt;
    }
  }

  /// A mistyped name would otherwise look like a quiet topic.
  void warn_if_missing() {
    try {
      life_.try_call("stats", position_);
    } catch (const cli::recipe_refusal& refusal) {
      // The next call reports the other refusals, if they concern it too.
      if (refusal.error == error_code::no_node)
        client_.at.err << "troupe: the topic " << cli::harmless(options_.topic)
                       << " does not exist yet"
                       << (has_group() ? ", so joining the group creates it" : "")
                       << "; `troupe topic list` shows the topics"
                       << cli::name_hint(options_.topic, known_topics(client_)) << '\n';
    }
  }

  void find_start() {
    if (options_.starts_at_offset()) position_["offset"] = options_.from;
    if (options_.from != "latest") return;
    try {
      advance(life_.call("stats", position_));
    } catch (const cli::recipe_refusal& refusal) {
      // All messages of a topic that does not exist yet are new.
      if (refusal.error != error_code::no_node) throw;
    }
  }

  std::optional<int> join() {
    const bool is_first = joined_in_ == 0;
    // The lost session would otherwise stay the group's consumer until it expires.
    if (!is_first && !life_.try_call("leave", position_)) return std::nullopt;
    json_value params{{"topic", options_.topic},
                      {"group", options_.group},
                      {"from", is_first ? options_.from : "earliest"},
                      {"takeover", is_first && options_.takeover}};
    auto joined = life_.try_call("join", params);
    if (joined && joined->at("active") == false) {
      client_.at.err << "troupe: the group has an active consumer; waiting for it to end\n";
      params["wait_ms"] = options_.wait_s < 0 ? -1 : options_.wait_ms();
      const cli::wait_notice notice{
          client_.at.err,
          troupe::formatted("the consumer of the group {}, which --takeover replaces",
                            options_.group)};
      joined = life_.wait("join", params);
    }
    if (!joined) return std::nullopt;
    if (joined->at("active") == false) return cli::exit_refused;
    position_["token"] = joined->at("token");
    joined_in_ = life_.sessions().session_number();
    must_rejoin_ = false;
    return std::nullopt;
  }

  /// Makes one call. Returns nothing if that has failed, or if the drain has begun.
  std::optional<json_value> request_page(std::int64_t wait_ms) {
    const std::uint64_t page_size = options_.command.empty() ? 100 : 1;
    auto params = position_;
    params["max"] = batch_.clamp(
        options_.count == 0 ? page_size : std::min(page_size, options_.count - handled_));
    params["wait_ms"] = wait_ms;
    const auto start = std::chrono::steady_clock::now();
    auto page = life_.wait(has_group() ? "fetch" : "read", params);
    if (!page) {
      batch_.failed();
      return page;
    }
    const auto duration = std::chrono::steady_clock::now() - start;
    std::size_t bytes = 0;
    for (const auto& message : page->at("messages"))
      bytes += cli::data_in(message).size();
    batch_.arrived(page->at("messages").size(), bytes, duration);
    return page;
  }

  /// As `request_page`, but the page is empty only if the consumer's whole wait is over.
  std::optional<json_value> await_page() {
    constexpr std::int64_t max_wait_ms = troupe::client::batch_limit::max_wait.count();
    std::optional<cli::wait_notice> notice;
    if (handled_ == 0) notice.emplace(client_.at.err, "a message in the topic " + options_.topic);
    for (auto rest_ms = options_.wait_ms();; rest_ms -= max_wait_ms) {
      const bool is_last = options_.wait_ms() >= 0 && rest_ms <= max_wait_ms;
      auto page = request_page(is_last ? rest_ms : max_wait_ms);
      if (is_last || !page || !page->at("messages").empty() || page->at("missed") != 0) return page;
    }
  }

  std::optional<int> consume_page() {
    const auto page = await_page();
    if (!page) return std::nullopt;
    report_changed_history(*page);
    if (page->at("missed") != 0)
      client_.at.err << "troupe: the topic's retention limits have deleted " << page->at("missed")
                     << " unread " << (page->at("missed") == 1 ? "message" : "messages")
                     << "; consume faster, or raise these limits in the deployment file and with "
                        "`troupe topic configure`\n";
    else if (page->at("messages").empty())
      return end_after_wait();
    if (has_group() && options_.command.empty()) return print_and_commit(*page);
    for (const auto& message : page->at("messages"))
      if (const auto code = handle(message)) return code;
    if (has_group())
      commit(page->at("next_offset"));
    else
      advance(*page);
    return std::nullopt;
  }

  int end_after_wait() {
    if (handled_ < options_.count)
      client_.at.err << "troupe: consumed only " << handled_ << " of " << options_.count
                     << (options_.count == 1 ? " message" : " messages")
                     << ", because no message arrived for " << options_.wait_ms()
                     << " ms; to wait longer, pass --wait\n";
    return cli::exit_ok;
  }

  void report_changed_history(const json_value& page) {
    auto& err = client_.at.err;
    if (position_.contains("generation") && has_other_generation(page) &&
        !page.value("restored", false))
      err << "troupe: the topic was deleted, or replaced by a restore; continuing with the first "
             "message of a new topic with its name\n";
    if (const auto lost = page.value("lost", std::int64_t{0}); lost != 0)
      err << "troupe: a restore has lost " << lost << " of the messages before this "
          << "reader's position; continuing with the new messages that reuse their offsets\n";
    if (const auto reused = page.value("reused", std::int64_t{0}); reused != 0)
      err << "troupe: the topic was restored; if the offset " << options_.from
          << " is from before that, lower --from by " << reused << " to skip no new message\n";
  }

  /// Commits only the messages that the reader of stdout has taken.
  std::optional<int> print_and_commit(const json_value& page) {
    using pipe_state = cli::stdout_pipe::state;
    const cli::stdout_pipe pipe;
    std::optional<std::uint64_t> uncommitted;  // The offset behind the last message that is taken.
    const auto commit_taken = [&] {
      if (uncommitted) commit(*std::exchange(uncommitted, std::nullopt));
    };
    for (const auto& message : page.at("messages")) {
      auto state = pipe_state::abandoned;
      if (!pipe.is_closed() && !handle(message)) {
        // A drain waits too: the reader would take the message later, and get it a second time.
        while ((state = pipe.wait(session_check_interval)) == pipe_state::unread) {
          commit_taken();
          life_.sessions().ensure_session([&] { return pipe.wait({}) != pipe_state::unread; });
        }
      }
      const auto offset = message.at("offset").get<std::uint64_t>();
      if (state == pipe_state::abandoned) {
        commit_taken();
        client_.at.err << "troupe: cannot write to stdout, so the offset " << offset
                       << " is not committed, and the consumer stops; check the pipe or file, and "
                          "restart the consumer\n";
        return cli::exit_failure;
      }
      uncommitted = offset + 1;
      // A new session must join first, because the group may have another consumer by now.
      if (life_.is_draining() || !is_in_joined_session()) break;
    }
    if (page.at("messages").empty()) uncommitted = page.at("next_offset").get<std::uint64_t>();
    commit_taken();
    return std::nullopt;
  }

  std::optional<int> handle(const json_value& message) {
    ++handled_;
    if (options_.command.empty()) {
      client_.print_data(message);
      return client_.at.show.failed() ? std::optional{cli::exit_failure} : std::nullopt;
    }
    const auto offset = message.at("offset").dump();
    cli::supervised_command command{life_,
                                    {.words = options_.command,
                                     .variables = {{"TROUPE_TOPIC", options_.topic},
                                                   {"TROUPE_CONSUMER_GROUP", options_.group},
                                                   {"TROUPE_OFFSET", offset}},
                                     .input = cli::data_in(message),
                                     .keepers = &keepers_}};
    cli::time_limit limit{options_.time_limit_s};
    const auto is_over = [&] {
      limit.enforce(command);
      return command.has_ended();
    };
    while (!command.ends_within(session_check_interval) && !is_over())
      life_.sessions().ensure_session(is_over);
    const auto code = command.wait();
    if (!code && !limit.is_exceeded()) return cli::exit_ok;
    if (code == 0) return std::nullopt;
    client_.at.err << "troupe: the command "
                   << (code ? troupe::formatted("exited with {}", *code) : "exceeded --time-limit")
                   << " for the offset " << offset
                   << "; that message is not committed, and the consumer stops; fix the cause, and "
                      "resume with the same --group or, without a group, with --from "
                   << offset << '\n';
    return code.value_or(exit_time_limit);
  }

  /// The token stays valid in a later session, until the servers expire the earlier one.
  void commit(const json_value& offset) {
    auto params = position_;
    params["offset"] = offset;
    try {
      life_.call("commit", params);
    } catch (const cli::recipe_refusal& refusal) {
      if (refusal.error != error_code::fenced || is_in_joined_session()) throw;
      client_.at.err << "troupe: the session ended before the commit of the offset " << offset
                     << " was confirmed, so recent messages may be delivered again; make sure that "
                        "your processing tolerates duplicates\n";
    }
  }

  /// A missing topic has the generation zero.
  [[nodiscard]] bool has_other_generation(const json_value& results) const {
    const auto generation = results.value("generation", "0");
    return generation != "0" && generation != position_.value("generation", "0");
  }

  /// Moves a reader without a group behind a page, or behind the messages that `stats` has counted.
  void advance(const json_value& results) {
    position_["offset"] = results.at("next_offset");
    if (has_other_generation(results)) position_["generation"] = results.at("generation");
  }

  recipe_client& client_;
  const consumer_options& options_;
  cli::lifecycle life_;
  cli::keeper_pool keepers_;
  /// The topic, with the group and its token, or with the offset and its generation.
  json_value position_;
  std::uint64_t joined_in_ = 0;  ///< The number of the session that has the token; zero for none.
  bool must_rejoin_ = false;     ///< A restore has ended the token, but not the session.
  std::uint64_t handled_ = 0;
  troupe::client::batch_limit batch_;
};

int consume_messages(recipe_client& client, const consumer_options& given) {
  if (given.starts_at_offset() &&
      (given.from.empty() || given.from.find_first_not_of("0123456789") != std::string::npos))
    throw cli::usage_error{"--from takes earliest, latest or an offset"};
  if (given.time_limit_s > 0 && given.command.empty())
    throw cli::usage_error{"--time-limit needs a command after --; --wait limits the idle time"};
  if (given.group.empty() && given.takeover) throw cli::usage_error{"--takeover needs --group"};
  if (!given.group.empty() && given.starts_at_offset())
    throw cli::usage_error{
        "--from cannot be an offset with --group; move the group with `troupe topic seek`"};
  return topic_consumer{client, given}.run();
}

}  // namespace

std::vector<std::string> known_topics(recipe_client& client) {
  return cli::listed_names(client, "list", "topics", "topic");
}

void add_consume_command(const cli::recipe_commands& commands) {
  auto [command, given] = commands.add(
      "consume", "Print messages as they arrive, or run a command for each", consume_messages);
  command.add_option("TOPIC", given.topic, "The topic's name")->required();
  command.add_program(
      "COMMAND", given.command,
      "The command to run, with a message on stdin; a nonzero exit code stops the consumer");
  command.add_option("--group", given.group, "Consume in this group, which stores its position")
      ->check([](const std::string& word) {
        return std::string{word.empty() ? "the name is empty; name a group" : ""};
      });
  command
      .add_option("--from", given.from,
                  "Where to start: earliest, latest or (without --group) an offset; an existing "
                  "group continues at its cursor")
      ->show_default();
  command.add_option("-n,--count", given.count, "Exit after this many messages (0: no limit)");
  cli::add_duration(command, "--wait", given.wait_s,
                    "Exit when no message arrives for this long (default: never; with -n, 3s once "
                    "the consumer is active)");
  cli::add_duration(command, "--time-limit", given.time_limit_s,
                    "Stop a command that runs longer, and exit with 124 (default 0: no limit)");
  command.add_flag("--takeover", given.takeover,
                   "Replace the group's active consumer instead of waiting for it to end");
  cli::add_duration(command, "--max-outage", given.max_outage_s,
                    "Exit if a lost session cannot be replaced within this time (default: 0 with "
                    "-n or --wait, else no limit)");
  command.example("topic consume orders --group billing -- ./bill.sh");
}

}  // namespace topics
