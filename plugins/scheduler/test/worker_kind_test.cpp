/// A task goes only to a worker that can execute it.

#include <catch2/catch.hpp>

#include "begun.hpp"
#include "codec/job_codec.hpp"
#include "decisions/nodes/chunked_list.hpp"
#include "decisions/nodes/ready_index.hpp"
#include "decisions/workers/preempting.hpp"
#include "decisions/workers/unmatched.hpp"

namespace scheduler_tests {
namespace {

task_definition command_task(const std::string& name, std::vector<std::string> labels = {}) {
  auto made = task(name);
  made.command = "true";
  made.needs.labels = std::move(labels);
  return made;
}

struct mixed_run : begun {
  using begun::begun;

  /// Runs batches with one cache until none is due, and returns the number of assigned tasks.
  std::size_t assign_all() {
    batch_request request{std::make_shared<match_cache>()};
    std::size_t assigned = 0;
    for (int batches = 0;; ++batches) {
      REQUIRE(batches < 100);
      const auto reply = decide([&](book& with) { return assign_batch(with, {}, request); });
      assigned += reply.given_out;
      request.confirmed = reply.number;
      if (!reply.has_more) return assigned;
    }
  }

  /// Moves a READY task to the one class in which release 0.5.0 kept all tasks without demands.
  void queue_as_released(const std::string& which) {
    const auto path = common.paths.folder("ready") + "/j.0123456789abcdef";
    put_node(path, std::string{encode(class_record{"j", {}, 1, "no slot is free"}).view()});
    decide([&](book& with) {
      auto& queued = *with.task(name(which));
      const std::string entry{troupe::base_name(queued.place)};
      remove_ready(with, queued);
      queued.place = append(with.tree(), path + "/" + std::to_string(queued.priority), entry);
    });
  }

  std::string finding() {
    return decide(
        [](book& with) { return find_unmatched_jobs(with, classes_after(with, {}, 10))["j"]; });
  }
};

TEST_CASE("each kind of worker gets the tasks that it can execute", "[worker_kind]") {
  mixed_run f{std::vector{command_task("command"), task("payload"), command_task("sent", {"gpu"})}};
  const std::string features = GENERATE("env", "no-commands", "only-commands");
  f.worker("w", 1, "slots: 9\nlabels: gpu\nfeatures: " + features);
  f.assign_all();
  CHECK(f.state("command") == (features == "only-commands" ? s::assigned : s::ready));
  CHECK(f.state("payload") == (features == "only-commands" ? s::ready : s::assigned));
  CHECK(f.state("sent") == f.state("command"));
}

TEST_CASE("a lower load does not attract a task to the wrong kind of worker", "[worker_kind]") {
  mixed_run f{std::vector{command_task("command"), task("payload")}};
  f.worker("shell", 1, "slots: 9\nload: 50\nfeatures: only-commands");
  f.worker("handler", 2,
           "slots: 9\nfeatures: no-commands\nload: " + std::to_string(GENERATE(0, 99)));
  REQUIRE(f.assign_all() == 2);
  CHECK(f.record(begun::name("command")).attempts.back().worker == "shell");
  CHECK(f.record(begun::name("payload")).attempts.back().worker == "handler");
}

TEST_CASE("a job's own worker goes before handlers without jobs", "[worker_kind]") {
  std::vector<task_definition> tasks{task("a"), task("b"), task("c")};
  const std::string key = GENERATE("none", "costs", "spread");
  for (auto& each : tasks) {
    if (key == "costs") each.needs.costs = {{"zone-a", 5}};
    if (key == "spread") each.needs.spread = "zone";
  }
  mixed_run f{tasks};
  // More of them than a batch looks at, and all with a lower load.
  for (unsigned i = 1; i <= 20; ++i)
    f.worker("general" + std::to_string(i), i, "slots: 9\nlabels: zone-a\nfeatures: no-commands");
  f.worker("own", 21, "slots: 2\nload: 50\nlabels: zone-a\njobs: j\nfeatures: no-commands");
  REQUIRE(f.assign_all() == 3);
  CHECK(std::ranges::count_if(tasks, [&](const task_definition& each) {
          return f.record(begun::name(each.name)).attempts.back().worker == "own";
        }) == 2);
}

TEST_CASE("a labelled command waits for a shell, although handlers are free", "[worker_kind]") {
  mixed_run f{std::vector{command_task("sent", {"gpu"})}};
  const std::string jobs = GENERATE("", "\njobs: j");
  for (unsigned i = 1; i <= 20; ++i)
    f.worker("handler" + std::to_string(i), i,
             "slots: 1\nlabels: gpu\nfeatures: no-commands" + jobs);
  const int slots = GENERATE(0, 1);
  f.worker("shell", 21,
           "load: 50\nlabels: gpu\nfeatures: only-commands\nslots: " + std::to_string(slots));
  CHECK(f.assign_all() == (slots == 1 ? 1U : 0U));
  CHECK(f.node_names("/tasks/eu/inbox/shell").size() == (slots == 1 ? 1U : 0U));
}

TEST_CASE("costs and spread go before a job's own worker", "[worker_kind]") {
  std::vector<task_definition> tasks{task("a"), task("b")};
  const bool has_costs = GENERATE(false, true);
  for (auto& each : tasks) {
    if (has_costs) each.needs.costs = {{"zone-a", 1}, {"zone-b", 2}};
    if (!has_costs) each.needs.spread = "zone";
  }
  mixed_run f{tasks};
  f.worker("general", 1, "slots: 9\nlabels: zone-a\nfeatures: no-commands");
  f.worker("own", 2, "slots: 9\nlabels: zone-b\njobs: j\nfeatures: no-commands");
  REQUIRE(f.assign_all() == 2);
  CHECK(std::ranges::count_if(tasks, [&](const task_definition& each) {
          return f.record(begun::name(each.name)).attempts.back().worker == "own";
        }) == (has_costs ? 0 : 1));
}

TEST_CASE("commands at the head of a queue do not block a handler's task", "[worker_kind]") {
  std::vector<task_definition> tasks;
  tasks.reserve(301);
  for (int i = 0; i < 300; ++i)
    tasks.push_back(command_task("c" + std::to_string(i)));
  tasks.push_back(task("payload"));
  mixed_run f{tasks};
  if (GENERATE(false, true))
    for (const auto& queued : tasks)
      f.queue_as_released(queued.name);
  const auto ready = f.record(begun::name("c7")).ready;
  f.pass(1'000);
  f.worker("handler", 1, "slots: 1\nfeatures: no-commands");
  CHECK(f.assign_all() == 1);
  CHECK(f.state("payload") == s::assigned);
  CHECK(f.record(begun::name("c7")).ready == ready);
  CHECK(f.finding() == "a task with a command needs `troupe worker --shell`");
  f.worker("shell", 2, "slots: 300\nfeatures: only-commands");
  CHECK(f.assign_all() == 300);
  CHECK(f.node_names("/tasks/eu/ready").empty());
}

TEST_CASE("an urgent command does not preempt a handler's task", "[worker_kind]") {
  auto urgent = command_task("urgent");
  urgent.priority = 9;
  mixed_run f{std::vector{urgent, task("payload")}};
  f.worker("handler", 1, "slots: 1\nfeatures: no-commands");
  f.worker("shell", 2, "slots: 0\nfeatures: only-commands");
  REQUIRE(f.assign_all() == 1);
  if (GENERATE(false, true)) f.queue_as_released("urgent");
  CHECK(f.decide([](book& with) { return preempt(with, {}); }) == 0);
}

TEST_CASE("matching does not visit the workers of the other kind", "[worker_kind]") {
  worker_index workers;
  indexed_worker added;
  added.slots = 1;
  added.kind = worker_kind::handler;
  for (int i = 0; i < 1'000; ++i) {
    added.id = "handler" + std::to_string(i);
    workers.update(added.id, added);
  }
  demand needs;
  needs.kind = worker_kind::shell;
  CHECK(workers.closest({.needs = &needs}, 64).reason == obstacle::needs_shell);
  added.kind = worker_kind::shell;
  CHECK(workers.update(added.id, added) == worker_index::change::offer);
  CHECK(workers.closest({.needs = &needs}, 64).id == added.id);
  CHECK(workers.comparisons == 2);
}

TEST_CASE("the names of the ready index's classes stay as they are stored", "[worker_kind]") {
  CHECK(kind_of_class("j.0123456789abcdef-shell") == worker_kind::shell);
  CHECK(kind_of_class("j.0123456789abcdef-handler") == worker_kind::handler);
  CHECK(kind_of_class("j.0123456789abcdef-any") == worker_kind::shell);
  CHECK_FALSE(kind_of_class("j-shell.0123456789abcdef").has_value());
}

}  // namespace
}  // namespace scheduler_tests
