#include "client/worker/core/worker_session.hpp"

#include <algorithm>

#include <troupe/base/check.hpp>

namespace scheduler::worker {
namespace {

/// The leader ends only one poll early for a cancellation, and that reply can be lost.
constexpr duration busy_poll_ms = 1'000;
constexpr duration idle_poll_ms = 30'000;
/// A poll lists the whole inbox, so the polls of a large one are further apart. With a task in
/// every slot, a poll can only bring a cancellation, and waits longer.
constexpr duration listed_per_ms = 32, listed_per_ms_if_full = 4;
constexpr duration min_full_poll_interval = 50, max_poll_interval = 500;
/// No further reports or output join so many bytes, which delay the pings on a slow link.
constexpr std::size_t busy_link_bytes = 48 << 10;

}  // namespace

worker_session::worker_session(worker_record record, stop_rules rules)
    : table_(record.slots, rules), record_(std::move(record)) {
  record_.features.emplace_back(next_task_feature);
  record_.features.emplace_back(brief_polls_feature);
}

void worker_session::open() {
  if (state_ == state::ended) return;
  state_ = state::registering;
  is_record_due_ = true;
}

void worker_session::forget_calls() {
  registration_.reset();
  poll_.reset();
  reports_.clear();
  logs_.reset();
}

void worker_session::session_lost(instant now) {
  if (state_ == state::ended) return;
  state_ = state::paused;
  is_offline_ = true;
  forget_calls();
  table_.session_lost(now);
}

void worker_session::set_load(std::int64_t load) {
  record_.load = load;
  is_load_due_ = sent_load_ != load;
}

void worker_session::ended(attempt_id id, report_text outcome, log_outbox& outbox) {
  outbox.ended(id);
  table_.ended(id, std::move(outcome));
  // A reader takes the log of an ended attempt for complete.
  table_.set_awaits_output(id, outbox.delays_report(id));
}

// ------------------------------------------------------------------------------------ the calls

std::vector<session_call> worker_session::take_calls(log_outbox& outbox, instant now) {
  std::vector<session_call> calls;
  if (table_.is_drained(is_offline_)) {
    state_ = state::ended;  // Closing a session needs no quorum, unlike a registration.
    forget_calls();
  }
  if (state_ == state::paused || state_ == state::ended) return calls;
  add_registration(calls);
  if (state_ == state::registering) return calls;
  if (is_output_next_) add_logs(outbox, now, calls);
  while (add_report(now, calls))
    is_output_next_ = true;
  add_logs(outbox, now, calls);
  add_poll(now, calls);
  return calls;
}

void worker_session::add_registration(std::vector<session_call>& calls) {
  if (table_.update_record(record_)) is_record_due_ = true;
  if (registration_ || !(is_record_due_ || (is_load_due_ && !table_.is_draining()))) return;
  registration_ = pending_registration{next_call_++, !is_record_due_};
  is_record_due_ = is_load_due_ = false;
  sent_load_ = record_.load;
  calls.push_back({registration_->id, register_call{record_}});
}

instant worker_session::next_poll_at() const {
  if (is_first_poll_ || table_.awaits_delivery()) return polled_at_;
  const auto listed = static_cast<duration>(inbox_size_);
  const auto interval = table_.is_full() ? min_full_poll_interval + listed / listed_per_ms_if_full
                                         : listed / listed_per_ms;
  return polled_at_ + std::min(interval, max_poll_interval);
}

void worker_session::add_poll(instant now, std::vector<session_call>& calls) {
  if (poll_ || now < next_poll_at()) return;
  auto known = table_.begin_poll();
  const bool is_idle =
      known.empty() && table_.running() + table_.unreported() == 0 && !table_.awaits_delivery();
  // Without names, a poll returns any assignment at once.
  if (std::exchange(is_first_poll_, false)) known.clear();
  poll_ = next_call_++;
  polled_at_ = now;
  calls.push_back({*poll_, poll_call{std::move(known), is_idle ? idle_poll_ms : busy_poll_ms}});
}

bool worker_session::is_link_busy() const {
  auto bytes = logs_ ? logs_->bytes : 0;
  for (const auto& [id, pending] : reports_)
    bytes += pending.bytes;
  return bytes >= busy_link_bytes;
}

bool worker_session::add_report(instant now, std::vector<session_call>& calls) {
  const bool awaits_record = is_record_due_ || (registration_ && !registration_->is_only_load);
  if (awaits_record || reports_.size() == max_report_calls || is_link_busy()) return false;
  report_call call{table_.due_reports(now, batch_limit_)};
  if (call.reports.empty()) return false;
  call.start_next = static_cast<std::uint32_t>(table_.begin_report(call.reports));
  std::size_t bytes = 0;
  for (const auto& report : call.reports)
    bytes += report.bytes();
  const auto id = next_call_++;
  reports_.emplace(id, pending_report{call, bytes});
  calls.push_back({id, std::move(call)});
  return true;
}

void worker_session::add_logs(log_outbox& outbox, instant now, std::vector<session_call>& calls) {
  if (logs_ || is_link_busy()) return;
  logs_call call{outbox.take(now)};
  if (call.chunks.empty()) return;
  std::size_t bytes = 0;
  for (const auto& output : call.chunks)
    bytes += output.chunk.data.size();
  logs_ = pending_logs{next_call_++, call, bytes};
  is_output_next_ = false;
  calls.push_back({logs_->id, std::move(call)});
}

std::optional<instant> worker_session::next_deadline(const log_outbox& outbox, instant now) const {
  auto earliest = table_.next_deadline(now);
  const auto consider = [&](std::optional<instant> at) {
    if (at && *at > now && (!earliest || *at < *earliest)) earliest = at;
  };
  consider(outbox.next_round());
  if (state_ == state::serving && !poll_) consider(next_poll_at());
  return earliest;
}

// ---------------------------------------------------------------------------------- the replies

bool worker_session::registered(call_id id) {
  if (!registration_ || registration_->id != id) return false;
  registration_.reset();
  if (state_ != state::registering) return false;
  state_ = state::serving;
  is_offline_ = false;
  is_first_poll_ = true;
  table_.registered();
  return true;
}

void worker_session::polled(call_id id, std::vector<received_task> inbox) {
  if (poll_ != id) return;
  poll_.reset();
  inbox_size_ = inbox.size();
  for (auto& [call, pending] : reports_)
    for (const auto& task : inbox)
      if (!task.is_brief) pending.polled.emplace(entry_of(task.task), task.fence);
  table_.assigned(std::move(inbox));
}

void worker_session::reported(call_id id, report_reply reply, instant now) {
  const auto ended_call = reports_.extract(id);
  if (ended_call.empty()) return;
  const auto& pending = ended_call.mapped();
  const auto& sent = pending.call.reports;
  TROUPE_CHECK(reply.responses.size() == sent.size(), "each report has a response");
  batch_limit_ = std::min(2 * batch_limit_, attempt_table::max_batch_reports);
  table_.release_promise(pending.call.start_next);
  for (std::size_t i = 0; i < sent.size(); ++i)
    table_.responded(sent[i], reply.responses[i], now);
  if (!pending.polled.empty())
    std::erase_if(reply.next, [&](const received_task& task) {
      return pending.polled.contains({entry_of(task.task), task.fence});
    });
  table_.continued(sent, std::move(reply.next));
}

void worker_session::logs_sent(call_id id, log_outbox& outbox) {
  if (!logs_ || logs_->id != id) return;
  const auto chunks = std::move(logs_->call.chunks);
  logs_.reset();
  outbox.sent(chunks);
  for (const auto& output : chunks)
    table_.set_awaits_output(output.id, outbox.delays_report(output.id));
}

bool worker_session::failed(call_id id, bool exceeds_limit) {
  if (const auto report = reports_.extract(id); !report.empty()) {
    const auto& call = report.mapped().call;
    table_.release_promise(call.start_next);
    table_.report_failed(call.reports);
    // The ends of runs with many followers can exceed one transaction.
    if (exceeds_limit && call.reports.size() > 1) {
      batch_limit_ = call.reports.size() / 2;
      return false;
    }
  } else if (registration_ && registration_->id == id) {
    sent_load_.reset();
    if (std::exchange(registration_, std::nullopt)->is_only_load) return false;
  } else if (poll_ == id) {
    poll_.reset();
  } else if (logs_ && logs_->id == id) {
    logs_.reset();
  } else {
    return false;
  }
  return std::exchange(state_, state::paused) != state::paused;
}

}  // namespace scheduler::worker
