/// The recipe contract of each shipped recipe.
#include <catch2/catch.hpp>

#include <string>
#include <utility>
#include <vector>

#include <troupe/base/text.hpp>
#include <troupe/testing/recipe_contract.hpp>
#include <troupe/testing/sim_client.hpp>

#include "runtime/testing/contract/late_attempts.hpp"
#include "runtime/testing/contract/restore_check.hpp"

namespace troupe::testing {
namespace {

using enum call_effect;

std::string library_of(const std::string& plugin) {
  return "{ path: \"" TROUPE_PLUGINS "/libtroupe_" + plugin + ".so\" }";
}

recipe_contract contract_of(const std::string& plugin, const std::string& options = {}) {
  return {.plugins = library_of(plugin),
          .mount = "/" + plugin,
          .component = "type: recipe." + plugin + (options.empty() ? "" : ", ") + options,
          .samples = {}};
}

void require_contract(const recipe_contract& contract) {
  std::string lines;
  for (const auto& violation : contract_violations(contract))
    lines += violation + "\n";
  INFO(contract.component << "\n" << lines);
  CHECK(lines.empty());
}

}  // namespace

TEST_CASE("recipe.lock") {
  auto contract = contract_of("lock", "token_key_file: test/recipes/contract/token_key.txt");
  contract.samples = {
      {"acquire", adds, R"({"locks": [{"path": "/lock/a", "kind": "leader"}]})"},
      {"acquire", waits,
       R"({"locks": [{"path": "/lock/a", "kind": "leader"}], "owner": "second"})"},
      {"proclaim", updates,
       R"({"path": "/lock/a", "token": "${acquire/locks/0/token}", "value": "host-1"})"},
      {"observe", reads, R"({"path": "/lock/a"})"},
      {"observe", waits, R"({"path": "/lock/a", "after": "${observe/token}", "version": 100})"},
      {"claims", reads, R"({"path": "/lock/a"})"},
      {"list", reads},
      {"sign_token", reads, R"({"path": "/lock/a", "token": "${acquire/locks/0/token}"})"},
      {"await_revoke", waits, R"({"path": "/lock/a", "token": "${acquire/locks/0/token}"})"},
      {"revoke", updates, R"({"path": "/lock/a", "token": "${acquire/locks/0/token}"})"},
      {"await_revoke", reads, R"({"path": "/lock/a", "token": "${acquire/locks/0/token}"})"},
      {"transfer", updates,
       R"({"path": "/lock/a", "token": "${acquire/locks/0/token}", "session": "${session}",
           "owner": "heir"})"},
      {"release", frees, R"({"path": "/lock/a", "token": "${transfer/locks/0/token}"})"},
      {"acquire_permits", adds, R"({"path": "/lock/pool", "count": 2, "permits": 2})"},
      {"acquire_permits", waits,
       R"({"path": "/lock/pool", "count": 1, "permits": 2, "owner": "second"})"},
      {"resize", updates, R"({"path": "/lock/pool", "permits": 3})"},
      {"release_permits", frees,
       R"({"path": "/lock/pool", "token": "${acquire_permits/locks/0/token}"})"},
  };
  contract.session_scoped = {"release", "release_permits", "proclaim", "sign_token",
                             "await_revoke"};
  contract.keeps_retry_records = false;
  contract.ignores_late_attempts = true;
  contract.tokens = {"acquire/locks/0/token", "observe/token", "acquire_permits/locks/0/token"};
  require_contract(contract);
}

TEST_CASE("recipe.scheduler") {
  auto contract = contract_of("scheduler");
  contract.samples = {
      {"define_job", adds, R"({"job": {"name": "etl", "tasks": [{"name": "old"}]}})"},
      {"define_job", adds,
       R"({"job": {"name": "etl", "schedule": "0 0 1 1 *",
           "tasks": [{"name": "load", "max_attempts": 1}]}})"},
      {"set_pool", adds, R"({"pool": "db", "limit": 1})"},
      {"set_pool", updates, R"({"pool": "db", "limit": 2})"},
      {"register", frees, R"({"worker": "w1", "jobs": ["*"], "slots": 1})"},
      {"register", frees, R"({"worker": "w1", "jobs": ["*"], "slots": 2})"},
      {"poll", waits, R"({"worker": "w1"})"},
      {"start_run", adds, R"({"job": "etl", "key": "first"})"},
      {"poll", reads, R"({"worker": "w1"})"},
      {"await_runs", reads,
       R"({"waiter": "w", "reset": true, "add": [{"job": "etl", "run": "k-first"}]})"},
      {"append_logs", updates, R"({"worker": "w1", "chunks": [{"name": "etl.k-first.load",
           "attempt": 1, "fence": "${poll/assignments/0/fence}", "data": "hello"}]})"},
      {"report", frees, R"({"worker": "w1", "reports": [{"name": "etl.k-first.load", "attempt": 1,
           "fence": "${poll/assignments/0/fence}", "state": "succeeded"}]})"},
      {"describe_run", reads, R"({"job": "etl", "run": "k-first"})"},
      {"list_tasks", reads, R"({"job": "etl", "run": "k-first"})"},
      {"read_results", reads, R"({"job": "etl", "runs": ["k-first"], "task": "load"})"},
      {"describe_task", reads, R"({"job": "etl", "run": "k-first", "task": "load"})"},
      {"read_log", reads, R"({"job": "etl", "run": "k-first", "task": "load"})"},
      {"describe_job", reads, R"({"job": "etl"})"},
      {"check_job", reads, R"({"job": {"name": "etl", "tasks": [{"name": "new"}]}})"},
      {"check_backfill", reads, R"({"job": "etl", "until_ms": 1000})"},
      {"rerun", updates, R"({"job": "etl", "run": "k-first", "task": "load"})"},
      {"poll", reads, R"({"worker": "w1"})"},
      {"report", frees, R"({"worker": "w1", "reports": [{"name": "etl.k-first.load", "attempt": 2,
           "fence": "${poll/assignments/0/fence}", "state": "failed"}]})"},
      {"rerun_failed", updates, R"({"job": "etl"})"},
      {"define_job", adds, R"({"job": {"name": "later", "backlog": 9, "tasks": [{"name": "a"}]}})"},
      {"start_run", adds, R"({"job": "later", "key": "a:1", "tenant": "t", "delay_ms": 86400000})"},
      {"control", frees, R"({"action": "cancel_run", "job": "later", "run": "${start_run/run}"})"},
      {"start_runs", adds, R"({"job": "later", "runs": [
          {"key": "a:2", "tenant": "t", "delay_ms": 86400000},
          {"key": "a3", "tenant": "t", "delay_ms": 86400000}]})"},
      {"control", updates,
       R"({"action": "set_priority", "job": "later", "run": "k-a3", "priority": 7})"},
      {"delete_backlog", frees, R"({"job": "later", "tenant": "t"})"},
      {"list_runs", reads},
      {"list_jobs", reads},
      {"list_waiting", reads},
      {"drain_worker", updates, R"({"worker": "w1"})"},
      {"list_workers", reads},
      {"drain_worker", frees, R"({"worker": "w1", "draining": false})"},
      {"list_pools", reads},
      {"run_once", adds, R"({"name": "mail", "slot": 1})"},
      {"control", updates, R"({"action": "pause_job", "job": "etl"})"},
      {"control", frees, R"({"action": "delete_run", "job": "etl", "run": "k-first"})"},
      {"backfill", adds,
       R"({"job": "etl", "from_ms": 1600000000000, "until_ms": 1610000000000, "max_active": 1})"},
      {"delete_pool", frees, R"({"pool": "db"})"},
  };
  contract.garbage = {"garbage", "jobs/bad", "runs/etl/k-bad", "pools/bad", "workers/bad"};
  contract.session_scoped = {"poll", "report", "append_logs"};
  contract.idempotent = {"report"};
  contract.messages = {{"etl", "{}"}};
  contract.tokens = {"poll/assignments/0/fence"};
  require_contract(contract);
}

TEST_CASE("recipe.queue") {
  const std::string format = GENERATE("kazoo", "curator");
  auto contract = contract_of("queue", "max_deliveries: 1, visibility: 1h, format: " + format);
  contract.samples = {
      {"take", waits, R"({"queue": "jobs"})"},
      {"put", adds, R"({"queue": "jobs", "data": "a"})"},
      {"put", adds, R"({"queue": "jobs", "messages": [{"data": "b"}, {"data": "c"}]})"},
      {"peek", reads, R"({"queue": "jobs"})"},
      {"stats", reads, R"({"queue": "jobs"})"},
      {"list", reads},
      {"take", frees, R"({"queue": "jobs"})"},
      {"in_flight", reads, R"({"queue": "jobs"})"},
      {"activity", reads, R"({"queue": "jobs"})"},
      {"extend", frees,
       R"({"queue": "jobs", "receipt": "${take/messages/0/receipt}", "visibility_ms": 3600000})"},
      {"ack", frees, R"({"queue": "jobs", "receipt": "${take/messages/0/receipt}"})"},
      {"take", frees, R"({"queue": "jobs"})"},
      {"nack", frees, R"({"queue": "jobs", "receipt": "${take/messages/0/receipt}"})"},
      {"redrive", updates, R"({"queue": "jobs"})"},
      {"take", frees, R"({"queue": "jobs", "max": 10})"},
      {"extend_many", frees, R"({"queue": "jobs", "receipts": ["${take/messages/0/receipt}"]})"},
      {"release", frees, R"({"queue": "jobs", "receipts": ["${take/messages/0/receipt}"]})"},
      {"take", frees, R"({"queue": "jobs"})"},
      {"take", frees, R"({"queue": "jobs", "acks": ["${take/messages/0/receipt}"]})"},
      {"put", adds, R"({"queue": "old", "data": "d"})"},
      {"purge", frees, R"({"queue": "old"})"},
      {"await_purge", reads, R"({"queue": "old"})"},
      {"delete", frees, R"({"queue": "old"})"},
  };
  contract.garbage = {"garbage", "jobs/queue-x"};
  contract.messages = {{"jobs", "e"}};
  contract.may_overtake = {"take"};
  require_contract(contract);
}

TEST_CASE("below feature level 9, the contract finds first attempts that act late") {
  const auto found_in = [](const std::string& plugin, std::vector<sample_call> samples) {
    auto contract = contract_of(plugin);
    contract.others = "  broadcast: { type: broadcast.zab, init_limit: 2s, sync_limit: 500ms, "
                      "ping_interval: 100ms, max_level: 8 }\n";
    contract.samples = std::move(samples);
    return joined(late_attempt_violations(contract, 1), "\n");
  };
  CHECK_THAT(found_in("queue", {{"put", adds, R"({"queue": "jobs", "data": "a"})"},
                                {"purge", frees, R"({"queue": "jobs"})"}}),
             Catch::Contains("late attempt: purge: the first attempt changes"));
  const auto found = found_in(
      "scheduler", {{"define_job", adds, R"({"job": {"name": "etl", "tasks": [{"name": "a"}]}})"},
                    {"start_run", adds, R"({"job": "etl", "key": "first"})"}});
  CHECK_THAT(found, Catch::Contains("late attempt: start_run: the first attempt changes"));
}

TEST_CASE("recipe.topic") {
  auto contract = contract_of("topic");
  contract.samples = {
      {"configure", adds, R"({"topic": "news", "max_messages": 10})"},
      {"read", waits, R"({"topic": "news"})"},
      {"publish", adds, R"({"topic": "news", "data": "a"})"},
      {"read", reads, R"({"topic": "news"})"},
      {"join", frees, R"({"topic": "news", "group": "g", "consumer": "first"})"},
      {"join", waits, R"({"topic": "news", "group": "g", "consumer": "second"})"},
      {"fetch", reads, R"({"topic": "news", "group": "g", "token": "${join/token}"})"},
      {"commit", frees,
       R"({"topic": "news", "group": "g", "token": "${join/token}", "offset": 1})"},
      {"fetch", waits, R"({"topic": "news", "group": "g", "token": "${join/token}"})"},
      {"leave", frees, R"({"topic": "news", "group": "g", "token": "${join/token}"})"},
      {"seek", frees, R"({"topic": "news", "group": "g", "to": "earliest"})"},
      {"stats", reads, R"({"topic": "news"})"},
      {"list", reads},
      {"delete_group", frees, R"({"topic": "news", "group": "g"})"},
      {"delete", frees, R"({"topic": "news"})"},
  };
  contract.garbage = {"garbage", "bad", ".sdk/data/topics/bad"};
  contract.tokens = {"join/token"};
  contract.messages = {{"news", "b"}};
  contract.garbage_cleanup = {{"delete", frees, R"({"topic": "bad"})"}};
  contract.may_overtake = {"join", "fetch"};
  require_contract(contract);
}

TEST_CASE("a number that a restore repeats is no token") {
  auto contract = contract_of("topic");
  contract.samples = {{"publish", adds, R"({"topic": "news", "data": "a"})"}};
  contract.tokens = {"publish/offsets/0"};
  contract_world world{contract, 1};
  std::string method;
  CHECK_THROWS_WITH(check_restores(contract, world, method), Catch::Contains("goes from 0 to 0"));
}

TEST_CASE("recipe.trigger") {
  const auto fire = [](sim_client& client) { CHECK(client.create("/conf") == error_code::ok); };
  auto contract = contract_of("trigger", "queues: /queue");
  contract.samples = {
      {"define", adds,
       R"({"name": "reload", "path": "/conf", "queue": "events", "max_attempts": 1})"},
      {"describe", reads, R"({"name": "reload"})", fire},
      {"list", reads},
      {"dead_letters", reads, R"({"name": "reload"})"},
      {"test_receiver", reads, R"({"name": "absent"})"},
      {"rules_of_token", reads, R"({"token": "3f9a1c0b7d2e4a68"})"},
      {"pause", updates, R"({"name": "reload"})"},
      {"redrive", updates, R"({"name": "reload"})"},
      {"purge", frees, R"({"name": "reload"})"},
      {"resume", frees, R"({"name": "reload"})"},
      {"delete", frees, R"({"name": "reload"})"},
  };
  // No event fits into this queue, so each one becomes a dead letter.
  contract.others = "  queues: { type: recipe.queue, mount: /queue, max_message_bytes: 1B }\n";
  contract.plugins += ", " + library_of("queue");
  contract.garbage = {"garbage", "bad", ".sdk/data/rules/bad"};
  contract.messages = {{"on_failure:etl", R"({"kind": "job", "path": "/trigger/jobs/etl"})"}};
  contract.garbage_cleanup = {{"delete", frees, R"({"name": "bad"})"}};
  require_contract(contract);
}

TEST_CASE("recipe.discovery") {
  auto contract = contract_of("discovery");
  contract.samples = {
      {"register", adds,
       R"({"service": "web", "id": "a", "address": "host", "port": 80, "ttl_ms": 600000})"},
      {"heartbeat", frees, R"({"service": "web", "id": "a"})"},
      {"update", updates, R"({"service": "web", "id": "a", "weight": 2})"},
      {"pick", reads, R"({"service": "web"})"},
      {"get", reads, R"({"service": "web", "id": "a"})"},
      {"list", reads, R"({"service": "web"})"},
      {"list", waits, R"({"service": "web", "version": "${list/version}"})"},
      {"services", reads},
      {"report_failure", updates, R"({"service": "web", "id": "a"})"},
      {"drain", updates, R"({"service": "web", "id": "a"})"},
      {"register", adds,
       R"({"service": "old", "id": "b", "address": "host", "port": 81, "ttl_ms": 600000})"},
      {"deregister", frees, R"({"service": "old", "id": "b"})"},
      {"delete", frees, R"({"service": "old"})"},
  };
  contract.garbage = {"garbage", "web/bad"};
  contract.garbage_cleanup = {{"deregister", frees, R"({"service": "web", "id": "bad"})"}};
  require_contract(contract);
}

TEST_CASE("recipe.config") {
  auto contract = contract_of("config");
  contract.samples = {
      {"set", adds, R"({"key": "size", "data": "1"})"},
      {"release", adds,
       R"({"changes": [{"key": "size", "data": "2"}, {"key": "mode", "data": "on"}]})"},
      {"get", reads, R"({"key": "size"})"},
      {"get", waits, R"({"key": "size", "known_revision": 2})"},
      {"history", reads, R"({"key": "size"})"},
      {"rollback", adds, R"({"key": "size", "revision": 1})"},
      {"list", reads},
      {"set_schema", adds, R"({"key": "size", "schema": "{\"type\": \"integer\"}"})"},
      {"stage", adds, R"({"key": "size", "data": "3", "percent": 10})"},
      {"retarget", updates, R"({"key": "size", "percent": 50})"},
      {"promote", updates, R"({"key": "size"})"},
      {"stage", adds, R"({"key": "size", "data": "4", "percent": 10})"},
      {"abort", frees, R"({"key": "size"})"},
      {"acknowledge", frees, R"({"key": "size", "subscriber": "app", "revision": 1})"},
      {"status", reads, R"({"key": "size"})"},
      {"unsubscribe", frees, R"({"key": "size", "subscriber": "app"})"},
      {"delete", frees, R"({"key": "mode"})"},
      {"delete", frees, R"({"key": "size", "purge": true})"},
  };
  contract.garbage = {"garbage", "bad", ".sdk/data/keys/bad"};
  contract.garbage_cleanup = {{"delete", frees, R"({"key": "bad", "purge": true})"}};
  contract.session_scoped = {"unsubscribe"};
  require_contract(contract);
}

TEST_CASE("recipe.group") {
  auto contract = contract_of("group");
  const std::string durable_member =
      R"("group": "d", "member": "ann", "incarnation": "${join/incarnation}")";
  const std::string owned_key =
      R"("group": "d", "key": "k", "token": "${assignment/owned/0/token}")";
  contract.samples = {
      {"configure", adds, R"({"group": "g", "partitions": 2, "settle_ms": 0})"},
      {"join", adds, R"({"group": "g", "member": "ann"})"},
      {"join", waits, R"({"group": "g", "member": "ann"})"},
      {"views", reads, R"({"group": "g"})"},
      {"views", waits, R"({"group": "g", "after": ${views/views/0/number}})"},
      {"join", adds, R"({"group": "g", "member": "bob"})"},
      {"assignment", reads, R"({"group": "g", "member": "ann",
           "incarnation": "${views/views/0/members/0/incarnation}"})"},
      {"assignment", waits, R"({"group": "g", "member": "ann", "etag": "${assignment/etag}",
           "incarnation": "${views/views/0/members/0/incarnation}"})"},
      {"verify", reads, R"({"group": "g", "partition": ${assignment/owned/0/partition},
           "token": "${assignment/owned/0/token}"})"},
      {"release", frees, R"({"group": "g", "member": "ann", "grants": ${assignment/revoked},
           "incarnation": "${views/views/0/members/0/incarnation}"})"},
      {"describe", reads, R"({"group": "g"})"},
      {"list", reads},
      {"leave", frees, R"({"group": "g", "member": "bob", "incarnation": "${join/incarnation}"})"},
      {"remove", frees, R"({"group": "g", "member": "ann"})"},
      {"delete", frees, R"({"group": "g"})"},
      {"join", adds, R"({"group": "d", "member": "ann", "fixed_partitions": 1, "durable": true})"},
      {"assignment", reads, "{" + durable_member + "}"},
      {"save_state", adds, "{" + owned_key + R"(, "state": "1", "wake_after_ms": 0})"},
      {"load_state", reads, "{" + owned_key + "}"},
      {"list_states", reads, R"({"group": "d"})"},
      {"take_alarms", frees, R"({"group": "d", "grants": ${assignment/owned}})"},
      {"save_state", frees,
       "{" + owned_key + R"(, "version": "${load_state/version}", "ends_alarm": true})"},
      {"save_and_send", adds, R"({"group": "d", "key": "s", "token": "${assignment/owned/0/token}",
           "messages": [{"key": "k", "content": "hello"}]})"},
      {"take_messages", frees, R"({"group": "d", "grants": ${assignment/owned}})"},
      {"drop_message", frees, "{" + owned_key + "}"},
      {"report", frees, "{" + durable_member + R"(, "entities": 1})"},
      {"delete_state", frees, R"({"group": "d", "key": "k"})"},
      {"mark_leaving", frees, "{" + durable_member + "}"},
  };
  contract.garbage = {"garbage", "bad", ".sdk/data/groups/bad", ".sdk/data/states/d/garbage",
                      ".sdk/data/alarms/d/1/0/garbage"};
  contract.garbage_cleanup = {{"delete", frees, R"({"group": "bad"})"}};
  contract.session_scoped = {"release", "leave", "mark_leaving", "report"};
  contract.tokens = {"join/incarnation", "assignment/owned/0/token", "save_state/version"};
  contract.may_overtake = {"join"};
  require_contract(contract);
}

TEST_CASE("recipe.sync") {
  auto contract = contract_of("sync");
  contract.samples = {
      {"set_barrier", adds, R"({"name": "a"})"},
      {"wait_barrier", waits, R"({"name": "a"})"},
      {"list_barriers", reads, "{}"},
      {"remove_barrier", frees, R"({"name": "a"})"},
      {"wait_barrier", reads, R"({"name": "a"})"},
      {"enter", adds, R"({"name": "a", "parties": 1})"},
      {"get_double_barrier", reads, R"({"name": "a"})"},
      {"list_double_barriers", reads, "{}"},
      {"leave", frees, R"({"name": "a", "generation": ${enter/generation}})"},
      {"enter", waits, R"({"name": "a", "parties": 2})"},
      {"withdraw", frees, R"({"name": "a"})"},
      {"delete_double_barrier", frees, R"({"name": "a"})"},
      {"enter", waits, R"({"name": "b", "parties": 2, "member": "ann"})"},
      {"enter", updates, R"({"name": "b", "parties": 2, "member": "bob"})"},
      {"leave", waits, R"({"name": "b", "member": "ann", "generation": ${enter/generation}})"},
      {"leave", frees, R"({"name": "b", "member": "bob", "generation": ${enter/generation}})"},
      {"create_latch", adds, R"({"name": "a", "count": 1})"},
      {"wait_latch", waits, R"({"name": "a"})"},
      {"count_down", frees, R"({"name": "a"})"},
      {"wait_latch", reads, R"({"name": "a"})"},
      {"list_latches", reads, "{}"},
      {"delete_latch", frees, R"({"name": "a"})"},
      {"release_counters", reads, "{}"},  // It writes only after a restore.
      {"add", adds, R"({"name": "a"})"},
      {"set_counter", updates, R"({"name": "a", "value": 5})"},
      {"compare_and_set", updates, R"({"name": "a", "expected": 5, "value": 6})"},
      {"reserve", updates, R"({"name": "a", "count": 10})"},
      {"get_counter", reads, R"({"name": "a"})"},
      {"list_counters", reads, "{}"},
      {"delete_counter", frees, R"({"name": "a"})"},
      {"set_rate_limit", adds, R"({"name": "a", "rate": 1, "period_ms": 3600000})"},
      {"acquire", frees, R"({"name": "a"})"},
      {"acquire", waits, R"({"name": "a"})"},
      {"get_rate_limit", reads, R"({"name": "a"})"},
      {"list_rate_limits", reads, "{}"},
      {"delete_rate_limit", frees, R"({"name": "a"})"},
  };
  contract.garbage = {"garbage", "latches/bad", "counters/bad", "rate-limits/bad",
                      ".sdk/data/rate-limits/bad"};
  contract.garbage_cleanup = {
      {"delete_latch", frees, R"({"name": "bad"})"},
      {"delete_counter", frees, R"({"name": "bad"})"},
      {"delete_rate_limit", frees, R"({"name": "bad"})"},
  };
  require_contract(contract);
}

}  // namespace troupe::testing
