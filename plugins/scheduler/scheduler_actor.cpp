#include "scheduler_actor.hpp"

#include <algorithm>

#include <troupe/base/znode_path.hpp>
#include <troupe/sdk/log.hpp>

#include "alerts.hpp"
#include "decisions/calls/guard.hpp"

namespace scheduler {

using troupe::milliseconds;

namespace {

constexpr std::size_t most_reports = 64;
/// After a failure so much is done alone, until batches are tried again.
constexpr std::size_t most_alone = 128;
constexpr milliseconds retry_delay{200};

ageing growth_of(const troupe::sdk::option_values& options) {
  const auto period = std::chrono::duration_cast<milliseconds>(options.duration("ageing"));
  return {100, period.count()};
}

/// Logs must leave most of a limited mount to the runs.
std::size_t log_budget_of(const troupe::sdk::option_values& options) {
  const std::size_t logs = options.bytes("max_log_bytes"), mount = options.bytes("max_mount_bytes");
  return mount == 0 ? logs : std::min(logs, mount / 4);
}

bool is_transient(troupe::error_code error) {
  return error == troupe::error_code::throttled || error == troupe::error_code::not_read_only ||
         error == troupe::error_code::operation_timeout || error == troupe::error_code::quarantined;
}

/// True if there was something.
template <class One>
bool move_some(std::set<One>& from, std::vector<One>& into, std::size_t most) {
  while (!from.empty() && into.size() < most)
    into.push_back(std::move(from.extract(from.begin()).value()));
  return !into.empty();
}
template <class Key, class Mapped>
bool move_some(std::map<Key, Mapped>& from, std::vector<std::pair<Key, Mapped>>& into,
               std::size_t most) {
  while (!from.empty() && into.size() < most) {
    auto one = from.extract(from.begin());
    into.emplace_back(std::move(one.key()), std::move(one.mapped()));
  }
  return !into.empty();
}

}  // namespace

scheduler_actor::scheduler_actor(caf::actor_config& config, troupe::sdk::reactor_unit& home,
                                 troupe::sdk::component_context& context)
    : recipe_actor(config, home, context),
      paths_(mount()), limits_{static_cast<std::size_t>(context.options.integer("batch")), 256,
                               256},
      growth_(growth_of(context.options)),
      keep_(
          std::chrono::duration_cast<milliseconds>(context.options.duration("keep_runs")).count()),
      patience_(
          std::chrono::duration_cast<milliseconds>(context.options.duration("rebalance")).count()),
      may_preempt_(context.options.boolean("preempt")),
      max_log_bytes_(log_budget_of(context.options)),
      definitions_(std::make_shared<definition_cache>()),
      zones_(std::make_shared<const zone_table>(zone_table{{"", time_zone{}}})), numbers_(context),
      job_monitor_(context.metrics,
                   static_cast<std::size_t>(context.options.integer("max_job_metrics"))),
      alerts_(context.options.has("alerts")
                  ? std::make_unique<alert_sender>(context.options.text("alerts"), mount(), context)
                  : nullptr) {
  hide_child(".sdk");  // Clients that walk the mount could not read the logs in it.
  serve_all();
  guard(std::make_shared<const nodes_guard>(paths_, context.options.boolean("protect"), logins_));
}

scheduler_actor::~scheduler_actor() = default;

caf::behavior scheduler_actor::make_behavior() {
  const caf::message_handler own{
      [this](const troupe::role::overview::report& report) { take_overview(report); }};
  return own.or_else(caf::message_handler{recipe_actor::make_behavior().as_behavior_impl()});
}

void scheduler_actor::on_exit() {
  zone_reader_.cancel();
  restart_surveys(false);
  alerts_.reset();
  polls_.clear();
  timer_.reset();
  compacting_.reset();
  balancing_.reset();
  preempting_.reset();
  measuring_.reset();
  retry_.reset();
  looking_.reset();
  recipe_actor::on_exit();
}

std::shared_ptr<const settings> scheduler_actor::common() {
  if (!common_) {
    common_ = std::make_shared<const settings>(
        settings{paths_,
                 [zones = zones_](std::string_view name) -> const time_zone* {
                   const auto found = zones->find(name);
                   return found == zones->end() ? nullptr : &found->second;
                 },
                 growth_, definitions_, set_aside{aside_}, logins_, max_log_bytes_,
                 announcements_, keep_});
  }
  return common_;
}

void scheduler_actor::learn_zones(std::vector<std::string> names,
                                  std::function<void(const std::vector<std::string>&)> done) {
  std::erase_if(names, [this](const std::string& name) { return zones_->contains(name); });
  if (names.empty()) return done({});
  zone_reader_.read(std::move(names), [this, done = std::move(done)](const auto& found) {
    auto more = *zones_;
    more.insert(found.zones.begin(), found.zones.end());
    zones_ = std::make_shared<const zone_table>(std::move(more));
    common_.reset();
    done(found.problems);
  });
}

// ----------------------------------------------------------------- what changed

void scheduler_actor::on_change(const troupe::sdk::recipe_change& change) {
  auto rest = std::string_view{change.path};
  rest.remove_prefix(std::min(rest.size(), mount().size() + 1));
  const bool deleted = change.kind == troupe::event_kind::node_deleted;
  changed_aside(change.path);
  const auto slash = std::min(rest.find('/'), rest.size());
  const auto folder = rest.substr(0, slash);
  rest.remove_prefix(std::min(slash + 1, rest.size()));
  if (rest.empty()) return;
  if (folder == "workers") changed_worker(rest, deleted);
  if (folder == "inbox") changed_inbox(rest, deleted);
  if (folder == "timers" && !deleted && rest.find('/') == rest.npos) time_ = true;
  if (folder == "jobs")
    compact_.try_emplace(std::string{rest.substr(0, rest.find('/'))});  // perhaps deleted
  if (folder == "jobs" || folder == "triggers") {
    unsurveyed_.emplace(rest.substr(0, rest.find('/')));
    survey_soon();
  }
  if (folder == "runs" && !deleted && troupe::base_name(change.path) == bulk_znode) {
    const auto run = troupe::parent_path(change.path);
    bulk_.push({std::string{troupe::base_name(troupe::parent_path(run))},
                std::string{troupe::base_name(run)}});
  }
  if (folder == "events" && !deleted && rest.find('/') != rest.npos) {
    fire_.emplace(rest.substr(0, rest.find('/')));
  }
  // What is written there later is why tasks wait, which is no news to whoever wrote it.
  const bool waits = folder == "ready" && change.kind == troupe::event_kind::node_created;
  if (waits || folder == "pools" || folder == "jobs") assign_ = true;
  pump();
}

void scheduler_actor::changed_worker(std::string_view rest, bool deleted) {
  const std::string worker{rest};
  if (deleted) {
    gone_[worker].clear();
    came_.erase(worker);
  } else {
    came_.insert(worker);
    gone_.erase(worker);
  }
  time_ = assign_ = true;
}

void scheduler_actor::changed_inbox(std::string_view rest, bool deleted) {
  const auto slash = rest.find('/');
  if (slash == rest.npos) return;
  const std::string worker{rest.substr(0, slash)};
  auto entry = rest.substr(slash + 1);
  if (entry.ends_with("/report")) {
    if (!deleted) reports_.emplace(worker, entry.substr(0, entry.rfind('/')));
    return;
  }
  assign_ = assign_ || deleted;
  std::vector<std::uint64_t> waiting;
  for (const auto& [call, poll] : polls_)
    if (poll.what.plan.polling_worker == worker) waiting.push_back(call);
  for (const auto call : waiting)
    look_again(call, false);
}

// ----------------------------------------------------------------- the work

bool scheduler_actor::take_assignment() {
  if (std::exchange(assign_, false)) turns_.begin_anew();
  return turns_.is_due();
}

/// So that it is found out what cannot be done. All kinds have their turn, so that what keeps
/// coming does not hide what cannot be done, and what keeps failing holds up no other kind.
void scheduler_actor::take_one(work& what) {
  const auto thing = [&] {
    return move_some(gone_, what.gone, 1) || move_some(came_, what.came, 1) ||
           move_some(reports_, what.reports, 1) || move_some(fire_, what.fire, 1);
  };
  const auto timer = [&] {
    what.timers = 1;
    return what.time = std::exchange(time_, false);
  };
  const auto assignment = [&] {
    what.limits.tasks = 1;
    return what.assign = take_assignment();
  };
  switch (++turn_ % 3) {
  case 2:
    static_cast<void>(timer() || thing() || assignment());
    break;
  case 1:
    static_cast<void>(thing() || assignment() || timer());
    break;
  default:
    static_cast<void>(assignment() || timer() || thing());
    break;
  }
}

void scheduler_actor::take_many(work& what) {
  move_some(gone_, what.gone, most_reports);
  move_some(came_, what.came, most_reports);
  move_some(reports_, what.reports, most_reports);
  move_some(fire_, what.fire, most_reports);
  what.time = std::exchange(time_, false);
  what.assign = take_assignment();
}

bool scheduler_actor::is_busy() const {
  return !(gone_.empty() && came_.empty() && reports_.empty() && fire_.empty()) || time_ ||
         assign_ || turns_.is_due();
}

bool scheduler_actor::is_something_large() const {
  return preempt_ || balance_ || !bulk_.empty() || !compact_.empty();
}

work scheduler_actor::take_work() {
  work what;
  what.limits = limits_;
  what.keep = keep_;
  what.after_class = turns_.after_class();
  what.after_worker = turns_.after_worker();
  what.balancing.patience = patience_;
  what.balance_after = balanced_;
  // These alone, because they take much, and in turns with everything else, which has to go on.
  alone_ = is_something_large() && (!alone_ || !is_busy());
  if (alone_ && preempt_) {
    what.preempt = std::exchange(preempt_, false);
  } else if (alone_ && balance_) {
    what.balance = std::exchange(balance_, false);
  } else if (alone_ && !bulk_.empty()) {
    what.bulk = bulk_.pop();
  } else if (alone_) {
    auto next = compact_.extract(compact_.begin());
    what.compact = next.key();
    what.compact_from = std::move(next.mapped());
  } else if (careful_ > 0) {
    take_one(what);
  } else {
    take_many(what);
  }
  return what;
}

void scheduler_actor::pump() {
  if (!ready_ || working_ || (!is_busy() && !is_something_large())) return;
  working_ = true;
  const auto what = take_work();
  transact(
      "work",
      [with_all = common(), what](troupe::decision_tree& tree) {
        // The zxid alone stays the same as long as nothing changes.
        const auto now = static_cast<std::uint64_t>(tree.now().ms);
        book with{tree, *with_all, tree.next_zxid().value ^ now};
        return do_work(with, what);
      },
      [this, what](const troupe::sdk::decided<work_done>& outcome) { worked(what, outcome); });
}

void scheduler_actor::worked(const work& what, const troupe::sdk::decided<work_done>& outcome) {
  working_ = false;
  if (outcome.value == nullptr) {
    const auto why = outcome.why.empty() ? std::string{to_string(outcome.error)} : outcome.why;
    if (what.bulk) return bulk_failed(*what.bulk, outcome.error, why, outcome.about.path);
    return failed(what, outcome.error, why, outcome.about.path);
  }
  if (careful_ > 0) {
    --careful_;
  } else {
    complaint_.clear();
  }
  const auto& result = *outcome.value;
  numbers_.reports.add(what.reports.size() - result.reports_again.size());
  tell(result.seen);
  for (const auto& problem : result.problems)
    troupe::sdk::log::warning("scheduler_report_refused",
                              {{"mount", mount()}, {"reason", problem}});
  gone_.insert(result.gone_again.begin(), result.gone_again.end());
  reports_.insert(result.reports_again.begin(), result.reports_again.end());
  if (result.compact_again) compact_.emplace(what.compact, result.compact_next);
  for (const auto& run : result.bulk_runs)
    bulk_.push(run);
  if (what.bulk && result.bulk_runs.empty()) {
    for (const auto& call : bulk_.take_calls(*what.bulk))
      answer(call.number, call.reply);
  }
  time_ = time_ || result.time_again;
  // The tasks of a run that is stopping may have been ahead of others in their queue.
  assign_ = assign_ || result.assign_again || what.bulk.has_value();
  if (what.time) wait_for_timer(result.wait);
  if (std::exchange(clock_offset_, result.clock_offset) != result.clock_offset)
    review_schedules({});
  if (what.balance) balanced_ = result.balanced;
  if (result.assigned) {
    numbers_.given_out.add(result.assigned->given_out);
    show_batch(*result.assigned);
    turns_.count(*result.assigned);
    stuck_ = result.assigned->stuck > 0 || (stuck_ && !result.assigned->saw_all);
  }
  pump();
}

/// After a lasting error, the next compaction of the job queues the run again.
void scheduler_actor::bulk_failed(const run_name& run, troupe::error_code error,
                                  const std::string& why, const std::string& path) {
  if (is_transient(error)) {
    bulk_.push(run);
    return failed({}, error, why, path);
  }
  // A second quarantine of the run would extend to its job.
  if (aside_.contains(paths_.run(run.job, run.run)) || !put_aside(error, why, path))
    complain("scheduler_work_left", error, why);
  for (const auto& call : bulk_.take_calls(run))
    refuse(call.number, error,
           "the operation is incomplete, and is retried every minute; if it keeps failing, report "
           "a bug or fix this cause: " + why);
  pump();
}

/// Nothing of it happened. Done again one by one, it is found out what cannot be done; that is left
/// for a while, with a line in the log. What has nothing to do with the work passes, and the work
/// stays.
void scheduler_actor::failed(const work& what, troupe::error_code error, const std::string& why,
                             const std::string& path) {
  const bool passes = is_transient(error);
  if (!what.compact.empty() || what.balance || what.preempt) {  // soon again
    // These look at much: where that was too much, it is not for the run that came last.
    if (!passes && (error == troupe::error_code::limit_exceeded || !put_aside(error, why, path))) {
      troupe::sdk::log::warning(what.compact.empty() ? "scheduler_tasks_not_moved"
                                                     : "scheduler_job_not_compacted",
                                {{"mount", mount()}, {"job", what.compact}, {"reason", why},
                                 {"do", "the scheduler retries; if this lasts, fix the cause "
                                        "that the reason names, or report a bug"}});
    }
    return pump();
  }
  const auto things = what.gone.size() + what.came.size() + what.reports.size() + what.fire.size();
  const bool aside = put_aside(error, why, path);
  const bool left = careful_ > 0 && things > 0 && !passes && !aside;
  left_ = left_ || left;
  if (!left) {
    gone_.insert(what.gone.begin(), what.gone.end());
    came_.insert(what.came.begin(), what.came.end());
    reports_.insert(what.reports.begin(), what.reports.end());
    fire_.insert(what.fire.begin(), what.fire.end());
    time_ = time_ || what.time;
    assign_ = assign_ || what.assign;
  }
  if (aside) return pump();
  complain(left ? "scheduler_work_left" : "scheduler_work_failed", error, why);
  if (!passes) careful_ = most_alone;
  working_ = true;  // until then
  retry_ = after(retry_delay, [this] {
    working_ = false;
    pump();
  });
}

}  // namespace scheduler
