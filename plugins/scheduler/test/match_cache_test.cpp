/// Assignment by what changed must agree with a full pass, and must not pay for what is unchanged.

#include <catch2/catch.hpp>

#include <troupe/base/prng.hpp>

#include "core/assignment/assignment.hpp"
#include "core/assignment/spreading.hpp"
#include "decisions/calls/native.hpp"
#include "decisions/nodes/ready_index.hpp"
#include "decisions/workers/preempting.hpp"
#include "decisions/workers/roster.hpp"
#include "fed_desk.hpp"
#include "world.hpp"

namespace scheduler_tests::match_cache_tests {
namespace {

using namespace scheduler;

void complete_first_task(book& with, const std::string& worker) {
  const auto entries = with.tree().children(with.paths().inbox(worker));
  if (entries.empty()) return;
  const auto name = *task_of(entries.front());
  const auto* const record = with.task(name);
  complete(with, name, {worker, record->attempt, record->fence}, "", {});
}

/// The reason that a comparison with every worker gives. Empty if a task could start.
std::string reason_by_full_pass(book& with, const class_record& kind,
                                const std::vector<open_worker>& workers) {
  std::set<obstacle> found{obstacle::no_worker};
  for (const auto& worker : workers)
    found.insert(obstacle_to(task_of_kind(kind), worker));
  if (!found.contains(obstacle::none)) return std::string{to_string(*found.rbegin())};
  const bool has_room = room_in_pool(with, kind.needs.pool, 1) > 0 &&
                        room_in_pool(with, std::string{all_tasks}, 1) > 0;
  return has_room ? "" : std::string{to_string(obstacle::pool)};
}

class random_mount : public fed_desk {
public:
  explicit random_mount(std::uint64_t seed) : random_(seed), drops_hints_(seed % 2 == 0) {
    if (random_.chance(1, 2)) limits = {2, 3, 2};
    policy.set_user("all", std::make_shared<troupe::access_user>(
                               troupe::access_user{{{"world", "anyone"}}, {"role"}}));
    for (int i = 0; i < 4; ++i) {
      const auto definition = job("j" + std::to_string(i), {any_task("a"), any_task("b")});
      change([&](book& with) { define_job(with, definition); });
    }
  }

  void step() {
    const auto choice = random_.below(24);
    if (choice == 0) change_leader();
    if (choice == 1) change_policy();
    if (choice == 2) change_quarantine();
    if (choice == 3) end_worker();
    if (choice == 4) run_batch();
    if (choice == 5 || choice == 6) lose_batch();
    if (choice > 6) change([&](book& with) { change_anything(with); });
    if (drops_hints_) *common.touched = {};
    deliver(random_.below(12));
    pass(100);
  }

  void compare_with_full_pass() {
    run_due_batches();
    change([](book& with) {
      const auto workers = workers_after(with, {}, SIZE_MAX).workers;
      for (const auto& path : classes_after(with, {}, most_classes)) {
        const auto kind = look_into(with, path).what;
        if (with.aside().has_job(with.paths(), kind.job) || with.job(kind.job)->paused) continue;
        if (with.aside().has(path) || with.aside().has(with.paths().pool(kind.needs.pool)))
          continue;
        INFO(path);
        REQUIRE(kind.obstacle == reason_by_full_pass(with, kind, workers));
        REQUIRE_FALSE(kind.obstacle.empty());
      }
    });
    wake();  // A cancelled kind leaves the totals with the next batch.
    run_due_batches();
    batch_reply fresh;
    change([&](book& with) { fresh = assign_batch(with, {}); });
    REQUIRE(fresh.given_out == 0);
    REQUIRE(static_cast<const worker_totals&>(fresh) == static_cast<const worker_totals&>(last));
    REQUIRE(fresh.classes == last.classes);
    REQUIRE(fresh.crowded == last.crowded);
  }

private:
  std::string any_name(const char* prefix, std::uint64_t count) {
    return prefix + std::to_string(random_.below(count));
  }

  task_definition any_task(const std::string& name) {
    auto made = task(name);
    made.priority = static_cast<std::int32_t>(random_.below(3));
    if (random_.chance(1, 2)) made.needs.labels = {any_name("l", 3)};
    if (random_.chance(1, 3)) made.needs.pool = any_name("p", 2);
    if (random_.chance(1, 4)) made.needs.needs["cpu"] = 2;
    if (random_.chance(1, 4)) made.needs.apart = "db";
    if (random_.chance(1, 2)) made.command = "true";
    if (random_.chance(1, 5)) made.secrets = {"KEY"};
    if (random_.chance(1, 5))
      made.needs.spread = "zone";
    else if (random_.chance(1, 5))
      made.needs.costs = {{any_name("l", 3), 1}, {any_name("w", 7), 2}};
    return made;
  }

  void register_any_worker(book& with) {
    const auto number = random_.below(7);
    std::string record = random_.chance(1, 2) ? "slots: 1" : "slots: 3";
    record += any_name("\nlabels: l", 3);
    record += any_name(",zone-", 2);
    record += any_name("\nresource-cpu: ", 5);
    if (random_.chance(1, 4)) record += any_name("\njobs: j", 4);
    record += random_.chance(1, 2) ? "\nfeatures: secrets" : "\nfeatures: env";
    if (random_.chance(1, 2)) record += random_.chance(1, 2) ? ",no-commands" : ",only-commands";
    if (random_.chance(1, 8)) record += "\ndraining: true";
    tree.open({number + 1});
    register_worker(with, "w" + std::to_string(number), record, {number + 1});
  }

  void change_anything(book& with) {
    const auto name = any_name("j", 4);
    const auto limit = static_cast<std::uint32_t>(1 + random_.below(3));
    const bool paused = random_.chance(1, 4);
    const auto& active = with.trigger(name)->active;
    const auto choice = random_.below(16);
    if (choice == 0) pause_job(with, name, paused);
    if (choice == 1) set_pool(with, any_name("p", 2), limit, paused);
    if (choice == 2) set_pool(with, "", 4 * limit, paused);
    if (choice == 3) preempt(with, limits);
    if (choice == 4 && !active.empty()) cancel_all(with, name, std::string{active.front()});
    if (choice == 5 || choice == 6) register_any_worker(with);
    if (choice >= 7 && choice < 10 && active.size() < 4)
      request_run(with, {name, {std::to_string(++runs_)}});
    if (choice >= 10) complete_first_task(with, any_name("w", 7));
  }

  /// The batch sees changes that never commit. Its decision is refused, or runs again.
  void lose_batch() {
    const auto request = feed.next_request();
    const auto doomed = [&](book& with) {
      change_anything(with);
      assign_batch(with, limits, request);
      refuse(troupe::error_code::throttled, "lost");
    };
    const auto usual = budget;
    if (random_.chance(1, 2)) budget.accesses = random_.below(80);
    REQUIRE_THROWS(change(doomed));
    budget = usual;
    is_due = true;
    if (random_.chance(1, 2)) return;
    change([&](book& with) { last = assign_batch(with, limits, request); });
    if (random_.chance(2, 3)) feed.confirm(last);  // Otherwise the outcome is unknown.
  }

  void change_leader() {
    feed = {};
    wake();
  }

  void change_policy() {
    policy.set_mode(random_.chance(1, 2) ? troupe::access_mode::on : troupe::access_mode::off);
    troupe::access_role role;
    role.grants.push_back({common.paths.job(any_name("j", 4)), troupe::grant_read});
    role.grants.push_back({common.paths.folder("workers"), troupe::grant_write});
    policy.set_role("role", std::make_shared<troupe::access_role>(role));
    feed.note_policy_change();
    wake();
  }

  void change_quarantine() {
    std::set<std::string> scopes;
    if (random_.chance(1, 3)) scopes.insert(common.paths.job(any_name("j", 4)));
    if (random_.chance(1, 3)) scopes.insert(common.paths.inbox(any_name("w", 7)));
    if (random_.chance(1, 3)) scopes.insert(common.paths.pool(any_name("p", 2)));
    const auto ready = common.paths.folder("ready") + "/";
    for (const auto& kind : node_names(common.paths.folder("ready")))
      if (random_.chance(1, 4)) scopes.insert(ready + kind);
    common.aside = set_aside{scopes};
    wake();
  }

  void end_worker() {
    tree.close({1 + random_.below(7)});
    collect_changes();
  }

  troupe::prng random_;
  bool drops_hints_;  ///< The feed alone must be enough to strand no task.
  int runs_ = 0;
};

void compare_batches(std::uint64_t first_seed, std::uint64_t count) {
  for (const auto seed : simulated::seeds_wanted(first_seed, count)) {
    random_mount mount{seed};
    for (int step = 1; step <= 200; ++step) {
      INFO("TROUPE_SEED=" << seed << ", step " << step);
      mount.step();
      if (step % 4 == 0) mount.compare_with_full_pass();
    }
  }
}

TEST_CASE("batches leave nothing for a full pass", "[match]") { compare_batches(1, 24); }
TEST_CASE("batches leave nothing for a full pass, with more seeds", "[long]") {
  compare_batches(100, 1'000);
}

/// The worker "w" has one slot. Beside it are idle workers, and kinds that no worker matches.
struct idle_crowd : fed_desk {
  explicit idle_crowd(int size) {
    tree.open({1});
    auto unmatched = job("unmatched", {});
    change([&](book& with) {
      register_worker(with, "w", "slots: 1\nlabels: own", {1});
      for (int i = 0; i < size; ++i) {
        const auto number = std::to_string(i);
        register_worker(with, "x" + number, "slots: 4", {1});
        unmatched.tasks.push_back(task("t" + number));
        unmatched.tasks.back().needs.labels = {"absent" + number};
      }
    });
    if (size > 0) start(unmatched);
    run_due_batches();
    wake();
    run_due_batches();
    REQUIRE(last.stuck == static_cast<std::size_t>(size));
    accesses = comparisons = batches = 0;
  }

  void start(const job_definition& definition) {
    change([&](book& with) { define_job(with, definition); });
    change([&](book& with) { request_run(with, {definition.name, {"1"}}); });
  }
  void finish_task() {
    change([](book& with) { complete_first_task(with, "w"); });
  }
};

TEST_CASE("idle workers and unmatched kinds add nothing to a task's cost", "[match]") {
  idle_crowd few{10}, many{1'000};
  auto chain = job("j", {task("anywhere"), task("labelled", {"anywhere"})});
  chain.tasks[1].needs.labels = {"own"};
  for (auto* const mount : {&few, &many}) {
    mount->start(chain);
    mount->run_due_batches();
    for (int i = 0; i < 2; ++i) {
      mount->finish_task();
      mount->run_due_batches();
    }
    REQUIRE(mount->run("j", "k-1").state == run_state::succeeded);
  }
  CHECK(many.batches == few.batches);
  CHECK(many.accesses == few.accesses);
  CHECK(many.comparisons <= 2 * few.comparisons);
  CHECK(many.last.crowded == 0);  // So the leader tries no preemption.
}

TEST_CASE("a freed slot takes one batch", "[match]") {
  idle_crowd mount{0};
  mount.start(job("j", {task("a"), task("b"), task("c")}));
  mount.run_due_batches();
  mount.batches = 0;
  mount.finish_task();
  mount.run_due_batches();
  CHECK(mount.batches == 1);
  CHECK(mount.last.given_out == 1);
}

TEST_CASE("an urgent successor gets the freed slot before its change is reported", "[match]") {
  idle_crowd mount{0};
  auto definition = job("j", {task("a"), task("b"), task("urgent", {"a"})});
  definition.tasks[2].priority = 9;
  definition.tasks[2].needs.labels = {"own"};
  mount.start(definition);
  mount.run_due_batches();
  mount.finish_task();
  mount.run_batch();
  CHECK(mount.record({"j", "k-1", "urgent"}).state == task_state::assigned);
}

TEST_CASE("a worker gets no task after it has left, even before that is reported", "[match]") {
  idle_crowd mount{0};
  mount.start(job("j", {task("a")}));
  mount.tree.close({1});
  mount.run_due_batches();
  CHECK(mount.record({"j", "k-1", "a"}).state == task_state::ready);
}

TEST_CASE("more kinds than a batch examines take turns at a scarce slot", "[match]") {
  idle_crowd mount{0};
  mount.limits.classes = 1;
  for (const auto* const name : {"j1", "j2", "j3"})
    mount.start(job(name, {task("a"), task("b"), task("c")}));
  for (int i = 0; i < 3; ++i) {
    mount.run_due_batches();
    mount.finish_task();
  }
  for (const auto* const name : {"j1", "j2", "j3"})
    CHECK(mount.record({name, "k-1", "a"}).state == task_state::succeeded);
}

std::vector<open_worker> add_random_workers(worker_index& index, troupe::prng& random) {
  std::vector<open_worker> all;
  for (int i = 10; i < 50; ++i) {
    indexed_worker worker;
    worker.id = "w" + std::to_string(i);
    worker.slots = static_cast<std::uint32_t>(random.below(3));
    worker.load = static_cast<std::int64_t>(random.below(6));
    worker.labels = {"l" + std::to_string(random.below(3)),
                     "zone-" + std::to_string(random.below(6))};
    worker.spread["j.zone"] = static_cast<std::int64_t>(random.below(2));
    index.update(worker.id, worker);
    all.push_back(*index.find(worker.id));
  }
  return all;
}

/// Describes the best places of equal tasks: by their workers, their cost or their objective.
std::string best_places(const std::vector<open_task>& tasks,
                        const std::vector<open_worker>& workers) {
  const auto& needs = *tasks.front().needs;
  if (!needs.spread.empty()) {
    std::string ids;
    const std::vector<std::string> groups(tasks.size(), "j.zone");
    for (const auto& worker : spread_out(tasks, groups, workers))
      ids += worker ? workers[*worker].id : "-";
    return ids;
  }
  if (needs.costs.empty())
    return std::to_string(objective(tasks, workers, scheduler::assign(tasks, workers)));
  const auto cost = [&](std::size_t /*task*/, std::size_t worker) {
    std::int64_t lowest = most_cost;
    for (const auto& [label, amount] : needs.costs)
      if (label == workers[worker].id || workers[worker].labels.contains(label))
        lowest = std::min(lowest, amount);
    return lowest;
  };
  std::int64_t sum = 0;
  for (const auto& worker : assign_by_cost(tasks, workers, cost))
    sum += worker ? cost(0, *worker) : 2 * most_cost;
  return std::to_string(sum);
}

TEST_CASE("a shortlist has places as good as all workers have", "[match]") {
  for (const auto seed : simulated::seeds_wanted(1, 150)) {
    INFO("TROUPE_SEED=" << seed);
    troupe::prng random{seed};
    worker_index index;
    const auto all = add_random_workers(index, random);
    demand needs;
    if (seed % 2 == 0) needs.labels = {"l0"};
    if (seed % 3 == 0) needs.spread = "zone";
    if (seed % 3 == 1) needs.costs = {{"zone-0", 30}, {"zone-1", 7}, {"w40", 1}};
    const std::vector<open_task> tasks(1 + random.below(6), open_task{100, 1, &needs, "j"});
    worker_index::id_set ids;
    index.shortlist(tasks.front(), tasks.size(), ids);
    index.fill(ids.size() + 2, ids);
    std::vector<open_worker> some;
    for (const auto& id : ids)
      some.push_back(*index.find(id));
    index.copy_zone_counts(tasks.front(), some);
    REQUIRE(best_places(tasks, some) == best_places(tasks, all));
  }
}

}  // namespace
}  // namespace scheduler_tests::match_cache_tests
