/// Admits the backup requests of native and HTTP clients, and routes the replies.
#pragma once

#include <cstdint>
#include <map>

#include <troupe/base/audit_record.hpp>
#include <troupe/roles/backup.hpp>

#include "actors/gateway/rpc/backup_service.hpp"
#include "actors/gateway/rpc/desk.hpp"
#include "actors/gateway/rpc/limits.hpp"

namespace troupe::rpc {

/// Owns the unanswered requests. Each first syncs with the leader, so that the backup contains
/// every write that any member has acknowledged before.
class backup_relay final : public backup_service {
public:
  /// The references outlive the relay. `first_token` is higher than any token of a predecessor.
  backup_relay(desk& sessions, const link_limits& limits, std::uint64_t first_token)
      : desk_(sessions), limits_(limits), next_token_(first_token) {}

  /// `tree` is empty if the tree does not support backups.
  void start(role::backup::client self, handle<role::backup::open> tree);
  /// Fails the unanswered requests, and drops the handles.
  void stop();

  void open(identities caller, bool is_local_admin, session_id session,
            std::optional<history_request> history, callback done) override;
  void read(const role::backup::file& file, callback done) override;
  void on(role::backup::request& message);
  void on(role::backup::reply& message);

private:
  void admit(identities caller, bool is_local_admin, std::optional<history_request> history,
             callback done);
  callback audited(audit_protocol protocol, const char* command, identities caller,
                   session_id session, callback done) const;

  desk& desk_;
  const link_limits& limits_;
  role::backup::client self_;
  handle<role::backup::open> tree_;
  std::uint64_t next_token_;
  std::map<std::uint64_t, callback> unanswered_;  ///< By token.
};

}  // namespace troupe::rpc
