#include "methods/worker_methods.hpp"

#include <algorithm>
#include <optional>

#include <troupe/base/text.hpp>

#include "codec/amounts.hpp"
#include "codec/name_params.hpp"
#include "core/znodes/text.hpp"
#include "decisions/calls/guard.hpp"
#include "decisions/calls/logs.hpp"
#include "decisions/calls/native.hpp"
#include "decisions/nodes/restored_workers.hpp"
#include "decisions/tasks/successors.hpp"
#include "decisions/workers/draining.hpp"
#include "decisions/workers/speaking.hpp"
#include "decisions/workers/watching.hpp"
#include "methods/assignment_replies.hpp"
#include "methods/codec/result_fields.hpp"

namespace scheduler {
namespace {

using troupe::sdk::bad_call;

troupe::result<report_text> report_param(wire::Report::Reader from) {
  // No assignment has the fence 0, so such a report is not understood.
  if (from.getText().size() > 0 || from.getFence() == 0)
    return read_report(troupe::sdk::view_of(from.getText()));
  if (from.getState() > wire::ReportState::CANCELLED)
    throw bad_call("a report has a state that this server does not know; upgrade the server");
  report_text report;
  report.state = static_cast<report_text::what>(from.getState());
  report.attempt = from.getAttempt();
  report.fence = from.getFence();
  report.error_class = string_of(from.getErrorClass());
  report.body = string_of(from.getOutput());
  for (const auto item : from.getItems())
    report.items.push_back(string_of(item));
  report.log = string_of(from.getLog());
  report.note = string_of(from.getNote());
  report.retry = from.getRetry();
  report.retry_after = from.getRetryAfterMs();
  return report;
}

/// Moves this worker's share of the call's batch into the reply, so its poll goes on waiting,
/// unless the reply lacks the room for some tasks.
/// Starts up to `starts` tasks, but no retry, which may have to wait for its earlier attempt.
void put_next_tasks(call_context& in, const std::string& worker, reply_features features,
                    std::uint32_t starts, wire::Scheduler::ReportResults::Builder results) {
  const auto share = in.assigned.value().receivers.extract(worker);
  if (share.empty()) return;
  const auto& names = share.mapped();
  auto next = results.initNext(list_size(names));
  details_writer details{in.with, details_writer::source::book};
  assignment_writer writer{details, in.call.who, features};
  unsigned i = 0;
  for (; i < next.size() && writer.has_room(); ++i) {
    in.inbox.next.push_back(entry_of(names[i]));
    writer.put_next_task(names[i], next[i]);
    if (const auto* task = starts > 0 ? in.with.task(names[i]) : nullptr;
        task != nullptr && task->attempt == 1) {
      --starts;
      const claim by{worker, task->attempt, task->fence};
      next[i].setStarted(begin(in.with, names[i], by) == hearing::accepted);
    }
  }
  if (i == next.size()) return;
  auto delivered = results.disownNext();
  delivered.truncate(i);
  results.adoptNext(kj::mv(delivered));
}

/// Returns the changed entries of the worker's inbox, and names the removed ones in `results`.
std::vector<inbox_entry> read_inbox_changes(call_context& in, const std::string& worker,
                                            wire::Scheduler::PollResults::Builder results) {
  check_owner(in.with, worker, in.call.session);
  std::vector<inbox_entry> found;
  std::vector<std::string> removed;
  for (const auto& name : in.plan.changed) {
    if (const auto node = in.with.tree().node(in.with.paths().inbox(worker) + "/" + name))
      found.push_back({name, node->data, node->stat.czxid});
    else
      removed.push_back(name);
  }
  put_texts(results.initRemoved(list_size(removed)), removed);
  return found;
}

bool has_large_inbox(book& with, const std::string& worker) {
  const auto inbox = with.tree().node(with.paths().inbox(worker));
  return inbox && static_cast<std::size_t>(inbox->stat.num_children) >= large_inbox_entries;
}

}  // namespace

void serve_register(call_context& in, wire::Scheduler::RegisterParams::Reader params,
                    wire::Scheduler::RegisterResults::Builder) {
  auto record = string_of(params.getRecord());
  if (params.hasSettings()) {
    if (!record.empty()) throw bad_call("give either `record` or `settings`, not both");
    const auto given = params.getSettings();
    worker_record worker{given.getSlots(),
                         given.getLoad(),
                         amounts_of(given.getResources()),
                         {},
                         given.getDraining()};
    for (const auto label : given.getLabels())
      worker.labels.push_back(checked_name("label", label));
    for (const auto resource : given.getResources())
      checked_name("resource", resource.getName());
    for (const auto job : given.getJobs())
      if (!is_job_pattern(worker.jobs.emplace_back(string_of(job)))) checked_name("job", job);
    for (const auto feature : given.getFeatures())
      worker.features.push_back(checked_name("feature", feature));
    record = write_worker(worker);
  }
  const auto path = in.with.paths().worker(checked_name("worker", params.getWorker()));
  if (const auto missing = about_missing_jobs(in.with.tree(), path, record))
    throw bad_call(*missing);
  if (const auto key = string_of(params.getTakeoverKey()); !key.empty()) {
    const auto hash = troupe::sdk::hashed_name(key);
    record = with_takeover_hash(record, hash);
    end_earlier_registration(in.with, string_of(params.getWorker()), hash, in.call.session);
  }
  in.with.common().logins->note(in.with.tree(), in.call.session, in.call.who);
  register_worker(in.with, string_of(params.getWorker()), record, in.call.session, in.call.who);
}

void serve_poll(call_context& in, wire::Scheduler::PollParams::Reader params,
                wire::Scheduler::PollResults::Builder results) {
  const auto worker = string_of(params.getWorker());
  const auto inbox = in.plan.cursor.empty() ? inbox_of(in.with, worker, in.call.session)
                                            : read_inbox_changes(in, worker, results);
  if (!in.plan.next_cursor.empty() && has_large_inbox(in.with, worker)) {
    results.setCursor(text_of(in.plan.next_cursor));
    in.inbox.is_current = in.plan.changed.empty();
  }
  in.with.common().logins->note(in.with.tree(), in.call.session, in.call.who);
  in.with.common().touched->workers.insert(worker);  // For a new login.
  confirm_worker(in.with, worker);
  details_writer details{in.with, details_writer::source::tree};
  assignment_writer{details, in.call.who, reply_features_of(in.with, worker)}.put_inbox(
      inbox, [&](const std::string& name) { return !in.plan.known.contains(name); }, results);
  for (const auto listed : results.asReader().getAssignments()) {
    in.inbox.listed.insert(string_of(listed.getName()));
    if (listed.getCancelled()) in.inbox.has_cancelled = true;
  }
}

void serve_report(call_context& in, wire::Scheduler::ReportParams::Reader params,
                  wire::Scheduler::ReportResults::Builder results) {
  const auto worker = string_of(params.getWorker());
  check_owner(in.with, worker, in.call.session);
  const auto reports = params.getReports();
  auto replies = results.initHearings(reports.size());
  for (unsigned i = 0; i < replies.size(); ++i) {
    const auto task = task_of(string_of(reports[i].getName()));
    const auto report = report_param(reports[i]);
    if (!task || !report || in.with.aside().has_run(in.with.paths(), task->job, task->run)) {
      replies.set(i, wire::Hearing::NOT_UNDERSTOOD);
      continue;
    }
    const auto copied = in.with.budget.bytes();
    const auto reply = hear_report(in.with, *task, worker, *report);
    replies.set(i, static_cast<wire::Hearing>(reply));
    if (report->state != report_text::what::running) {
      if (reply == hearing::accepted)
        in.inbox.ended.push_back(entry_of(*task));
      else
        in.inbox.may_be_retry = true;
    }
    // A call cannot defer reports as a full batch does, so it lets the quotas see the results.
    if (in.with.budget.bytes() == copied || !is_batch_full(in.with)) continue;
    if (!in.with.tree().is_quota_full(in.with.paths().job(task->job))) in.with.commit();
  }
  if (in.offer == nullptr || in.inbox.ended.empty()) return;
  const auto features = reply_features_of(in.with, worker);
  if (!features.takes_next_tasks) return;
  in.assign();
  if (in.assigned) put_next_tasks(in, worker, features, params.getStartNext(), results);
}

void serve_append_logs(call_context& in, wire::Scheduler::AppendLogsParams::Reader params,
                       wire::Scheduler::AppendLogsResults::Builder) {
  const auto worker = string_of(params.getWorker());
  check_owner(in.with, worker, in.call.session);
  std::vector<log_chunk> chunks;
  std::size_t bytes = 0;
  for (const auto chunk : params.getChunks()) {
    bytes += chunk.getData().size();
    if (chunks.size() == max_log_chunks || bytes > max_log_call_bytes)
      throw bad_call(
          troupe::formatted("a call may have at most {} chunks with {} bytes in all; split it",
                            max_log_chunks, max_log_call_bytes));
    const auto task = task_of(string_of(chunk.getName()));
    if (!task || chunk.getOffset() >> 62 != 0)
      throw bad_call("a chunk needs the name of its assignment, and an offset below 2^62");
    chunks.push_back({*task, chunk.getAttempt(), chunk.getFence(), chunk.getOffset(),
                      string_of(chunk.getData())});
  }
  append_logs(in.with, worker, chunks);
}

void serve_drain_worker(call_context& in, wire::Scheduler::DrainWorkerParams::Reader params,
                        wire::Scheduler::DrainWorkerResults::Builder results) {
  results.setTasks(
      drain_worker(in.with, checked_name("worker", params.getWorker()), params.getDraining()));
}

}  // namespace scheduler
