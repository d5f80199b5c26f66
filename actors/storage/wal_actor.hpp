/// The write-ahead log as a component.
#pragma once

#include <troupe/sdk/actor.hpp>

#include "actors/storage/wal/directory_opener.hpp"
#include "actors/storage/wal/parts.hpp"
#include "actors/storage/wal/state_replay.hpp"

namespace troupe::storage {

/// Passes each message to the part in `wal/` that owns its state, and orders the start, the stop
/// and the work that the journal makes due.
class wal_actor final : public sdk::pinned_actor, public role::backup::participant {
public:
  wal_actor(caf::actor_config& config, sdk::reactor_unit& home, std::uint32_t number,
            role::component::supervisor supervisor, sdk::ports& ports, wal_settings settings,
            server_id server, std::shared_ptr<sdk::metrics> metrics);

  caf::behavior make_behavior() override;
  void on_exit() override;

private:
  void on_open(std::shared_ptr<recovery> source);
  [[nodiscard]] messages::recovery::end recovery_end() const;
  /// Returns `ready`. If that is false, fails the server, because `message` has come too early.
  bool admit(const char* message, bool ready);
  bool admit(const char* message) { return replay_.has_ended() || admit(message, false); }
  void append(messages::append& message);
  void drive(bool may_block);
  backup_sender::host backup_host();
  [[nodiscard]] history_query log_query() const;
  void open_backup(role::backup::open& message);
  void report(std::uint64_t token);
  void stop();
  void finish_if_idle();

  const std::shared_ptr<sdk::metrics> metrics_;
  wal_context context_;
  directory_opener opener_;
  state_replay replay_;
  disk_monitor monitor_;
  backup_sender backups_;
  std::optional<wal_parts> parts_;  ///< Exists while the directory is open.
  bool failed_ = false;             ///< The supervisor has received `failed`, so not `stopped`.
};

}  // namespace troupe::storage
