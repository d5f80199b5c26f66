// Load of a scheduler by native workers: how many steps from state to state its tasks make.
// Usage: task_bench HOST:PORT WORKERS SLOTS SECONDS [MIN_TASKS]
// Each worker reports its tasks as begun, and then as done, several in one call. It polls unless
// that reply has further tasks. Three steps a task: ASSIGNED, RUNNING, SUCCEEDED; that it became
// READY is not counted. Prints one JSON object.
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <string>
#include <vector>

#include <capnp/rpc-twoparty.h>
#include <kj/async-io.h>

#include <schemas/coordination.capnp.h>
#include <schemas/scheduler.capnp.h>

namespace {

namespace wire = scheduler::wire;

constexpr unsigned tasks_of_run = 1000;
constexpr unsigned runs_ahead = 4;

/// A connection with a session, and the scheduler behind it.
class link {
public:
  link(kj::AsyncIoContext& io, const std::string& server)
      : stream_(io.provider->getNetwork()
                    .parseAddress(server.c_str())
                    .wait(io.waitScope)
                    ->connect()
                    .wait(io.waitScope)),
        client_(*stream_), session_(open(io)), scheduler_(mounted(io)) {}

  wire::Scheduler::Client& scheduler() { return scheduler_; }
  kj::Promise<void> keep_alive() { return session_.keepAliveRequest().send().ignoreResult(); }
  /// So that the worker is gone at once.
  kj::Promise<void> close() { return session_.closeRequest().send().ignoreResult(); }

private:
  troupe::api::Session::Client open(kj::AsyncIoContext& io) {
    auto wish = client_.bootstrap().castAs<troupe::api::Coordination>().openSessionRequest();
    wish.initWish().setTimeoutMs(30'000);
    return wish.send().wait(io.waitScope).getOpening().getGranted().getSession();
  }
  wire::Scheduler::Client mounted(kj::AsyncIoContext& io) {
    auto ask = session_.recipeRequest();
    ask.setMount("/tasks");
    return ask.send().wait(io.waitScope).getRecipe().castAs<wire::Scheduler>();
  }

  kj::Own<kj::AsyncIoStream> stream_;
  capnp::TwoPartyClient client_;
  troupe::api::Session::Client session_;
  wire::Scheduler::Client scheduler_;
};

/// Keeps some runs ahead of the workers.
class source {
public:
  source(kj::AsyncIoContext& io, const std::string& server) : link_(io, server) {
    auto ask = link_.scheduler().defineJobRequest();
    ask.initCall().setRequestId(1);
    auto job = ask.initJob();
    job.setName("load");
    job.setDaysKept(1);
    auto all = job.initTasks(tasks_of_run);
    for (unsigned i = 0; i < tasks_of_run; ++i) {
      all[i].setName("t" + std::to_string(i));
      all[i].setPriority(static_cast<std::int32_t>(i % 3));
    }
    ask.send().wait(io.waitScope);
  }

  kj::Promise<void> keep_alive() { return link_.keep_alive(); }
  kj::Promise<void> keep_ahead(std::uint64_t done) {
    if (begun_ * tasks_of_run >= done + runs_ahead * tasks_of_run) return kj::READY_NOW;
    auto ask = link_.scheduler().startRunRequest();
    ask.initCall().setRequestId(2 + begun_);
    ask.setJob("load");
    ask.setKey(std::to_string(getpid()) + "-" + std::to_string(++begun_));
    return ask.send().then([this, done](auto&&) { return keep_ahead(done); });
  }

private:
  link link_;
  std::uint64_t begun_ = 0;
};

struct totals {
  std::uint64_t accepted = 0;  ///< reports, two for each task
  std::uint64_t refused = 0;
};

class worker {
public:
  worker(kj::AsyncIoContext& io, const std::string& server, std::string name, unsigned slots,
         totals& all)
      : link_(io, server), name_(std::move(name)), all_(all) {
    auto ask = link_.scheduler().registerRequest();
    ask.setWorker(name_);
    ask.setRecord("jobs: *\nslots: " + std::to_string(slots) + "\nfeatures: next-task\n");
    ask.send().wait(io.waitScope);
  }

  kj::Promise<void> leave() { return link_.close(); }
  kj::Promise<void> work() {
    auto ask = link_.scheduler().pollRequest();
    ask.initCall().setTimeoutMs(10'000);
    ask.setWorker(name_);
    return ask.send().then([this](capnp::Response<wire::Scheduler::PollResults>&& found) {
      std::vector<held> mine;
      for (const auto one : found.getAssignments())
        mine.push_back(held_of(one));
      return execute(mine);
    });
  }

private:
  struct held {
    std::string name;
    std::string claim;  ///< the lines with attempt and fence
  };

  static std::string claim_in(std::string_view text) {
    const auto from = text.find("attempt: ");
    const auto fence = text.find("fence: ", from);
    return std::string{text.substr(from, text.find('\n', fence) + 1 - from)};
  }

  static held held_of(wire::Assignment::Reader assignment) {
    const auto bytes = assignment.getText().asChars();
    return {assignment.getName(), claim_in({bytes.begin(), bytes.size()})};
  }

  kj::Promise<void> execute(const std::vector<held>& mine) {
    // In one connection, so the server hears them in this order.
    auto begun = report(mine, "running").ignoreResult();
    return report(mine, "succeeded")
        .then([this, begun = kj::mv(begun)](std::vector<held>&& next) mutable {
          return begun.then(
              [this, tasks = std::move(next)] { return tasks.empty() ? work() : execute(tasks); });
        });
  }

  /// Returns the next tasks.
  kj::Promise<std::vector<held>> report(const std::vector<held>& mine, const std::string& state) {
    auto ask = link_.scheduler().reportRequest();
    ask.setWorker(name_);
    auto reports = ask.initReports(static_cast<unsigned>(mine.size()));
    for (unsigned i = 0; i < reports.size(); ++i) {
      reports[i].setName(mine[i].name);
      const auto text = "state: " + state + "\n" + mine[i].claim;
      reports[i].setText(kj::StringPtr(text.c_str(), text.size()).asBytes());
    }
    return ask.send().then([this](capnp::Response<wire::Scheduler::ReportResults>&& heard) {
      for (const auto one : heard.getHearings())
        ++(one == wire::Hearing::ACCEPTED ? all_.accepted : all_.refused);
      std::vector<held> next;
      for (const auto one : heard.getNext())
        next.push_back(held_of(one.getAssignment()));
      return next;
    });
  }

  link link_;
  const std::string name_;
  totals& all_;
};

double cpu_seconds() {
  rusage used{};
  getrusage(RUSAGE_SELF, &used);
  const auto seconds = [](const timeval& t) {
    return static_cast<double>(t.tv_sec) + static_cast<double>(t.tv_usec) / 1e6;
  };
  return seconds(used.ru_utime) + seconds(used.ru_stime);
}

}  // namespace

int main(int count, char** arguments) {
  if (count != 5 && count != 6) {
    std::cerr << "usage: task_bench HOST:PORT WORKERS SLOTS SECONDS [MIN_TASKS]\n";
    return 2;
  }
  const auto number = [&](int i) {
    return static_cast<unsigned>(std::strtoul(arguments[i], nullptr, 10));
  };
  const auto duration = std::strtod(arguments[4], nullptr);
  auto io = kj::setupAsyncIo();
  auto& timer = io.provider->getTimer();
  totals all;
  source jobs{io, arguments[1]};
  jobs.keep_ahead(0).wait(io.waitScope);
  std::vector<std::unique_ptr<worker>> workers;
  std::vector<kj::Promise<void>> loops;
  for (unsigned i = 0; i < number(2); ++i)
    workers.push_back(
        std::make_unique<worker>(io, arguments[1], "w" + std::to_string(i), number(3), all));
  std::string failure;
  for (auto& one : workers)
    loops.push_back(one->work().eagerlyEvaluate(
        [&](kj::Exception&& wrong) { failure = wrong.getDescription().cStr(); }));
  const auto run_for = [&](double seconds) {
    const auto steps = std::max(1U, static_cast<unsigned>(10 * seconds));
    for (unsigned i = 0; i < steps; ++i) {
      timer.afterDelay(100 * kj::MILLISECONDS).wait(io.waitScope);
      jobs.keep_ahead(all.accepted / 2).wait(io.waitScope);
    }
  };
  run_for(std::min(1.0, duration));
  const auto before = all.accepted;
  const auto cpu = cpu_seconds();
  const auto begun = timer.now();
  // One slow sync can take all of a short time.
  do
    run_for(duration);
  while (all.accepted == before && failure.empty() && timer.now() - begun < 60 * kj::SECONDS);
  // Under callgrind, the next run can be further away than the session's timeout.
  for (unsigned step = 0; count == 6 && all.accepted / 2 < number(5) && failure.empty(); ++step) {
    if (step % 50 == 0) jobs.keep_alive().wait(io.waitScope);
    run_for(0.1);
  }
  const auto seconds = static_cast<double>((timer.now() - begun) / kj::MILLISECONDS) / 1e3;
  const auto tasks = static_cast<double>(all.accepted - before) / 2;
  loops.clear();
  for (auto& one : workers)
    one->leave().wait(io.waitScope);
  std::cout << "{\"tasks_per_second\": " << tasks / seconds
            << ", \"transitions_per_second\": " << 3 * tasks / seconds
            << ", \"tasks\": " << all.accepted / 2 << ", \"refused\": " << all.refused
            << ", \"load_cpu_us_per_task\": " << (cpu_seconds() - cpu) * 1e6 / tasks << "}"
            << std::endl;
  if (!failure.empty()) std::cerr << "task_bench: " << failure << std::endl;
  return failure.empty() && all.refused == 0 && tasks > 0 ? 0 : 1;
}
