/// `troupe tasks run` and `run-many`: start runs, and say when and why they wait.
#include <algorithm>
#include <exception>
#include <ostream>
#include <random>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/commands/recipe_commands.hpp>
#include <troupe/commands/times.hpp>

#include "client/commands/json_output.hpp"
#include "client/commands/task_names.hpp"
#include "client/commands/task_verbs.hpp"

namespace troupe::cli {
namespace {

std::string random_run_key() {
  return std::to_string(wall_clock_ms()) + "-" + std::to_string(std::random_device{}());
}

bool has_start_time(const tasks::start_run& request) {
  return request.delay.count() > 0 || request.start_at.has_value();
}

std::vector<std::string> placement_words(const std::vector<std::string>& lists) {
  std::vector<std::string> words;
  for (const auto& list : lists)
    for (const auto word : split(list, ","))
      words.emplace_back(word);
  return words;
}

/// The server checks the names and the range of the costs.
void set_placement(const task_wish& wish, tasks::start_run& request) {
  request.labels = placement_words(wish.labels);
  for (const auto& word : placement_words(wish.costs)) {
    const auto equals = word.find('=');
    const auto cost = parse_number<std::int64_t>(std::string_view{word}.substr(equals + 1));
    if (equals == std::string::npos || !cost)
      throw usage_error("--cost", formatted("\"{}\" is not NAME=COST; write a worker's label or "
                                            "name, and a whole number, such as north=0",
                                            harmless(word)));
    const auto name = word.substr(0, equals);
    if (std::ranges::any_of(request.costs, [&](const auto& known) { return known.name == name; }))
      throw usage_error("--cost", formatted("{} has two costs; give it one", harmless(name)));
    request.costs.push_back({name, *cost});
  }
  request.patience = milliseconds{to_milliseconds(wish.patience_s)};
}

tasks::start_run start_request(const task_wish& wish, workplace& at) {
  tasks::start_run request{.job = wish.on.job,
                           .key = wish.key.empty() ? random_run_key() : wish.key,
                           .parameters = read_optional_value(wish.parameters, at.err),
                           .mount = wish.mount,
                           .tenant = wish.tenant,
                           .delay = milliseconds{to_milliseconds(wish.delay_s)}};
  request.allow_empty = wish.parameters.is_given() && request.parameters.empty();
  if (wish.run_priority) request.priority = static_cast<std::int32_t>(*wish.run_priority);
  if (const auto time = read_utc(wish.start_at); time > 0) request.start_at = time_at(*time);
  // A task that books a later run of its own job does not wait for that run.
  request.now = wish.now;
  request.from_task = !wish.now && starts_now(wish) && !has_start_time(request);
  set_placement(wish, request);
  return request;
}

/// Says how a run has ended. Returns an empty text if it is active, or cannot be read.
std::string ending_of_run(const tasks::describe_run& request, task_door& door) try {
  const auto summary = door.call(request).summary;
  if (!summary || summary->state == tasks::state::active) return "";
  if (summary->state == tasks::state::succeeded) return "; that run has succeeded";
  return formatted("; that run {}, and `troupe tasks delete {} {}` frees its key",
                   summary->state == tasks::state::failed ? "has failed" : "was cancelled",
                   request.job, request.run);
} catch (const std::runtime_error&) {
  return "";  // The start itself has succeeded.
}

void report_existing_run(const tasks::start_run& request, const std::string& ending,
                         const task_wish& wish, workplace& at) {
  std::vector<std::string> ignored;
  for (const auto& [option, is_given] : {std::pair{"--priority", request.priority.has_value()},
                                         {"--in", request.delay.count() > 0},
                                         {"--at", request.start_at.has_value()},
                                         {"--tenant", !request.tenant.empty()},
                                         {"--label", !request.labels.empty()},
                                         {"--cost", !request.costs.empty()},
                                         {"--patience", request.patience.count() > 0}})
    if (is_given) ignored.emplace_back(option);
  at.err << "troupe: a run with this key exists, so no new run was started";
  if (!ignored.empty())
    at.err << " and " << joined(ignored, ", ") << (ignored.size() == 1 ? " has" : " have")
           << " no effect";
  at.err << (wish.now && ending.empty() ? "; if it had not begun, it executes now" : ending)
         << '\n';
}

void report_start(const tasks::start_run& request, const tasks::start_run_result& reply,
                  const task_wish& wish, workplace& at) {
  if (reply.started && reply.reused_key)
    at.err << "troupe: an earlier run had the key " << harmless(request.key)
           << ", and all tasks run again; set `unique_keys: true` in the job to prevent this\n";
  if (reply.started && !wish.start_at.empty() && epoch_ms(request.start_at) < wall_clock_ms())
    at.err << "troupe: the time " << wish.start_at << " has passed, so it does not delay the run\n";
  if (reply.started && has_start_time(request) && !reply.waiting.empty())
    at.err << "troupe: the run " << reply.run << " is booked: " << harmless(reply.waiting) << '\n';
  else
    report_waiting(reply.run, reply.waiting, at);
  if (!reply.waiting.empty())
    tell_terminal(at, formatted("`troupe tasks run {} --key {} --now` starts it", request.job,
                                typed_word(request.key)));
}

json_value run_of_line(const input_message& line, const std::string& key_prefix) {
  auto run = json_value::parse(line.data, nullptr, false);
  if (!run.is_object())
    throw usage_error(
        formatted(R"(line {} is not a JSON object; write one such as {{"key": "p7"}})", line.line));
  // As with `tasks run`, given parameters count even if they are empty.
  if (run.contains("parameters") && !run.contains("allow_empty")) run["allow_empty"] = true;
  if (run.contains("parameters") && !run.at("parameters").is_string())
    run["parameters"] = json_line(run.at("parameters"));
  if (run.contains("costs") && run.at("costs").is_object()) {
    auto costs = json_value::array();
    for (const auto& cost : run.at("costs").items())
      costs.push_back(json_value{{"name", cost.key()}, {"amount", cost.value()}});
    run["costs"] = std::move(costs);
  }
  if (!run.contains("key")) run["key"] = key_prefix + "-" + std::to_string(line.line);
  return run;
}

/// Replaces the position in a call of one run with the number of its line.
std::string error_of_line(std::size_t line, std::string_view error) {
  for (const std::string_view position : {"runs[0]: ", "runs[0]."})
    if (error.starts_with(position)) error.remove_prefix(position.size());
  return formatted("line {}: {}", line, error);
}

/// Starts the runs of `run-many`. The server may store a part of a batch, which `send_batches` does
/// not expect. So a batch that fails counts as refused, which makes `send_batches` repeat it line
/// by line, and the lines that are stored already are skipped.
class bulk_starter {
public:
  bulk_starter(const task_wish& wish, workplace& at) : wish_(wish), at_(at) {}

  void send(std::span<const input_message> lines) {
    if (lines.back().line <= last_stored_line_) return;
    if (failure_) std::rethrow_exception(failure_);
    try {
      return start(lines);
    } catch (const recipe_refusal& refusal) {
      if (lines.size() == 1)
        throw recipe_refusal(refusal.error, error_of_line(lines.front().line, refusal.what()),
                             refusal.recipe_code);
    } catch (const usage_error&) {
      if (lines.size() == 1) throw;
    } catch (...) {
      if (lines.size() == 1) throw;
      failure_ = std::current_exception();
      at_.err << "troupe: the lines up to " << lines.back().line << " may have started runs\n";
    }
    throw recipe_refusal(error_code::bad_arguments, "the batch has failed");
  }

  [[nodiscard]] std::size_t started() const { return started_; }
  [[nodiscard]] std::size_t stored() const { return stored_; }

private:
  void start(std::span<const input_message> lines) {
    json_value::array_t rest;
    std::vector<std::size_t> numbers;
    for (const auto& line : lines) {
      if (line.data.find_first_not_of(" \t") == std::string::npos) continue;
      rest.push_back(run_of_line(line, key_prefix_));
      numbers.push_back(line.line);
    }
    while (!rest.empty()) {
      const json_value params{
          {"job", wish_.on.job}, {"runs", rest}, {"from_task", starts_now(wish_)}};
      const auto reply =
          json_value::parse(at_.with.call(wish_.mount, "start_runs", json_line(params)));
      const auto flags = reply.at("started").get<std::vector<bool>>();
      stored_ += flags.size();
      started_ += static_cast<std::size_t>(std::ranges::count(flags, true));
      rest.erase(rest.begin(), rest.begin() + std::ssize(flags));
      last_stored_line_ = numbers.at(numbers.size() - rest.size() - 1);
    }
  }

  const task_wish& wish_;
  workplace& at_;
  const std::string key_prefix_ = random_run_key();  ///< For the lines without a key.
  std::size_t started_ = 0, stored_ = 0, last_stored_line_ = 0;
  std::exception_ptr failure_;  ///< An error that no single line has caused.
};

}  // namespace

void add_placement(command_spec& command, task_wish& wish) {
  command.example("tasks run deliver --cost north=0,east=5 --patience 10m");
  command
      .add_option("--label,--labels", wish.labels,
                  "A label that its workers need, beside those of its tasks; see --cost for the "
                  "limit")
      ->type_name("NAME")
      ->not_empty();
  command
      .add_option("--cost,--costs", wish.costs,
                  "Its cost on the workers with this label or name; replaces the tasks' costs. "
                  "A job's waiting runs can have 32 combinations of labels, costs and patience, so "
                  "state costs by region, not for each run")
      ->type_name("NAME=COST")
      ->not_empty();
  add_duration(command, "--patience", wish.patience_s,
               "Wait so long for a worker with the lowest cost");
}

int start_many_runs(const task_wish& wish, task_door&, workplace& at) {
  if (wish.file == "-" && at.in_shell)
    throw usage_error("the shell reads its commands from stdin; name a FILE instead of -");
  bulk_starter starter{wish, at};
  send_batches({.file = wish.file, .has_lines = true}, at.err,
               [&](std::span<const input_message> lines) { starter.send(lines); });
  const auto started = starter.started(), runs = starter.stored();
  const json_value object{{"started", started}};
  at.show.record(json_line(object), "started " + count_of(started, "run") + "\n");
  if (started < runs)
    at.err << "troupe: " << runs - started << " of " << runs << " keys had a run already\n";
  return exit_ok;
}

int start_job_run(const task_wish& wish, task_door& door, workplace& at) {
  const auto request = start_request(wish, at);
  const auto reply = door.call(request);
  if (!reply.started)
    report_existing_run(request, ending_of_run({request.job, reply.run, request.mount}, door), wish,
                        at);
  report_start(request, reply, wish, at);
  if (wish.wait || wish.max_wait_s >= 0) {
    auto begun = wish;
    begun.on.run = reply.run;
    begun.key = request.key;
    return wait_for_run(begun, door, at);
  }
  json_value object{{"run", reply.run}};
  if (!reply.waiting.empty()) object["waiting"] = reply.waiting;
  at.show.record(json_line(object), reply.run + "\n");
  return exit_ok;
}

}  // namespace troupe::cli
