#include "client/pool/conversions.hpp"

#include <algorithm>
#include <utility>

#include <caf/deep_to_string.hpp>

#include <troupe/base/text.hpp>

#include "client/worker/core/command_output.hpp"
#include "client/worker/core/secret_masker.hpp"
#include "client/worker/secret_files.hpp"

namespace troupe::tasks::detail {
namespace {

std::string shortened(std::string_view text) {
  return std::string{utf8_prefix(text, ::scheduler::most_words)};
}

/// Adds each secret as CAF prints it in the context of an error, with escaped characters.
::scheduler::variables with_escaped_forms(const ::scheduler::variables& secrets) {
  auto all = secrets;
  for (const auto& value : attempts::printed_forms(secrets)) {
    // CAF does not escape a string that starts with a quote, so this one starts with a letter.
    const auto quoted = caf::deep_to_string("x" + value);
    if (quoted.starts_with("\"x")) all["escaped " + value] = quoted.substr(2, quoted.size() - 3);
  }
  return all;
}

report_info to_info(const attempts::outgoing_report& outgoing) {
  const auto& text = outgoing.report;
  report_info request{.name = outgoing.name,
                      .state = static_cast<report_state>(text.state),
                      .attempt = text.attempt,
                      .fence = text.fence,
                      .output = text.body,
                      .error_class = text.error_class,
                      .retry = text.retry,
                      .items = text.items};
  request.note = text.note;
  if (text.retry_after >= 0) request.retry_after = milliseconds{text.retry_after};
  return request;
}

assignment_text to_entry(const assignment& received) {
  ::scheduler::variables env;
  for (const auto& entry : received.env)
    env[entry.name] = entry.value;
  return {.task = {received.job, received.run, received.task},
          .attempt = received.attempt,
          .fence = received.fence,
          .cancelled = received.cancelled,
          .limits = {.start_to_close = received.timeout.count(),
                     .heartbeat = received.heartbeat_timeout.count()},
          .payload = received.payload,
          .item = received.item,
          .env = std::move(env),
          .secrets = received.secrets,
          .fire_time = received.fire_time,
          .date = received.date,
          .is_brief = received.brief};
}

attempts::received_task to_task(const assignment& received,
                                const std::optional<task_details>& details, bool is_started) {
  attempts::received_task task{to_entry(received), std::nullopt, is_started};
  if (details) task.details = inputs_of(*details);
  return task;
}

}  // namespace

result<work_result> without_secrets(const result<work_result>& answer,
                                    const ::scheduler::variables& secrets) {
  if (!answer)
    return failure{attempts::masked(answer.error().message, with_escaped_forms(secrets)).text};
  work_result clean{.output = attempts::masked(answer->output, secrets).text,
                    .error_class = attempts::masked(answer->error_class, secrets).text,
                    .retry = answer->retry,
                    .retry_after = answer->retry_after};
  for (const auto& item : answer->items)
    clean.items.push_back(attempts::masked(item, secrets).text);
  return clean;
}

std::string progress_of(std::string_view text, const ::scheduler::variables& secrets) {
  return shortened(attempts::masked(std::string{text}, secrets).text);
}

report_text report_of(const result<work_result>& answer) {
  if (!answer) return attempts::failure_report("actor", shortened(answer.error().message));
  if (!answer->error_class.empty()) {
    auto report =
        attempts::failure_report(shortened(answer->error_class), shortened(answer->output));
    report.retry = answer->retry;
    if (answer->retry_after)
      report.retry_after = std::max(answer->retry_after->count(), std::int64_t{0});
    return report;
  }
  // A report that exceeds the size of a call would be repeated for ever.
  std::size_t item_bytes = 0;
  for (const auto& item : answer->items)
    item_bytes += item.size() + sizeof(std::uint64_t);
  if (answer->output.size() > ::scheduler::most_result || item_bytes > attempts::max_items_bytes) {
    auto report = attempts::failure_report(
        "result-too-large",
        formatted("the answer is too large; return a result of at most {} bytes, and items of at "
                  "most {} bytes in all, counting 8 extra bytes for each item",
                  ::scheduler::most_result, attempts::max_items_bytes));
    report.retry = false;
    return report;
  }
  report_text report;
  report.state = report_text::what::succeeded;
  report.body = answer->output;
  report.items = answer->items;
  return report;
}

::scheduler::worker_record record_of(const pool_options& options) {
  ::scheduler::worker_record record;
  record.slots = static_cast<std::uint32_t>(options.size);
  record.load = options.load;
  record.labels = options.labels;
  record.jobs = options.jobs;
  record.features = attempts::worker_features(options.secrets_dir);
  record.features.emplace_back(::scheduler::handler_feature);
  for (const auto& [name, quantity] : options.resources)
    record.capacity[name] = quantity;
  return record;
}

// Uses the text record, because only that has the hung tasks.
register_ to_request(const pool_options& options, const attempts::register_call& call,
                     const std::string& takeover_key) {
  const auto& record = call.record;
  auto text = ::scheduler::write_worker(record);
  if (const auto parsed = ::scheduler::read_worker(text); parsed && *parsed == record) {
    register_ request{.worker = options.worker, .record = std::move(text), .mount = options.mount};
    request.takeover_key = takeover_key;
    return request;
  }
  // The text would hide an invalid name, such as "a,b". In this form, the server reports it.
  register_ settings{.worker = options.worker,
                     .slots = record.slots,
                     .load = record.load,
                     .labels = options.labels,
                     .resources = options.resources,
                     .draining = record.draining,
                     .jobs = options.jobs,
                     .mount = options.mount};
  settings.features = record.features;
  settings.takeover_key = takeover_key;
  return settings;
}

tasks::report to_request(const pool_options& options, const attempts::report_call& call) {
  tasks::report request{.worker = options.worker, .mount = options.mount};
  request.start_next = call.start_next;
  for (const auto& outgoing : call.reports)
    request.reports.push_back(to_info(outgoing));
  return request;
}

append_logs to_request(const pool_options& options, const attempts::logs_call& call) {
  append_logs request{.worker = options.worker, .mount = options.mount};
  for (const auto& [id, chunk] : call.chunks)
    request.chunks.push_back({.name = ::scheduler::entry_of(chunk.task),
                              .attempt = chunk.attempt,
                              .fence = chunk.fence,
                              .offset = chunk.offset,
                              .data = chunk.data});
  return request;
}

std::vector<attempts::received_task> inbox_of(const poll_result& polled) {
  std::vector<attempts::received_task> inbox;
  inbox.reserve(polled.assignments.size());
  for (const auto& received : polled.assignments)
    inbox.push_back(to_task(received, received.details, false));
  return inbox;
}

attempts::report_reply reply_of(const report_result& answer, std::size_t reports) {
  attempts::report_reply reply;
  for (const auto each : answer.replies)
    reply.responses.push_back(
        static_cast<attempts::report_response>(std::min(each, hearing::invalid)));
  reply.responses.resize(reports, attempts::report_response::not_understood);
  for (const auto& next : answer.next)
    reply.next.push_back(to_task(next.assignment.value(), next.details, next.started));
  return reply;
}

}  // namespace troupe::tasks::detail
