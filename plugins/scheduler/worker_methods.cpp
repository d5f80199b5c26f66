#include "worker_methods.hpp"

#include <algorithm>

#include "codec/amounts.hpp"
#include "codec/name_params.hpp"
#include "codec/result_fields.hpp"
#include "core/znodes/text.hpp"
#include "decisions/calls/native.hpp"
#include "decisions/nodes/restored_workers.hpp"
#include "decisions/tasks/logs.hpp"
#include "decisions/tasks/settle.hpp"
#include "decisions/tasks/speaking.hpp"
#include "decisions/tasks/watching.hpp"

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
  return report;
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
  if (const auto key = string_of(params.getTakeoverKey()); !key.empty()) {
    const auto hash = troupe::sdk::hashed_name(key);
    record = with_takeover_hash(record, hash);
    end_earlier_registration(in.with, string_of(params.getWorker()), hash, in.call.session);
  }
  in.with.common().logins->note(in.call.session, in.call.who);
  register_worker(in.with, string_of(params.getWorker()), record, in.call.session, in.call.who);
}

void serve_poll(call_context& in, wire::Scheduler::PollParams::Reader params,
                wire::Scheduler::PollResults::Builder results) {
  const auto inbox = inbox_of(in.with, string_of(params.getWorker()), in.call.session);
  in.with.common().logins->note(in.call.session, in.call.who);
  in.with.common().touched->workers.insert(string_of(params.getWorker()));  // For a new login.
  confirm_worker(in.with, string_of(params.getWorker()));
  std::vector<std::string_view> names, known;
  auto list = results.initAssignments(list_size(inbox));
  for (unsigned i = 0; i < list.size(); ++i) {
    const auto& [name, stored] = inbox[i];
    names.push_back(name);
    list[i].setName(text_of(name));
    list[i].setText(data_of(stored));
    if (const auto assignment = read_assignment(stored)) put_fields(*assignment, list[i]);
  }
  if (params.getKnown().size() != names.size()) return;
  for (const auto name : params.getKnown())
    known.push_back(troupe::sdk::view_of(name));
  std::sort(known.begin(), known.end());
  in.unchanged = names == known;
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
    const auto copied = in.with.copied;
    replies.set(i, static_cast<wire::Hearing>(hear_report(in.with, *task, worker, *report)));
    // A call cannot defer reports as a full batch does, so it lets the quotas see the results.
    if (in.with.copied == copied || !is_batch_full(in.with)) continue;
    if (!in.with.tree().is_quota_full(in.with.paths().job(task->job))) in.with.commit();
  }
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
      throw bad_call("a call may have at most " + std::to_string(max_log_chunks) + " chunks with " +
                     std::to_string(max_log_call_bytes) + " bytes in all; split it");
    const auto task = task_of(string_of(chunk.getName()));
    if (!task || chunk.getOffset() >> 62 != 0)
      throw bad_call("a chunk needs the name of its assignment, and an offset below 2^62");
    chunks.push_back({*task, chunk.getAttempt(), chunk.getFence(), chunk.getOffset(),
                      string_of(chunk.getData())});
  }
  append_logs(in.with, worker, chunks);
}

}  // namespace scheduler
