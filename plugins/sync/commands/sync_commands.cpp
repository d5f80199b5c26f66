/// `troupe barrier`, `latch`, `counter` and `ratelimit` (docs/recipes/sync.md).
#include <map>
#include <ostream>

#include <troupe/base/text.hpp>
#include <troupe/commands/name_completion.hpp>
#include <troupe/commands/name_hints.hpp>
#include <troupe/commands/recipe_commands.hpp>
#include <troupe/commands/times.hpp>
#include <troupe/commands/waiting.hpp>

namespace synchronization {
namespace {

namespace cli = troupe::cli;
using cli::json_value;
using cli::recipe_client;

struct arguments {
  std::string name, encoding, overflow = "error";
  std::int64_t amount = 1;
  std::optional<std::int64_t> min, max, expected, burst;
  double wait_s = -1, period_s = 1;
};

/// Returns the parameters `name` and `more`, with the encoding if the command line has one.
json_value named(const arguments& given, json_value more = json_value::object()) {
  more["name"] = given.name;
  if (!given.encoding.empty()) more["encoding"] = given.encoding;
  return more;
}

std::int64_t wait_ms(const arguments& given) {
  return given.wait_s < 0 ? -1 : cli::to_milliseconds(given.wait_s);
}

int print_number(recipe_client& client, const json_value& results, const char* field) {
  return client.print(results, results.at(field).dump() + "\n");
}

/// Prints the results only as JSON, and fails with `reason` unless `succeeded` is set.
int conclude(recipe_client& client, const json_value& results, bool succeeded,
             const std::string& reason) {
  client.print(results, "");
  if (succeeded) return cli::exit_ok;
  client.at.err << "troupe: " << reason << '\n';
  return cli::exit_refused;
}

/// Waits for the barrier or latch that exists now, even if another one replaces it.
json_value wait_for_instance(recipe_client& client, const char* method, const arguments& given) {
  auto first = client.call(method, named(given));
  if (first.at("instance") == "0") return first;
  return client.call(
      method, named(given, {{"instance", first.at("instance")}, {"wait_ms", wait_ms(given)}}));
}

std::vector<std::string> known_barriers(recipe_client& client) {
  auto names = cli::listed_names(client, "list_barriers", "barriers", "name");
  const auto more = cli::listed_names(client, "list_double_barriers", "barriers", "name");
  names.insert(names.end(), more.begin(), more.end());
  return names;
}

std::vector<std::string> known_latches(recipe_client& client) {
  return cli::listed_names(client, "list_latches", "latches", "name");
}

std::vector<std::string> known_counters(recipe_client& client) {
  return cli::listed_names(client, "list_counters", "counters", "name");
}

std::vector<std::string> known_limits(recipe_client& client) {
  return cli::listed_names(client, "list_rate_limits", "limits", "name");
}

/// The methods describe a missing object like a new one, so only its znode tells them apart.
troupe::error_code look_up(recipe_client& client, const std::string& kind, const arguments& given) {
  const auto path = cli::child_path(client.mount(), kind + "/" + given.name);
  return client.at.with.read(troupe::exists_op{path}).error;
}

int print_all(recipe_client& client, const char* method, const char* list,
              const std::vector<std::string>& columns) {
  return client.print_table(list, client.call_for_all(method, {}, list, "name"), columns);
}

// ---------------------------------------------------------------- barriers and latches

int barrier_set(recipe_client& client, const arguments& given) {
  return client.print(client.call("set_barrier", named(given)), "");
}

int barrier_remove(recipe_client& client, const arguments& given) {
  const auto results = client.call("remove_barrier", named(given));
  if (results.at("removed") == false)
    client.at.err
        << "troupe: the barrier " << cli::harmless(given.name) << " was already open"
        << (look_up(client, "double-barriers", given) == troupe::error_code::ok
                ? troupe::formatted(
                      "; `troupe barrier delete {}` deletes the double barrier of that name",
                      cli::harmless(given.name))
                : cli::name_hint(given.name, known_barriers(client)))
        << '\n';
  return client.print(results, "");
}

int barrier_wait(recipe_client& client, const arguments& given) {
  const cli::wait_notice notice{
      client.at.err,
      troupe::formatted("`troupe barrier remove {}` to open the barrier", given.name)};
  const auto results = wait_for_instance(client, "wait_barrier", given);
  return conclude(client, results, results.at("open") == true,
                  "the barrier is still closed after --wait; "
                  "`troupe barrier remove NAME` opens it");
}

int barrier_enter(recipe_client& client, const arguments& given) {
  const cli::wait_notice notice{client.at.err, troupe::formatted("all {} parties of the barrier {}",
                                                                 given.amount, given.name)};
  auto results =
      client.call("enter", named(given, {{"parties", given.amount}, {"wait_ms", wait_ms(given)}}));
  if (results.at("entered") == false) {
    client.call("withdraw", named(given));
    return conclude(
        client, results, false,
        "not all parties have entered in time; start the missing ones, or raise --wait");
  }
  results.update(client.call("leave", named(given, {{"generation", results.at("generation")},
                                                    {"wait_ms", wait_ms(given)}})));
  if (results.at("left") == false)
    return conclude(client, results, false,
                    "not all parties have left in time; check the other members, or raise --wait");
  if (results.at("broken") == true)
    return conclude(
        client, results, false,
        "a member failed or withdrew inside the barrier; all members must enter it again");
  return print_number(client, results, "generation");
}

int barrier_status(recipe_client& client, const arguments& given) {
  auto results = client.call("get_double_barrier", named(given));
  results["closed"] = client.call("wait_barrier", named(given)).at("open") == false;
  if (results.at("closed") == false &&
      look_up(client, "double-barriers", given) == troupe::error_code::no_node)
    client.at.err << "troupe: there is no barrier " << cli::harmless(given.name)
                  << ", so it counts as open" << cli::name_hint(given.name, known_barriers(client))
                  << '\n';
  return client.print_fields(results);
}

/// Prints one row for each name, as `barrier show` covers both kinds of barrier.
int barrier_list(recipe_client& client, const arguments& /*given*/) {
  std::map<std::string, json_value> by_name;
  for (auto barrier : client.call_for_all("list_double_barriers", {}, "barriers", "name")) {
    barrier["closed"] = false;
    by_name[barrier.at("name").get<std::string>()] = barrier;
  }
  for (auto barrier : client.call_for_all("list_barriers", {}, "barriers", "name")) {
    barrier["closed"] = true;
    barrier["since"] = cli::utc_text(barrier.at("since_ms").get<std::int64_t>());
    by_name[barrier.at("name").get<std::string>()].update(barrier);
  }
  auto rows = json_value::array();
  for (const auto& [name, barrier] : by_name)
    rows.push_back(barrier);
  return client.print_table(
      "barriers", rows, {"name", "closed", "since", "generation", "parties", "members", "problem"});
}

int barrier_delete(recipe_client& client, const arguments& given) {
  const auto advice =
      troupe::formatted("the barrier {} is closed; open it with `troupe barrier remove {}`",
                        cli::harmless(given.name), cli::harmless(given.name));
  const bool is_closed = look_up(client, "barriers", given) == troupe::error_code::ok;
  try {
    const auto results = client.call("delete_double_barrier", named(given));
    if (is_closed) client.at.err << "troupe: the double barrier is deleted, but " << advice << '\n';
    return client.print(results, "");
  } catch (const cli::recipe_refusal& refusal) {
    if (refusal.error != troupe::error_code::no_node || !is_closed) throw;
    throw cli::recipe_refusal{refusal.error, "`delete` is for double barriers, and " + advice};
  }
}

int latch_create(recipe_client& client, const arguments& given) {
  return client.print(client.call("create_latch", named(given, {{"count", given.amount}})), "");
}

int latch_count_down(recipe_client& client, const arguments& given) {
  return print_number(client, client.call("count_down", named(given)), "count");
}

int latch_get(recipe_client& client, const arguments& given) {
  return print_number(client, client.call("wait_latch", named(given)), "count");
}

int latch_show(recipe_client& client, const arguments& given) {
  auto results = client.call("wait_latch", named(given));
  results["open"] = results.at("count") == 0;
  return client.print_fields(results);
}

int latch_list(recipe_client& client, const arguments& /*given*/) {
  return print_all(client, "list_latches", "latches", {"name", "count", "problem"});
}

int latch_wait(recipe_client& client, const arguments& given) {
  const cli::wait_notice notice{
      client.at.err,
      troupe::formatted("`troupe latch count-down {}` to bring the count to zero", given.name)};
  const auto results = wait_for_instance(client, "wait_latch", given);
  return conclude(
      client, results, results.at("count") == 0,
      troupe::formatted("the latch's count is still {} after --wait; wait again, or raise --wait",
                        results.at("count").dump()));
}

int latch_delete(recipe_client& client, const arguments& given) {
  return client.print(client.call("delete_latch", named(given)), "");
}

// ---------------------------------------------------------------- counters and rate limits

int counter_get(recipe_client& client, const arguments& given) {
  return print_number(client, client.call("get_counter", named(given)), "value");
}

int counter_show(recipe_client& client, const arguments& given) {
  const auto results = client.call("get_counter", named(given));
  if (look_up(client, "counters", given) == troupe::error_code::no_node)
    client.at.err << "troupe: there is no counter " << cli::harmless(given.name)
                  << ", so it reads as 0" << cli::name_hint(given.name, known_counters(client))
                  << '\n';
  return client.print_fields(results);
}

int counter_list(recipe_client& client, const arguments& /*given*/) {
  auto rows = client.call_for_all("list_counters", {}, "counters", "name");
  for (auto& row : rows)
    if (row.value("held", false)) row["problem"] = "a restore holds it; set or release it";
  return client.print_table("counters", rows, {"name", "value", "encoding", "problem"});
}

int counter_add(recipe_client& client, const arguments& given) {
  auto params = named(given, {{"delta", given.amount}, {"overflow", given.overflow}});
  if (given.min) params["min"] = *given.min;
  if (given.max) params["max"] = *given.max;
  return print_number(client, client.call("add", params), "value");
}

int counter_set(recipe_client& client, const arguments& given) {
  auto params = named(given, {{"value", given.amount}});
  if (!given.expected) return client.print(client.call("set_counter", params), "");
  params["expected"] = *given.expected;
  const auto results = client.call("compare_and_set", params);
  return conclude(client, results, results.at("swapped") == true,
                  troupe::formatted("the counter is {}, not the value of --expect, so nothing was "
                                    "changed; retry with the current value",
                                    results.at("previous").dump()));
}

int counter_reserve(recipe_client& client, const arguments& given) {
  const auto results = client.call("reserve", named(given, {{"count", given.amount}}));
  return client.print(
      results, troupe::formatted("{} {}\n", results.at("first").dump(), results.at("last").dump()));
}

int counter_delete(recipe_client& client, const arguments& given) {
  return client.print(client.call("delete_counter", named(given)), "");
}

int counter_release(recipe_client& client, const arguments& /*given*/) {
  return client.print(client.call("release_counters", json_value::object()), "");
}

int limit_set(recipe_client& client, const arguments& given) {
  const auto params = named(given, {{"rate", given.amount},
                                    {"period_ms", cli::to_milliseconds(given.period_s)},
                                    {"burst", given.burst.value_or(0)}});
  return client.print(client.call("set_rate_limit", params), "");
}

int limit_acquire(recipe_client& client, const arguments& given) {
  const cli::wait_notice notice{client.at.err, "tokens of the rate limit " + given.name};
  const auto results = client.call(
      "acquire",
      named(given, {{"tokens", given.amount}, {"wait_ms", given.wait_s < 0 ? 0 : wait_ms(given)}}));
  return conclude(client, results, results.at("granted") == true,
                  troupe::formatted("the rate limit has too few tokens; retry in {}ms",
                                    results.at("retry_after_ms").dump()));
}

int limit_get(recipe_client& client, const arguments& given) {
  return client.print_fields(client.call("get_rate_limit", named(given)));
}

int limit_list(recipe_client& client, const arguments& /*given*/) {
  return print_all(client, "list_rate_limits", "limits",
                   {"name", "rate", "period_ms", "burst", "available", "problem"});
}

int limit_delete(recipe_client& client, const arguments& given) {
  return client.print(client.call("delete_rate_limit", named(given)), "");
}

// ---------------------------------------------------------------- declarations

using subcommand = cli::declared_command<arguments>;

/// The commands for one kind of object.
struct object_commands : cli::recipe_commands {
  cli::name_lister known;
};

subcommand declare(const object_commands& commands, const char* name, const char* summary,
                   int (*run)(recipe_client&, const arguments&)) {
  const auto made =
      cli::add_with_hint(commands, name, summary, run, &arguments::name, commands.known);
  made.command.add_option("NAME", made.given.name, "The name, without slashes")->required();
  return made;
}

subcommand
with_wait(subcommand made,
          const char* help = "Stop waiting after this time, with exit code 3 (default: no limit)") {
  cli::add_duration(made.command, "--wait", made.given.wait_s, help);
  return made;
}

subcommand with_amount(subcommand made, const char* name, const char* help, bool required = true) {
  made.command.add_option(name, made.given.amount, help)->required(required);
  return made;
}

subcommand with_encoding(subcommand made) {
  made.command
      .add_option("--encoding", made.given.encoding,
                  "How the value is stored (default: the counter's encoding, or ascii)")
      ->one_of({"ascii", "i32be", "i64be"});
  return made;
}

void add_barrier_commands(cli::command_host& host) {
  const object_commands barrier{{host, "barrier", "recipe.sync",
                                 "Hold processes back, or let them wait for each other", "sync"},
                                known_barriers};
  declare(barrier, "set", "Close a barrier", barrier_set);
  declare(barrier, "remove", "Open a barrier", barrier_remove);
  with_wait(declare(barrier, "wait", "Wait until a barrier is open", barrier_wait));
  const auto enter =
      declare(barrier, "enter", "Enter and leave a double barrier, and print the generation",
              barrier_enter);
  with_wait(with_amount(enter, "--parties", "The number of members, including this one"),
            "Exit with 3 if entering or leaving takes longer than this (default: no limit)");
  barrier.add("list", "List the closed barriers and the double barriers", barrier_list);
  declare(barrier, "show", "Show a barrier, and the double barrier of that name", barrier_status)
      .command.alias("status");
  declare(barrier, "delete", "Delete a double barrier without members", barrier_delete);
  barrier.add_examples({"set maintenance", "remove maintenance", "wait maintenance --wait 10m",
                        "enter step --parties 3", "list", "show maintenance", "delete step"});

  const object_commands latch{{host, "latch", "recipe.sync", "Wait for a number of events", "sync"},
                              known_latches};
  with_amount(declare(latch, "create", "Create a latch", latch_create), "COUNT",
              "The number of events");
  declare(latch, "count-down", "Lower a nonzero count by one, and print it", latch_count_down);
  declare(latch, "get", "Print the remaining count", latch_get);
  with_wait(declare(latch, "wait", "Wait until the count is zero", latch_wait));
  latch.add("list", "List the latches", latch_list);
  declare(latch, "show", "Show a latch's count, and whether it is open", latch_show);
  declare(latch, "delete", "Delete a latch", latch_delete);
  latch.add_examples({"create shards 8", "count-down shards", "get shards", "wait shards --wait 1h",
                      "list", "show shards", "delete shards"});
}

void add_counter_commands(cli::command_host& host) {
  const object_commands counter{
      {host, "counter", "recipe.sync", "Count atomically, and reserve blocks of ids", "sync"},
      known_counters};
  with_encoding(declare(counter, "get", "Print a counter's value", counter_get));
  const auto add = with_encoding(
      declare(counter, "add", "Add to a counter, and print its new value", counter_add));
  with_amount(add, "DELTA", "The number to add (default: 1)", false);
  add.command.add_option("--min", add.given.min, "The lowest allowed sum");
  add.command.add_option("--max", add.given.max, "The highest allowed sum");
  add.command
      .add_option("--overflow", add.given.overflow,
                  "What to do if the sum would pass --min or --max")
      ->one_of({"error", "saturate", "wrap"})
      ->show_default();
  const auto set = with_encoding(declare(counter, "set", "Set a counter's value", counter_set));
  with_amount(set, "VALUE", "The new value");
  set.command.add_option("--expect", set.given.expected,
                         "Set the counter only if it has this value; otherwise exit with 3");
  with_amount(with_encoding(declare(counter, "reserve",
                                    "Reserve a block of ids, and print the first and the last",
                                    counter_reserve)),
              "COUNT", "The number of ids");
  counter.add("list", "List the counters", counter_list);
  with_encoding(declare(counter, "show", "Show a counter's value and encoding", counter_show));
  declare(counter, "delete", "Delete a counter", counter_delete);
  counter.add("release", "After a restore, let all counters go on from their restored values",
              counter_release);
  counter.add_examples({"get orders", "add orders 5", "set orders 0 --expect 5",
                        "reserve orders 100", "list", "show orders", "delete orders", "release"});
}

void add_ratelimit_commands(cli::command_host& host) {
  const object_commands limit{
      {host, "ratelimit", "recipe.sync", "Share a rate limit among processes", "sync"},
      known_limits};
  const auto set = declare(limit, "set", "Create a rate limit, or change it", limit_set);
  with_amount(set, "RATE", "The number of tokens added per period");
  cli::add_duration(set.command, "--per", set.given.period_s, "The period of RATE (default: 1s)");
  set.command
      .add_option("--burst", set.given.burst,
                  "The maximum number of tokens that can accumulate (default: RATE)")
      ->positive();
  const auto acquire = declare(
      limit, "acquire", "Take tokens, or exit with 3 if they are not granted", limit_acquire);
  with_amount(acquire, "TOKENS", "The number of tokens (default: 1)", false);
  with_wait(acquire, "How long to wait for the tokens (default: 0)");
  limit.add("list", "List the rate limits", limit_list);
  declare(limit, "show", "Show the rate and the available tokens", limit_get).command.alias("get");
  declare(limit, "delete", "Delete a rate limit", limit_delete);
  limit.add_examples(
      {"set mail 100 --per 1m", "acquire mail --wait 10s", "list", "show mail", "delete mail"});
}

void add_suggestions_and_completion(cli::command_spec& root) {
  auto& barrier = *root.find_subcommand("barrier");
  cli::complete_names(
      barrier, {"sync", "recipe.sync"},
      {{"list_barriers", "barriers", "name"}, {"list_double_barriers", "barriers", "name"}});
  barrier.suggest("set", {"close"});
  barrier.suggest("remove", {"open", "release", "lift"});
  barrier.suggest("enter", {"join", "arrive"});

  auto& latch = *root.find_subcommand("latch");
  cli::complete_names(latch, {"sync", "recipe.sync"}, {{"list_latches", "latches", "name"}});
  latch.suggest("count-down", {"down", "done", "decrement"});

  auto& counter = *root.find_subcommand("counter");
  cli::complete_names(counter, {"sync", "recipe.sync"}, {{"list_counters", "counters", "name"}});
  counter.suggest("add",
                  {"inc", "incr", "incrby", "increment", "dec", "decr", "decrby", "decrement"});
  counter.suggest("set", {"reset"});
  counter.suggest("reserve", {"next"});

  auto& ratelimit = *root.find_subcommand("ratelimit");
  cli::complete_names(ratelimit, {"sync", "recipe.sync"}, {{"list_rate_limits", "limits", "name"}});
  ratelimit.suggest("acquire", {"take", "wait", "throttle"});
}

void add_sync_commands(cli::command_host& host) {
  add_barrier_commands(host);
  add_counter_commands(host);
  add_ratelimit_commands(host);
  add_suggestions_and_completion(host.root);
}

}  // namespace
}  // namespace synchronization

TROUPE_COMMANDS(synchronization::add_sync_commands)
