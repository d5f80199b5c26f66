/// The calls that a worker makes to the scheduler.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include <capnp/capability.h>

#include <troupe/client/session.hpp>

#include "worker/core/attempt_table.hpp"
#include "worker/core/log_outbox.hpp"

namespace scheduler::worker {

struct report_reply {
  std::vector<report_response> responses;  ///< One for each report.
  std::vector<assignment_text> next;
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
  kj::Promise<std::vector<assignment_text>> poll(const std::vector<std::string>& known,
                                                 duration timeout);
  kj::Promise<report_reply> report(const std::vector<outgoing_report>& reports);
  kj::Promise<void> append_logs(const std::vector<outgoing_log>& batch);

private:
  capnp::Capability::Client scheduler_;
  const std::string worker_;
};

}  // namespace scheduler::worker
