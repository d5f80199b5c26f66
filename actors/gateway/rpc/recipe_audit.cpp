#include "actors/gateway/rpc/recipe_audit.hpp"

#include <utility>

namespace troupe::rpc {
namespace {

/// Submits its record when it is destroyed, so that a cancelled call is recorded too.
class audited_sink final : public recipe_sink {
public:
  audited_sink(std::shared_ptr<sdk::auditor> audit, audit_record record,
               std::unique_ptr<recipe_sink> sink)
      : audit_(std::move(audit)), record_(std::move(record)), sink_(std::move(sink)) {}
  ~audited_sink() override { audit_->record(std::move(record_)); }
  audited_sink(const audited_sink&) = delete;
  audited_sink& operator=(const audited_sink&) = delete;

  void answered(role::recipe::answered&& answer, std::uint64_t generation) override {
    // The gateway reports the end of a session without a zxid, while the call may still commit.
    const bool is_abandoned = answer.error == error_code::session_expired && answer.zxid.value == 0;
    record_.error = is_abandoned ? error_code::operation_timeout : answer.error;
    record_.zxid = answer.zxid;
    if (!answer.about.object.empty()) record_.path = answer.about.object;
    if (!answer.about.path.empty()) record_.path = answer.about.path;
    if (is_denial(answer.error)) record_.reason = answer.why;
    sink_->answered(std::move(answer), generation);
  }
  [[nodiscard]] bool session_is_gone() const override { return sink_->session_is_gone(); }

private:
  const std::shared_ptr<sdk::auditor> audit_;
  audit_record record_;
  const std::unique_ptr<recipe_sink> sink_;
};

}  // namespace

std::unique_ptr<recipe_sink> audited(const std::shared_ptr<sdk::auditor>& audit,
                                     audit_protocol protocol, const std::string& mount,
                                     const role::recipe::call& call,
                                     std::unique_ptr<recipe_sink> sink) {
  if (!audit) return sink;
  audit_record record{audit_event::recipe_call,
                      protocol,
                      call.who,
                      call.session,
                      audit->method_name(mount, call.interface_id, call.method),
                      mount,
                      error_code::operation_timeout};
  record.is_mandatory = audit->is_always_audited(mount, call.interface_id, call.method);
  return std::make_unique<audited_sink>(audit, std::move(record), std::move(sink));
}

}  // namespace troupe::rpc
