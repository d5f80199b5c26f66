/// Simulated servers with the scheduler, loaded from its library, and plain clients that work for
/// it.
#pragma once

#include <catch2/catch.hpp>

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <numeric>
#include <vector>

#include <troupe/sdk/log.hpp>
#include <troupe/testing/sim_ensemble.hpp>

#include "codec/record_codec.hpp"
#include "codec/scheduler_caller.hpp"
#include "core/znodes/layout.hpp"
#include "core/znodes/text.hpp"
#include "metrics_scraper.hpp"

namespace scheduler_tests::simulated {

using namespace scheduler;
using namespace std::chrono_literals;
using troupe::error_code;

inline task_definition sim_task(const std::string& name, std::vector<std::string> upstream = {}) {
  task_definition one;
  one.name = name;
  one.upstream = std::move(upstream);
  one.payload = "do " + name;
  one.retry.most_losses = 100;
  return one;
}

/// From `first` on: `usual` ones, or a twentieth of `TROUPE_SEEDS` if that is more, because a seed
/// of all these tests takes half a second. With `TROUPE_SEED` only that one.
inline std::vector<std::uint64_t> seeds_wanted(std::uint64_t first, std::uint64_t usual) {
  if (const char* only = std::getenv("TROUPE_SEED")) return {std::strtoull(only, nullptr, 10)};
  const char* wanted = std::getenv("TROUPE_SEEDS");
  const std::uint64_t share = wanted == nullptr ? 0 : std::strtoull(wanted, nullptr, 10) / 20;
  std::vector<std::uint64_t> seeds(std::max(usual, share));
  std::iota(seeds.begin(), seeds.end(), first);
  return seeds;
}

/// The report about an assignment, and what the worker writes elsewhere, in one transaction: only
/// as long as it has the task.
inline troupe::script_op report_with(troupe::script_step output, const std::string& assignment,
                                     const report_text& said) {
  troupe::create_op report;
  report.path = assignment + "/report";
  report.data = troupe::blob{write_report(said)};
  report.acl = {{troupe::permission_all, {"world", "anyone"}}};
  troupe::script_op all;
  all.steps.push_back({troupe::guard_op{assignment, {said.fence}}});
  all.steps.push_back(std::move(output));
  all.steps.push_back({std::move(report)});
  return all;
}

struct world {
  /// Writes the report about an assignment.
  using reporter = std::function<void(troupe::testing::sim_client& client,
                                      const std::string& assignment, const report_text& said)>;

  explicit world(std::uint64_t seed, std::uint32_t members = 1, const std::string& options = "",
                 const std::string& tree_options = "", const std::string& components = "")
      : ensemble(seed, {.members = members,
                        .components = "  scraper: { type: test.scraper }\n"
                                      "  tasks: { type: recipe.scheduler, mount: /tasks" +
                                      options + " }\n" + components,
                        .add = [this](troupe::sdk::catalog& types) { types.add(scraper.type()); },
                        .host = true,
                        .plugins = "{ path: " SCHEDULER_PLUGIN " }",
                        .tree_options = tree_options}) {
    troupe::sdk::log::set_level(troupe::sdk::log::level::none);
    REQUIRE(ensemble.start());
    REQUIRE(
        ensemble.run_until([&] { return ensemble.client(1).get("/tasks/timers").has_value(); }));
  }

  std::uint32_t leader() {
    REQUIRE(ensemble.run_until([&] { return ensemble.leader().has_value(); }));
    return *ensemble.leader();
  }
  /// Returns the text of the leader's `/metrics`.
  std::string scrape() {
    scraper.request(leader());
    REQUIRE(ensemble.run_until([&] { return scraper.page().has_value(); }));
    return *scraper.page();
  }
  /// Asks again until somebody who leads has answered.
  template <class Ask>
  troupe::role::recipe::answered ask(Ask how) {
    for (;;) {
      const auto call = how(leader());
      if (call == 0) {
        ensemble.run_for(10ms);
        continue;
      }
      REQUIRE(ensemble.run_until([&] { return host.ended(call); }));
      const auto* const answer = host.find(call);
      if (answer != nullptr && answer->error != error_code::not_leader &&
          answer->error != error_code::operation_timeout) {
        return *answer;
      }
      ensemble.run_for(10ms);
    }
  }
  void define(const job_definition& job) {
    const auto answer = ask([&](std::uint32_t at) { return calls.define(at, job); });
    INFO(answer.why);
    REQUIRE(answer.error == error_code::ok);
  }
  void start(const std::string& job, const std::string& key) {
    const auto answer = ask([&](std::uint32_t at) { return calls.start(at, job, key); });
    INFO(answer.why);
    REQUIRE(answer.error == error_code::ok);
  }
  std::optional<run_record> run(std::uint32_t member, const std::string& job,
                                const std::string& name) {
    const auto bytes = ensemble.client(member).get(layout{"/tasks"}.run(job, name));
    run_record record;
    if (!bytes || !decode(*bytes, record)) return std::nullopt;
    return record;
  }

  static void report_alone(troupe::testing::sim_client& client, const std::string& assignment,
                           const report_text& said) {
    client.create(assignment + "/report", write_report(said));
  }
  /// What a plain client does: registers, looks into its inbox, and reports that all is done.
  void work(std::uint32_t member, const reporter& report = report_alone) {
    auto& client = ensemble.client(member);
    if (!client.connected()) return;
    const auto id = "w" + std::to_string(member);
    if (!client.session() && !client.open(4s)) return;
    const layout paths{"/tasks"};
    client.create(paths.worker(id), "jobs: *\nslots: 3", troupe::node_kind::ephemeral);
    for (const auto& entry : client.children(paths.inbox(id))) {
      const auto path = paths.inbox(id) + "/" + entry;
      const auto told = client.get(path);
      if (!told) continue;
      const auto what = read_assignment(*told);
      REQUIRE(what);
      report_text said;
      said.state = report_text::what::succeeded;
      said.attempt = what->attempt;
      said.fence = what->fence;
      said.body = id;
      report(client, path, said);
    }
  }

  metrics_scraper scraper;
  troupe::testing::sim_ensemble ensemble;
  troupe::testing::sim_host& host = ensemble.host();
  scheduler_caller calls{host};
};

}  // namespace scheduler_tests::simulated
