/// The reference model of a job's backlog: which waiting run is next. It keeps one list, and
/// searches all of it for each answer.
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "core/znodes/records.hpp"

namespace scheduler_model {

using scheduler::instant;

/// Waiting for this time is worth one priority. It is short, so that runs often overtake others.
inline constexpr scheduler::duration ageing_period = 2'000;

struct waiting_run {
  enum class phase : std::uint8_t { scheduled, in_line, held };

  std::string name, tenant;
  std::int32_t priority = 0;
  instant since = 0;  ///< Its start time, or else the time of its submission.
  phase state = phase::scheduled;
};

class backlog_model {
public:
  using enum waiting_run::phase;

  [[nodiscard]] bool contains(const std::string& name) const {
    return std::ranges::count(runs, name, &waiting_run::name) > 0;
  }
  [[nodiscard]] std::size_t count(waiting_run::phase state) const {
    return static_cast<std::size_t>(std::ranges::count(runs, state, &waiting_run::state));
  }

  void add(waiting_run run, instant now) {
    auto& added = *runs.insert(std::ranges::upper_bound(runs, run.since, {}, &waiting_run::since),
                               std::move(run));
    if (added.since <= now) join_line(added);
  }

  /// A run whose start time lies in a lost interval may have run, so it is held.
  void pass_start_times(instant now, instant lost_until) {
    for (auto& run : runs) {
      if (run.state != scheduled || run.since > now) continue;
      if (run.since <= lost_until) {
        run.state = held;
      } else {
        join_line(run);
      }
    }
  }

  void release_held(instant from, instant until, instant now) {
    for (auto run : std::vector{runs}) {
      if (run.state != held || run.since < from || run.since / 1'000 > until / 1'000) continue;
      remove(run.name);
      run.since = now;
      add(std::move(run), now);
    }
  }

  void remove(const std::string& name) {
    std::erase_if(runs, [&](const auto& run) { return run.name == name; });
    std::erase_if(turns_, [&](const lane& turn) { return first_of(turn) == nullptr; });
    if (turns_.empty()) has_overtaken_ = false;
  }

  /// A run has started without waiting.
  void note_turn(const waiting_run& run) { last_[run.priority] = lane_of(run); }

  /// Takes the next run out of the line, which must not be empty.
  std::string take(instant now) {
    const auto urgent = *candidate(std::ranges::max(turns_).first);
    auto next = urgent;
    const auto rank = [now](const waiting_run& run) {
      const auto importance = run.priority * 100 + (now - run.since) * 100 / ageing_period;
      return std::tuple{importance, -run.since, run.priority};
    };
    for (const auto& [priority, tenant] : turns_)
      if (!has_overtaken_ && rank(*candidate(priority)) > rank(next)) next = *candidate(priority);
    has_overtaken_ = next.name != urgent.name;
    overtakings += has_overtaken_ ? 1 : 0;
    note_turn(next);
    std::erase(turns_, lane_of(next));
    turns_.push_back(lane_of(next));
    remove(next.name);
    return next.name;
  }

  std::vector<waiting_run> runs;  ///< By `since`, and then by submission.
  std::size_t overtakings = 0;

private:
  using lane = std::pair<std::int32_t, std::string>;  ///< A priority and a tenant.

  static lane lane_of(const waiting_run& run) { return {run.priority, run.tenant}; }

  void join_line(waiting_run& run) {
    run.state = in_line;
    if (std::ranges::count(turns_, lane_of(run)) == 0) turns_.push_back(lane_of(run));
  }

  [[nodiscard]] const waiting_run* first_of(const lane& turn) const {
    for (const auto& run : runs)
      if (run.state == in_line && lane_of(run) == turn) return &run;
    return nullptr;
  }

  /// The tenant that had a priority's last turn gets its next one only if no other waits there.
  [[nodiscard]] const waiting_run* candidate(std::int32_t priority) const {
    const auto last = last_.contains(priority) ? last_.at(priority) : lane{-1, ""};
    for (const auto& turn : turns_)
      if (turn.first == priority && turn != last) return first_of(turn);
    return first_of(last);
  }

  std::vector<lane> turns_;  ///< The lanes that have runs in line, in the order of their turns.
  std::map<std::int32_t, lane> last_;  ///< By priority.
  bool has_overtaken_ = false;
};

}  // namespace scheduler_model
