#include "actors/audit/file_actor.hpp"

#include <utility>

#include <troupe/base/check.hpp>
#include <troupe/base/text.hpp>
#include <troupe/sdk/log.hpp>

#include "actors/audit/audit_line.hpp"

namespace troupe::audit {
namespace {

/// Records gather for this long, so that few syncs compete with those of the transaction log.
constexpr milliseconds job_interval{100};

/// Counts the identities although records share them, because each line repeats them.
std::size_t queued_size(const audit_record& record) {
  const auto size_of = [](const identity& subject) {
    return sizeof subject + subject.scheme.size() + subject.id.size();
  };
  auto bytes = sizeof record + record.operation.size() + record.path.size() + record.reason.size();
  for (const auto& entry : record.new_acl)
    bytes += size_of(entry.who);
  if (record.caller) {
    for (const auto& subject : *record.caller)
      bytes += size_of(subject);
  }
  return bytes;
}

std::string address_of(const audit_record& record) {
  const bool has_address =
      record.caller && !record.caller->empty() && record.caller->front().scheme == "ip";
  return has_address ? record.caller->front().id : std::string{};
}

}  // namespace

file_actor::file_actor(caf::actor_config& config, sdk::reactor_unit& home,
                       sdk::component_context& context)
    : sdk::pinned_actor(config, home, context.number, context.supervisor), ports_(context.ports),
      component_(context.name),
      file_{ports_.disk, context.options.text("path"), context.options.bytes("max_file_bytes"),
            context.options.integer("max_old_files")},
      records_writes_(context.options.boolean("writes")),
      max_queued_bytes_(context.options.bytes("max_queued_bytes")),
      lines_written_(context.metrics->counter("troupe_audit_lines_total",
                                              "Events that were written to the audit log.")),
      lines_lost_(context.metrics->counter("troupe_audit_lines_lost_total",
                                           "Events that could not be written to the audit log.")) {}

caf::behavior file_actor::make_behavior() {
  return handlers<role::component::actor, role::audit::actor>(
      [this](role::audit::append& message) {
        for (auto& record : message.records)
          enqueue_record(std::move(record));
        schedule_job();
      },
      [this](const job_finished& message) { on(*message.job); },
      [this](const role::component::start&) {
        lane_ = ports_.workers.new_lane("audit", sdk::priority::normal);
        start_job();  // Proves that the file can be opened.
      },
      [this](const role::component::stop&) { stop(); },
      [this](const role::component::report_status& message) {
        supervisor_.send(
            role::component::status_report{message.token,
                                           number_,
                                           {{"file", ports_.disk.full_path(file_.path)},
                                            {"lines", std::to_string(lines_written_.value())},
                                            {"lines_lost", std::to_string(lines_lost_.value())}}});
      });
}

void file_actor::enqueue_record(audit_record&& record) {
  const bool is_optional =
      record.event == audit_event::write || record.event == audit_event::recipe_call;
  if (is_optional && !records_writes_ && !record.is_mandatory && !is_denial(record.error)) return;
  if (is_denial(record.error) && !denials_.admit(address_of(record), ports_.clock.now())) return;
  const auto bytes = queued_size(record);
  if (queued_bytes_ + bytes > max_queued_bytes_)
    return count_lost(1, "the queue has reached max_queued_bytes");
  queued_bytes_ += bytes;
  queue_.push_back(std::move(record));
}

void file_actor::schedule_job() {
  const bool has_work = !queue_.empty() || gap_ != 0 || unlogged_ != 0 || denials_.has_omitted();
  if (!opened_ || job_running_ || !has_work) return;
  if (queued_bytes_ > max_queued_bytes_ / 2) return start_job();
  if (!timer_) timer_ = ports_.timers.after(job_interval, [this] { start_job(); });
}

void file_actor::start_job() {
  TROUPE_CHECK(!job_running_, "one job at a time writes the audit log");
  job_running_ = true;
  timer_.reset();
  queued_bytes_ = 0;
  const auto job = std::make_shared<write_job>();
  job->records = std::exchange(queue_, {});
  job->gap = std::exchange(gap_, 0);
  job->omitted = denials_.take_omitted();
  ports_.workers.run(
      lane_,
      [job, file = file_, now = ports_.clock.wall()] {
        std::string lines;
        for (const auto& record : job->records)
          lines += audit_line(record);
        for (const auto& [address, count] : job->omitted)
          lines += omitted_denials_line(now, address, count);
        if (job->gap != 0) lines += lost_lines_line(now, job->gap);
        job->error = file.append(lines);
      },
      [job, actor = self<handle<job_finished>>()] { actor.send(job_finished{job}); });
}

void file_actor::on(const write_job& job) {
  job_running_ = false;
  if (!opened_) {
    if (job.error) {
      return fail(
          formatted("cannot open the audit log: {}, or choose another file with the option `path`",
                    job.error->message));
    }
    opened_ = true;
    report_ready();
  }
  if (job.error) {
    gap_ += job.gap;
    if (!job.records.empty()) count_lost(job.records.size(), job.error->message);
  } else {
    lines_written_.add(job.records.size());
  }
  if (unlogged_ != 0 && loss_budget_.take(ports_.clock.now())) log_lost_lines();
  if (!stopping_) return schedule_job();
  if (!queue_.empty() || denials_.has_omitted() || (gap_ != 0 && !job.error)) return start_job();
  if (unlogged_ != 0) log_lost_lines();
  finish();
}

void file_actor::count_lost(std::uint64_t lines, std::string reason) {
  lines_lost_.add(lines);
  gap_ += lines;
  unlogged_ += lines;
  loss_reason_ = std::move(reason);
  // A job that hangs must not delay the report.
  if (loss_budget_.take(ports_.clock.now())) log_lost_lines();
}

void file_actor::log_lost_lines() {
  sdk::log::error("audit_lines_lost",
                  {{"component", component_},
                   {"lines", std::exchange(unlogged_, 0)},
                   {"reason", loss_reason_},
                   {"do", "make the file writable, free space, or, if the disk is slow, raise "
                          "max_queued_bytes"}});
}

/// The gateways have stopped before, so the queue has their last records.
void file_actor::stop() {
  stopping_ = true;
  if (!job_running_) start_job();
}

}  // namespace troupe::audit
