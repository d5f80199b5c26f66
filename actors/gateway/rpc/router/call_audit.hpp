/// The audit line of one recipe call.
#pragma once

#include <memory>
#include <string>

#include <troupe/roles/recipe.hpp>
#include <troupe/sdk/auditor.hpp>

namespace troupe::rpc {

/// Submits its line when it is destroyed, so every way in which a call can end leaves one line.
/// The outcome is unknown unless `note` has seen the answer.
class call_audit {
public:
  call_audit(std::shared_ptr<sdk::auditor> log, audit_protocol protocol, const std::string& mount,
             const role::recipe::call& call);
  ~call_audit();
  call_audit(const call_audit&) = delete;
  call_audit& operator=(const call_audit&) = delete;

  void note(const role::recipe::answered& answer);

private:
  const std::shared_ptr<sdk::auditor> log_;
  audit_record line_;
};

}  // namespace troupe::rpc
