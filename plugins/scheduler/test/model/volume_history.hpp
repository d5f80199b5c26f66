/// Random histories that cross every count of `run_limits`, which is scaled down. They check the
/// manual's guarantees under the leader's real loop, without the reference model.
#pragma once

#include <deque>

#include "decisions/runs/nested_waits.hpp"
#include "decisions/runs/rerun_failed.hpp"
#include "library_model.hpp"
#include "list_attempts.hpp"

namespace scheduler_model {

class volume_history {
public:
  explicit volume_history(std::uint64_t seed)
      : random_(seed), server_(level_plan::of_seed(seed, 100), keep_runs) {
    server_.common.counts = scheduler_tests::small_counts;
    auto definition = scheduler_tests::job("j", {scheduler_tests::task("t")});
    definition.overlap.most_active =
        random_.chance(1, 2) ? scheduler_tests::small_max_active : 1 + below(3);
    definition.overlap.backlog = static_cast<std::uint32_t>(server_.common.counts.backlog);
    definition.tasks.front().retry.most_attempts = 1;
    server_.commit([&](book& with) { define_job(with, definition); });
  }

  /// A handler starts many runs of its own job, and some of those start a next page. Released
  /// libraries send `now`, and current ones `from_task`. The first handler may wait for its runs.
  void run_crawl() {
    const bool sends_now = random_.chance(1, 2), waits = random_.chance(1, 2);
    std::set<std::string> crawled, awaited;
    add_worker(waits ? 2 + below(2) : 1, [&](const std::string& run) {
      const bool is_root = run == "k-root";
      const bool has_links = !run.starts_with("k-small") && crawled.insert(run).second;
      for (auto links = !has_links ? 0 : is_root ? many() : below(3) / 2; links > 0; --links) {
        run_request request{"j", {.key = new_key(), .tenant = "large"}};
        (sends_now ? request.now : request.from_task) = true;
        const auto page = start(request);
        if (is_root && waits && random_.chance(2, 3)) awaited.insert(page);
      }
      if (!is_root) return succeed(run);
      std::erase_if(awaited, [&](const auto& page) { return !unfinished_.contains(page); });
      for (const auto& page : awaited)
        server_.commit([&](book& with) { serve_nested_wait(with, {{"j", page}, {"j.k-root.t"}}); });
      return awaited.empty() ? succeed(run) : handler_outcome{handler_outcome::waits};
    });
    start({"j", {"root"}});
    for (int i = 0; i < 5 && !sends_now && !waits; ++i)
      check_latecomer();
    finish();
  }

  /// An outage fails many runs. Two hours later, `rerun --failed` repairs them all.
  void run_outage() {
    bool is_down = true;
    add_worker(3, [&](const std::string& run) {
      if (is_down) return handler_outcome{handler_outcome::fails};
      const auto kept = server_.decide([&](book& with) { return with.run_parameters("j", run); });
      MODEL_EXPECT(kept == run, "a run has lost its parameters: " + run);
      return succeed(run);
    });
    const auto failures = many();
    for (std::uint32_t i = 0; i < failures; ++i) {
      const auto key = new_key();
      start({"j", {key, run_of_key(key)}});
    }
    step_until([&] { return count_runs(run_state::failed) == failures; }, "a run does not fail");
    for (int hours = 0; hours < 2; ++hours) {
      server_.pass(keep_runs + 1'000);
      server_.compact("j");
    }
    is_down = false;
    server_.commit([&](book& with) {
      const auto repairs = rerun_failed(with, "j", false, "");
      MODEL_EXPECT(repairs == failures, "only " + std::to_string(repairs) + " of " +
                                            std::to_string(failures) + " runs can be repaired");
    });
    finish();
  }

  /// One tenant's runs all raise RetryLater, and come due together. Other runs arrive throughout.
  void run_postponements() {
    const auto count = many();
    const auto due = server_.now() + one_day / 4;
    std::set<std::string> postponed;
    add_worker(1, [&](const std::string& run) {
      if (run.starts_with("k-small") || !postponed.insert(run).second) return succeed(run);
      return handler_outcome{handler_outcome::postpones, due - server_.now()};
    });
    for (std::uint32_t i = 0; i < count; ++i)
      start({"j", {.key = new_key(), .tenant = "large"}});
    for (int i = 0; postponed.size() < count; ++i) {
      MODEL_EXPECT(i < 1'000, "postponed runs stop their tenant's other runs");
      check_latecomer();
    }
    check_latecomer();
    server_.pass(due - server_.now());
    for (int i = 0; i < 5; ++i)
      check_latecomer();
    finish();
  }

  /// Lists of three tenants overfill the backlog. Some answers are lost, and their calls repeated.
  void run_lists() {
    add_worker(8, [&](const std::string& run) { return succeed(run); });
    std::deque<run_request> unsent;
    for (auto count = server_.common.counts.backlog + many(); count > 0; --count) {
      unsent.push_back({"j", {.key = new_key(), .tenant = std::string(below(3), 't')}});
      if (random_.chance(1, 10)) unsent.back().delay = 1 + below(5'000);
      unfinished_.insert(run_of_key(unsent.back().inputs.key));
    }
    for (std::uint64_t call = 1; !unsent.empty(); ++call) {
      MODEL_EXPECT(call < 1'000, "a list is never accepted");
      std::vector<run_request> list;
      for (auto count = std::min<std::size_t>(4 * many(), unsent.size()); list.size() < count;) {
        list.push_back(unsent[list.size()]);
        list.back().inputs.start_id = start_id_in_list(call, list.size() - 1);
      }
      auto accepted = send_list(list);
      while (random_.chance(1, 4)) {
        step();
        const auto lost = std::exchange(accepted, send_list(list));
        MODEL_EXPECT(accepted >= lost, "a repeated list is accepted less far");
      }
      unsent.erase(unsent.begin(), unsent.begin() + static_cast<std::ptrdiff_t>(accepted));
      if (accepted == 0) step();
    }
    finish();
  }

private:
  static constexpr duration keep_runs = 3'600'000;

  std::uint32_t below(std::size_t limit) {
    return static_cast<std::uint32_t>(random_.below(limit));
  }
  /// More than any count but the backlog's.
  std::uint32_t many() {
    const auto runs = static_cast<std::uint32_t>(server_.common.counts.walked);
    return runs + 1 + below(runs);
  }
  std::string new_key() { return std::to_string(random_.below(1'000'000'000'000)); }

  void add_worker(std::uint32_t slots, library_model::handler_code code) {
    workers_.emplace_back(server_, effects_, "w", library_model::kind::never_hangs, slots).code =
        std::move(code);
  }

  /// No history reaches the job's `backlog`, so no start may be refused.
  std::string start(const run_request& request) {
    try {
      server_.commit([&](book& with) {
        request_run(with, request);
        server_.assign_after_start(with);
      });
    } catch (const troupe::decision_refused& refusal) {
      throw std::logic_error(std::string{"a start is refused: "} + refusal.what());
    }
    return *unfinished_.insert(run_of_key(request.inputs.key)).first;
  }

  /// Returns the number of accepted runs.
  std::size_t send_list(const std::vector<run_request>& list) {
    const auto replies = attempt_list([&](list_attempt& attempt) {
      std::vector<run_reply> accepted;
      server_.commit([&](book& with) {
        accepted = request_runs(with, list, attempt);
        server_.assign_after_start(with);
      });
      return accepted;
    });
    MODEL_EXPECT(std::ranges::all_of(replies, &run_reply::begun), "a run of a list is not new");
    return replies.size();
  }

  handler_outcome succeed(const std::string& run) {
    MODEL_EXPECT(unfinished_.erase(run) == 1, "a run takes effect twice: " + run);
    return {};
  }

  std::size_t count_runs(run_state state) {
    return static_cast<std::size_t>(std::ranges::count_if(
        server_.stored["j"], [&](const auto& run) { return run.second.state == state; }));
  }

  /// Needs a single worker with one free slot.
  void check_latecomer() {
    for (auto steps = below(8); steps > 0; --steps)
      step();
    const auto before = effects_.started;
    const auto run = start({"j", {.key = "small" + new_key(), .tenant = "small"}});
    step_until([&] { return effects_.last_started.contains(run); }, run + " does not start");
    // The worker may have had one assignment already.
    MODEL_EXPECT(effects_.started - before <= 4, run + " is not among the next three to start");
  }

  void step() {
    if (random_.chance(1, 40)) server_.elect();
    server_.pass(1'000);
    server_.run_loop();
    for (auto& worker : workers_) {
      worker.step(random_, true);
      server_.run_loop();
    }
  }

  void step_until(const std::function<bool()>& holds, const std::string& problem) {
    for (int steps = 0; !holds(); ++steps) {
      MODEL_EXPECT(steps < 1'000, problem);
      step();
    }
  }

  void finish() {
    step_until([&] { return unfinished_.empty() && count_runs(run_state::active) == 0; },
               "a run is lost, or does not end");
  }

  troupe::prng random_;
  looped_desk server_;
  handler_effects effects_;
  std::deque<library_model> workers_;
  std::set<std::string> unfinished_;  ///< The runs whose handler has not succeeded.
};

}  // namespace scheduler_model
