/// The calls that a worker makes to the scheduler.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <capnp/capability.h>

#include <troupe/client/session.hpp>

#include "client/worker/core/attempt_table.hpp"
#include "client/worker/core/log_outbox.hpp"

namespace scheduler::worker {

struct received_tasks {
  std::vector<assignment_text> assignments;
  /// The details that came with them, by the assignment's name and fence.
  std::map<std::pair<std::string, std::uint64_t>, described_task> details;
};

struct report_reply {
  std::vector<report_response> responses;  ///< One for each report.
  received_tasks next;
};

/// The calls are repeated across connections and leaders while the session lives. A refusal is an
/// exception, which `troupe::client::problem_of` decodes.
class worker_calls {
public:
  worker_calls(troupe::client::session& session, std::string mount, std::string worker);
  ~worker_calls() noexcept = default;

  kj::Promise<void> register_worker(const worker_record& record, const std::string& takeover_key);
  /// Returns the worker's assignments as soon as their names differ from those in `known`, and at
  /// the latest after `timeout`.
  kj::Promise<received_tasks> poll(const std::vector<std::string>& known, duration timeout);
  /// Returns nothing if the call fails.
  kj::Promise<std::optional<described_task>> describe(const task_name& task);
  kj::Promise<report_reply> report(const std::vector<outgoing_report>& reports);
  kj::Promise<void> append_logs(const std::vector<outgoing_log>& batch);

private:
  capnp::Capability::Client scheduler_;
  const std::string worker_;
};

}  // namespace scheduler::worker
