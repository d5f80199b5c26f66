/// The calls that a worker makes to the scheduler.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <capnp/capability.h>

#include <troupe/client/session.hpp>

#include "client/worker/core/worker_session.hpp"

namespace scheduler::worker {

/// The reply to `describe_task`.
struct described_task {
  task_inputs inputs = {};
  std::uint32_t items = 0;                 ///< Of a task that is fanned out.
  std::optional<std::string> result = {};  ///< Of any other task that has succeeded.
  bool is_masked = false;
};

/// The calls are repeated across connections and leaders while the session lives. A refusal is an
/// exception, which `troupe::client::problem_of` decodes.
class worker_calls {
public:
  worker_calls(troupe::client::session& session, std::string mount, std::string worker);
  ~worker_calls() noexcept = default;

  kj::Promise<void> register_worker(const register_call& call, const std::string& takeover_key);
  kj::Promise<std::vector<received_task>> poll(const poll_call& call);
  kj::Promise<report_reply> report(const report_call& call);
  kj::Promise<void> append_logs(const logs_call& call);
  kj::Promise<described_task> describe(const task_name& task);

private:
  capnp::Capability::Client scheduler_;
  const std::string worker_;
};

}  // namespace scheduler::worker
