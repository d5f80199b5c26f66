/// A library's worker, whose handlers may never return. It serves one-task runs of the job `j`.
#pragma once

#include <functional>
#include <limits>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <troupe/base/prng.hpp>

#include "decisions/calls/native.hpp"
#include "looped_desk.hpp"

namespace scheduler_model {

/// What the handlers of all workers have really done, by run.
struct handler_effects {
  std::map<std::string, std::uint64_t> last_started;  ///< The fence.
  std::set<std::string> may_fail;                     ///< A handler has hung or was abandoned.
  std::size_t hangs = 0, late_outcomes = 0, returned_tasks = 0, assigned_by_starts = 0;
  std::size_t postponed = 0, started = 0;
};

/// What a handler's code has done by the end of a step.
struct handler_outcome {
  enum kind : std::uint8_t { succeeds, fails, postpones, waits };

  kind what = succeeds;
  duration retry_after = 0;  ///< For `postpones`.
};

class library_model {
public:
  /// An `old` library offers the slots of hung handlers, and drops outcomes after a long outage.
  /// The handlers of one that `postpones` never hang, but some raise RetryLater.
  enum class kind : std::uint8_t { old, current, never_hangs, postpones };
  using handler_code = std::function<handler_outcome(const std::string& run)>;

  library_model(looped_desk& server, handler_effects& effects, std::string name, kind release,
                std::uint32_t slots)
      : server_(server), effects_(effects), name_(std::move(name)), kind_(release), slots_(slots) {}

  /// Its session expires only if the server runs meanwhile.
  void disconnect(duration time) {
    offline_since_ = server_.now();
    offline_until_ = server_.now() + time;
    if (kind_ != kind::old || time < session_timeout + worker_grace) return;
    for (auto& handler : handlers_) {
      handler.is_abandoned = true;
      effects_.may_fail.insert(handler.task.run);
    }
  }

  /// The operator's cure for hung handlers.
  void restart() {
    handlers_.clear();
    end_session();
  }

  void step(troupe::prng& random, bool can_expire) {
    if (server_.now() < offline_until_) {
      if (can_expire && server_.now() - offline_since_ >= session_timeout) end_session();
      return;
    }
    if (session_ == 0) {
      session_ = server_.tree.open().value;
      offer_slots();
      server_.run_loop();  // It may assign a task before the worker has reported its last attempt.
    }
    std::erase_if(handlers_, [this](const running_handler& handler) { return report(handler); });
    if (hung_slots() != offered_hung_) offer_slots();
    start_tasks(random);
  }

  /// Runs when a handler's time has passed, and again in each step while it `waits`.
  handler_code code = [](const std::string&) { return handler_outcome{}; };

private:
  static constexpr duration session_timeout = 10'000, worker_grace = 10'000;
  static constexpr instant never = std::numeric_limits<instant>::max();

  struct running_handler {
    task_name task;
    std::uint32_t attempt = 0;
    std::uint64_t fence = 0;
    instant returns_at = 0;
    bool is_abandoned = false;
    duration retry_after = 0;  ///< If set, the handler raises RetryLater.
  };

  [[nodiscard]] const task_record& record_of(const task_name& task) const {
    return server_.stored.at(task.job).at(task.run).parts.at(task.task);
  }
  [[nodiscard]] claim claim_of(const running_handler& handler) const {
    return {name_, handler.attempt, handler.fence};
  }
  [[nodiscard]] bool is_listed(const running_handler& handler) const {
    return is_live(record_of(handler.task), claim_of(handler));
  }
  [[nodiscard]] std::uint32_t hung_slots() const {
    if (kind_ == kind::old) return 0;
    return static_cast<std::uint32_t>(std::ranges::count_if(handlers_, [this](const auto& handler) {
      return handler.returns_at == never && !is_listed(handler);
    }));
  }

  void end_session() {
    if (session_ != 0) server_.end_session(std::exchange(session_, 0));
  }

  void offer_slots() {
    worker_record record;
    record.hung_slots = offered_hung_ = hung_slots();
    record.slots = slots_ - record.hung_slots;
    record.features = {std::string{next_task_feature}};
    server_.commit(
        [&](book& with) { register_worker(with, name_, write_worker(record), {session_}); });
  }

  /// Returns whether the handler has returned.
  bool report(const running_handler& handler) {
    const auto by = claim_of(handler);
    handler_outcome outcome{handler_outcome::postpones, handler.retry_after};
    if (server_.now() < handler.returns_at) {
      outcome.what = handler_outcome::waits;
    } else if (handler.retry_after == 0) {
      outcome = code(handler.task.run);
    }
    if (outcome.what == handler_outcome::waits) {
      if (is_listed(handler))
        server_.commit([&](book& with) { heartbeat(with, handler.task, by, ""); });
      return false;
    }
    if (outcome.what == handler_outcome::fails) {
      server_.commit([&](book& with) { fail(with, handler.task, by, "Error", "", false); });
    } else if (outcome.what == handler_outcome::postpones) {
      ++effects_.postponed;
      server_.commit([&](book& with) {
        retry_later(with, handler.task, by, outcome.retry_after, "");
        server_.assign_after_report(with);
      });
    } else if (!handler.is_abandoned) {
      report_success(handler);
    } else if (record_of(handler.task).state != task_state::lost) {
      const bool is_late = !is_listed(handler);
      server_.commit([&](book& with) {
        const auto reply = fail(with, handler.task, by, "worker-restarted", "", false);
        MODEL_EXPECT(!is_late || reply == hearing::stale, "a lost attempt counts as a failure");
      });
    }
    return true;
  }

  void report_success(const running_handler& handler) {
    const bool must_count = effects_.last_started.at(handler.task.run) == handler.fence;
    if (must_count && !is_listed(handler)) ++effects_.late_outcomes;
    server_.commit([&](book& with) {
      const auto reply = complete(with, handler.task, claim_of(handler), "done", {});
      MODEL_EXPECT((reply == hearing::accepted) == must_count,
                   (must_count ? "finished work is discarded: " : "two attempts count: ") +
                       entry_of(handler.task));
      if (must_count) server_.assign_after_report(with);
    });
  }

  void start_tasks(troupe::prng& random) {
    auto free_slots = slots_ - handlers_.size();
    for (const auto& entry : server_.node_names(server_.common.paths.inbox(name_))) {
      const auto name = task_of(entry).value();
      const auto task = record_of(name);
      if (task.state != task_state::assigned) continue;
      const claim by{name_, task.attempt, task.fence};
      if (free_slots == 0) {
        if (offered_hung_ > 0) return_task(name, by);
        continue;
      }
      --free_slots;
      const bool follows_itself = std::ranges::count(handlers_, name, &running_handler::task) > 0;
      if (follows_itself && server_.now() < task.attempts.back().assigned + 30'000) continue;
      server_.commit([&](book& with) { scheduler::begin(with, name, by); });
      auto returns_at = server_.now() + 1'000 + static_cast<duration>(random.below(3'000));
      if (kind_ < kind::never_hangs && random.chance(1, 25)) {
        returns_at = never;
        effects_.may_fail.insert(name.run);
        ++effects_.hangs;
      }
      handlers_.push_back({name, task.attempt, task.fence, returns_at});
      if (kind_ == kind::postpones && random.chance(1, 5))
        handlers_.back().retry_after = 1 + static_cast<duration>(random.below(20'000));
      effects_.last_started[name.run] = task.fence;
      ++effects_.started;
    }
  }

  void return_task(const task_name& name, const claim& by) {
    const auto ready_since = record_of(name).ready;
    server_.commit([&](book& with) { give_up(with, name, by); });
    ++effects_.returned_tasks;
    MODEL_EXPECT(record_of(name).state == task_state::ready && record_of(name).ready == ready_since,
                 "a returned task loses its place: " + entry_of(name));
  }

  looped_desk& server_;
  handler_effects& effects_;
  std::string name_;
  kind kind_;
  std::uint32_t slots_, offered_hung_ = 0;
  std::uint64_t session_ = 0;
  instant offline_since_ = 0, offline_until_ = 0;
  std::vector<running_handler> handlers_;
};

}  // namespace scheduler_model
