/// Passes the reloads of administrators to the supervisor.
#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include <troupe/roles/reload.hpp>

#include "actors/gateway/rpc/session_admin.hpp"

namespace troupe::rpc {

class reload_relay {
public:
  using completion = std::function<void(reload_report)>;

  /// The references outlive this object.
  reload_relay(session_admin& admin, const link_limits& limits) : admin_(admin), limits_(limits) {}

  void start(role::reload::actor supervisor, role::reload::asker self);
  /// Drops the open requests and the handles.
  void stop();

  /// Asks the admin policy, and records its decision in the audit log. `decided` is called as the
  /// completion of `session_admin::execute` is.
  void authorize(const identities& caller, bool is_local_admin, bool dry_run,
                 std::function<void(bool)> decided);
  /// Only for an authorized caller. The supervisor bounds the number of open requests.
  void reload(bool dry_run, completion done);
  void on(role::reload::finished& message);

private:
  session_admin& admin_;
  const link_limits& limits_;
  role::reload::actor supervisor_;
  role::reload::asker self_;
  std::map<std::uint64_t, completion> open_;  ///< By token.
  std::uint64_t next_token_ = 1;
};

}  // namespace troupe::rpc
