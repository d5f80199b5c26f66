/// Online backups, as a native connection sees them.
#pragma once

#include <functional>
#include <optional>

#include <troupe/roles/backup.hpp>

namespace troupe::rpc {

class backup_service {
public:
  /// Called once, possibly before the call that takes it returns.
  using callback = std::function<void(role::backup::reply&&)>;

  /// Opens a new snapshot, or else the files of `history`.
  virtual void open(identities caller, bool is_local_admin, session_id session,
                    std::optional<history_request> history, callback done) = 0;
  virtual void read(const role::backup::file& file, callback done) = 0;

protected:
  ~backup_service() = default;
};

}  // namespace troupe::rpc
