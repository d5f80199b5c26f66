/// A batch reads only the kinds that may get a slot, and assigns what a full pass would.

#include <catch2/catch.hpp>

#include <troupe/base/prng.hpp>

#include "decisions/calls/native.hpp"
#include "fed_desk.hpp"
#include "world.hpp"

namespace scheduler_tests::busy_jobs {
namespace {

using namespace scheduler;

struct busy_mount : fed_desk {
  void enlist(const std::string& worker, const std::string& record) {
    tree.open({1});
    change([&](book& with) { register_worker(with, worker, record, {1}); });
  }
  void define(const job_definition& definition) {
    change([&](book& with) { define_job(with, definition); });
  }
  void start(const std::string& job, std::int32_t priority = no_priority,
             const std::string& tenant = {}) {
    const auto key = std::to_string(++runs);
    change([&](book& with) {
      request_run(with, {job, {.key = key, .priority = priority, .tenant = tenant}});
    });
  }
  void finish(const std::string& worker, const std::string& entry) {
    change([&](book& with) {
      const auto name = *task_of(entry);
      const auto* const record = with.task(name);
      complete(with, name, {worker, record->attempt, record->fence}, "", {});
    });
  }
  auto inbox(const std::string& worker) { return node_names(common.paths.inbox(worker)); }

  int runs = 0;
};

/// Returns the accesses to the tree for 20 tasks, beside `jobs` jobs that all have a backlog.
std::size_t accesses_beside(int jobs) {
  busy_mount mount;
  for (int i = 0; i < jobs; ++i) {
    auto definition = job("j" + std::to_string(i), {task("a")});
    definition.overlap.backlog = 100;
    mount.define(definition);
    for (int run = 0; run < (jobs == 2 ? 25 : 7); ++run) {
      mount.pass(1);
      mount.start(definition.name);
    }
  }
  mount.enlist("w", "slots: 1");
  for (int round = 0; round < 30; ++round) {
    if (round == 10) mount.accesses = 0;
    mount.run_due_batches();
    REQUIRE(mount.inbox("w").size() == 1);
    mount.finish("w", *mount.inbox("w").begin());
  }
  return mount.accesses;
}

TEST_CASE("a task beside 200 busy jobs reads at most twice as much as beside 2", "[match]") {
  CHECK(accesses_beside(200) <= 2 * accesses_beside(2));
}

/// Two mounts with the same history. The reference has no cache, so it reads every kind.
class mount_pair {
public:
  explicit mount_pair(std::uint64_t seed) : random_(seed) {
    for (int i = 0; i < jobs; ++i) {
      auto definition = job("j" + std::to_string(i), {any_task("a")});
      if (random_.chance(1, 3)) definition.tasks.push_back(any_task("b", {"a"}));
      definition.overlap.backlog = random_.chance(2, 3) ? 1'000 : 0;
      definition.overlap.most_active = 100;
      both([&](busy_mount& mount) { mount.define(definition); });
    }
    both([](busy_mount& mount) {
      mount.enlist("x", "slots: 2\nlabels: gpu\nresource-cpu: 3");
      mount.enlist("y", "slots: 2");
      mount.change([](book& with) { set_pool(with, "db", 1, false); });
    });
  }

  void step() {
    const auto name = "j" + std::to_string(random_.below(jobs));
    const auto choice = random_.below(20);
    const auto priority = random_.chance(1, 3) ? any_priority() : no_priority;
    const auto tenant = "t" + std::to_string(random_.below(3));
    const bool pauses = random_.chance(1, 4);
    const auto delay = random_.chance(1, 10) ? 200'000 : static_cast<duration>(random_.below(3));
    both([&](busy_mount& mount) {
      mount.pass(delay);
      if (choice == 0) mount.change([&](book& with) { pause_job(with, name, pauses); });
      if (choice > 0 && choice < 14) mount.start(name, priority, tenant);
    });
    if (choice >= 14) finish_some();
    cached_.run_due_batches();
    for (std::size_t count = 1; count > 0;)
      reference_.change([&](book& with) { count = assign_batch(with, {}).given_out; });
    REQUIRE(assigned(cached_) == assigned(reference_));
  }

private:
  static constexpr int jobs = 10;

  void both(const std::function<void(busy_mount&)>& action) {
    action(cached_);
    action(reference_);
  }

  std::int32_t any_priority() { return static_cast<std::int32_t>(random_.below(4)); }

  task_definition any_task(const std::string& name, std::vector<std::string> upstream = {}) {
    auto made = task(name, std::move(upstream));
    made.priority = any_priority();
    if (random_.chance(1, 5)) made.needs.labels = {"gpu"};
    if (random_.chance(1, 6)) made.needs.pool = "db";
    if (random_.chance(1, 8)) made.needs.needs["cpu"] = 2;
    return made;
  }

  void finish_some() {
    const std::string worker = random_.chance(1, 2) ? "x" : "y";
    for (const auto& entry : cached_.inbox(worker))
      if (random_.chance(2, 3)) both([&](busy_mount& mount) { mount.finish(worker, entry); });
  }

  static std::vector<std::string> assigned(busy_mount& mount) {
    std::vector<std::string> entries;
    for (const std::string worker : {"x", "y"})
      for (const auto& entry : mount.inbox(worker))
        entries.push_back(worker + " " + entry);
    return entries;
  }

  troupe::prng random_;
  busy_mount cached_, reference_;
};

void compare_orders(std::uint64_t first_seed, std::uint64_t count) {
  for (const auto seed : simulated::seeds_wanted(first_seed, count)) {
    mount_pair mounts{seed};
    for (int step = 1; step <= 300; ++step) {
      INFO("TROUPE_SEED=" << seed << ", step " << step);
      mounts.step();
    }
  }
}

TEST_CASE("tasks start in the order of a full pass", "[match]") { compare_orders(1, 8); }
TEST_CASE("tasks start in the order of a full pass, with more seeds", "[long]") {
  compare_orders(100, 300);
}

}  // namespace
}  // namespace scheduler_tests::busy_jobs
