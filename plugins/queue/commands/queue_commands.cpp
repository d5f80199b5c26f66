/// `troupe queue` (docs/recipes/queues.md).
#include <algorithm>
#include <chrono>
#include <memory>
#include <ostream>
#include <span>

#include <troupe/base/text_hash.hpp>
#include <troupe/commands/name_completion.hpp>
#include <troupe/commands/name_hints.hpp>
#include <troupe/commands/recipe_commands.hpp>
#include <troupe/commands/stdout_pipe.hpp>
#include <troupe/commands/values.hpp>
#include <troupe/commands/waiting.hpp>

#include "commands/consumer.hpp"

namespace queues {
namespace {

namespace cli = troupe::cli;
using cli::json_value;
using cli::recipe_client;

struct arguments {
  std::string queue, receipt, group, dedup_id, reason;
  cli::value_source data;
  std::uint32_t priority = 100, count = 1;
  double delay_s = 0, wait_s = 0;
  double ttl_s = -1, visibility_s = -1;  ///< Negative if the option is missing.
  bool ack = false, dead = false, raw = false;
  consumer_options consumer;
};

/// A line's id includes its hash, so that another line at the same position is no duplicate.
std::string dedup_id_of(const arguments& given, const cli::input_message& input) {
  if (given.dedup_id.empty() || input.line == 0) return given.dedup_id;
  return cli::id_of_line(given.dedup_id, input.line) + "-" + troupe::text_hash(input.data);
}

json_value new_message(const recipe_client& client, const arguments& given,
                       const cli::input_message& input) {
  auto message = cli::data_field(input.data, client.at);
  message.update({{"priority", given.priority},
                  {"delay_ms", cli::to_milliseconds(given.delay_s)},
                  {"ttl_ms", cli::to_milliseconds(std::max(given.ttl_s, 0.0))},
                  {"dedup_id", dedup_id_of(given, input)},
                  {"group", given.group}});
  return message;
}

/// The end of an id, "-ZXID-NUMBER", has a fixed width and grows from put to put.
std::string put_order(const std::string& id) {
  const auto start = id.rfind('-', id.rfind('-') - 1);
  return start == std::string::npos ? std::string{} : id.substr(start);
}

void put_batch(recipe_client& client, const arguments& given,
               std::span<const cli::input_message> batch) {
  auto messages = json_value::array();
  for (const auto& input : batch)
    messages.push_back(new_message(client, given, input));
  auto params = batch.size() == 1 ? messages.front() : json_value::object({{"messages", messages}});
  params["queue"] = given.queue;
  const auto results = client.call("put", params);
  const auto ids = results.at("ids").get<std::vector<std::string>>();
  for (const auto& id : ids) {
    // The server only counts the duplicates. They have the oldest ids.
    const bool is_duplicate = std::ranges::count_if(ids, [&](const std::string& other) {
                                return put_order(other) < put_order(id);
                              }) < results.at("duplicates").get<std::ptrdiff_t>();
    if (is_duplicate)
      client.at.err << "troupe: the message is a duplicate: the queue has already seen this "
                       "--dedup-id, so nothing was added\n";
    client.print({{"ids", json_value::array({id})}, {"duplicates", is_duplicate ? 1 : 0}},
                 id + "\n");
  }
}

int put_messages(recipe_client& client, const arguments& given) {
  if (given.ttl_s == 0)
    throw cli::usage_error{"--ttl must be positive; leave it out to keep the message until a "
                           "consumer takes it"};
  cli::send_batches(given.data, client.at.err,
                    [&](auto batch) { put_batch(client, given, batch); });
  return cli::exit_ok;
}

void print_message(recipe_client& client, const arguments& given, const json_value& message) {
  if (given.raw || given.count == 1)
    client.print_value(message, given.raw);
  else
    client.print_data(message);
}

/// Waits until the reader of stdout has taken the message, or has closed the pipe.
bool print_to_reader(recipe_client& client, const arguments& given, const json_value& message) {
  const cli::stdout_pipe pipe;
  if (pipe.is_closed()) return false;
  print_message(client, given, message);
  auto state = cli::stdout_pipe::state::unread;
  while (state == cli::stdout_pipe::state::unread)
    state = pipe.wait(std::chrono::minutes{1});
  return state == cli::stdout_pipe::state::taken && !client.at.show.failed();
}

/// Returns the parameter `visibility_ms`, in which zero selects the mount's default.
std::int64_t visibility_parameter(const arguments& given) {
  if (given.visibility_s == 0)
    throw cli::usage_error{"--visibility must be positive; `troupe queue peek` shows a message "
                           "without hiding it, and `troupe queue nack` returns one at once"};
  return cli::to_milliseconds(std::max(given.visibility_s, 0.0));
}

json_value wait_for_messages(recipe_client& client, const arguments& given) {
  const cli::wait_notice notice{client.at.err, "a message in the queue " + given.queue};
  return client.call("take", {{"queue", given.queue},
                              {"max", given.count},
                              {"wait_ms", cli::to_milliseconds(given.wait_s)},
                              {"visibility_ms", visibility_parameter(given)}});
}

std::string hint_if_missing(recipe_client& client, const std::string& queue) {
  const auto found = client.at.with.read(troupe::exists_op{cli::child_path(client.mount(), queue)});
  if (found.error != troupe::error_code::no_node) return {};
  return ", because it does not exist" + cli::name_hint(queue, known_queues(client));
}

int take_messages(recipe_client& client, const arguments& given) {
  const auto results = wait_for_messages(client, given);
  if (results.at("messages").empty()) {
    client.at.err << "troupe: the queue " << cli::harmless(given.queue)
                  << " has no ready message that you can take"
                  << hint_if_missing(client, given.queue) << '\n';
    return cli::exit_refused;
  }
  for (const auto& message : results.at("messages")) {
    const auto receipt = message.at("receipt").get<std::string>();
    if (!given.ack) {
      print_message(client, given, message);
      if (client.at.show.failed()) return cli::exit_failure;
      client.at.err << "receipt: " << cli::harmless(receipt) << '\n';
    } else if (print_to_reader(client, given, message)) {
      client.call("ack", {{"queue", given.queue}, {"receipt", receipt}});
    } else {
      client.at.err << "troupe: cannot write to stdout; check for a full disk or a closed pipe. "
                       "The unread messages stay in flight until their visibility timeout\n";
      return cli::exit_failure;
    }
  }
  return cli::exit_ok;
}

int redrive_all(recipe_client& client, const arguments& given) {
  // Messages that fail again meanwhile are not moved a second time for ever.
  auto left = client.call("stats", {{"queue", given.queue}}).at("dead").get<std::int64_t>();
  std::int64_t moved = 0;
  for (std::int64_t step = 1; left > 0 && step > 0; left -= step, moved += step)
    step =
        client.call("redrive", {{"queue", given.queue}, {"max", std::min<std::int64_t>(left, 500)}})
            .at("moved");
  return client.print_fields({{"moved", moved}});
}

int run_consumer(recipe_client& client, const arguments& given) {
  auto options = given.consumer;
  options.queue = given.queue;
  if (options.visibility_s <= 0) throw cli::usage_error{"--visibility must be positive"};
  return consume(client, options);
}

int ack_message(recipe_client& client, const arguments& given) {
  return client.print(client.call("ack", {{"queue", given.queue}, {"receipt", given.receipt}}), "");
}

int nack_message(recipe_client& client, const arguments& given) {
  const auto results = client.call("nack", {{"queue", given.queue},
                                            {"receipt", given.receipt},
                                            {"reason", given.reason},
                                            {"delay_ms", cli::to_milliseconds(given.delay_s)}});
  return client.print(results,
                      results.at("dead") == true ? "the message is now a dead letter\n" : "");
}

int extend_message(recipe_client& client, const arguments& given) {
  return client.print(client.call("extend", {{"queue", given.queue},
                                             {"receipt", given.receipt},
                                             {"visibility_ms", visibility_parameter(given)}}),
                      "");
}

int list_queues(recipe_client& client, const arguments& /*given*/) {
  return client.print_table("queues", client.call_for_all("list", {}, "queues", "queue"),
                            {"queue", "ready", "in_flight", "delayed", "blocked", "dead"});
}

int show_stats(recipe_client& client, const arguments& given) {
  return client.print_fields(client.call("stats", {{"queue", given.queue}}));
}

int peek_messages(recipe_client& client, const arguments& given) {
  const auto results =
      client.call("peek", {{"queue", given.queue}, {"max", given.count}, {"dead", given.dead}});
  return client.print_table("messages", results.at("messages"),
                            {"id", "deliveries", "reason", "data"});
}

int purge_queue(recipe_client& client, const arguments& given) {
  const auto results = client.call("purge", {{"queue", given.queue}, {"dead", given.dead}});
  client.call("await_purge", {{"queue", given.queue}, {"wait_ms", -1}});
  return client.print_fields(results);
}

int delete_queue(recipe_client& client, const arguments& given) {
  return client.print(client.call("delete", {{"queue", given.queue}}), "");
}

cli::declared_command<arguments> add(const cli::recipe_commands& commands, const char* name,
                                     const char* summary,
                                     int (*run)(recipe_client&, const arguments&)) {
  const auto declared =
      cli::add_with_hint(commands, name, summary, run, &arguments::queue, known_queues);
  declared.command.add_option("QUEUE", declared.given.queue, "The queue's name")->required();
  return declared;
}

void add_put(const cli::recipe_commands& commands) {
  auto [command, given] = add(commands, "put", "Add a message, and print its id", put_messages);
  cli::add_messages(command, "DATA", given.data, "The message's data (default: read from stdin)");
  command
      .add_option("--priority", given.priority,
                  "Among ready messages, lower numbers are delivered first")
      ->between(0, 999)
      ->show_default();
  cli::add_duration(command, "--delay", given.delay_s, "Deliver the message only after this time");
  cli::add_duration(command, "--ttl", given.ttl_s,
                    "Drop the message if it is still waiting after this time");
  command
      .add_option(
          "--dedup-id", given.dedup_id,
          "A second put of this id to the queue within the mount's dedup_window adds nothing")
      ->not_empty();
  command
      .add_option("--group", given.group, "Deliver this group's messages one at a time, in order")
      ->not_empty();
}

void add_take(const cli::recipe_commands& commands) {
  auto [command, given] =
      add(commands, "take", "Print the next ready message; exit code 3 if there is none",
          take_messages);
  cli::add_duration(command, "--wait", given.wait_s, "How long to wait for a message");
  cli::add_duration(command, "--visibility", given.visibility_s,
                    "The time in which the message must be acknowledged");
  command.add_flag(
      "--ack", given.ack,
      "Acknowledge the message after printing it; otherwise the receipt goes to stderr");
  command.add_flag("--raw", given.raw, "Print the exact bytes, and add no line break");
  command.add_option("-n,--count", given.count, "The maximum number of messages to take")
      ->between(1, 500);
}

void add_consume(const cli::recipe_commands& commands) {
  auto [command, given] =
      add(commands, "consume", "Run a command for each message; exit code 0 acknowledges it",
          run_consumer);
  auto& options = given.consumer;
  command
      .add_option("--concurrency", options.concurrency,
                  "The maximum number of commands that run at a time")
      ->between(1, 500)
      ->show_default();
  command
      .add_option("--prefetch", options.prefetch,
                  "How many further messages to take ahead, which saves calls")
      ->between(0, 500)
      ->show_default();
  cli::add_duration(
      command, "--visibility", options.visibility_s,
      "The visibility timeout, which is extended while the command runs (default: 30s)");
  cli::add_duration(command, "--retry-delay", options.retry_delay_s,
                    "A fixed delay for a message whose command has failed (default: twice as long "
                    "each time, from 1s to 5m)");
  cli::add_duration(command, "--time-limit", options.time_limit_s,
                    "Stop a command that runs longer, and count it as failed (0: no limit)");
  command.add_option("-n,--count", options.count, "Exit after this many deliveries (0: no limit)");
  cli::add_max_outage(command, options.max_outage_s);
  command.add_program("COMMAND", options.command, "The command to run, with the message on stdin")
      ->required();
}

void add_receipt_commands(const cli::recipe_commands& commands) {
  const auto ack = add(commands, "ack", "Delete a message that was handled", ack_message);
  const auto nack = add(commands, "nack",
                        "Return a message to the queue; at max_deliveries it becomes a dead letter",
                        nack_message);
  const auto extend =
      add(commands, "extend", "Restart a message's visibility timeout", extend_message);
  for (const auto& [command, given] : {ack, nack, extend})
    command.add_option("RECEIPT", given.receipt, "The receipt that `queue take` has printed")
        ->required();
  cli::add_duration(nack.command, "--delay", nack.given.delay_s,
                    "Deliver the message again only after this time");
  nack.command.add_option("--reason", nack.given.reason,
                          "Why the message failed; `queue peek` shows it");
  cli::add_duration(extend.command, "--visibility", extend.given.visibility_s,
                    "The new visibility timeout, counted from now");
}

void add_suggestions_and_completion(cli::command_spec& root) {
  auto& queue = *root.find_subcommand("queue");
  cli::complete_names(queue, {"queues", "recipe.queue"}, {{"list", "queues", "queue"}});
  queue.suggest(
      "put", {"push", "send", "enqueue", "publish", "produce", "add", "create", "lpush", "rpush"});
  queue.suggest("take", {"pop", "get", "receive", "dequeue", "pull", "lpop", "rpop"});
  queue.suggest("take --wait DURATION", {"blpop", "brpop"});
  queue.suggest("consume", {"work", "listen", "subscribe"});
  queue.suggest("show", {"len", "length", "size", "count", "llen"});
  queue.suggest("peek", {"head", "tail", "browse", "lrange"});
  queue.suggest("peek --dead", {"dlq", "dead", "dead-letters"});
  queue.suggest("nack", {"reject", "release"});
  queue.suggest("redrive", {"retry", "requeue"});
}

void add_queue_commands(cli::command_host& host) {
  const cli::recipe_commands commands{host, "queue", "recipe.queue",
                                      "Put, take and inspect messages in work queues", "queues"};
  add_put(commands);
  add_take(commands);
  add_consume(commands);
  add_receipt_commands(commands);
  commands.add("list", "List the queues", list_queues);
  add(commands, "show", "Count a queue's messages", show_stats).command.alias("stats");
  const auto peek = add(commands, "peek", "Show ready messages without taking them", peek_messages);
  peek.command
      .add_option("-n,--count", peek.given.count = 10, "The maximum number of messages to show")
      ->between(1, 500)
      ->show_default();
  peek.command.add_flag("--dead", peek.given.dead, "Show dead letters");
  const auto purge = add(commands, "purge", "Delete the waiting messages", purge_queue);
  purge.command.add_flag("--dead", purge.given.dead, "Delete the dead letters instead");
  add(commands, "redrive", "Return the dead letters to the queue", redrive_all);
  add(commands, "delete", "Delete an empty queue", delete_queue);
  commands.add_examples(
      {"put mail 'hello world'", "take mail --wait 30s --ack", "consume mail -- ./send-mail.sh",
       "ack mail RECEIPT", "nack mail RECEIPT --delay 1m", "extend mail RECEIPT --visibility 5m",
       "list", "show mail", "peek mail --dead", "purge mail", "redrive mail", "delete mail"});
  add_suggestions_and_completion(host.root);
}

}  // namespace
}  // namespace queues

TROUPE_COMMANDS(queues::add_queue_commands)
