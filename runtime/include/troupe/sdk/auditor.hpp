/// The audit log as the protocol code of a gateway sees it.
/// @internal Not part of the supported interface (docs/reference/interface.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include <troupe/base/audit_record.hpp>
#include <troupe/base/identity_set.hpp>

namespace troupe::sdk {

/// A gateway holds a null pointer to this interface if the deployment has no audit log. Use it only
/// on the gateway's reactor.
class auditor {
public:
  virtual ~auditor() = default;

  /// Sets the record's time and submits it.
  virtual void record(audit_record record) = 0;
  /// Returns the name of a recipe's method, or its ordinal if the recipe has no schema for it.
  virtual std::string method_name(const std::string& mount, std::uint64_t interface_id,
                                  std::uint16_t method) = 0;
  /// Whether the recipe's schema marks the method with `$Recipe.audited`.
  virtual bool is_always_audited(const std::string& /*mount*/, std::uint64_t /*interface_id*/,
                                 std::uint16_t /*method*/) {
    return false;
  }

  /// `caller` includes the new identity, if the login gave one.
  void login(audit_protocol protocol, identities caller, session_id session, const char* method,
             bool accepted) {
    record({audit_event::login, protocol, std::move(caller), session, method, "",
            accepted ? error_code::ok : error_code::auth_failed});
  }
  /// Records the result of `identity_set::authenticate`. An unknown scheme may be a misplaced
  /// password, so its text is not recorded.
  void credential(audit_protocol protocol, identities caller, session_id session,
                  std::string_view scheme, bool accepted) {
    if (scheme == "digest") return login(protocol, std::move(caller), session, "digest", accepted);
    if (scheme == "token") return login(protocol, std::move(caller), session, "token", accepted);
    // `ip` and `x509` add no identity.
    if (!accepted) login(protocol, std::move(caller), session, "unknown", false);
  }
  /// Records a client certificate, unless `subject` is empty.
  void certificate(audit_protocol protocol, const std::string& address,
                   const std::string& subject) {
    if (subject.empty()) return;
    identity_set caller{address};
    caller.add_certificate(subject);
    login(protocol, caller.current(), {}, "certificate", true);
  }
  void handshake_failed(audit_protocol protocol, const std::string& address) {
    login(protocol, identity_set{address}.current(), {}, "tls_handshake", false);
  }
  /// Records that `require_authentication` has rejected a caller.
  void login_missing(audit_protocol protocol, identities caller, session_id session) {
    login(protocol, std::move(caller), session, "none", false);
  }
  void admin(audit_protocol protocol, identities caller, session_id session, std::string operation,
             std::string path, bool permitted) {
    record({audit_event::admin, protocol, std::move(caller), session, std::move(operation),
            std::move(path), permitted ? error_code::ok : error_code::no_auth});
  }
};

}  // namespace troupe::sdk
