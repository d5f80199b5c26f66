#include "leader/tree_scanner.hpp"

#include <chrono>

#include <troupe/sdk/log.hpp>
#include <troupe/sdk/outages.hpp>

#include "decisions/nodes/restored_workers.hpp"

namespace scheduler {
namespace {

constexpr std::size_t inbox_entries_per_page = 2'000;
constexpr troupe::milliseconds page_retry_delay{200};

}  // namespace

template <class Decision, class Then>
void tree_scanner::read_page(scan& owner, const char* name, Decision decision, Then then) {
  using page = troupe::sdk::decided<std::invoke_result_t<Decision, book&>>;
  term_.decide(name, decision, [=, this, &owner](const page& outcome) {
    if (outcome.value != nullptr) {
      then(*outcome.value);
      return advance_();
    }
    if (&owner == &start_) log_start_error(failure_in(outcome).reason);
    owner.retry = term_.actor.after(page_retry_delay,
                                    [=, this, &owner] { read_page(owner, name, decision, then); });
  });
}

void tree_scanner::add_steps(step_kind kind, const names& subjects) {
  for (const auto& name : subjects)
    loop_.add({kind, name});
}

void tree_scanner::start() {
  read_page(start_, "begin", begin_to_lead, [this](const names& workers) {
    add_steps(step_kind::greet, workers);
    scan_inboxes();
    read_page(start_, "jobs", all_job_names, [this](const names& jobs) {
      add_steps(step_kind::compact, jobs);
      load_zones_and_start(jobs);
    });
  });
}

void tree_scanner::load_zones_and_start(const names& jobs) {
  if (jobs.empty()) {
    loop_.on_started(term_.now());
    await_silent_workers(term_.now(), silent_worker_delay);
    return advance_();
  }
  const auto read = [jobs](book& with) { return zones_of_all_revisions(with, jobs); };
  read_page(start_, "zones", read, [this, jobs](const schedule_zones& found) {
    add_steps(step_kind::fire, found.to_fire);
    log_unreadable_jobs(found.problems);
    const names rest(jobs.begin() + static_cast<std::ptrdiff_t>(found.jobs_read), jobs.end());
    term_.shared.load_zones(found.zones, [this, rest](const names& problems) {
      log_unreadable_jobs(problems);
      load_zones_and_start(rest);
    });
  });
}

void tree_scanner::scan_inboxes() {
  if (!inboxes_.request()) return;
  const auto list = [](book& with) { return with.tree().children(with.paths().folder("inbox")); };
  read_page(inboxes_, "inboxes", list, [this](const names& inboxes) {
    read_inboxes(std::make_shared<const names>(inboxes), {});
  });
}

void tree_scanner::read_inboxes(const std::shared_ptr<const names>& inboxes,
                                const inbox_place& from) {
  const auto read = [inboxes, from](book& with) {
    return look_into_inboxes(with, *inboxes, from, inbox_entries_per_page);
  };
  read_page(inboxes_, "inboxes", read, [this, inboxes](const held& found) {
    add_steps(step_kind::sweep, found.gone);
    for (const auto& [worker, entry] : found.reports)
      loop_.add({step_kind::report, worker, entry});
    if (found.place.next < inboxes->size()) return read_inboxes(inboxes, found.place);
    if (inboxes_.finish()) scan_inboxes();
  });
}

void tree_scanner::scan_schedules() {
  if (schedules_.request()) read_schedules({});
}

void tree_scanner::read_schedules(const std::string& after_job) {
  struct schedule_page {
    names jobs, to_fire;
  };
  const auto read = [after_job](book& with) {
    const auto jobs =
        with.tree().children_after(with.paths().folder("jobs"), after_job, most_jobs_at_once);
    return schedule_page{jobs, zones_of(with, jobs).to_fire};
  };
  read_page(schedules_, "schedules", read, [this](const schedule_page& page) {
    add_steps(step_kind::fire, page.to_fire);
    if (page.jobs.size() == most_jobs_at_once) return read_schedules(page.jobs.back());
    if (schedules_.finish()) scan_schedules();
  });
}

void tree_scanner::await_silent_workers(troupe::monotonic_time since, troupe::milliseconds wait) {
  silent_workers_.retry = term_.actor.after(wait, [this, since] {
    const auto age = std::chrono::floor<troupe::milliseconds>(term_.now() - since);
    const auto more = troupe::sdk::watch_outages(term_.actor)().extension(silent_worker_delay, age);
    if (more.count() > 0) return await_silent_workers(since, more);
    confirm_silent_workers({});
  });
}

void tree_scanner::confirm_silent_workers(const std::string& after_worker) {
  const auto confirm = [=](book& with) { return confirm_workers_after(with, after_worker); };
  read_page(silent_workers_, "workers", confirm, [this](const std::string& next) {
    if (!next.empty()) confirm_silent_workers(next);
  });
}

void tree_scanner::scan_jobs() {
  if (!jobs_.request()) return;
  read_page(jobs_, "jobs", all_job_names, [this](const names& jobs) {
    add_steps(step_kind::compact, jobs);
    if (jobs_.finish()) scan_jobs();
  });
}

void tree_scanner::reload_zones(const names& jobs) {
  // A job that still lacks its zone fails again, which reports it and repeats this attempt.
  term_.decide(
      "zones", [jobs](book& with) { return zones_of(with, jobs).zones; },
      [this](const troupe::sdk::decided<names>& zones) {
        if (zones.value != nullptr) term_.shared.load_zones(*zones.value, [](const names&) {});
      });
}

void tree_scanner::log_start_error(const std::string& reason) {
  if (std::exchange(start_error_, reason) == reason) return;
  troupe::sdk::log::warning(
      "scheduler_cannot_begin",
      {{"mount", term_.paths.root()}, {"reason", reason}, {"do", loop_retry_advice}});
}

void tree_scanner::log_unreadable_jobs(const names& problems) const {
  for (const auto& problem : problems)
    troupe::sdk::log::warning("scheduler_job_unreadable",
                              {{"mount", term_.paths.root()}, {"reason", problem}});
}

}  // namespace scheduler
