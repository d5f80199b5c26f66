#include "runtime/sdk/faults/watchdog_thread.hpp"

#include <unistd.h>

#include <algorithm>
#include <mutex>
#include <utility>

#include <troupe/sdk/component_context.hpp>
#include <troupe/sdk/log.hpp>

#include "runtime/sdk/faults/fault_report.hpp"
#include "runtime/sdk/faults/fault_signals.hpp"

namespace troupe::sdk::faults {
namespace {

constexpr nanoseconds max_period = milliseconds{50};
constexpr int samples_per_limit = 8;
/// Work comes in bursts, and waking this thread costs more than most handlers do.
constexpr int quiet_samples_before_idle = 4;
/// By the clock and not by samples, which count for less in a process that gets little time.
constexpr std::chrono::seconds repeat_period{2};

using scope_array = std::array<const handler_scope*, stall_meter::max_depth>;

/// Returns the outermost scopes, from the outside in.
std::span<const handler_scope* const> list_scopes(const handler_scope* innermost,
                                                  scope_array& into) noexcept {
  std::size_t count = 0;
  for (const auto* scope = innermost; scope != nullptr; scope = scope->outer()) {
    std::shift_right(into.begin(), into.end(), 1);
    into.front() = scope;
    count = std::min(count + 1, into.size());
  }
  return {into.data(), count};
}

}  // namespace

std::shared_ptr<watchdog_thread> watchdog_thread::shared() {
  static std::mutex mutex;
  static std::weak_ptr<watchdog_thread> running;
  static pid_t process = 0;
  const std::lock_guard lock{mutex};
  // The child of a fork has none of its parent's threads.
  if (std::exchange(process, ::getpid()) != process) running.reset();
  auto found = running.lock();
  if (!found) running = found = std::make_shared<watchdog_thread>();
  return found;
}

watchdog_thread::watchdog_thread() {
  (void)log::writes(log::level::error);  // The first call allocates.
  thread_ = std::thread{[this] { run(); }};
}

watchdog_thread::~watchdog_thread() {
  stopping_ = true;
  wakeup_.notify();
  thread_.join();
}

void watchdog_thread::run() {
  auto period = max_period;
  auto previous = std::chrono::steady_clock::now();
  int quiet_samples = 0;
  while (!stopping_) {
    // Before the sample: a scope that the sample misses then finds the flag.
    const bool may_idle = quiet_samples >= quiet_samples_before_idle;
    idle_ = may_idle;
    const auto now = std::chrono::steady_clock::now();
    const auto found =
        sample_all(std::min<nanoseconds>(now - std::exchange(previous, now), 2 * period));
    period = found.next_period;
    quiet_samples = found.saw_handler ? 0 : quiet_samples + 1;
    if (may_idle && !found.saw_handler) {
      wakeup_.wait();
      quiet_samples = 0;
    } else {
      wakeup_.wait_for(period);
    }
  }
}

watchdog_thread::sample watchdog_thread::sample_all(nanoseconds elapsed) {
  sample current{elapsed, max_period};
  for (auto* slot = first_slot(); slot != nullptr; slot = slot->next) {
    if (slot->index < max_threads) sample_thread(*slot, threads_[slot->index], current);
    // The write may block, so the handler's thread must be free to go on by now.
    if (stall_warning_) stall_warning_->write();
    stall_warning_.reset();
  }
  return current;
}

void watchdog_thread::sample_thread(thread_slot& slot, watched_thread& watched, sample& current) {
  const auto last_serial = slot.last_serial.load();
  if (std::exchange(watched.last_serial, last_serial) != last_serial) current.saw_handler = true;
  if (slot.innermost == nullptr) return;
  const pinned_scopes pin{slot};
  scope_array storage{};
  const auto scopes = list_scopes(pin.innermost(), storage);
  if (scopes.empty()) return;
  current.saw_handler = true;
  std::array<std::uint64_t, stall_meter::max_depth> serials{};
  std::ranges::transform(scopes, serials.begin(), &handler_scope::serial);

  // Asking the kernel would hold up a handler that is about to return, so only long ones pay.
  nanoseconds busy{0};
  if (std::exchange(watched.outermost, serials.front()) != serials.front())
    watched.activity.reset();
  else if (const auto before = std::exchange(watched.activity, activity_of(slot)))
    busy = busy_time(*before, *watched.activity, current.elapsed);
  watched.meter.observe({serials.data(), scopes.size()}, current.elapsed, busy);
  check_stall(slot, watched, scopes, current);
  check_hang(slot, watched.meter, scopes, current);
}

void watchdog_thread::check_stall(thread_slot& slot, watched_thread& watched, scope_stack scopes,
                                  sample& current) {
  const auto& board = scopes.front()->handler().owner->board;
  if (!board || board->directory().empty()) return;
  const auto limit = board->stall_limit();
  current.next_period = std::min(current.next_period, limit / samples_per_limit);
  const auto depth = watched.meter.stalled(limit);
  if (!depth) return repeat_notice(slot, watched, scopes, limit);
  const auto& handler = *scopes[*depth];
  if (handler.handler().owner->board) {
    const auto id = report_stall(slot, handler, stall_sender_, stall_warning_);
    if (!id) return;
    watched.stall = {*id, std::chrono::steady_clock::now()};
  } else {
    watched.stall.reset();
  }
  watched.meter.mark_stalled(*depth);
}

/// Tells the other members that a slow handler still runs, and at once that it is to blame.
void watchdog_thread::repeat_notice(thread_slot& slot, watched_thread& watched, scope_stack scopes,
                                    nanoseconds limit) {
  const auto depth = watched.meter.marked();
  if (!depth || !watched.stall) return;
  auto& sent = *watched.stall;
  const auto now = std::chrono::steady_clock::now();
  const bool busy = sent.busy || watched.meter.is_busy(*depth, limit);
  if (busy == sent.busy && now - sent.at < repeat_period) return;
  const auto& handler = *scopes[*depth];
  if (handler.handler().owner->board &&
      repeat_stall(slot, handler, sent.id, busy ? busy_cause : stall_cause, stall_sender_))
    sent = {sent.id, now, busy};
}

void watchdog_thread::check_hang(thread_slot& slot, stall_meter& meter, scope_stack scopes,
                                 sample& current) {
  const auto limit = scopes.front()->handler().owner->limit;
  if (limit <= nanoseconds{0}) return;
  current.next_period = std::min(current.next_period, limit / samples_per_limit);
  const auto culprit = meter.take_hang(limit);
  if (!culprit) return;
  report_fatal_fault(slot, *scopes[*culprit], fault_outcome::hung, "watchdog", last_sender_);
  abort_hung_thread(slot);
}

}  // namespace troupe::sdk::faults

namespace troupe::sdk {

std::shared_ptr<const handler_owner> make_handler_owner(const component_context& context,
                                                        nanoseconds limit) {
  auto owner = std::make_shared<handler_owner>();
  owner->plugin = context.plugin;
  owner->version = context.plugin_version;
  owner->component = context.name;
  owner->type = context.type;
  if (context.options.has("mount")) owner->mount = context.options.text("mount");
  owner->limit = limit;
  owner->board = context.deployment.faults;
  owner->watchdog = faults::watchdog_thread::shared();
  return owner;
}

}  // namespace troupe::sdk
