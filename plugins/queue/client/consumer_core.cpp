#include "consumer_core.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include <troupe/base/check.hpp>

namespace troupe::queues {
namespace {

/// The recipe's limit for the messages or receipts of one call.
constexpr std::size_t max_call_size = 500;

std::vector<consumer_core::job_id> pop_batch(std::deque<consumer_core::job_id>& ids) {
  const auto end = ids.begin() + static_cast<std::ptrdiff_t>(std::min(ids.size(), max_call_size));
  std::vector<consumer_core::job_id> batch{ids.begin(), end};
  ids.erase(ids.begin(), end);
  return batch;
}

}  // namespace

consumer_core::consumer_core(consumer_rules rules)
    : rules_(std::move(rules)),
      extension_period_(std::clamp(rules_.visibility / 4, milliseconds{1}, milliseconds{60'000})),
      batch_(std::min(client::batch_limit::default_target, extension_period_)) {
  TROUPE_CHECK(rules_.concurrency > 0, "a consumer needs a slot");
}

// ---------------------------------------------------------------- sessions and the drain

void consumer_core::session_lost() {
  has_session_ = false;
  while (!calls_.empty())
    repeat(calls_.begin()->first);
  for (auto& [id, held] : deliveries_)
    held.confirmed_at.reset();
  extensions_due_ = {};
  was_queue_empty_ = false;
}

void consumer_core::abandon_messages() {
  TROUPE_CHECK(calls_.empty(), "a pending call may refer to an abandoned message");
  for (auto* ids : {&prefetched_, &unsent_acks_, &unsent_nacks_, &unsent_releases_})
    for (const auto id : std::exchange(*ids, {}))
      deliveries_.erase(id);
  acks_due_.reset();
  for (auto& [id, held] : deliveries_)
    if (std::exchange(held.phase, state::aborted) == state::running) effects_.aborts.push_back(id);
}

void consumer_core::drain() {
  is_draining_ = true;
  release_prefetched();
}

void consumer_core::release_prefetched() {
  for (const auto id : std::exchange(prefetched_, {})) {
    deliveries_.at(id).phase = state::unstarted;
    queue_report(id);
  }
}

bool consumer_core::is_done() const {
  if (!is_draining_ || take_ == take_state::immediate) return false;
  // No work is repeated if the end of the lost session returns these.
  return std::ranges::all_of(deliveries_, [this](const auto& entry) {
    const auto phase = entry.second.phase;
    return !has_session_ && (phase == state::unstarted || phase == state::stopped);
  });
}

// ---------------------------------------------------------------- jobs

void consumer_core::handled(job_id id) { end_job(id, state::handled); }

void consumer_core::failed(job_id id, std::string reason, std::uint64_t random) {
  auto& held = deliveries_.at(id);
  // A leader of 0.8.0 refuses the delay -1, and this consumer must work in a mixed ensemble.
  held.delay = rules_.retry_delay.value_or(backoff_delay(held.input.deliveries, random));
  held.reason = std::move(reason);
  end_job(id, state::failed);
}

void consumer_core::stopped(job_id id) {
  deliveries_.at(id).reason = "the consumer was stopped";
  end_job(id, state::stopped);
}

void consumer_core::end_job(job_id id, state outcome) {
  const auto before = std::exchange(deliveries_.at(id).phase, outcome);
  TROUPE_CHECK(before == state::running || before == state::aborted, "a job has ended twice");
  --running_;
  runs_alone_ = false;
  has_job_ended_ = true;
  if (before == state::aborted)
    deliveries_.erase(id);
  else
    queue_report(id);
}

void consumer_core::queue_report(job_id id) {
  const auto phase = deliveries_.at(id).phase;
  if (phase == state::handled)
    unsent_acks_.push_back(id);
  else if (phase == state::unstarted)
    unsent_releases_.push_back(id);
  else
    unsent_nacks_.push_back(id);
}

// ---------------------------------------------------------------- answers

void consumer_core::answered(call_id id, answer results, monotonic_time now) {
  const auto entry = calls_.extract(id);
  if (!entry) return;
  const auto& done = entry.mapped();
  if (auto* const taken = std::get_if<take_result>(&results)) {
    confirm(done, taken->stale, now);
    accept(std::move(taken->messages), now);
  } else if (const auto* const acked = std::get_if<ack_result>(&results)) {
    confirm(done, acked->stale, now);
  } else if (const auto* const extended = std::get_if<extend_many_result>(&results)) {
    confirm(done, extended->stale, now);
  } else if (const auto* const nacked = std::get_if<nack_result>(&results)) {
    const auto& held = deliveries_.at(done.subjects.front());
    if (held.phase == state::failed || nacked->dead)
      effects_.notices.push_back(
          {nacked->dead ? notice::kind::dead : notice::kind::returned, held.input.id, held.reason});
    confirm(done, {}, now);
  } else {
    confirm(done, {}, now);
  }
}

/// The call has taken effect for all its subjects, except those with a receipt in `stale`.
void consumer_core::confirm(const pending_call& done, const std::vector<std::string>& stale,
                            monotonic_time now) {
  for (const auto id : done.subjects) {
    const auto found = deliveries_.find(id);
    if (found == deliveries_.end()) continue;  // Its report has overtaken this extension.
    auto& held = found->second;
    const bool is_stale = std::ranges::find(stale, held.input.receipt) != stale.end();
    if (done.what == method::extend_many) {
      held.is_extending = false;
      held.confirmed_at = now;
      if (is_stale) lose(id);
    } else {
      if (is_stale) effects_.notices.push_back({notice::kind::stale, held.input.id, {}});
      deliveries_.erase(found);
    }
  }
}

/// An extension has found the receipt stale. If the job has ended, its report will show that.
void consumer_core::lose(job_id id) {
  auto& held = deliveries_.at(id);
  if (held.phase != state::running && held.phase != state::prefetched) return;
  effects_.notices.push_back({notice::kind::stale, held.input.id, {}});
  if (std::exchange(held.phase, state::aborted) == state::running)
    return effects_.aborts.push_back(id);
  std::erase(prefetched_, id);
  deliveries_.erase(id);
}

void consumer_core::accept(std::vector<message> messages, monotonic_time now) {
  take_ = take_state::none;
  was_queue_empty_ = messages.empty();
  note_progress(now);
  if (!messages.empty()) progress_at_ = now;
  std::size_t bytes = 0;
  for (auto& next : messages) {
    bytes += next.data.size();
    prefetched_.push_back(next_id_);
    deliveries_.emplace(next_id_++, delivery{.input = std::move(next), .confirmed_at = now});
  }
  batch_.arrived(messages.size(), bytes, now - take_sent_at_);
  if (is_draining_) drain();
}

bool consumer_core::refused(call_id id, const call_error& error, monotonic_time now) {
  const auto found = calls_.find(id);
  if (found == calls_.end()) return true;
  const auto& pending = found->second;
  const auto what = pending.what;
  if (error.is(client::fault::fenced) && what == method::nack) {
    const auto done = calls_.extract(found);
    const auto held = deliveries_.find(done.mapped().subjects.front());
    if (held != deliveries_.end()) confirm(done.mapped(), {held->second.input.receipt}, now);
    return true;
  }
  if (what != method::take) return false;
  if (error.is(client::fault::no_answer)) batch_.failed();
  if (pending.subjects.empty()) {
    take_ = take_state::waiting;
    return false;
  }
  // The cause, such as a full quota, may not concern the acks. If it lasts, the next take shows it.
  repeat(id);
  take_ = take_state::after_acks;
  acks_due_ = now;
  return true;
}

void consumer_core::repeat(call_id id) {
  const auto entry = calls_.extract(id);
  if (!entry) return;
  const auto& [what, subjects] = entry.mapped();
  if (what == method::take) take_ = take_state::none;
  if (what != method::extend_many) {
    for (const auto subject : subjects)
      queue_report(subject);
    return;
  }
  extensions_due_ = {};
  for (const auto subject : subjects)
    if (const auto held = deliveries_.find(subject); held != deliveries_.end())
      held->second.is_extending = false;
}

// ---------------------------------------------------------------- effects

consumer_core::effects consumer_core::advance(monotonic_time now) {
  note_progress(now);
  if (has_session_) {
    start_jobs(now);
    if (const auto stalled = stall_time(); stalled && now >= *stalled) {
      is_slow_ = true;
      release_prefetched();
    }
    send_extensions(now);
    send_returns();
    if (acks_due_ && now >= *acks_due_) send_acks();
    send_take(now);
    // The remaining acks wait only for a take that is about to follow.
    const bool may_wait = !is_draining_;
    if (may_wait && !prefetched_.empty() && !deliveries_.at(prefetched_.front()).input.alone) {
      if (!acks_due_ && !unsent_acks_.empty())
        acks_due_ = now + std::min(max_ack_delay, extension_period_);
    } else if (!may_wait || take_ != take_state::immediate) {
      send_acks();
    }
  }
  return std::exchange(effects_, {});
}

std::optional<monotonic_time> consumer_core::deadline() const {
  if (!has_session_ || deliveries_.empty()) return std::nullopt;
  return std::min({extensions_due_, acks_due_.value_or(extensions_due_),
                   stall_time().value_or(extensions_due_)});
}

void consumer_core::note_progress(monotonic_time now) {
  if (!std::exchange(has_job_ended_, false)) return;
  is_slow_ = is_slow_ && now - progress_at_ >= max_stall;
  progress_at_ = now;
}

std::optional<monotonic_time> consumer_core::stall_time() const {
  if (prefetched_.empty() || running_ == 0) return std::nullopt;
  return progress_at_ + max_stall;
}

void consumer_core::start_jobs(monotonic_time now) {
  while (!prefetched_.empty() && may_start(deliveries_.at(prefetched_.front()), now)) {
    const auto id = prefetched_.front();
    prefetched_.pop_front();
    auto& held = deliveries_.at(id);
    held.phase = state::running;
    ++running_;
    progress_at_ = now;
    runs_alone_ = held.input.alone;
    auto data = std::exchange(held.input.data, {});
    effects_.starts.push_back({id, held.input});
    effects_.starts.back().input.data = std::move(data);
    if (++started_ == rules_.max_jobs) drain();
  }
}

bool consumer_core::may_start(const delivery& next, monotonic_time now) const {
  if (running_ == rules_.concurrency || runs_alone_) return false;
  // Another consumer may have this message by now, or even the next one of its group.
  if (!next.confirmed_at || now - *next.confirmed_at >= 2 * extension_period_) return false;
  // A crash would also return the messages whose outcome has not reached the server.
  return !next.input.alone || deliveries_.size() == prefetched_.size();
}

void consumer_core::send_take(monotonic_time now) {
  const auto is_ack = [](const auto& entry) { return entry.second.what == method::ack; };
  if (take_ == take_state::after_acks && unsent_acks_.empty() &&
      std::ranges::none_of(calls_, is_ack))
    take_ = take_state::none;
  if (is_draining_ || take_ != take_state::none || !prefetched_.empty() || runs_alone_) return;
  const auto acks = std::min(unsent_acks_.size(), max_call_size);
  const auto capacity = std::uint64_t{rules_.concurrency} + (is_slow_ ? 0 : rules_.prefetch);
  const auto kept = deliveries_.size() - acks;
  if (kept >= capacity) return;
  auto room = capacity - kept;
  if (rules_.max_jobs != 0) room = std::min(room, rules_.max_jobs - started_);
  // A drain cancels a waiting take, which can cost a message one of its deliveries. The consumer
  // therefore waits only at an empty queue.
  const bool waits = was_queue_empty_ && acks == 0;
  take_ = waits ? take_state::waiting : take_state::immediate;
  take_sent_at_ = now;
  const auto acked = pop_batch(unsent_acks_);
  if (unsent_acks_.empty()) acks_due_.reset();
  send(method::take, acked,
       take{.max = batch_.clamp(room),
            .visibility = rules_.visibility,
            .release_with_session = true,
            .wait = waits ? client::batch_limit::max_wait : milliseconds{0},
            .acks = receipts_of(acked)});
}

void consumer_core::send_acks() {
  acks_due_.reset();
  while (!unsent_acks_.empty()) {
    const auto batch = pop_batch(unsent_acks_);
    send(method::ack, batch, ack{.receipts = receipts_of(batch)});
  }
}

void consumer_core::send_returns() {
  for (const auto id : std::exchange(unsent_nacks_, {})) {
    const auto& held = deliveries_.at(id);
    send(method::nack, {id},
         nack{.receipt = held.input.receipt, .delay = held.delay, .reason = held.reason});
  }
  while (!unsent_releases_.empty()) {
    const auto batch = pop_batch(unsent_releases_);
    send(method::release, batch, release{.receipts = receipts_of(batch)});
  }
}

/// One timer serves all messages. A round skips those that are younger than half a period, so each
/// is extended within three eighths of its visibility timeout.
void consumer_core::send_extensions(monotonic_time now) {
  if (now < extensions_due_) return;
  extensions_due_ = now + extension_period_;
  std::deque<job_id> due;
  for (auto& [id, held] : deliveries_) {
    if (held.is_extending || (held.phase != state::prefetched && held.phase != state::running))
      continue;
    if (held.confirmed_at && now - *held.confirmed_at < extension_period_ / 2) continue;
    held.is_extending = true;
    due.push_back(id);
  }
  while (!due.empty()) {
    const auto batch = pop_batch(due);
    send(method::extend_many, batch,
         extend_many{.receipts = receipts_of(batch), .visibility = rules_.visibility});
  }
}

void consumer_core::send(method what, std::vector<job_id> subjects, request params) {
  std::visit(
      [this](auto& fields) {
        fields.queue = rules_.queue;
        fields.mount = rules_.mount;
      },
      params);
  calls_.emplace(next_id_, pending_call{what, std::move(subjects)});
  effects_.calls.push_back({next_id_++, std::move(params)});
}

std::vector<std::string> consumer_core::receipts_of(const std::vector<job_id>& ids) const {
  std::vector<std::string> receipts;
  receipts.reserve(ids.size());
  for (const auto id : ids)
    receipts.push_back(deliveries_.at(id).input.receipt);
  return receipts;
}

}  // namespace troupe::queues
