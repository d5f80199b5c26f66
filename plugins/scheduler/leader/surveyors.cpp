#include "leader/surveyors.hpp"

#include <algorithm>
#include <utility>

#include "decisions/calls/guard.hpp"
#include "decisions/calls/queries.hpp"
#include "decisions/sources/jobs.hpp"

namespace scheduler {
namespace {

constexpr troupe::milliseconds survey_pause{1'000}, queue_age_period{10'000};
constexpr troupe::milliseconds worker_survey_period{5'000};

struct load_page {
  queue_age age;
  unmatched_jobs unmatched;
  std::vector<blocked_head> heads;
};

std::size_t count_objects_at_limit(book& with) {
  const auto at_limit = [&](const char* kind, std::size_t limit) -> std::size_t {
    const auto parent = with.tree().node(with.paths().folder(kind));
    const auto count = static_cast<std::size_t>(parent ? parent->stat.num_children : 0);
    return count >= limit ? count : 0;
  };
  return at_limit("jobs", most_jobs) + at_limit("workers", most_workers) +
         at_limit("once", most_once);
}

}  // namespace

job_surveyor::job_surveyor(const term_context& term, job_monitor& monitor)
    : term_(term), monitor_(monitor) {
  survey_all();
}

void job_surveyor::mark_changed(std::string job) {
  changed_.insert(std::move(job));
  survey_soon();
}

void job_surveyor::survey_soon() {
  if (std::exchange(is_active_, true)) return;
  timer_ = term_.actor.after(survey_pause, [this] { survey(); });
}

void job_surveyor::survey_all() {
  term_.decide("jobs", all_job_names,
               [this](const troupe::sdk::decided<std::vector<std::string>>& jobs) {
                 if (jobs.value == nullptr) {
                   timer_ = term_.actor.after(survey_pause, [this] { survey_all(); });
                   return;
                 }
                 changed_.insert(jobs.value->begin(), jobs.value->end());
                 survey();
               });
}

void job_surveyor::survey() {
  std::vector<std::string> jobs;
  while (!changed_.empty() && jobs.size() < max_surveyed_jobs)
    jobs.push_back(std::move(changed_.extract(changed_.begin()).value()));
  term_.decide(
      "survey", [jobs](book& with) { return survey_jobs(with, jobs); },
      [this, jobs](const troupe::sdk::decided<job_survey>& outcome) {
        if (outcome.value == nullptr) {
          changed_.insert(jobs.begin(), jobs.end());
        } else {
          monitor_.update(*outcome.value, term_.now());
          if (jobs.size() == max_surveyed_jobs) return survey();
        }
        is_active_ = false;
        if (!changed_.empty()) survey_soon();
      });
}

load_surveyor::load_surveyor(const term_context& term, job_monitor& monitor)
    : term_(term), monitor_(monitor) {
  measure_age_later();
}

void load_surveyor::measure_age_later() {
  age_timer_ = term_.actor.after(queue_age_period, [this] {
    term_.decide("limits", count_objects_at_limit,
                 [this](const troupe::sdk::decided<std::size_t>& count) {
                   if (count.value != nullptr) monitor_.set_objects_at_limit(*count.value);
                 });
    term_.decide(
        "measure",
        [from = age_.after](book& with) {
          const auto age = queue_age_after(with, from);
          return load_page{age, find_unmatched_jobs(with, age.slow_classes),
                           find_blocked_heads(with, age.old_heads)};
        },
        [this](const troupe::sdk::decided<load_page>& page) {
          measure_age_later();
          if (page.value == nullptr) return;
          const auto& [age, unmatched, heads] = *page.value;
          age_ = {std::max(age_.oldest, age.oldest), age.after};
          unmatched_.insert(unmatched.begin(), unmatched.end());
          heads_.insert(heads_.end(), heads.begin(), heads.end());
          if (!age_.after.empty()) return;
          term_.metrics.oldest.set(static_cast<double>(std::exchange(age_.oldest, 0)) / 1e3);
          monitor_.set_waiting(std::exchange(unmatched_, {}), std::exchange(heads_, {}),
                               term_.now());
        });
  });
}

worker_surveyor::worker_surveyor(const term_context& term, job_monitor& monitor)
    : term_(term), monitor_(monitor) {
  survey_after({});
}

void worker_surveyor::survey_after(const std::string& worker) {
  term_.decide(
      "hung", [worker](book& with) { return survey_workers(with, worker); },
      [this](const troupe::sdk::decided<worker_survey>& page) {
        if (page.value != nullptr) {
          found_.hung.append_range(page.value->hung);
          found_.without_jobs.append_range(page.value->without_jobs);
          if (!page.value->next.empty()) return survey_after(page.value->next);
          monitor_.set_workers(std::move(found_));
        }
        found_ = {};
        timer_ = term_.actor.after(worker_survey_period, [this] { survey_after({}); });
      });
}

starvation_surveyor::starvation_surveyor(const term_context& term, job_monitor& monitor)
    : term_(term), monitor_(monitor) {
  survey_later();
}

void starvation_surveyor::survey_later() {
  timer_ = term_.actor.after(worker_survey_period, [this] {
    const auto waits = term_.waiters->handler_waits(max_surveyed_waits);
    if (waits.empty()) return on_pass({});
    term_.decide(
        "starved", [waits](book& with) { return find_starved_runs(with, waits); },
        [this](const troupe::sdk::decided<starvation>& pass) {
          on_pass(pass.value == nullptr ? starvation{} : *pass.value);
        });
  });
}

void starvation_surveyor::on_pass(starvation found) {
  const auto before = std::exchange(last_starved_, found.starved_jobs);
  std::erase_if(found.starved_jobs, [&](const auto& job) { return !before.contains(job); });
  monitor_.set_starvation(found.starved_jobs.empty() ? starvation{} : std::move(found));
  survey_later();
}

}  // namespace scheduler
