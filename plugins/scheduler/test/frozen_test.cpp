/// Records as they were written by the first version that had a user. They are never written anew:
/// a version that reads them otherwise loses what people have.

#include <catch2/catch.hpp>

#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>

#include "codec/backlog_codec.hpp"
#include "codec/index_entries.hpp"
#include "codec/job_codec.hpp"
#include "codec/record_codec.hpp"
#include "codec/rerun_codec.hpp"
#include "decisions/nodes/backlog_keys.hpp"
#include "decisions/nodes/ready_index.hpp"
#include "desk.hpp"

using namespace scheduler;

namespace {

/// `name` ends with the version: list-1.
std::filesystem::path path_of(const std::string& name) {
  return std::filesystem::path{__FILE__}.parent_path() / "frozen" / (name + ".bin");
}

std::string file(const std::string& name) {
  std::ifstream from{path_of(name), std::ios::binary};
  std::ostringstream bytes;
  bytes << from.rdbuf();
  return bytes.str();
}

job_definition sample_job() {
  job_definition job;
  job.name = "nightly";
  task_definition list, pack;
  list.name = "list";
  pack.name = "pack";
  pack.payload = "do pack";
  pack.upstream = {"list"};
  pack.rule = dependency_rule::none_failed;
  pack.priority = 7;
  pack.weight = 3;
  pack.delay = 5;
  pack.each_of = "list";
  pack.near = "list";
  pack.needs = {{{"cpu", 500}}, {"eu"}, "apart", "pool", {{"eu", 3}}};
  pack.retry.errors = {{"broken", false, 0}};
  pack.limits = {1, 2, 3, 4};
  job.tasks = {list, pack};
  job.schedule = "0 5 * * *";
  job.zone = "Europe/Berlin";
  job.misfire.policy = misfire_policy::skip;
  job.overlap.policy = overlap_policy::queue;
  job.follows = {"daily"};
  job.follow_rule = dependency_rule::all_done;
  job.promise = 60'000;
  return job;
}

task_record sample_task() {
  task_record task;
  task.state = task_state::running;
  task.why = reason::claimed;
  task.definition = 1;
  task.attempt = 2;
  task.losses = task.forgiven = 1;
  task.fence = 2;
  task.priority = 7;
  task.first_ready = 1'766'000'000'000;
  task.ready = 1'766'000'000'001;
  task.heartbeat = 1'766'000'000'003;
  task.upstream = {1, 1, 0, 0};
  task.item = "item";
  task.progress = "half";
  task.timer = "/tasks/timers/1/0/t.nightly.k-1.pack";
  task.attempts = {
      {2, 2, "w", 1'766'000'000'002, 1'766'000'000'003, 0, reason::created, "", "w: 0"}};
  return task;
}

/// The same with all that came later.
job_definition fuller_job() {
  auto job = sample_job();
  job.tasks[0].shards = 4;
  job.tasks[1].promise = 5'000;
  return job;
}

job_definition fullest_job() {
  auto job = fuller_job();
  job.tasks[1].needs.spread = "zone";
  return job;
}

task_record fuller_task() {
  auto task = sample_task();
  task.overdue = true;
  task.attempts[0].log = "http://w/log";
  return task;
}

job_definition job_with_command() {
  auto job = fullest_job();
  job.tasks[0].command = "./fetch.sh --all";
  return job;
}

job_definition job_without_result() {
  auto job = job_with_command();
  job.tasks[1].discards_result = true;
  return job;
}

job_definition job_with_inputs() {
  job_definition job;
  job.name = "etl";
  job.schedule = "30 0 * * *";
  auto& load = job.tasks.emplace_back();
  load.name = "load";
  load.env = {{"STAGE", "test"}};
  load.secrets = {"API_KEY"};
  job.parameters = "region=eu";
  job.env = {{"LANG", "C"}, {"STAGE", "prod"}};
  job.secrets = {"DB_PASSWORD"};
  job.skip_dates = {"2027-03-26", "12-25"};
  job.on_failure.webhook = "https://chat.example/hook";
  job.job_set = "jobs";
  return job;
}

job_definition job_with_unique_keys() {
  auto job = job_without_result();
  job.unique_keys = true;
  return job;
}

job_definition job_with_backlog() {
  auto job = sample_job();
  job.overlap.backlog = 100'000;
  return job;
}

job_definition job_with_worker_keys() {
  auto job = job_with_inputs();
  auto& task = job.tasks.front();
  job.strict_secrets = task.strict_secrets = task.wait_for_children = task.cron_environment = true;
  job.on_failure = {};
  job.on_failure.receiver = "ops";
  return job;
}

job_definition job_with_tenant_limit() {
  auto job = job_with_backlog();
  job.overlap.tenant_limit = 5;
  return job;
}

run_placement sample_placement() { return {{"cold", "van"}, {{"north", 0}, {"south", 5}}, 60'000}; }

class_record placed_class() {
  class_record kind{"nightly", placed_demand({}, sample_placement(), true), 3, ""};
  kind.has_placement = true;
  return kind;
}

/// The index's keys for placements and tenant limits. They include the id of a placement.
index_entries placed_index_entries() {
  namespace keys = backlog_keys;
  const keys::priority rank{7, keys::id_of(sample_placement())};
  const keys::lane owner{rank, "acme"};
  const auto number = keys::encode_fields(std::uint64_t{3});
  index_entries entries;
  entries.set(keys::encode_key(keys::active_of_tenant{"acme"}), number);
  entries.set(keys::encode_key(keys::tenant_of_run{"k-1"}), "acme");
  entries.set(keys::encode_key(keys::patient_head{rank, {1, 2}}), keys::encode_fields(owner));
  entries.set(keys::encode_key(keys::parked_lane{{"acme"}, rank}), number);
  entries.set(keys::encode_key(keys::turn_of_lane{owner}), number);
  entries.set(keys::encode_key(keys::size_of_placement{rank.placement}), number);
  entries.set(keys::encode_key(keys::ring{rank, 3}), keys::encode_fields(owner));
  entries.set(keys::encode_key(keys::in_line{owner, {1, 2}}), "k-2");
  return entries;
}

/// Records that have got fields since: they are read, but written with those.
const std::set<std::string> outgrown = {"run-1", "task-1", "holding-1", "holding-2"};

/// Calls `f` with the name and value of each sample.
template <class F>
void for_each_record(F f) {
  f("job-1", job_record{3, true, false, {"weekly"}});
  f("job-2", job_record{3, true, false, {"weekly"}, true});
  f("trigger-1", trigger_record{1, 2, {"k-1"}, {3}, 4, 5, 6, "/timer", {"k-2"}});
  f("dropped-1", dropped_record{{{1, 2, 3, drop_reason::forbidden, "k-1"}}});
  run_record run{3, 1, 2, 4, run_state::failed, run_cause::upstream, 5, 5, 1, 1};
  f("run-1", run);
  run.overdue = true;
  run.timer = "/timer";
  f("run-2", run);
  run.waiting = run.overlaps = run.handles_failure = true;
  run.released = 6;
  run.started_by = "ops";
  run.repaired_by = "admin";
  f("run-3", run);
  auto keyed = run;
  keyed.key = "order:17";
  f("run-key-1", keyed);
  f("run-6", run_record{.revision = 3, .due = 1, .begun = 2, .start_id = 0x8877'6655'4433'2211});
  f("backlog-run-2",
    backlog_run{.time = 1, .sequence = 2, .inputs = {.start_id = 0x8877'6655'4433'2211}});
  f("rerun-1", rerun_record{"0000000100000002.k-1", 3, true, "ops"});
  trigger_record delayed;
  delayed.catching_up = true;
  delayed.backfill = {true, true, "ops"};
  delayed.stopping_until = 7;
  f("trigger-3", delayed);
  delayed.fence = 0x8'0000'0009;
  delayed.lost_until = 10;
  delayed.held = {11, 12};
  f("trigger-4", delayed);
  delayed.indexed_executing = 13;
  delayed.indexed_waiting = 14;
  delayed.stops = {{"job", "attempt", 15}};
  f("trigger-5", delayed);
  delayed.incidents = {16, 17, 18};
  f("trigger-6", delayed);
  delayed.deferred = 19;
  delayed.backlog = {1, 2, 3, 4, 5, "9acme", true, {6, 7, true}, 8, 9, 10};
  f("trigger-7", delayed);
  delayed.backlog.repaired_last = true;
  f("trigger-8", delayed);
  delayed.backlog.postponed = 20;
  delayed.backlog.due_lanes = 21;
  f("trigger-postponed-1", delayed);
  delayed.deletion = {{{"acme", 1, 2}, {{}, 3, 4}}, "w"};
  f("trigger-deletion-1", delayed);
  delayed.backlog.held_in_line = 5;
  delayed.backlog.decided = {6, held_decision::end_of_time, true, true, 7};
  f("trigger-held-line-1", delayed);
  delayed.backlog.hold = {22, 23, -24, "w"};
  f("trigger-hold-1", delayed);
  f("backlog-run-4",
    backlog_run{.time = 1, .sequence = 2, .inputs = {.placement = sample_placement()}});
  f("backlog-chunk-2", placed_index_entries());
  f("backlog-chunk-3",
    index_entries{{backlog_keys::encode_key(backlog_keys::booked_of_tenant{{"acme"}, 2}), "k-1"}});
  run_record placed{3, 1, 2};
  placed.placement = sample_placement();
  placed.patient_until = 60'001;
  f("run-placed-1", placed);
  f("backlog-run-3", backlog_run{.state = backlog_state::held, .time = 1, .was_in_line = true});
  f("backlog-run-1",
    backlog_run{"", backlog_state::held, 1, true, 2, 4, {"a:1", "input", "ops", 3, true, "acme"}});
  f("backlog-chunk-1", index_entries{{"a", ""}, {"b", "k-1"}});
  run_record deferring{3, 1, 2};
  deferring.tenant = "acme";
  deferring.priority = 0;
  deferring.deferred_tasks = 1;
  f("run-5", deferring);
  deferring.postponed = {4, 5, 6};
  f("run-postponed-1", deferring);
  auto deferred = fuller_task();
  deferred.deferred = true;
  f("task-5", deferred);
  f("dropped-3",
    dropped_record{{{1, 2, 3, drop_reason::missed, "", false, false, 0, false, "", true, true}}});
  f("dropped-2",
    dropped_record{{{1, 1, 3, drop_reason::missed, "", false, false, 0, true, "k-2"}}});
  auto stale = fuller_task();
  stale.stale = true;
  f("task-3", stale);
  auto noted = fuller_task();
  noted.attempts.back().note = "masked a secret in the result";
  f("task-4", noted);
  f("bulk-1", bulk_record{bulk_phase::release, reason::run_replaced, 3, 700});
  f("task-1", sample_task());
  f("task-2", fuller_task());
  holding_record holding{7, true, 2, 5, {{"cpu", 500}}, {"apart"}};
  f("holding-1", holding);
  holding.begins = true;
  f("holding-2", holding);
  holding.spread = {{"nightly.zone", 2}};
  f("holding-3", holding);
  holding.stalled_at = 1'766'000'000'000;
  holding.working_slots = 3;
  f("holding-4", holding);
  holding.drain = {1'766'000'604'800};
  f("holding-5", holding);
  f("eviction-1", eviction_record{1, 2, 3});
  f("eviction-2", eviction_record{9, 2, 3, 4, 5, 8, {6, 7}});
  f("eviction-3", eviction_record{9, 2, 3, 4, 5, 8, {6, 7}, 1'000, 10});
  f("pool-1", pool_record{10, 4, true});
  f("once-1", once_record{5, 7, 1'766'000'000'000});
}

const class_record sample_class{"nightly", sample_job().tasks[1].needs, 3, "no slot is free"};
const class_record fuller_class{"nightly", fullest_job().tasks[1].needs, 3, "no slot is free"};
const class_record overtaken_class{"nightly", {}, 3, "no slot is free", true};

TEST_CASE("frozen records are read as they were written, and written the same", "[codec]") {
  for_each_record([](const char* name, const auto& record) {
    INFO(name);
    const auto bytes = file(name);
    auto back = record;
    back = {};
    REQUIRE(decode(bytes, back));
    CHECK(back == record);
    if (!outgrown.contains(name)) CHECK(encode(record).view() == bytes);
  });
  CHECK(decode_job(file("definition-1")) == sample_job());
  CHECK(decode_job(file("definition-2")) == fuller_job());
  CHECK(decode_job(file("definition-3")) == fullest_job());
  const auto job = file("definition-4");
  CHECK(decode_job(job) == job_with_command());
  CHECK(encode(job_with_command()).view() == job);
  const auto without_result = file("definition-5");
  CHECK(decode_job(without_result) == job_without_result());
  CHECK(encode(job_without_result()).view() == without_result);
  CHECK(decode_job(file("definition-7")) == job_with_unique_keys());
  CHECK(decode_job(file("definition-8")) == job_with_worker_keys());
  CHECK(decode_job(file("definition-9")) == job_with_backlog());
  CHECK(decode_job(file("definition-10")) == job_with_tenant_limit());
  CHECK(decode_placement(file("placement-1")) == sample_placement());
  CHECK(decode_class(file("class-4")) == placed_class());
  CHECK(decode_job(file("definition-6")) == job_with_inputs());
  CHECK(decode_job(encode(job_with_inputs()).view()) == job_with_inputs());
  trigger_record stepped;
  stepped.gaps = {1, 2, 3, 4, 5};
  for (const auto& bytes : {file("trigger-2"), std::string{encode(stepped).view()}}) {
    trigger_record back;
    CHECK((decode(bytes, back) && back == stepped));
  }
  CHECK(decode_class(file("class-1")) == sample_class);
  const auto kind = file("class-2");
  CHECK(decode_class(kind) == fuller_class);
  CHECK(encode(fuller_class).view() == kind);
  CHECK(decode_class(file("class-3")) == overtaken_class);
  CHECK(encode(overtaken_class).view() == file("class-3"));
}

TEST_CASE("an offer of a backlog's lanes keeps its stored form", "[codec]") {
  const lane_offer offer{{0x1234'5679, 600'000, true}, 1'766'000'000'000};
  const std::string stored = "/tasks/eu/ready/~1-late", written = "/tasks/eu/ready/~2-late";
  scheduler_tests::desk mount;
  mount.put_node(stored, file("offer-1"));
  mount.decide([&](book& with) {
    const auto back = read_offer(with, stored).value();
    CHECK((back.lanes == offer.lanes && back.since == offer.since));
    add_offer(with, written, offer);
    CHECK(with.tree().node(written).value().data.view() == file("offer-1"));
  });
  CHECK(offer_path("j.1", offer.lanes) == "j.1/~12345679-late");
}

TEST_CASE("a repeated call finds the answer that release 0.2.0 has stored", "[asked]") {
  scheduler_tests::desk mount;
  mount.put_node("/tasks/eu/asked/0x2a", file("asked-1"));
  const auto answer_to = [&](std::uint64_t session, std::uint64_t request) {
    return mount.transact([&](troupe::decision_tree& tree) {
      const auto answer = answered_before(tree, mount.common.paths, {{session}, request});
      return std::string{answer ? answer->view() : std::string_view{}};
    });
  };
  CHECK(answer_to(42, 7) == "the answer");
  CHECK(answer_to(42, 8).empty());
  CHECK(answer_to(42, 0).empty());
  CHECK(answer_to(43, 7).empty());
}

/// Not a test: makes samples that are missing, for a record that is new.
TEST_CASE("freeze what is not frozen yet", "[.freeze]") {
  const auto write = [](const std::string& name, const troupe::blob& bytes) {
    if (std::filesystem::exists(path_of(name))) return;
    std::filesystem::create_directories(path_of(name).parent_path());
    std::ofstream{path_of(name), std::ios::binary} << bytes.view();
  };
  for_each_record([&](const char* name, const auto& record) { write(name, encode(record)); });
  write("definition-4", encode(job_with_command()));
  write("definition-5", encode(job_without_result()));
  write("definition-7", encode(job_with_unique_keys()));
  write("definition-8", encode(job_with_worker_keys()));
  write("definition-9", encode(job_with_backlog()));
  write("definition-10", encode(job_with_tenant_limit()));
  write("placement-1", encode(sample_placement()));
  write("class-4", encode(placed_class()));
  write("class-2", encode(fuller_class));
  write("class-3", encode(overtaken_class));
}

}  // namespace
