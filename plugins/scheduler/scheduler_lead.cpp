/// The lead: how it begins, what is in its way, and what comes by itself.

#include <algorithm>

#include <troupe/sdk/log.hpp>

#include "decisions/runs/runs.hpp"
#include "decisions/runs/triggers.hpp"
#include "scheduler_actor.hpp"

namespace scheduler {

using troupe::milliseconds;

namespace {

/// Of the inboxes, looked at in one decision when the lead begins.
constexpr std::size_t most_entries = 2'000;
constexpr milliseconds compact_every{60'000};
constexpr milliseconds preempt_every{1'000};
constexpr milliseconds measure_every{10'000};
constexpr milliseconds lead_retry_delay{200};

}  // namespace

void scheduler_actor::on_leader(bool leading) {
  ready_ = working_ = time_ = assign_ = balance_ = preempt_ = stuck_ = left_ = false;
  careful_ = 0;
  complaint_.clear();
  came_.clear();
  gone_.clear();
  compact_.clear();
  fire_.clear();
  reports_.clear();
  polls_.clear();  // the base answers
  early_.clear();
  awaits_zone_ = false;
  zone_reader_.cancel();
  bulk_ = {};
  timer_.reset();
  compacting_.reset();
  balancing_.reset();
  preempting_.reset();
  measuring_.reset();
  retry_.reset();
  looking_.reset();
  reviewing_.reset();
  clock_offset_ = 0;
  aside_.clear();
  failing_.clear();
  common_.reset();
  // Only who leads knows how it stands.
  measured_ = {};
  numbers_.oldest.set(0.0);
  restart_surveys(leading);
  numbers_.set_aside.set(std::uint64_t{0});
  if (leading) begin();
}

void scheduler_actor::begin() {
  transact(
      "begin",
      [with_all = common()](troupe::decision_tree& tree) {
        book with{tree, *with_all, 1};
        return begin_to_lead(with);
      },
      [this](const troupe::sdk::decided<std::vector<std::string>>& outcome) {
        if (outcome.value != nullptr) {
          came_.insert(outcome.value->begin(), outcome.value->end());
          look_into_all_inboxes();
          return find_jobs();
        }
        complain("scheduler_cannot_begin", outcome.error, outcome.why);
        retry_ = after(lead_retry_delay, [this] { begin(); });
      });
}

void scheduler_actor::find_jobs() {
  transact(
      "jobs",
      [path = paths_.folder("jobs")](troupe::decision_tree& tree) { return tree.children(path); },
      [this](const troupe::sdk::decided<std::vector<std::string>>& outcome) {
        if (outcome.value == nullptr) {
          complain("scheduler_cannot_begin", outcome.error, outcome.why);
          retry_ = after(lead_retry_delay, [this] { find_jobs(); });
          return;
        }
        for (const auto& job : *outcome.value)
          compact_.try_emplace(job);
        read_zones(*outcome.value);
      });
}

/// Schedules can be read only when their zones are known; then the work begins.
void scheduler_actor::read_zones(std::vector<std::string> jobs) {
  if (jobs.empty()) {
    ready_ = time_ = assign_ = true;
    compact_later();
    balance_later();
    preempt_later();
    measure_later();
    for (const auto& one : std::exchange(early_, {}))
      go_on_with(one.first.number, [&] { handle(one.first, one.second); });
    return pump();
  }
  transact(
      "zones",
      [with_all = common(), jobs](troupe::decision_tree& tree) {
        book with{tree, *with_all, 1};
        return zones_of_all_revisions(with, jobs);
      },
      [this, jobs](const troupe::sdk::decided<schedule_zones>& outcome) {
        if (outcome.value == nullptr) {
          complain("scheduler_cannot_begin", outcome.error, outcome.why);
          retry_ = after(lead_retry_delay, [this, jobs] { read_zones(jobs); });
          return;
        }
        fire_.insert(outcome.value->to_fire.begin(), outcome.value->to_fire.end());
        const auto report = [this](const std::vector<std::string>& problems) {
          for (const auto& problem : problems)
            troupe::sdk::log::warning("scheduler_job_unreadable",
                                      {{"mount", mount()}, {"reason", problem}});
        };
        report(outcome.value->problems);
        const auto& zones = outcome.value->zones;
        const auto seen = static_cast<std::ptrdiff_t>(outcome.value->jobs_read);
        learn_zones({zones.begin(), zones.end()}, [this, jobs, report, seen](const auto& problems) {
          report(problems);
          read_zones({jobs.begin() + seen, jobs.end()});
        });
      });
}

void scheduler_actor::review_schedules(const std::string& after_job) {
  struct reviewed_page {
    std::vector<std::string> jobs, to_fire;
  };
  transact(
      "schedules",
      [with_all = common(), after_job](troupe::decision_tree& tree) {
        book with{tree, *with_all, 1};
        const auto jobs =
            tree.children_after(with.paths().folder("jobs"), after_job, most_jobs_at_once);
        return reviewed_page{jobs, zones_of(with, jobs).to_fire};
      },
      [this](const troupe::sdk::decided<reviewed_page>& outcome) {
        if (outcome.value == nullptr) {
          // From the start, because this timer may replace that of another review.
          reviewing_ = after(lead_retry_delay, [this] { review_schedules({}); });
          return;
        }
        const auto& page = *outcome.value;
        fire_.insert(page.to_fire.begin(), page.to_fire.end());
        if (page.jobs.size() == most_jobs_at_once) review_schedules(page.jobs.back());
        pump();
      });
}

void scheduler_actor::look_into(std::shared_ptr<const std::vector<std::string>> inboxes,
                                inbox_place from) {
  transact(
      "inboxes",
      [with_all = common(), inboxes, from](troupe::decision_tree& tree) {
        book with{tree, *with_all, 1};
        return look_into_inboxes(with, *inboxes, from, most_entries);
      },
      [this, inboxes, from](const troupe::sdk::decided<held>& outcome) {
        if (outcome.value == nullptr) {
          looking_ = after(lead_retry_delay, [this, inboxes, from] { look_into(inboxes, from); });
          return;
        }
        const auto& found = *outcome.value;
        for (const auto& worker : found.gone)
          gone_.try_emplace(worker);
        reports_.insert(found.reports.begin(), found.reports.end());
        if (found.place.next < inboxes->size()) look_into(inboxes, found.place);
        pump();
      });
}

void scheduler_actor::look_into_all_inboxes() {
  transact(
      "inboxes",
      [path = paths_.folder("inbox")](troupe::decision_tree& tree) { return tree.children(path); },
      [this](const troupe::sdk::decided<std::vector<std::string>>& outcome) {
        if (outcome.value == nullptr) {
          looking_ = after(lead_retry_delay, [this] { look_into_all_inboxes(); });
          return;
        }
        look_into(std::make_shared<const std::vector<std::string>>(*outcome.value), {});
      });
}

// ------------------------------------------------------------- what cannot be read

bool scheduler_actor::put_aside(troupe::error_code error, const std::string& why,
                                const std::string& path) {
  auto scope = scope_of(paths_, path);
  if (error != troupe::error_code::marshalling_error) {
    // A batch may have been too much as a whole.
    const bool alone = careful_ > 0 || error != troupe::error_code::limit_exceeded;
    if (!scope || !alone || !put_scope_aside(*scope, why)) return false;
    failing_.insert(*scope);
    return true;
  }
  if (scope && aside_.contains(*scope)) {
    // It is in the way of more than itself: of the runs that follow it, for example.
    const auto slash = scope->rfind('/');
    if (!scope->starts_with(paths_.folder("runs") + "/")) return false;
    scope = scope_of(paths_, scope->substr(0, slash));
  }
  return scope && put_scope_aside(*scope, why);
}

bool scheduler_actor::put_scope_aside(const std::string& scope, const std::string& why) {
  if (!aside_.insert(scope).second) return false;
  common_.reset();
  numbers_.set_aside.set(static_cast<std::uint64_t>(aside_.size()));
  troupe::sdk::log::warning("scheduler_set_aside",
                            {{"mount", mount()}, {"what", scope}, {"reason", why},
                             {"do", "see \"Quarantine\" in docs/recipes/scheduler.md"}});
  return true;
}

/// Perhaps somebody has repaired it; whether it can be read now is found out by reading it.
void scheduler_actor::changed_aside(const std::string& path) {
  if (aside_.empty()) return;
  const auto scope = scope_of(paths_, path);
  if (!scope) return;
  // What fails changes all the time, and not for the better, unless it is the definition.
  const bool defined = path.starts_with(paths_.folder("jobs") + "/");
  if (failing_.contains(*scope) && !defined) return;
  std::set<std::string> freed{*scope, path};
  // A run that could not be read may have been in the way of its whole job.
  if (scope->starts_with(paths_.folder("runs") + "/") && aside_.contains(*scope)) {
    freed.insert(*scope_of(paths_, scope->substr(0, scope->rfind('/'))));
  }
  take_back(freed);
}

void scheduler_actor::take_back(const std::set<std::string>& scopes) {
  const auto before = aside_.size();
  const auto jobs = paths_.folder("jobs") + "/";
  for (const auto& scope : scopes) {
    failing_.erase(scope);
    if (aside_.erase(scope) == 0) continue;
    if (scope.starts_with(jobs)) fire_.insert(scope.substr(jobs.size()));
  }
  if (aside_.size() == before) return;
  common_.reset();
  numbers_.set_aside.set(static_cast<std::uint64_t>(aside_.size()));
  time_ = assign_ = true;
  look_into_all_inboxes();
}

void scheduler_actor::try_again() {
  if (failing_.empty()) return;
  std::vector<std::string> of;
  const auto jobs = paths_.folder("jobs") + "/";
  for (const auto& scope : failing_)
    if (scope.starts_with(jobs)) of.push_back(scope.substr(jobs.size()));
  transact(
      "zones",
      [with_all = common(), of](troupe::decision_tree& tree) {
        book with{tree, *with_all, 1};
        return zones_of(with, of);
      },
      [this](const troupe::sdk::decided<schedule_zones>& outcome) {
        if (outcome.value == nullptr) return;  // in a minute again
        // Somebody may have installed a zone meanwhile; what is still missing will say so.
        const auto& zones = outcome.value->zones;
        learn_zones({zones.begin(), zones.end()}, [this](const auto& /*problems*/) {
          take_back(std::set<std::string>{failing_});
          pump();
        });
      });
}

// ------------------------------------------------------------- what comes by itself

void scheduler_actor::wait_for_timer(std::optional<duration> wait) {
  // A clock step changes no znode, so only the next decision notices it.
  const milliseconds delay{std::min(wait.value_or(step_notice_time), step_notice_time)};
  timer_ = after(delay, [this] {
    time_ = true;
    pump();
  });
}

/// Now and then is soon enough: a worker keeps what it has for so long anyway.
void scheduler_actor::balance_later() {
  if (patience_ == 0) return;
  balancing_ = after(milliseconds{patience_}, [this] {
    balance_later();
    balance_ = true;
    pump();
  });
}

void scheduler_actor::preempt_later() {
  if (!may_preempt_) return;
  preempting_ = after(preempt_every, [this] {
    preempt_later();
    preempt_ = stuck_;
    pump();
  });
}

void scheduler_actor::measure_later() {
  measuring_ = after(measure_every, [this] {
    measure_later();
    measure();
  });
}

/// How long tasks wait; where very many kinds do, some of them at a time.
void scheduler_actor::measure() {
  transact(
      "measure",
      [with_all = common(), from = measured_.after](troupe::decision_tree& tree) {
        book with{tree, *with_all, 1};
        return queue_age_after(with, from);
      },
      [this](const troupe::sdk::decided<queue_age>& outcome) {
        if (outcome.value == nullptr) return;  // soon again
        measured_ = {std::max(measured_.oldest, outcome.value->oldest), outcome.value->after};
        if (!measured_.after.empty()) return;
        numbers_.oldest.set(static_cast<double>(measured_.oldest) / 1e3);
        measured_ = {};
      });
}

void scheduler_actor::compact_later() {
  compacting_ = after(compact_every, [this] {
    compact_later();
    try_again();
    if (std::exchange(left_, false)) look_into_all_inboxes();
    transact(
        "jobs",
        [path = mount() + "/jobs"](troupe::decision_tree& tree) { return tree.children(path); },
        [this](const troupe::sdk::decided<std::vector<std::string>>& outcome) {
          if (outcome.value == nullptr) return;  // in a minute again
          for (const auto& job : *outcome.value)
            compact_.try_emplace(job);
          pump();
        });
  });
}

}  // namespace scheduler
