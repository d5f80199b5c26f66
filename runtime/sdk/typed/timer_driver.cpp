#include "runtime/sdk/typed/timer_driver.hpp"

#include <algorithm>
#include <utility>

#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

#include "runtime/sdk/typed/session_marks.hpp"
#include "runtime/sdk/typed/timer_store.hpp"
#include "runtime/sdk/versions/mount_versions.hpp"

namespace troupe::sdk::typed {
namespace {

constexpr std::size_t max_width = 32;
constexpr std::size_t max_parked_per_attempt = 128;
/// Steps of a batch run one at a time, so that calls do not wait behind many of them.
constexpr std::size_t max_writes_to_widen = 256;
/// Timers whose retries lie this close together share one pass over the parked timers.
constexpr milliseconds timer_retry_slack{2000};
/// Elapsed time also advances while the machine is suspended, which the actor's timers do not.
constexpr std::int64_t max_sleep_ms = 5'000;

}  // namespace

timer_driver::timer_driver(decider& actor, std::shared_ptr<const recipe::handlers> handlers,
                           std::shared_ptr<const quarantine::recipe_gate> gate)
    : actor_(actor), handlers_(std::move(handlers)), gate_(std::move(gate)) {
  poll();
}

/// Changes and outcomes arrive in one order. A poll that ends after this call has seen the timer,
/// unless it began behind it.
void timer_driver::stored(std::string_view id) {
  if (id <= parked_through_) return rewind(std::string{id.substr(0, id.size() - 1)});
  if (in_flight_ == 0 && (!next_due_ || due_time_of(id) < *next_due_)) poll();
}

void timer_driver::reconsider_parked() { rewind({}); }

void timer_driver::rewind(std::string through) {
  parked_through_ = std::move(through);
  rewound_ = true;
  if (in_flight_ == 0) poll();
}

void timer_driver::fire_next(txn& in, const recipe::handlers& handlers,
                             const quarantine::recipe_gate& gate, const failed_timers& failures,
                             attempt& found) {
  for (std::size_t parked = 0; parked < max_parked_per_attempt; ++parked) {
    const auto first = first_timer(in, found.parked_through);
    if (!first) return;
    if (first->due > in.elapsed()) {
      found.next = first->due;
      return;
    }
    const std::string_view stored_name = first->work.handler;
    const auto name = stored_name == session_end_timer ? session_end_hook : stored_name;
    if (failures.waits(first->id) || gate.check({handler_kind::timer, name, {}, first->id})) {
      found.parked_through = first->id;
      continue;
    }
    found.id = first->id;
    found.handler = stored_name;
    const auto handler = handlers.timers.find(first->work.handler);
    if (handler == handlers.timers.end())
      txn::refuse(error_code::unimplemented,
                  formatted("the recipe has no timer handler named {}; install a version of the "
                            "plugin that has it",
                            first->work.handler));
    remove_timer(in, first->id);
    const handler_scope running{handler_kind::timer, name, first->id};
    handler->second(in, first->work.key);
    found.writes = in.writes();
    return;
  }
  found.has_more = true;
}

void timer_driver::poll() {
  sleeping_.reset();
  next_due_.reset();
  failed_ = rewound_ = false;
  writes_ = 0;
  for (in_flight_ = 0; in_flight_ < width_; ++in_flight_) {
    const auto found = std::make_shared<attempt>();
    actor_.decide(
        "timer",
        [found, handlers = handlers_, gate = gate_, failures = failures_,
         after = parked_through_](txn& in) {
          *found = {{}, std::nullopt, in.elapsed(), 0, after};
          fire_next(in, *handlers, *gate, *failures, *found);
        },
        [this, found](error_code error, const std::string& why) { finished(*found, error, why); });
  }
}

void timer_driver::finished(const attempt& found, error_code error, const std::string& why) {
  failed_ = failed_ || error != error_code::ok;
  writes_ += found.writes;
  if (!rewound_ && !is_temporary(error))
    parked_through_ = std::max(parked_through_, found.parked_through);
  const bool fired = !found.id.empty();
  const bool has_failed = error != error_code::ok && fired && !is_temporary(error);
  if (has_failed) back_off(found, error, why);
  if (--in_flight_ > 0) return;
  width_ =
      fired && !failed_ && writes_ <= max_writes_to_widen ? std::min(2 * width_, max_width) : 1;
  if (failed_ && !has_failed) return sleep(retry_pause);
  if (fired || found.has_more || rewound_) return poll();
  next_due_ = found.next;
  if (found.next) sleep(milliseconds{std::min(found.next->ms - found.now.ms, max_sleep_ms)});
}

/// The timer keeps its id, so the recipe can still cancel it, and a failure writes nothing.
void timer_driver::back_off(const attempt& failed, error_code error, const std::string& reason) {
  const auto now = actor_.ports().clock.now();
  if (failures_->size() == 0) has_faulty_handler_ = false;
  // An upgrade also resumes by itself, and the finding must end with it.
  const bool is_upgrade = failed.handler == versions::upgrade_batch;
  const auto next_attempt = failures_->add(
      failed.id, now, is_upgrade ? failed_timers::first_delay : failed_timers::max_delay);
  if (!next_attempt) return;
  retry_at(*next_attempt);
  if (error == error_code::decision_failed || error == error_code::unimplemented)
    has_faulty_handler_ = true;
  last_failure_ = formatted("the handler {} failed last: {}", failed.handler, reason);
  if (const auto left_out = failure_lines_.take(now)) {
    log::warning("recipe_timer_failed",
                 {{"mount", gate_->profile().mount},
                  {"timer", failed.id},
                  {"handler", failed.handler},
                  {"reason", reason},
                  {"left_out", *left_out},
                  {"do", "if this recurs, fix the cause that the reason "
                         "names, or drop the timers with `troupe recipe timers`"}});
  }
}

void timer_driver::retry_at(monotonic_time time) {
  if (next_retry_ && *next_retry_ <= time) return;
  next_retry_ = time;
  retrying_ = actor_.start_timer(time - actor_.ports().clock.now(), [this] {
    const auto running = std::move(retrying_);
    next_retry_.reset();
    const auto next = failures_->release_until(actor_.ports().clock.now() + timer_retry_slack);
    if (next) retry_at(*next);
    reconsider_parked();
  });
}

void timer_driver::add_facts(std::vector<std::pair<std::string, std::string>>& facts) const {
  const auto count = failures_->size();
  if (count == 0) return;
  facts.emplace_back("timers_failing", std::to_string(count));
  facts.emplace_back("timer_failure", last_failure_);
  if (has_faulty_handler_) facts.emplace_back("timer_handler_faulty", "true");
}

void timer_driver::sleep(nanoseconds length) {
  sleeping_ = actor_.start_timer(length, [this] { poll(); });
}

}  // namespace troupe::sdk::typed
