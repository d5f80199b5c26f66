/// How runs, their lists and their history are stored at feature levels 8 and 9.

#include <catch2/catch.hpp>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <memory>
#include <set>
#include <span>
#include <sstream>
#include <string>
#include <vector>

#include <troupe/base/prng.hpp>
#include <troupe/base/text.hpp>

#include "backlog_desk.hpp"
#include "codec/history_codec.hpp"
#include "decisions/archive/archive.hpp"
#include "decisions/archive/level8_history.hpp"
#include "decisions/calls/guard.hpp"
#include "decisions/nodes/active_runs.hpp"
#include "decisions/sources/start_list.hpp"

namespace scheduler_tests::run_records {
namespace {

using name_set = std::set<std::string>;

constexpr const char* calling_worker = "slots: 128\nfeatures: next-task";

std::string frozen_bytes(const std::string& name, const char* suffix = ".bin") {
  const auto folder = std::filesystem::path{__FILE__}.parent_path() / "frozen";
  const std::ifstream file{folder / (name + suffix), std::ios::binary};
  std::ostringstream bytes;
  bytes << file.rdbuf();
  return bytes.str();
}

TEST_CASE("records: a run's znode holds its only task and small parameters", "[records]") {
  struct example {
    const char* what;
    bool is_level_8;
    std::uint32_t shards;
    std::size_t parameter_bytes, result_bytes;
    const char* worker;
    name_set when_assigned, when_finished;
  };
  const name_set both{"a", "~params"}, sharded{"a", "a~0", "~params"};
  const std::vector<example> examples{
      {"both are small", false, 0, 1'024, 100, calling_worker, {}, {}},
      {"level 8", true, 0, 5, 5, calling_worker, both, both},
      {"large parameters", false, 0, 1'025, 5, calling_worker, {"~params"}, {"~params"}},
      {"a large result", false, 0, 5, 3'000, calling_worker, {}, both},
      {"a ZooKeeper client", false, 0, 5, 5, "slots: 1", {"~params"}, {"~params"}},
      {"shards", false, 1, 5, 5, calling_worker, sharded, sharded}};
  for (const auto& given : examples) {
    INFO(given.what);
    backlog_desk mount;
    if (given.is_level_8) mount.tree.ensemble_level = {troupe::min_level};
    mount.definition.tasks[0].shards = given.shards;
    mount.define();
    mount.worker("w", 1, given.worker);
    const std::string input(given.parameter_bytes, 'p'), result(given.result_bytes, 'r');
    mount.start({"j", {"1", input}});
    const auto name = mount.take();
    CHECK(mount.node_names("/tasks/eu/runs/j/k-1") == given.when_assigned);
    if (given.when_assigned.contains("~params"))
      CHECK(mount.node_data("/tasks/eu/runs/j/k-1/~params") == input);
    const auto by = mount.claim_of(name);
    mount.decide([&](book& with) { complete(with, name, by, result, {}); });
    CHECK(mount.node_names("/tasks/eu/runs/j/k-1") == given.when_finished);
    CHECK(mount.record(name).result == result);
    CHECK(mount.parameters_of("j", "k-1") == input);
    mount.decide([](book& with) { delete_run(with, "j", "k-1"); });
    CHECK(mount.node_names("/tasks/eu/runs/j").empty());
    CHECK(mount.trigger().fence > by.fence);
  }
}

TEST_CASE("records: a ZooKeeper client that takes a worker's name finds parameters", "[records]") {
  backlog_desk mount;
  mount.worker("w", 1, calling_worker);
  mount.start({"j", {"1", "input"}});
  mount.take();
  REQUIRE(mount.node_names("/tasks/eu/runs/j/k-1").empty());
  const nodes_guard guard{mount.common.paths};
  const auto may_create = [&](std::string_view record) {
    if (mount.has_node("/tasks/eu/workers/w"))
      mount.tree.run([](auto& tree) { return tree.erase("/tasks/eu/workers/w"); });
    return mount.transact([&](troupe::decision_tree& tree) {
      troupe::mount_guard::write creation;
      creation.path = "/tasks/eu/workers/w";
      creation.node = troupe::node_kind::ephemeral;
      creation.session = troupe::session_id{2};
      creation.data = record;
      return !guard.objection(tree, creation);
    });
  };
  CHECK_THROWS_WITH(may_create("jobs: *"), Catch::Contains("still has tasks"));
  CHECK(may_create("jobs: *\nfeatures: next-task"));
  mount.worker("w", 2, "slots: 1");  // As by the call `register`.
  CHECK(mount.node_data("/tasks/eu/runs/j/k-1/~params") == "input");
  CHECK(may_create("jobs: *"));
}

TEST_CASE("records: the history keeps a placement, and reports a corrupt entry", "[records]") {
  backlog_desk mount;
  const run_placement placement{.costs = {{"w", 1}}, .patience = 5};
  mount.start({"j", {.key = "1", .placement = placement}});
  REQUIRE(mount.execute(1) == backlog_desk::run_keys{"1"});
  const auto path = mount.decide([](book& with) {
    archive_run(with, "j", "k-1");
    return find_archived(with, "j", "k-1").value().path;
  });
  CHECK(mount.summary("1").placement == placement);
  CHECK(facts_in(without_tasks(mount.node_data(path))).value().placement.empty());
  mount.put_node(path, "\xff\xfe");
  CHECK_THROWS_WITH(mount.summary("1"), Catch::Contains("is corrupt"));
  mount.decide([](book& with) { delete_run(with, "j", "k-1"); });
  CHECK_FALSE(mount.has_node(path));
}

TEST_CASE("records: the level rises while runs are active", "[records]") {
  backlog_desk mount{small_max_active, 0};
  mount.common.counts = small_counts;
  mount.tree.ensemble_level = {troupe::min_level};
  mount.definition.unique_keys = true;
  mount.define();
  const std::string trigger = "/tasks/eu/triggers/j";
  const auto entry_of_run = [&](const std::string& run) {
    return mount.decide([&](book& with) { return order_entry(*with.run_creation("j", run), run); });
  };
  const auto archive = [&](const std::string& run) {
    const auto text_of_run = [&](book& with) { return find_outcome(with, "j", run); };
    const auto before = mount.decide(text_of_run);
    const auto stored = mount.decide([&](book& with) {
      archive_run(with, "j", run);
      return std::string{find_archived(with, "j", run).value().node.data.view()};
    });
    CHECK(mount.decide(text_of_run) == before);
    return stored;
  };
  for (const auto* const key : {"z", "y", "x"})
    mount.start(key);
  REQUIRE(mount.execute(1) == backlog_desk::run_keys{"z"});
  CHECK(archive("k-z").starts_with("run k-z SUCCEEDED "));
  // These are the znodes that release 0.8.0 reads.
  CHECK(mount.node_names(trigger) == name_set{"executing", "keys", "started"});
  CHECK(mount.node_names(trigger + "/executing") == name_set{"k-x", "k-y"});
  CHECK(mount.node_names(trigger + "/started") ==
        name_set{entry_of_run("k-x"), entry_of_run("k-y")});
  CHECK(mount.node_data(trigger + "/keys/k-z") == day_of(mount.tree.now().ms));

  mount.tree.ensemble_level = {troupe::program_level};
  mount.start("c");
  const auto packed = entry_of_run("k-c");
  const auto started = "s" + packed, executing = "x~" + packed;
  const index_entries chunk{{started, ""}, {"t", "1"}, {executing, ""}};
  CHECK(mount.node_data(trigger + "/order/z") == chunk.bytes());
  for (const auto* const key : {"b", "a"})
    mount.start(key);
  mount.decide([](book& with) {
    std::vector<std::string> walked;
    for (auto page = active_runs_after(with, "j", {}, 2); !page.empty();
         page = active_runs_after(with, "j", page.back(), 2))
      for (const auto& cursor : page)
        walked.push_back(run_at_cursor(cursor));
    CHECK(walked == std::vector<std::string>{"k-x", "k-y", "k-c", "k-b", "k-a"});
    std::size_t accesses = 0;
    auto newest = with.order_of("j").before(run_list::started, {}, 9, accesses);
    std::ranges::transform(newest, newest.begin(), run_in_entry);
    CHECK(newest == std::vector<std::string>{"k-a", "k-b", "k-c", "k-x", "k-y"});
  });
  CHECK(mount.execute(9) == backlog_desk::run_keys{"y", "x", "c", "b", "a"});
  CHECK(mount.trigger().active_count() == 0);
  for (const auto* const run : {"k-y", "k-x", "k-c", "k-b", "k-a"})
    CHECK_FALSE(archive(run).starts_with("run "));
  CHECK(mount.decide([](book& with) { return with.order_of("j").size(run_list::started); }) == 0);
  for (const auto* const key : {"z", "y", "a"})
    CHECK_FALSE(mount.start(key).begun);
}

TEST_CASE("records: runs that wait keep their order while the level rises", "[records]") {
  const bool has_backlog = GENERATE(false, true);
  backlog_desk mount{has_backlog ? 1U : 2U, has_backlog ? max_backlog : 0};
  mount.common.counts = small_counts;
  mount.tree.ensemble_level = {troupe::min_level};
  if (!has_backlog) mount.definition.overlap.policy = overlap_policy::forbid;
  mount.define();
  const backlog_desk::run_keys keys{"9", "8", "7", "6", "5", "4", "3", "2", "1"};
  for (const auto& key : keys) {
    if (key == "7" && !has_backlog) {  // The trigger's record lists only the first two runs.
      mount.definition.overlap.most_active = 9;
      mount.define();
    }
    if (key == "3") mount.tree.ensemble_level = {troupe::program_level};
    mount.start({"j", {key, "for " + key}});
  }
  if (!has_backlog) {
    CHECK(mount.node_names("/tasks/eu/triggers/j/waiting") == name_set{"k-4", "k-5", "k-6", "k-7"});
    CHECK(mount.trigger().indexed_waiting == 7);
  }
  for (const auto& key : keys) {
    CHECK(mount.execute(1) == backlog_desk::run_keys{key});
    CHECK(mount.parameters_of("j", "k-" + key) == "for " + key);
    mount.ring();
  }
  CHECK(mount.trigger().active_count() == 0);
}

TEST_CASE("records: a mount that release 0.8.0 has written continues at level 9", "[records]") {
  backlog_desk mount;
  mount.common.definitions = std::make_shared<definition_cache>();
  std::istringstream sample{frozen_bytes("mount-1", ".txt")};
  instant written = 0;
  sample >> written;
  mount.tree.set_time({written});
  std::uint64_t created = 0;
  for (std::string path, hex; sample >> path >> created >> hex;) {
    mount.put_node(path, hex == "-" ? std::string{} : troupe::from_hex(hex).value());
    auto contents = mount.tree.contents();
    contents.nodes.at(path).stat.czxid = troupe::zxid{created};
    contents.last_zxid = std::max(contents.last_zxid, created);
    mount.tree.restore(std::move(contents));
  }
  const auto text = mount.node_data("/tasks/eu/history/j/20270110/" + run_of_key("order:17"));
  CHECK(level8_history_text(decode_history(text)) == text);
  CHECK(mount.summary("order:17").tenant == "ac \"me\"");
  CHECK_FALSE(mount.start("order:17").begun);
  mount.start({"j", {"w", "for w"}});
  for (const std::string key : {"z", "y", "x", "w"}) {
    CHECK(mount.execute(1) == backlog_desk::run_keys{key});
    CHECK(mount.parameters_of("j", "k-" + key) == "for " + key);
    mount.ring();
  }
  CHECK(mount.trigger().active_count() == 0);
  mount.decide([](book& with) {
    auto order = with.order_of("j");
    CHECK((order.size(run_list::started) == 5 && order.size(run_list::failed) == 1));
    archive_run(with, "j", "k-failed");
    CHECK((order.size(run_list::started) == 4 && order.size(run_list::failed) == 0));
  });
}

TEST_CASE("records: a run in bulk takes at most 6.5 znode changes", "[records]") {
  constexpr std::size_t runs = 1'600;
  backlog_desk mount{max_active_limit};
  std::vector<run_request> requests;
  for (std::size_t i = 0; i < runs; ++i)  // The names are hashes, and so have no order.
    requests.push_back({"j", {"parcel:" + std::to_string(i), R"({"to": "Lima"})"}});
  std::size_t changes = 0, started = 0, finished = 0;
  const auto counted = [&](auto decision) {
    mount.pass(1);
    mount.decide(decision);
    changes += mount.tree.changes().size();
  };
  while (started < runs) {
    counted([&](book& with) {
      list_attempt attempt;
      started += request_runs(with, std::span{requests}.subspan(started), attempt).size();
    });
  }
  mount.worker("w", 1, calling_worker);
  for (int call = 0; finished < runs; ++call) {
    REQUIRE(call < 100);
    const auto inbox = mount.node_names("/tasks/eu/inbox/w");
    counted([&](book& with) {  // As in a call with reports.
      with.ready_lists.open();
      for (const auto& entry : inbox) {
        const auto name = task_of(entry).value();
        const auto& task = *with.task(name);
        complete(with, name, {"w", task.attempt, task.fence}, "delivered", {});
      }
      handle_all_events(with);
      assign_batch(with, {128, 256, 256});
      with.ready_lists.flush();
    });
    finished += inbox.size();
  }
  CHECK(mount.trigger().active_count() == 0);
  CHECK(2 * changes <= 13 * runs);
}

TEST_CASE("records: the samples of level 9 are read as they were written", "[records][codec]") {
  run_znode run;
  REQUIRE(decode(frozen_bytes("run-task-1"), run));
  CHECK(run.run == run_record{.revision = 3, .due = 1, .begun = 2, .tasks = 1});
  CHECK((run.task_name == "pack" && run.parameters == "input"));
  CHECK(run.task_written.value == 0x1'0000'0002U);
  CHECK(run.task.view() == frozen_bytes("task-2"));

  const std::string summary = "run h-1 FAILED due=1 begun=2 ended=3 revision=4 tasks=2 overdue=1 "
                              "started_by=\"ops\" repaired_by=\"admin\" key=\"a:1\" "
                              "tenant=\"acme\" priority=5 start_id=7 key_until=6\n";
  const std::string tasks =
      "task a BLOCKED created ready=8 attempts=1 overdue=1\n"
      "attempt a 1 fence=9 worker=w assigned=10 started=11 ended=12 created error=\"no  x \" "
      "error_blanks=202222 log=\"l\" note=\"n\" chosen=\"w: 0\"\n";
  const auto text = summary + tasks + "and more tasks\n", sample = frozen_bytes("history-1");
  const std::string converted{encode_history_record(decode_history(text)).view()};
  for (const auto& stored : {text, sample, converted}) {
    CHECK(level8_history_text(decode_history(stored)) == text);
    CHECK(level8_history_text(decode_history(without_tasks(stored))) ==
          summary + "and more tasks\n");
    CHECK(facts_in(stored).value().key == "a:1");
  }
}

TEST_CASE("records: a corrupt entry of the history is valid or is refused", "[records][codec]") {
  const auto sample = frozen_bytes("history-1");
  troupe::prng random{7};
  for (int i = 0; i < 2'000; ++i) {
    auto bytes = sample;
    bytes.at(random.below(bytes.size())) = static_cast<char>(random.below(256));
    const auto outcome = decode_history(bytes);
    if (!outcome.summary) continue;
    CHECK(decode_history(encode_history_record(outcome).view()).text == outcome.text);
  }
  for (std::size_t size = 0; size < sample.size(); ++size)
    CHECK_FALSE(facts_in(std::string_view{sample}.substr(0, size)).has_value());
}

}  // namespace
}  // namespace scheduler_tests::run_records
