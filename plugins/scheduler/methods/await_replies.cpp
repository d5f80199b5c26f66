#include "methods/await_replies.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include <troupe/base/text.hpp>

#include "codec/capnp_bytes.hpp"
#include "codec/name_params.hpp"
#include "decisions/calls/explaining.hpp"
#include "decisions/nodes/rights.hpp"

namespace scheduler {
namespace {

using await_results = wire::Scheduler::AwaitRunsResults;

constexpr std::size_t max_awaited_changes = 1'000, max_awaited_name_bytes = 1'024;
constexpr std::size_t max_ended_runs = 100, max_ended_bytes = 512 << 10;
/// Of the runs that a decision answers beside its own work.
constexpr std::size_t max_prepared_runs = 32;

std::string awaited_text(capnp::Text::Reader text) {
  if (text.size() <= max_awaited_name_bytes) return string_of(text);
  throw troupe::sdk::bad_call(
      troupe::formatted("the name \"{}\" has more than {} bytes; check the name",
                        string_of(text).substr(0, 80), max_awaited_name_bytes));
}

awaited_name awaited_name_of(wire::AwaitedRun::Reader from) {
  awaited_name name{awaited_text(from.getJob()), {}, awaited_text(from.getRun())};
  try {
    if (is_name(name.job)) name.run = run_param(from);
  } catch (const troupe::sdk::bad_call&) {
    name.run.clear();  // The caller gets this error from `describe_run`.
  }
  return name;
}

/// A run that needs no further wait.
struct ended_run {
  awaited_name name;
  std::optional<run_facts> summary = {};
  std::optional<result_outcome> outcome = {};
};

/// Reads runs for one decision, and counts what that costs.
class awaited_reader {
public:
  awaited_reader(book& with, std::size_t max_runs) : with_(with), runs_left_(max_runs) {}

  [[nodiscard]] bool is_full() const {
    constexpr std::size_t max_accesses = 5'000;
    return runs_left_ == 0 || bytes_ >= max_ended_bytes || accesses_ >= max_accesses;
  }

  /// Returns nothing if the run is active.
  std::optional<ended_run> read(const awaited_name& name, const troupe::identities& caller) {
    ended_run ended{name};
    // After a corrupt record, a book must not be used again, so each run has its own.
    book reader{with_.tree(), with_.common(), 0};
    try {
      ended.summary = read_summary(reader, name, caller);
      if (ended.summary && ended.summary->state != run_state::active)
        read_outcome(reader, caller, ended);
    } catch (const troupe::decision_refused&) {
      ended.outcome.reset();  // The caller gets the error from `read_results`.
    }
    accesses_ += 5 + reader.budget.spent(work_kind::search);
    if (ended.summary && ended.summary->state == run_state::active) return std::nullopt;
    --runs_left_;
    return ended;
  }

private:
  std::optional<run_facts> read_summary(book& reader, const awaited_name& name,
                                        const troupe::identities& caller) {
    if (name.run.empty() || reader.aside().has_run(reader.paths(), name.job, name.run))
      return std::nullopt;
    demand_right(reader.tree(), reader.paths(), caller, right::to_look, {"jobs", name.job});
    if (const auto* const run = reader.run(name.job, name.run)) {
      if (run->state == run_state::active) return run_facts{name.run};
      return summary_of(reader, name.job, name.run, *run);
    }
    accesses_ += 10;
    auto outcome = load_outcome(reader, name.job, name.run);
    bytes_ += outcome.text.size();  // This also bounds the time for parsing the history.
    if (outcome.summary) outcome.summary->archived = true;
    return std::move(outcome.summary);
  }

  void read_outcome(book& reader, const troupe::identities& caller, ended_run& ended) {
    const auto& summary = ended.summary.value();
    if (summary.state == run_state::failed) {
      // The search for the dead task of a large run is left to `read_results`.
      constexpr std::uint32_t max_tasks = 32;
      if (summary.tasks > max_tasks) return;
      accesses_ += std::size_t{3} * summary.tasks;
    }
    accesses_ += 15;
    ended.outcome = final_outcome(reader, ended.name.job, summary, caller);
    bytes_ += ended.outcome->bytes();
  }

  book& with_;
  std::size_t runs_left_, bytes_ = 0, accesses_ = 0;
};

void put_ended_runs(const std::vector<ended_run>& runs, await_results::Builder results) {
  auto list = results.initEnded(list_size(runs));
  for (unsigned i = 0; i < list.size(); ++i) {
    list[i].setJob(text_of(runs[i].name.job));
    list[i].setRun(text_of(runs[i].name.given));
    if (const auto& summary = runs[i].summary) put_fields(*summary, list[i].initSummary());
    if (const auto& outcome = runs[i].outcome) put_fields(*outcome, list[i].initOutcome());
  }
}

}  // namespace

await_request await_request_of(wire::Scheduler::AwaitRunsParams::Reader params) {
  if (std::max(params.getAdd().size(), params.getRemove().size()) > max_awaited_changes) {
    throw troupe::sdk::bad_call(troupe::formatted(
        "`add` and `remove` may each have at most {} runs; split the call", max_awaited_changes));
  }
  await_request request{checked_name("waiter", params.getWaiter()), params.getSerial(),
                        params.getReset()};
  for (const auto run : params.getRemove())
    request.remove.push_back(awaited_name_of(run));
  for (const auto run : params.getAdd())
    request.add.push_back({awaited_name_of(run), awaited_text(run.getWaitingTask())});
  return request;
}

run_checks check_runs(book& with, const std::vector<awaited_name>& runs,
                      const troupe::identities& caller, await_results::Builder results) {
  awaited_reader reader{with, max_ended_runs};
  run_checks checks;
  std::vector<ended_run> ended;
  for (auto name = runs.begin(); name != runs.end() && !reader.is_full(); ++name) {
    if (auto found = reader.read(*name, caller))
      ended.push_back(*std::move(found));
    else
      checks.active.push_back(*name);
  }
  checks.ended = ended.size();
  put_ended_runs(ended, results);
  return checks;
}

await_answers answer_awaits(book& with, const std::vector<run_name>& ended,
                            const waiter_sets& waiters) {
  awaited_reader reader{with, max_prepared_runs};
  std::map<std::uint64_t, std::vector<ended_run>> by_call;
  for (auto run = ended.begin(); run != ended.end() && !reader.is_full(); ++run) {
    for (const auto& [call, name] : waiters.listeners(*run, max_prepared_runs)) {
      if (reader.is_full()) break;
      if (auto found = reader.read(name, call.caller))
        by_call[call.number].push_back(*std::move(found));
    }
  }
  await_answers answers;
  for (const auto& call : by_call) {
    answers.emplace(call.first, encoded<await_results>(
                                    [&](auto results) { put_ended_runs(call.second, results); }));
  }
  return answers;
}

troupe::blob reply_without_runs(bool unknown_waiter) {
  return encoded<await_results>([&](auto results) { results.setUnknownWaiter(unknown_waiter); });
}

}  // namespace scheduler
