/// Compares a call of `start_runs` with the model, which starts its runs one by one.
#pragma once

#include "list_attempts.hpp"
#include "lockstep.hpp"

namespace scheduler_model {

class list_call {
public:
  list_call(lockstep& both, std::string job)
      : both_(both), job_(std::move(job)), id_(++both.lists) {}

  void add(run_request request) {
    request.inputs.start_id = start_id_in_list(id_, requests_.size());
    requests_.push_back(std::move(request));
    is_own_.push_back(false);
  }

  /// Makes one attempt of the call, and returns false for a refusal. Unless `budget` is 0, the
  /// decision has only so many units for its list.
  bool send(std::size_t budget) {
    both_.note("list " + std::to_string(id_) + " budget " + std::to_string(budget));
    const auto replies = attempt_list([&](list_attempt& attempt) {
      std::vector<run_reply> accepted;
      both_.decide([&](book& with) {
        constexpr auto kind = work_kind::listed_start;
        if (budget > 0) with.budget.spend(kind, work_budget::share(kind) - budget);
        accepted = request_runs(with, requests_, attempt);
      });
      return accepted;
    });
    for (std::size_t i = 0; i < replies.size(); ++i)
      follow(i, replies[i]);
    if (replies.size() < requests_.size() && (budget == 0 || replies.empty())) {
      auto copy = both_.state.models.at(job_);
      MODEL_EXPECT(!is_own_[replies.size()] && !request_in(copy, requests_[replies.size()]),
                   "only the scheduler refuses " + request_text(requests_[replies.size()]));
      if (!replies.empty()) ++both_.refused_lists;
    }
    check_recall();
    return !replies.empty();
  }

private:
  bool request_in(job_model& model, const run_request& request) {
    const auto run = waiting_run_of(request, both_.definition_of(job_), model.clock);
    return !both_.is_key_refused(job_, run.name) &&
           model.request(run, request.now, both_.state.stored[job_].contains(run.name));
  }

  void follow(std::size_t position, const run_reply& reply) {
    const auto& request = requests_[position];
    both_.note("  " + request_text(request));
    auto& model = both_.state.models.at(job_);
    if (!is_own_[position]) {
      is_own_[position] = !model.has_run(reply.run);
      MODEL_EXPECT(request_in(model, request), "only the model refuses");
      both_.state.open_requests[job_][reply.run] = origin::manual;
      auto& runs = both_.state.stored[job_];
      if (request.now && runs.contains(reply.run)) runs[reply.run].may_overlap = true;
    }
    MODEL_EXPECT(reply.begun == is_own_[position], "`started` is wrong for " + reply.run);
  }

  /// Without a stored answer, the runs alone tell a retry what the call has started.
  void check_recall() {
    std::vector<bool> recalled(requests_.size());
    both_.server.decide([&](book& with) {
      const auto replies = recall_starts(with, requests_);
      for (std::size_t i = 0; i < replies.size(); ++i)
        recalled[i] = replies[i].begun;
    });
    MODEL_EXPECT(recalled == is_own_, "a retry would get another answer");
  }

  lockstep& both_;
  const std::string job_;
  const std::uint64_t id_;
  std::vector<run_request> requests_;
  std::vector<bool> is_own_;  ///< By position: an attempt of this call has created the run.
};

}  // namespace scheduler_model
