#include <atomic>
#include <fstream>
#include <future>
#include <stdexcept>

#include <caf/actor_ostream.hpp>

#include <troupe/patterns/task_pool.hpp>

#include "test/recipes/patterns/pattern_world.hpp"

namespace troupe::test {
namespace {

struct task_pool_world : pattern_world {
  /// Starts a run of `job_tasks`, and a pool of one actor.
  explicit task_pool_world(std::vector<tasks::task> job_tasks)
      : pattern_world("scheduler", "/troupe/tasks") {
    call(tasks::define_job{tasks::job{.name = "report", .tasks = std::move(job_tasks)}});
    run = call(tasks::start_run{"report", "first", "for May"}).run;
    std::ofstream{secrets.path + "/TOKEN"} << "hunter2\n";
    std::ofstream{secrets.path + "/KEY"} << "first\"\\\nlast";
    pool = keep(tasks::spawn_pool(
        app.system, servers,
        {.worker = "ann", .labels = {"actors"}, .jobs = {"report"}, .secrets_dir = secrets.path},
        workers<tasks::work_result>(started)));
  }

  tasks::describe_task_result await_state(const std::string& task, const std::string& state) {
    return call_until(tasks::describe_task{"report", run, task},
                      [&](const auto& details) { return details.state == state; });
  }

  using attempts = channel<started_job<tasks::work>>;
  std::shared_ptr<attempts> started = std::make_shared<attempts>();
  scratch secrets;
  std::string run;
  caf::actor pool;
};

}  // namespace

TEST_CASE("task pool: it runs tasks by priority within its size, and stores results", "[embed]") {
  task_pool_world world{{{.name = "low"}, {.name = "high", .payload = "input", .priority = 9}}};
  const auto first = world.started->pop();
  CHECK(first.job.task == "high");
  CHECK(first.job.payload == "input");
  CHECK(first.job.parameters == "for May");
  CHECK(world.call(tasks::describe_task{"report", world.run, "low"}).state == "ready");

  caf::anon_send(first.worker, tasks::work_result{"output"});
  CHECK(world.await_state("high", "succeeded").result == "output");
  const auto second = world.started->pop();
  CHECK(second.job.task == "low");
  CHECK(second.job.parameters == "for May");
}

TEST_CASE("task pool: its load follows a function, which may throw", "[embed]") {
  tasks::task heavy{.name = "heavy"};
  heavy.labels = {"measured"};
  task_pool_world world{std::vector{heavy}};
  const auto load = std::make_shared<std::atomic<std::int64_t>>(0);
  tasks::pool_options options{.worker = "bob", .load = 7, .labels = heavy.labels, .jobs = {"*"}};
  options.load_function = [load] {
    return *load > 0 ? load->load() : throw std::runtime_error{"unknown"};
  };
  world.keep(tasks::spawn_pool(world.app.system, world.servers, options,
                               world.workers<tasks::work_result>(world.started)));
  const auto running = world.started->pop();
  CHECK(world.call(tasks::list_workers{}).workers.back().load == 7);
  *load = 50;
  world.call_until(tasks::list_workers{},
                   [](const auto& page) { return page.workers.back().load == 50; });
  caf::anon_send(running.worker, tasks::work_result{});
  CHECK(world.await_state("heavy", "succeeded").attempt == 1);
}

TEST_CASE("task pool: it needs jobs, and gets no command, even with its label", "[embed]") {
  tasks::task shell{.name = "shell", .priority = 9}, plain{.name = "plain"};
  shell.command = "true";
  shell.labels = {"actors"};
  task_pool_world world{std::vector{shell, plain}};
  CHECK(world.started->pop().job.task == "plain");
  CHECK(world.await_state("shell", "ready").attempt == 0);
  CHECK_THROWS_WITH(tasks::spawn_pool(world.app.system, world.servers, {.worker = "bob"},
                                      world.workers<tasks::work_result>(world.started)),
                    Catch::Contains("needs `jobs`"));
}

TEST_CASE("task pool: the failure of its deployment is its exit reason", "[embed]") {
  task_pool_world world{{{.name = "sum"}}};
  caf::anon_send(world.started->pop().worker, tasks::work_result{"output"});
  world.await_state("sum", "succeeded");
  world.check_exit_after_failure(world.pool);
}

TEST_CASE("task pool: a failed attempt is repeated with a greater fence", "[embed]") {
  task_pool_world world{{{.name = "sum", .max_attempts = 9, .backoff = milliseconds{1}}}};
  const auto first = world.started->pop();
  SECTION("an error") { caf::anon_send(first.worker, std::string{"no input"}); }
  SECTION("a crash") { caf::anon_send_exit(first.worker, caf::exit_reason::kill); }

  const auto second = world.started->pop();
  CHECK(second.job.attempt == 2);
  CHECK(second.job.fence > first.job.fence);
  caf::anon_send(second.worker,
                 tasks::work_result{.output = "bad input", .error_class = "input", .retry = false});
  CHECK(world.await_state("sum", "dead").error == "bad input");
}

TEST_CASE("task pool: a log is readable while its attempt runs, and complete at the end",
          "[embed]") {
  task_pool_world world{{{.name = "sum"}}};
  const auto first = world.started->pop();
  const tasks::read_log read{.job = "report", .run = world.run, .task = "sum"};
  first.job.log("one\n");
  CHECK(world.call_until(read, [](const auto& page) { return !page.text.empty(); }).text ==
        "one\n");

  first.job.log(std::string(1 << 20, 'x') + "two\n");
  caf::anon_send(first.worker, tasks::work_result{});
  world.await_state("sum", "succeeded");
  first.job.log("too late\n");
  auto rest = read;
  rest.offset = 4;
  const auto page = world.call(rest);
  CHECK(page.complete);
  CHECK(page.next_offset == (1 << 20) + 8);
  CHECK(page.text.ends_with("xtwo\n"));
}

TEST_CASE("task pool: the text of an actor's exception is the attempt's error", "[embed]") {
  task_pool_world world{{{.name = "sum", .max_attempts = 1}}};
  caf::anon_send(world.started->pop().worker, std::int32_t{7});
  CHECK_THAT(world.await_state("sum", "dead").error, Catch::Contains(late_exception_reason));
}

TEST_CASE("task pool: an actor gets variables and secrets, and its output is masked", "[embed]") {
  tasks::task sum{.name = "sum", .max_attempts = 1};
  sum.env = {{"STAGE", "prod"}};
  sum.secrets = {"TOKEN"};
  task_pool_world world{std::vector{sum}};
  const auto first = world.started->pop();
  CHECK(first.job.env.at("STAGE") == "prod");
  CHECK(first.job.secrets.at("TOKEN") == "hunter2");
  CHECK(first.job.fire_time.starts_with(first.job.date + "T"));
  first.job.log("a hun");
  first.job.log("ter2 hunt");
  std::string log = "a *** hunt";
  SECTION("a result") {
    caf::anon_send(first.worker, tasks::work_result{"<hunter2>"});
    world.call_until(tasks::describe_run{"report", world.run}, [](const auto& run) {
      return run.summary && run.summary->state == tasks::state::succeeded;
    });
    log += "\n[troupe: masked a secret in the result]\n";
  }
  SECTION("an error that is cut") {
    const std::string start(497, 'x'), middle(521, 'y');
    caf::anon_send(first.worker, start + "hunter2" + middle + "hunter2 and more");
    CHECK(world.await_state("sum", "dead").error == start + "***" + middle + "***");
  }
  CHECK(world.call(tasks::read_log{.job = "report", .run = world.run, .task = "sum"}).text == log);
}

TEST_CASE("task pool: masking does not change the data of another task", "[embed]") {
  tasks::task sum{.name = "sum"};
  sum.secrets = {"TOKEN"};
  task_pool_world world{std::vector{sum, tasks::task{.name = "next", .depends_on = {"sum"}}}};
  caf::anon_send(world.started->pop().worker, tasks::work_result{"logged in with hunter2"});
  CHECK_THAT(world.await_state("sum", "dead").error, Catch::Contains("the value of a secret"));
}

TEST_CASE("task pool: a secret is masked in an error with several values", "[embed]") {
  tasks::task sum{.name = "sum", .max_attempts = 1};
  sum.secrets = {"KEY"};
  task_pool_world world{std::vector{sum}};
  const auto first = world.started->pop();
  caf::anon_send(first.worker, "<" + first.job.secrets.at("KEY") + ">", std::int32_t{7});
  CHECK_THAT(world.await_state("sum", "dead").error, Catch::Contains("<***>"));
}

/// Each version of CAF has its own way to redirect its output.
void check_no_output(auto& system, auto& reader, const auto& action) {
  if constexpr (requires { system.groups(); }) {
    const std::string sink = ":printed";  // The name of a local group.
    reader->join(system.groups().get_local(sink));
    caf::actor_ostream::redirect_all(system, sink);
    action();
    caf::aout(reader) << "end\n" << std::flush;
    reader->receive([](const std::string&, const std::string& line) { CHECK(line == "end\n"); });
  } else {
    static std::atomic<bool> has_printed = false;
    const auto print = [](void*, auto, const char*, std::size_t) { has_printed = true; };
    system.redirect_text_output(nullptr, print, nullptr);
    action();
    CHECK_FALSE(has_printed);
  }
}

TEST_CASE("task pool: the text of an actor's exception is not printed", "[embed]") {
  task_pool_world world{{{.name = "sum", .max_attempts = 1}}};
  caf::scoped_actor reader{world.app.system};
  check_no_output(world.app.system, reader, [&world] {
    caf::anon_send(world.started->pop().worker, std::int32_t{7});
    world.await_state("sum", "dead");
  });
}

TEST_CASE("task pool: a session actor can register with a text record", "[embed]") {
  task_pool_world world{{{.name = "sum"}}};
  // A server refuses a record beside `settings`, even blank ones.
  world.call(tasks::register_{.worker = "bob", .record = "jobs: *\nslots: 0\nfeatures: env\n"});
}

TEST_CASE("task pool: a missing secret fails the attempt before an actor gets it", "[embed]") {
  tasks::task sum{.name = "sum", .max_attempts = 1};
  sum.secrets = {"ABSENT"};
  task_pool_world world{std::vector{sum}};
  CHECK_THAT(world.await_state("sum", "dead").error, Catch::Contains("the secret ABSENT"));
  CHECK(world.started->is_empty());
}

TEST_CASE("task pool: an oversized result fails its task and no other", "[embed]") {
  task_pool_world world{{{.name = "large", .priority = 9}, {.name = "small"}}};
  caf::anon_send(world.started->pop().worker, tasks::work_result{std::string(8 << 20, 'x')});
  CHECK_THAT(world.await_state("large", "dead").error, Catch::Contains("too large"));
  CHECK(world.started->pop().job.task == "small");
}

TEST_CASE("task pool: a discarded result may have any size", "[embed]") {
  tasks::task large{.name = "large"};
  large.result = tasks::result_mode::none;
  task_pool_world world{std::vector{large}};
  caf::anon_send(world.started->pop().worker, tasks::work_result{std::string(8 << 20, 'x')});
  CHECK(world.await_state("large", "succeeded").attempt == 1);
}

TEST_CASE("task pool: an answer of another type fails its task once", "[embed]") {
  tasks::task charge{.name = "charge", .max_attempts = 3, .backoff = milliseconds{1}};
  charge.labels = {"wrong"};
  task_pool_world world{std::vector{charge}};
  const auto worker = []() -> caf::behavior {
    return {[](const tasks::work&) { return std::string{"charged"}; }};
  };
  world.keep(tasks::spawn_pool(
      world.app.system, world.servers, {.worker = "bob", .labels = charge.labels, .jobs = {"*"}},
      [&system = world.app.system, worker] { return system.spawn(worker); }));
  const auto details = world.await_state("charge", "dead");
  CHECK(details.attempt == 1);
  CHECK_THAT(details.error, Catch::EndsWith(CAF_MAJOR_VERSION == 0 ? "it has returned std::string"
                                                                   : "or another type"));
}

TEST_CASE("task pool: it withdraws its slots although handlers block all of CAF's threads",
          "[embed]") {
  constexpr std::uint32_t size = 4;  // The threads of `application`.
  std::vector<tasks::task> all(size);
  for (std::uint32_t i = 0; i < size; ++i) {
    all[i].name = "t" + std::to_string(i);
    all[i].labels = {"blocking"};
  }
  task_pool_world world{all};
  std::promise<void> gate;  // Its destruction releases the handlers of a failed test too.
  const auto worker = [opened = gate.get_future().share()]() -> caf::behavior {
    return {[opened](const tasks::work&) {
      opened.wait();
      return tasks::work_result{};
    }};
  };
  world.keep(
      tasks::spawn_pool(world.app.system, world.servers,
                        {.worker = "bob", .size = size, .labels = {"blocking"}, .jobs = {"*"}},
                        [&system = world.app.system, worker] { return system.spawn(worker); }));
  const auto await_slots = [&](std::uint32_t slots) {
    world.call_until(tasks::list_workers{},
                     [&](const auto& page) { return page.workers.back().slots == slots; });
  };
  for (const auto& task : all)
    world.await_state(task.name, "running");
  world.call(tasks::control{tasks::action::delete_job, "report"});
  await_slots(0);
  gate.set_value();
  await_slots(size);
}

TEST_CASE("task pool: a cancellation stops the actor", "[embed]") {
  task_pool_world world{{{.name = "sum"}}};
  const auto first = world.started->pop();
  world.call(tasks::control{tasks::action::cancel_task, "report", world.run, "sum"});
  CHECK(exit_reason_of(first.worker) == caf::exit_reason::user_shutdown);
  world.await_state("sum", "cancelled");
}

TEST_CASE("task pool: an exit message lets the running task finish, and starts no other",
          "[embed]") {
  task_pool_world world{{{.name = "first", .priority = 9}, {.name = "second"}}};
  const auto first = world.started->pop();
  caf::anon_send_exit(world.pool, caf::exit_reason::user_shutdown);
  caf::anon_send(first.worker, tasks::work_result{});
  CHECK(exit_reason_of(world.pool) == caf::exit_reason::user_shutdown);
  CHECK(world.call(tasks::describe_task{"report", world.run, "first"}).state == "succeeded");
  CHECK(world.started->is_empty());
}

}  // namespace troupe::test
