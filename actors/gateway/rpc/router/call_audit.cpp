#include "actors/gateway/rpc/router/call_audit.hpp"

#include <utility>

namespace troupe::rpc {

call_audit::call_audit(std::shared_ptr<sdk::auditor> log, audit_protocol protocol,
                       const std::string& mount, const role::recipe::call& call)
    : log_(std::move(log)), line_{audit_event::recipe_call,
                                  protocol,
                                  call.who,
                                  call.session,
                                  log_->method_name(mount, call.interface_id, call.method),
                                  mount,
                                  error_code::operation_timeout} {
  line_.is_mandatory = log_->is_always_audited(mount, call.interface_id, call.method);
}

call_audit::~call_audit() {
  // Only an answer tells whether the call has needed `admin`. A caller must not escape the log by
  // leaving before it.
  if (line_.error == error_code::operation_timeout) line_.is_mandatory = true;
  log_->record(std::move(line_));
}

void call_audit::note(const role::recipe::answered& answer) {
  // The end of a session is reported without a zxid while the call may still commit.
  const bool is_abandoned = answer.error == error_code::session_expired && answer.zxid.value == 0;
  line_.error = is_abandoned ? error_code::operation_timeout : answer.error;
  line_.zxid = answer.zxid;
  if (answer.about.needs_admin) line_.is_mandatory = true;
  if (!answer.about.object.empty()) line_.path = answer.about.object;
  if (!answer.about.path.empty()) line_.path = answer.about.path;
  if (is_denial(answer.error)) line_.reason = answer.why;
}

}  // namespace troupe::rpc
